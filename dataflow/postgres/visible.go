package postgres

import (
	"time"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// longCommit is the time after which a commit that is not visible is taken to wait for a standby.
const longCommit = time.Second

// awaitVisible waits until queries see the current transaction of the stream, if one is open.
//
// Invariant: a review during a transaction sees that transaction, and so does the search for a new partition's first
// row. The server sends a transaction once its commit is in the WAL, but shows it to other sessions only afterwards,
// and not before the synchronous standbys have it. A query in between would miss the transaction's own migration.
func (r *reader) awaitVisible() error {
	if !r.stream.isOpen || r.stream.isVisible {
		return nil
	}
	var endWait func()
	defer func() {
		if endWait != nil {
			endWait()
		}
	}()

	c, began := r.session, time.Now()
	pauses := remote.Backoff{First: time.Millisecond, Max: 250 * time.Millisecond}
	for {
		now, err := catalog.CurrentSnapshot(c.ctx, c.conn)
		if err != nil {
			return err
		}
		if now.Sees(r.stream.xid) {
			r.stream.isVisible = true
			return nil
		}
		if endWait == nil && time.Since(began) > longCommit {
			endWait = r.outage.BeginFor(awaitedStandby(r.db))
		}
		if err := pauses.Pause(c.ctx); err != nil {
			return err
		}
	}
}
