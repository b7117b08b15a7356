// Package watch adds watchers to the served tables of randomized runs, and judges all that they see. It needs virtual
// time.
//
// The oracle is a [History]: a transactional sink beside the served table, which has the table of each commit. It
// shares no code with servers, outlets and feeds. Callers compare the same copies with plain loops, wherever these know
// the answer.
//
// An [Audience] has clients of the whole table and of single keys. Some stay, some are slow, some come and go, and some
// stop at the mark. A [Table] delays pages and commits on their way to them. [Audience.Judge] checks these rules:
//
//   - At each commit, a client's copy equals the table of that commit.
//   - A client sees only rows that the sink has made durable before, and that are committed in the end. So no recovery
//     takes them back. This includes the rows before a mark.
//   - Commits never go back within a stream, and before a mark no row does.
//   - After a mark, no commit that changes the client's rows is skipped.
//   - A client that follows a job when that stops gets its last commit, and then its stream ends.
package watch

import (
	"maps"
	"strconv"
)

// The names of thresholds.
const (
	PageLimit   = "feed.page-bytes"   // splits small tables into pages
	CommitLimit = "feed.commit-bytes" // makes commits too large for the clients of a whole table
)

// Rows are the rows of a table.
type Rows = map[int64]int64

// A Change sets or deletes the row of a key.
type Change struct {
	Key, Value int64
	IsDeleted  bool
}

func (c Change) applyTo(rows Rows) {
	if c.IsDeleted {
		delete(rows, c.Key)
	} else {
		rows[c.Key] = c.Value
	}
}

// isIn reports whether the change would leave some rows as they are.
func (c Change) isIn(rows Rows) bool {
	value, has := rows[c.Key]
	return has != c.IsDeleted && (c.IsDeleted || value == c.Value)
}

// A Scope is the key that a client watches, or [Whole].
type Scope int64

// Whole is the scope of all rows.
const Whole Scope = -1

// Key returns the key as a request has it.
func (s Scope) Key() *string {
	if s == Whole {
		return nil
	}
	return new(strconv.FormatInt(int64(s), 10))
}

// String names the scope in an error.
func (s Scope) String() string {
	if s == Whole {
		return "the table"
	}
	return "key " + *s.Key()
}

// Of returns a copy of the rows that are in the scope.
func (s Scope) Of(all Rows) Rows {
	rows := Rows{}
	maps.Copy(rows, all)
	maps.DeleteFunc(rows, func(key, _ int64) bool { return s != Whole && key != int64(s) })
	return rows
}
