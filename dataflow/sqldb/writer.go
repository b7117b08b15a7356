package sqldb

import (
	"bytes"
	"context"
	"crypto/sha256"
	"slices"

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
			all = append(all, record{data, p.ID, i})
			if w.layout.Keys > 0 {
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
