package sqldb

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/outbox"
)

// noFill stands in the ledger for the rows of a flow that has begun without a fill.
const noFill = -1

// Send writes a checkpoint of all sinks of the database in one transaction, which it repeats until it has an answer.
func (s *sink) Send(ctx context.Context, checkpoint uint64, batches []outbox.Batch) error {
	c, reported := s.commits, map[position]bool{}
	var writers []*writer
	err := c.do(ctx, s.outage, func() error {
		return c.transact(ctx, func() error {
			writers = nil
			for _, b := range batches {
				w, err := b.To.(*sink).enter(ctx, c, checkpoint, b)
				if err != nil {
					return err
				}
				if w != nil {
					w.reported, writers = reported, append(writers, w)
				}
			}
			return writeAll(context.WithValue(ctx, commitConn{}, c), writers)
		})
	})
	if err != nil {
		return err
	}
	for _, b := range batches {
		member := b.To.(*sink)
		member.committed.Store(member.entered)
		if !b.Fill.IsFirst {
			member.isOpening = false
		}
	}
	for _, w := range writers {
		if w.swept > 0 {
			w.site.Count("swept_rows", w.swept)
			w.site.Log.Info("deleted the rows that the flow's table lacks", "table", w.layout.Table, "rows", w.swept)
		}
	}
	return nil
}

// enter locks the entry of a batch, and returns its writer, or nil if the database has the checkpoint.
func (s *sink) enter(ctx context.Context, c *conn, checkpoint uint64, b outbox.Batch) (*writer, error) {
	if s.isUnswept() && b.Fill.ID == 0 && !b.IsHeld { // the result of a new flow without a load may be empty
		b.Fill.IsLast = true
	}
	if len(b.Pieces) == 0 && (b.Fill.IsFirst || b.Fill == operator.Fill{} && checkpoint != s.site.Restored) {
		return nil, nil
	}
	id := entryID(s.site.State, s.site.Step)
	isFirstResult := s.site.Restored == 0 || checkpoint == 1 && len(b.Pieces) > 0
	t := turn{checkpoint, b.Previous, b.Fill, s.encoder.layout, isFirstResult, s.site.Consent}
	if len(b.Pieces) > 0 { // they may be of an earlier version of the flow
		var err error
		if t.layout, err = parseLayout(b.Pieces[0].Header); err != nil {
			return nil, err
		}
		id = entryID(b.Pieces[0].State, b.Pieces[0].Step)
	}
	e, err := lockEntry(ctx, c, id, t.layout.Table)
	if err != nil {
		return nil, err
	}
	w := newWriter(c, s.site, t.layout, id)
	w.entry, w.pieces, w.isParent, w.sampler.isSole = e, b.Pieces, s.isParent, s.replaces()
	if id == entryID(s.site.State, s.site.Step) {
		defer func() { s.entered = s.receiptOf(w, checkpoint, b.Fill) }()
	}

	switch {
	case s.key != nil && b.Fill.IsFirst:
		// A fill follows, so these rows may be left out. They keep the table in step with others until then.
		t.fill = b.Superseded
		if e.checkpoint >= checkpoint || !s.encoder.layout.covers(t.layout) || s.admit(e, t) != nil {
			return nil, nil
		}
	case s.isOpening && (e.checkpoint == s.claimed || e.checkpoint == s.site.Restored):
		// The fill is durable now, and makes up for whatever the ledger had.
		e.fill, e.layout, e.note = 0, layout{}, note{}
		if err := w.listed.clear(ctx, c); err != nil {
			return nil, err
		}
	case s.key == nil && checkpoint == s.site.Restored && e.checkpoint <= s.claimed &&
		e.isExcused(checkpoint, b.Previous, s.site.Consent):
		// The entry gets the restored checkpoint, unless a later attempt has moved it on.
		if e.checkpoint > checkpoint || len(b.Pieces) == 0 {
			e.checkpoint, w.entry.checkpoint = checkpoint, checkpoint
			return nil, e.store(ctx, c, t.layout.Table)
		}
	case e.checkpoint >= checkpoint:
		return s.adopt(ctx, w)
	default:
		if err := s.admit(e, t); err != nil {
			return nil, err
		}
	}
	if len(b.Pieces) == 0 && t.fill == (operator.Fill{}) {
		return s.adopt(ctx, w)
	}

	switch err := s.advance(ctx, w, e, t); {
	case differs(err) && b.Fill.IsFirst:
		return nil, nil
	case err != nil:
		return nil, err
	}
	return w, nil
}

// isUnswept reports whether the sink of a new flow has still to delete the rows from before it.
func (s *sink) isUnswept() bool {
	return s.replaces() && s.site.Restored == 0 && s.committed.Load() == nil
}

// receiptOf returns the receipt for the transaction in which a writer has entered a checkpoint.
func (s *sink) receiptOf(w *writer, checkpoint uint64, fill operator.Fill) *receipt {
	r := &receipt{conn: w.conn, id: w.entry.id, checkpoint: min(w.entry.checkpoint, checkpoint)}
	if s.key != nil && !fill.IsFirst {
		r.watched, r.creates, r.isSole = &s.encoder.layout, s.target.Create, s.replaces()
	}
	return r
}

// advance compares the table with an entry that admits a turn, and gives the writer the entry after that turn.
func (s *sink) advance(ctx context.Context, w *writer, e entry, t turn) error {
	e.checkpoint = t.checkpoint
	if len(w.pieces) == 0 && !t.fill.IsLast && e.awaitsRows(t) { // the results of a fill are held back
		e.layout, e.note = layout{}, note{}
		w.entry = e
		return nil
	}

	// A fill writes each row from its beginning on. Unless results are early, all are in one batch.
	if fill := cmp.Or(int64(t.fill.ID), e.fill, noFill); fill != e.fill {
		if e.note.Phase == listing {
			if err := w.listed.clear(ctx, w.conn); err != nil {
				return err
			}
		}
		e.fill, e.note = fill, note{Phase: filling}
		if s.replaces() {
			e.note.Phase = listing
		}
	}
	if s.key != nil {
		if err := w.sampler.compare(ctx, e); err != nil {
			return err
		}
	}
	if e.note.Phase == listing && !s.replaces() { // the user has changed the choice
		e.note.Phase = filling
		if err := w.listed.clear(ctx, w.conn); err != nil {
			return err
		}
	}
	if t.fill.IsLast || t.fill.ID == 0 {
		w.sweeps, e.note.Phase = e.note.Phase == listing, filled
	}
	e.layout, e.note.Job, e.note.Variant = t.layout, s.site.Job.Name, s.site.Job.Variant
	w.entry = e
	return nil
}

// adopt returns a writer without records that adds the note to an entry of an earlier release, or else nil.
func (s *sink) adopt(ctx context.Context, w *writer) (*writer, error) {
	e := &w.entry
	if e.note.Job != "" || !e.hasRows() || !e.layout.covers(w.layout) || e.checkpoint > s.site.Restored {
		return nil, nil
	}
	w.pieces, e.note.Job, e.note.Variant = nil, s.site.Job.Name, s.site.Job.Variant
	if s.key == nil {
		return w, nil
	}
	return w, w.sampler.compare(ctx, *e)
}

// writeAll writes the records of a commit. Deletions come first, because the database may take a deleted key for
// a new one. They go from the last sink to the first, and rows the other way, as foreign keys need it.
func writeAll(ctx context.Context, writers []*writer) error {
	for _, step := range []struct {
		order iter.Seq2[int, *writer]
		write func(*writer, context.Context) error
	}{
		{slices.Backward(writers), (*writer).makeRoom},
		{slices.All(writers), (*writer).writeRows},
		{slices.Backward(writers), (*writer).writeRest},
		{slices.All(writers), (*writer).finish},
	} {
		for _, w := range step.order {
			if err := step.write(w, ctx); err != nil {
				return err
			}
		}
	}
	return nil
}
