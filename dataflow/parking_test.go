package dataflow_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/state/statetest"
)

type textOutbox []string

func (o *textOutbox) Emit(_ int, b operator.Batch) error {
	*o = append(*o, b.(*operator.Records[string]).Values...)
	b.Release()
	return nil
}

// TestWithinOnDisk has one key with hundreds of records within the interval, and many with few. The step runs short of
// memory after a while, and later is restored. Its results must be those of a step without a disk, in their order.
func TestWithinOnDisk(t *testing.T) {
	stage := func(l, r numbers) {
		dataflow.Within(l, "step", r, -300, 500, func(_ int64, a, b *int64) (string, bool) {
			if a == nil || b == nil {
				return fmt.Sprint("alone ", *cmp.Or(a, b)), true
			}
			return fmt.Sprint(*a, " ", *b), (*a+*b)%200 == 0
		})
	}
	run := func(spills bool) (out textOutbox) {
		var store stored
		r, limit := rand.New(rand.NewPCG(1, 2)), int64(1<<30)
		open := func() (*feed, *state.Backend) {
			cfg := state.Config{Groups: 2, Owned: []int{0, 1}, Restore: &store}
			if spills {
				cfg.Disk, cfg.Limit = &statetest.Disk{}, func(int64) int64 { return limit }
			}
			b := state.NewBackend(cfg)
			return feedOn(t, b, stage), b
		}
		f, b := open()
		for i := range int64(2000) {
			in, key := f.pool.Get(), r.Int64N(2)*r.Int64N(300)
			in.Keys, in.Hashes = append(in.Keys, key), append(in.Hashes, f.hash(key))
			in.Values, in.Times = append(in.Values, i), append(in.Times, operator.Timestamp(i+r.Int64N(9)))
			err := f.op.Process(r.IntN(2), in, &out)
			if err == nil && i%50 == 0 {
				err = f.op.(operator.Watermarker).Watermark(operator.Timestamp(i), &out)
			}
			switch {
			case err != nil:
				t.Fatal(err)
			case i == 600:
				limit = 64 << 10
				_ = b.Trim()
			case i == 1300:
				store.take(t, b)
				f, b = open()
			}
		}
		// The large key stays in the index, with 13 to 17 KiB: the number of its leaves varies from run to run.
		if spills && b.Derived() > limit/3 {
			t.Errorf("%d bytes cannot be evicted", b.Derived())
		}
		if err := f.op.(operator.Watermarker).Watermark(operator.MaxTimestamp, &out); err != nil || b.Entries() > 0 {
			t.Fatalf("at the end: %d entries, error %v", b.Entries(), err)
		}
		return out
	}
	if got, want := run(true), run(false); len(want) < 500 || !slices.Equal(got, want) {
		t.Errorf("%d results with a disk differ from the %d without", len(got), len(want))
	}
}
