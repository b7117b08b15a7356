package sqldb

import (
	"cmp"
	"context"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/outbox"
)

// noFill stands in the ledger for the rows of a flow that has begun without a fill.
const noFill = -1

// Send writes a checkpoint of all sinks of the database in one transaction, which it repeats until it has an answer.
func (s *sink) Send(ctx context.Context, checkpoint uint64, batches []outbox.Batch) error {
	c, reported := s.commits, map[position]bool{}
	err := c.do(ctx, s.outage, func() error {
		return c.transact(ctx, func() error {
			var writers []*writer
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
	return nil
}

// enter records a checkpoint in the ledger, and returns the writer of its batch, or nil if the database has it.
func (s *sink) enter(ctx context.Context, c *conn, checkpoint uint64, b outbox.Batch) (*writer, error) {
	if len(b.Pieces) == 0 && (b.Fill.IsFirst || b.Fill.ID == 0 && checkpoint != s.site.Restored) {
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
	if id == entryID(s.site.State, s.site.Step) {
		defer func() { s.entered = &receipt{c, id, min(e.checkpoint, checkpoint)} }()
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
		e.fill, e.layout = 0, ""
	case s.key == nil && checkpoint == s.site.Restored && e.checkpoint <= s.claimed &&
		e.isExcused(checkpoint, b.Previous, s.site.Consent):
		// The entry gets the restored checkpoint, unless a later attempt has moved it on.
		if e.checkpoint > checkpoint || len(b.Pieces) == 0 {
			e.checkpoint = checkpoint
			return nil, e.store(ctx, c, t.layout.Table)
		}
	case e.checkpoint >= checkpoint:
		return nil, nil
	default:
		if err := s.admit(e, t); err != nil {
			return nil, err
		}
	}
	if len(b.Pieces) == 0 && t.fill.ID == 0 {
		return nil, nil
	}

	w := &writer{conn: c, site: s.site, layout: t.layout, pieces: b.Pieces}
	if len(b.Pieces) > 0 || t.fill.IsLast {
		// A fill writes each row from here on. Unless results are early, all are in this batch.
		fill := cmp.Or(int64(t.fill.ID), e.fill, noFill)
		w.empties = s.replaces() && fill != e.fill
		e.fill, e.layout = fill, t.layout.String()
	}
	e.checkpoint = checkpoint
	return w, e.store(ctx, c, t.layout.Table)
}

// writeAll writes the records of a commit. Deletions come first, because they free keys that the database takes for
// those of new rows. They go from the last sink to the first, and rows the other way, as foreign keys need it.
func writeAll(ctx context.Context, writers []*writer) error {
	for _, w := range slices.Backward(writers) {
		if err := w.writeDeletions(ctx); err != nil {
			return err
		}
	}
	for _, w := range writers {
		if err := w.writeRows(ctx); err != nil {
			return err
		}
	}
	for _, w := range slices.Backward(writers) {
		if err := w.writePostponed(ctx); err != nil {
			return err
		}
	}
	return nil
}
