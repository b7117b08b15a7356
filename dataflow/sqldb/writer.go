package sqldb

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/outbox"
)

const (
	mostDeletions      = 100 // in a statement
	mostPostponedBytes = 256 << 10
)

// A writer writes the records of one sink in an open transaction, a piece at a time.
type writer struct {
	*conn
	site     operator.Site
	layout   layout
	pieces   []outbox.Piece
	empties  bool              // it first deletes all rows
	reported map[position]bool // the records that a policy has got in any try of the transaction

	// deleted has the keys whose last change is a deletion.
	//
	// TODO: Bound it. It takes about 40 bytes for each deletion of a commit; sorting them would need a disk.
	deleted map[digest]bool
	// postponed has refused changes of a table that a later change may make room for, as in a unique index.
	postponed      []record
	postponedBytes int
}

type position struct {
	piece string
	index int
}

// A digest stands for a key.
type digest [16]byte

func digestOf(r record) digest {
	sum := sha256.Sum256(r.key())
	return digest(sum[:])
}

// eachPiece calls f with the records of each piece. Of the changes of a key in a piece, it gets only the last.
func (w *writer) eachPiece(ctx context.Context, f func([]record) error) error {
	for _, p := range w.pieces {
		loaded, err := p.Load(ctx)
		if err != nil {
			return err
		}
		var all []record
		last := map[string]int{}
		for i, data := range loaded.All() {
			if all = append(all, record{data, p.ID, i}); w.layout.Keys > 0 {
				last[string(all[i].key())] = i
			}
		}
		if w.layout.Keys > 0 {
			all = slices.DeleteFunc(all, func(r record) bool { return last[string(r.key())] != r.index })
			w.postponed = slices.DeleteFunc(w.postponed, func(r record) bool {
				_, isOutdated := last[string(r.key())]
				return isOutdated && !r.isDeletion()
			})
		}
		if err := f(all); err != nil {
			return err
		}
	}
	return nil
}

// writeDeletions deletes the rows of the keys whose last change is a deletion.
func (w *writer) writeDeletions(ctx context.Context) error {
	if w.layout.Keys == 0 {
		return nil
	}
	w.deleted = map[digest]bool{}
	err := w.eachPiece(ctx, func(records []record) error {
		for _, r := range records {
			if r.isDeletion() {
				w.deleted[digestOf(r)] = true
			} else if len(w.deleted) > 0 {
				delete(w.deleted, digestOf(r))
			}
		}
		return nil
	})
	switch {
	case err != nil:
		return err
	case w.empties:
		return w.exec(ctx, "DELETE FROM "+w.quote(w.layout.Table))
	case len(w.deleted) == 0:
		return nil
	}
	return w.eachPiece(ctx, func(records []record) error {
		records = slices.DeleteFunc(records, func(r record) bool { return !r.isDeletion() || !w.deleted[digestOf(r)] })
		return w.write(ctx, records, mostDeletions)
	})
}

// writeRows writes the rows of all other keys.
func (w *writer) writeRows(ctx context.Context) error {
	return w.eachPiece(ctx, func(records []record) error {
		records = slices.DeleteFunc(records, func(r record) bool {
			return r.isDeletion() || len(w.deleted) > 0 && w.deleted[digestOf(r)]
		})
		return w.write(ctx, records, max(w.mostArguments/len(w.layout.Columns), 1))
	})
}

// write writes records of one kind, with a limited number in each statement.
func (w *writer) write(ctx context.Context, records []record, most int) error {
	for some := range slices.Chunk(records, most) {
		if err := w.isolate(ctx, some); err != nil {
			return err
		}
	}
	return nil
}

// isolate writes records in one statement. If that is refused, it halves them until it has those at fault.
func (w *writer) isolate(ctx context.Context, records []record) error {
	refusal, err := w.attempt(ctx, records)
	switch r := records[0]; {
	case refusal == nil:
		return err
	case len(records) > 1:
		return w.write(ctx, records, (len(records)+1)/2)
	case w.layout.Keys == 0 || w.postponedBytes+len(r.data) > mostPostponedBytes:
		return w.refuse(r, refusal)
	default:
		r.data = bytes.Clone(r.data) // let go of the piece
		w.postponed, w.postponedBytes = append(w.postponed, r), w.postponedBytes+len(r.data)
		return nil
	}
}

// writePostponed tries the postponed changes again for as long as one of them passes, and refuses the rest.
func (w *writer) writePostponed(ctx context.Context) error {
	for len(w.postponed) > 0 {
		var left []record
		var refusals []error
		for _, r := range slices.Backward(w.postponed) {
			refusal, err := w.attempt(ctx, []record{r})
			if err != nil {
				return err
			}
			if refusal != nil {
				left, refusals = append(left, r), append(refusals, refusal)
			}
		}
		if len(left) < len(w.postponed) {
			w.postponed = left
			continue
		}
		for i, r := range left {
			if err := w.refuse(r, refusals[i]); err != nil {
				return err
			}
		}
		break
	}
	return nil
}

var errCollision = errors.New("another row is in the way: it has the same value in a unique index, or a key that " +
	"the column takes for equal")

// attempt writes all records or none. Refusal is the database's reason for the latter.
//
// The savepoint also shows that the transaction is still open: a trigger of SQLite may end it.
func (w *writer) attempt(ctx context.Context, records []record) (refusal, err error) {
	if err := w.exec(ctx, "SAVEPOINT records"); err != nil {
		return nil, err
	}
	statement, args := w.statement(records)
	changed, err := w.change(ctx, statement, args)
	isUpsert := w.layout.Keys > 0 && !records[0].isDeletion()
	switch class := classOf(err); {
	case class == collided && isUpsert, err == nil && isUpsert && !w.isMySQL && changed < int64(len(records)):
		refusal = fmt.Errorf("%w; to tell all texts apart, a key needs a type such as %s", errCollision, w.keyText)
	case class == refused:
		refusal = errors.Unwrap(err)
	case err != nil:
		return nil, fmt.Errorf("table %s: %w", w.layout.Table, err)
	}
	if refusal != nil {
		if err := w.exec(ctx, "ROLLBACK TO SAVEPOINT records"); err != nil {
			return nil, operator.Errorf("table %s has ended the transaction with %v: %w",
				w.layout.Table, operator.Private(refusal.Error()), err)
		}
	}
	if err := w.exec(ctx, "RELEASE SAVEPOINT records"); err != nil {
		return nil, err
	}
	return refusal, nil
}

// statement returns the statement for records of one kind, and its arguments.
func (w *writer) statement(records []record) (_ string, args []any) {
	l := w.layout
	repeat := func(part, separator string, n int) string { return strings.Repeat(separator+part, n)[len(separator):] }
	if !records[0].isDeletion() {
		for _, r := range records {
			args = append(args, r.values()...)
		}
		statement := fmt.Sprintf("%s INTO %s (%s) VALUES %s", w.insert, w.quote(l.Table), w.list(l.names()),
			repeat("("+repeat("?", ", ", len(l.Columns))+")", ", ", len(records)))
		if l.Keys > 0 {
			statement += w.upsert(w.dialect, l)
		}
		return statement, args
	}

	// The plain comparison finds a row by the index, and the exact one spares that of another key.
	var same []string
	for _, c := range l.Columns[:l.Keys] {
		if same = append(same, w.quote(c.Name)+" = ?"); c.IsCollated {
			same = append(same, fmt.Sprintf(w.exactly, w.quote(c.Name))+" = ?")
		}
	}
	for _, r := range records {
		for i, value := range r.values() {
			if args = append(args, value); l.Columns[i].IsCollated {
				args = append(args, value)
			}
		}
	}
	return "DELETE FROM " + w.quote(l.Table) + " WHERE " + repeat(strings.Join(same, " AND "), " OR ", len(records)), args
}

// refuse passes a record to the policy once, however often its transaction is repeated.
func (w *writer) refuse(r record, refusal error) error {
	at := position{r.piece, r.index}
	if w.reported[at] {
		return nil
	}
	w.reported[at] = true
	row := map[string]any{}
	for i, value := range r.values() {
		row[w.layout.Columns[i].Name] = value
	}
	what := "the row"
	if r.isDeletion() {
		what = "the deletion"
	}
	reason := operator.Private(refusal.Error()) // it may quote the row
	return w.site.Refuse(row, operator.Errorf("table %s refuses %s: %v", w.layout.Table, what, reason))
}
