package postgres

import (
	"fmt"
	"slices"

	"github.com/jackc/pglogrepl"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
)

// marksTable is the table into which the procedure flyball_wait of flyball-sql inserts a row. Once a complete result
// has that mark, the caller relies on it to have all that had committed before. No caller waits for a mark whose
// heartbeatColumn is true.
const (
	marksTable      = "flyball_keep.marks"
	heartbeatColumn = "is_heartbeat"
)

// A markWatch is the state of the checks for marks in a session.
type markWatch struct {
	digests []string     // of the bindings at their latest review for a mark; nil before the first
	checked position.LSN // the end of the WAL before the latest check
}

// readsMarks reports whether the source is that of a job of the command keep.
func (s *source) readsMarks() bool {
	return slices.ContainsFunc(s.tables, func(t *followed) bool { return t.name == marksTable })
}

// heartbeatAt returns the place of heartbeatColumn in the changes of a relation, or -1.
func heartbeatAt(m *pglogrepl.RelationMessage) int {
	return slices.IndexFunc(m.Columns, func(c *pglogrepl.RelationMessageColumn) bool { return c.Name == heartbeatColumn })
}

// checkBeforeMark reviews the tables that have changed in the catalog, if the current change inserts a mark that no
// earlier check covers.
//
// Invariant: the position passes a mark only after a check that began after the mark's commit. That check sees each
// migration from before the mark. The reread that it causes is thus in the position before the mark is, and holds the
// results of its table back. A snapshot that has marks is incomplete until the stream has passed them, too.
func (r *reader) checkBeforeMark(l *layout, kind byte) error {
	s, w := r.stream, &r.stream.marks
	if l.name != marksTable || kind != 'I' {
		return nil
	}
	r.isAwaited = r.isAwaited || l.heartbeatAt < 0 || string(s.change.New[l.heartbeatAt].Text) != "t"
	if s.commit < w.checked {
		return nil
	}

	var names []string
	for _, b := range r.bindings {
		names = append(names, b.name)
	}
	end, digests, err := catalog.Digests(r.session.ctx, r.session.conn, r.publicationName(), names)
	if err != nil {
		return err
	}
	var changed []*binding
	for i, b := range r.bindings {
		if w.digests == nil || w.digests[i] != digests[i] {
			changed = append(changed, b)
		}
	}
	if changed != nil {
		if err := r.review(changed...); err != nil {
			return err
		}
	}
	w.digests, w.checked = digests, end
	return nil
}

// A renamedError ends a run of the command keep, which looks at the migration and starts another.
type renamedError struct{ error }

// NeedsRevision identifies the error for that command.
func (renamedError) NeedsRevision() {}

// checkNames returns an error if a table or a column has taken the name of one that a job of keep has read in this run.
// Views follow the objects and not their names, so a reread might publish rows that no view has had.
func (r *reader) checkNames(all []*binding) error {
	if !r.hasBegun || r.lost != nil || !r.readsMarks() {
		return nil
	}
	for _, b := range all {
		t := r.at.Tables[b.step]
		isOther := func(c boundColumn) bool { return t.Shape.Column(c.Number).Number != c.Number }
		if t != nil && (t.Shape.OID != b.table.OID || slices.ContainsFunc(b.row, isOther)) {
			return operator.Permanent(renamedError{fmt.Errorf("table %s or one of its columns was replaced", b.table.SQL)})
		}
	}
	return nil
}

// Awaited implements [operator.Awaiter].
func (r *reader) Awaited() bool { return r.isAwaited }
