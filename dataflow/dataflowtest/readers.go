package dataflowtest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// reached returns the event time that an [operator.Advancer] has reached.
func reached(reader any) operator.Timestamp {
	if a, ok := operator.As[operator.Advancer](reader); ok {
		return a.Reached()
	}
	return operator.MinTimestamp
}

// isInUnit reports whether the latest batch of an [operator.Continuer] ends within a unit.
func isInUnit(reader any) bool {
	c, ok := operator.As[operator.Continuer](reader)
	return ok && c.Continues() > 0
}

// endsUnits checks that a Read that continues a unit returns at its end.
func (s *sourceTest[T]) endsUnits(t *testing.T) {
	src := s.open()
	a := s.start(t, src)
	defer a.end()
	for _, sp := range listSplits(a.ctx, t, src) {
		single, err := batchEnds(a, src, sp, 1)
		if err != nil {
			t.Fatal(err)
		}
		for _, most := range []int{7, operator.BatchSize} {
			batches, err := batchEnds(a, src, sp, most)
			if err == nil {
				err = checkUnits(single, batches)
			}
			if err != nil {
				t.Errorf("split %q in batches of %d: %v", sp.ID, most, err)
			}
		}
	}
}

// A batchEnd is the number of records up to the end of a batch, and whether that is within a unit.
type batchEnd struct {
	records  int
	isInUnit bool
}

// batchEnds reads a split in batches of up to most records. It returns nothing if the reader has no units.
func batchEnds[T any](a *attempt, src dataflow.Source[T], sp operator.Split, most int) (ends []batchEnd, err error) {
	r, err := src.Open(a.ctx, sp, nil)
	if err != nil {
		return nil, err
	}
	_, hasUnits := operator.As[operator.Continuer](r)
	for total := 0; hasUnits && err == nil; {
		var n int
		n, err = readOnce(a.ctx, r, most)
		total += n
		ends = append(ends, batchEnd{total, err == nil && isInUnit(r)})
	}
	if err == io.EOF {
		err = nil
	}
	return ends, errors.Join(err, r.Close())
}

// checkUnits compares the ends of batches with those of single records.
func checkUnits(single, batches []batchEnd) error {
	endsUnit := map[int]bool{0: true}
	for _, e := range single {
		endsUnit[e.records] = endsUnit[e.records] || !e.isInUnit
	}
	var before batchEnd
	for _, e := range batches {
		if !e.isInUnit && !endsUnit[e.records] {
			return fmt.Errorf("method Continues returns 0 after %d records, where no unit ends", e.records)
		}
		for n := before.records + 1; before.isInUnit && n < e.records; n++ {
			if endsUnit[n] {
				return fmt.Errorf("a Read continues a unit that ends after %d records, and goes on to %d; it must "+
					"return at the end of the unit", n, e.records)
			}
		}
		before = e
	}
	return nil
}

// acknowledge tells a reader twice that an offset is durable, if it is an [operator.Acknowledger].
func acknowledge(t *testing.T, reader any, offset []byte) {
	t.Helper()
	a, ok := operator.As[operator.Acknowledger](reader)
	if !ok || offset == nil {
		return
	}
	ctx, cancel := waitContext(t)
	defer cancel()
	for range 2 {
		if err := a.Acknowledge(ctx, offset); err != nil {
			t.Errorf("Acknowledge: %v", err)
		}
	}
}

// forgetSource calls Forget twice on a source that has not been started, if it is an [operator.Forgetter].
func (h *history) forgetSource(t *testing.T, src any) {
	t.Helper()
	f, ok := operator.As[operator.Forgetter](src)
	if !ok {
		return
	}
	ctx, cancel := waitContext(t)
	defer cancel()
	for range 2 {
		if err := f.Forget(ctx, operator.Recovery{Flow: "test", State: h.state, Step: h.step}); err != nil {
			t.Errorf("Forget without Start: %v", err)
		}
	}
}

// startSource begins an attempt of a source as the engine does, from a checkpoint and the positions in it.
func (h *history) startSource(t testing.TB, src any, from checkpoint, positions []operator.Committed) *attempt {
	t.Helper()
	if r, ok := operator.As[operator.Resumer](src); ok && len(positions) > 0 {
		if err := r.Resumes(positions); err != nil {
			t.Fatalf("Resumes refuses the positions that the source has had: %v", err)
		}
	}
	a, err := h.startAttempt(t, src, from)
	if err != nil {
		t.Fatal(err)
	}
	if r, ok := operator.As[operator.Restorer](src); ok {
		r.Restored(positions)
	}
	return a
}

// commitSource makes the first checkpoint durable, and tells the source its positions.
func (h *history) commitSource(ctx context.Context, t testing.TB, src any, positions []operator.Committed) {
	t.Helper()
	h.durable = append(h.durable, checkpoint{id: 1})
	if c, ok := operator.As[operator.Committer](src); ok {
		if err := c.Committed(ctx, 1, positions); err != nil {
			t.Errorf("Committed: %v", err)
		}
	}
}
