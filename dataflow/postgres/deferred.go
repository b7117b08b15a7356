package postgres

import "github.com/flyball-stream/flyball/dataflow/postgres/internal/position"

// A deferredAck holds acknowledgements back until the standbys have the commits that they stand for. It is pure.
//
// If the state is in the source's database, a failover may lose the latest commits, while the standby's copy of the
// slot has followed their acknowledgements. The flow would then have to read all tables again. With
// synchronized_standby_slots the stream has only WAL that the standbys have. So they have a commit once the stream has
// passed a place that the WAL has reached after it.
type deferredAck struct {
	latest  position.LSN // of the latest durable commit
	waiting position.LSN // of an earlier one, or 0
	until   position.LSN // an end of the WAL after that commit
}

// advance returns the place that may be acknowledged when the stream has passed another, or 0. Taken is a value that
// latest had before the WAL ended at end.
func (d *deferredAck) advance(taken, end, passed position.LSN) (due position.LSN) {
	if passed >= d.until {
		due, d.waiting, d.until = d.waiting, taken, end
	}
	return due
}
