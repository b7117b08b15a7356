package postgres

import (
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// nextJob returns the work that is due between two transactions of the stream, or nil. One table is read at a time, in
// the order of the flow, but those of ReadTable first: AsOf must have their rows before the changes that look them up.
// Only a table that cannot be read now lets a later one go first.
func (r *reader) nextJob() func() error {
	for i := 0; i < len(r.bindings) && r.at.Loading; i++ {
		switch b := r.bindings[i]; {
		case len(b.progress.Gaps) > 0 && b.progress.Gaps[0] <= r.at.LSN:
			return func() error { return r.emitGap(b) }
		case r.maySweep(b):
			return func() error { return r.sweep(b) }
		}
	}
	if r.requests.hasNew.Load() {
		return r.takeRequests
	}
	if len(r.withdrawals) > 0 && r.monitor.hasCheckpoint.Load() {
		return r.withdraw
	}
	if !r.at.Loading && r.horizon.xid == "" {
		return nil
	}

	now := time.Now()
	if (r.horizon.xid != "" || slices.ContainsFunc(r.bindings, awaitsHorizon)) && !now.Before(r.horizon.due) {
		return r.pollHorizon
	}
	for _, keepsRows := range [...]bool{true, false} {
		for _, b := range r.bindings {
			switch t := b.progress; {
			case b.keepsRows != keepsRows || t.Done || now.Before(b.load.due):
			case t.WantsRange():
				return func() error { return r.readRange(b) }
			case t.End != 0:
				return nil
			}
		}
	}
	return nil
}

// later returns the time after a pause, at which a keepalive ends the wait for the stream.
func (r *reader) later(pauses *remote.Backoff) time.Time {
	stream, d := r.session.stream, pauses.Next()
	due := time.Now().Add(d)
	time.AfterFunc(d, func() { _ = stream.Ping() }) // the reader learns of an error, too
	return due
}

// A horizon is the wait for the transactions that were open when a snapshot became due. The stream may lack changes
// that they have made before their table was published, or it has passed them already. So the snapshot must see them.
type horizon struct {
	xid    string // a later transaction; "" if the wait has not begun
	due    time.Time
	pauses remote.Backoff
}

func awaitsHorizon(b *binding) bool { return b.progress.Waits }

func (r *reader) pollHorizon() (err error) {
	c, h := r.session, &r.horizon
	if h.xid == "" {
		h.pauses = remote.Backoff{First: 5 * time.Millisecond, Max: 500 * time.Millisecond}
		if h.xid, _, err = catalog.Flush(c.ctx, c.conn.PgConn()); err != nil {
			return err
		}
	}
	haveEnded, err := catalog.HaveEnded(c.ctx, c.conn, h.xid)
	if err != nil {
		return err
	}
	awaits := !haveEnded && slices.ContainsFunc(r.bindings, awaitsHorizon)
	r.monitor.nameTransactions(awaits)
	if awaits {
		h.due = r.later(&h.pauses)
		return nil
	}
	for _, b := range r.bindings {
		b.progress.Waits = false
	}
	r.horizon = horizon{}
	r.at.Changed()
	return nil
}
