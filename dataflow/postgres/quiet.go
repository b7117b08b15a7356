package postgres

import (
	"strings"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
)

// quietBytes is how much WAL without changes for the flow may pass before its position follows, if its checkpoints are
// in PostgreSQL. Each new position causes a checkpoint, whose WAL would otherwise cause the next position for ever. The
// server removes WAL in segments of 16 MiB, so the slot retains hardly more.
const quietBytes = 1 << 20

// hasStoreInDatabase reports whether the checkpoints are in PostgreSQL, and so probably in the source's server.
func (r *reader) hasStoreInDatabase() bool { return strings.HasPrefix(r.site.Bucket, "postgres") }

// hasMoved reports whether the position is worth a new offset, although no record has come since the one before.
func (r *reader) hasMoved(before position.Head) bool {
	now := r.at.Head
	if r.hasStoreInDatabase() && !now.Loading && before.Open == 0 && !r.isTimed &&
		now.LSN-before.LSN < quietBytes {
		now.LSN = before.LSN
		// A publication of all tables also has the transactions of the store.
		now.Open, now.Steps, now.Seen, now.Last, now.Time = 0, before.Steps, before.Seen, before.Last, before.Time
	}
	return now != before
}
