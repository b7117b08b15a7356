package sqldb

import (
	"bytes"
	"context"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/outbox"
)

const mostPostponedBytes = 256 << 10

// A writer writes the records of one sink in an open transaction, a piece at a time.
type writer struct {
	*conn
	site     operator.Site
	layout   layout
	pieces   []outbox.Piece
	entry    entry             // as the transaction leaves it, but for its sample
	reported map[position]bool // the records that a policy has got in any try of the transaction
	sampler  *sampler

	listed   scratch // the rows that the fill has written; see sweep.go
	sweeps   bool    // it deletes the rows that are not listed
	isParent bool    // a foreign key refers to the table
	isSwept  bool
	swept    int64 // the number of rows

	deleted deletedSet
	// isHasty says that refused deletions only set isBlocked, because all can be repeated after the rows of all sinks.
	isHasty, isBlocked bool
	// postponed has refused changes of a table that a later change may make room for, as in a unique index.
	postponed      []record
	postponedBytes int
}

// newWriter returns a writer without records for the entry with an ID.
func newWriter(c *conn, site operator.Site, l layout, id string) *writer {
	w := &writer{
		conn: c, site: site, layout: l, listed: newScratch("keys", id),
		deleted: deletedSet{conn: c, recent: map[digest]bool{}, earlier: newScratch("gone", id)},
	}
	w.sampler = &sampler{writer: w}
	return w
}

type position struct {
	piece string
	index int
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
		}
		if err := f(all); err != nil {
			return err
		}
	}
	return nil
}

// eachChange calls f for each piece with the deletions that are the last change of their key, or else with the rows of
// all other keys.
func (w *writer) eachChange(ctx context.Context, wantsDeletions bool, f func([]record) error) error {
	if wantsDeletions && w.deleted.isEmpty() {
		return nil
	}
	return w.eachPiece(ctx, func(records []record) error {
		records, err := w.deleted.filter(ctx, records, wantsDeletions)
		if err != nil {
			return err
		}
		return f(records)
	})
}

// makeRoom makes the deletions that the table takes, before any rows are written.
func (w *writer) makeRoom(ctx context.Context) (err error) {
	if w.layout.Keys == 0 {
		return nil
	}
	if err := w.eachPiece(ctx, func(records []record) error { return w.deleted.update(ctx, records) }); err != nil {
		return err
	}
	w.isHasty = true
	err = w.writeDeletions(ctx)
	w.isHasty = false
	if err == nil && w.sweeps && !w.isParent {
		w.isSwept, err = w.trySweep(ctx)
	}
	return err
}

func (w *writer) writeDeletions(ctx context.Context) error {
	return w.eachChange(ctx, true, func(deletions []record) error {
		w.sampler.note(deletions)
		return w.write(ctx, deletions, mostKeys)
	})
}

func (w *writer) writeRows(ctx context.Context) error {
	return w.eachChange(ctx, false, func(rows []record) error {
		if w.layout.Keys > 0 {
			w.sampler.note(rows)
			w.dropOutdated(rows)
		}
		return w.write(ctx, rows, max(w.mostArguments/len(w.layout.Columns), 1))
	})
}

// dropOutdated forgets the postponed changes for the keys of later rows.
func (w *writer) dropOutdated(later []record) {
	if len(w.postponed) == 0 {
		return
	}
	keys := map[string]bool{}
	for _, r := range later {
		keys[string(r.key())] = true
	}
	w.postponed = slices.DeleteFunc(w.postponed, func(r record) bool { return keys[string(r.key())] })
}

// writeRest writes the changes that must follow the rows of all sinks.
func (w *writer) writeRest(ctx context.Context) error {
	if w.isBlocked {
		if err := w.writeDeletions(ctx); err != nil {
			return err
		}
	}
	if w.sweeps && !w.isSwept {
		if err := w.sweep(ctx); err != nil {
			return err
		}
	}
	return w.writePostponed(ctx)
}

// finish stores the entry. It follows the changes of all sinks, which may cascade to this one's table.
func (w *writer) finish(ctx context.Context) (err error) {
	switch {
	case w.sweeps:
		err = w.listed.clear(ctx, w.conn)
	case w.entry.note.Phase == listing:
		err = w.listAll(ctx)
	}
	if err == nil && w.layout.Keys > 0 && w.entry.hasRows() {
		w.entry.note.Sample, err = w.sampler.take(ctx)
	}
	if err == nil {
		err = w.deleted.clear(ctx)
	}
	if err != nil {
		return err
	}
	return w.entry.store(ctx, w.conn, w.layout.Table)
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
	case w.isHasty:
		w.isBlocked = true
		return nil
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
	if r.piece == "" { // it is of a sweep
		at.piece = w.layout.Table + "/" + string(r.key())
		w.swept--
	}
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
