package actors

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// heard is a policy that reports every complete batch.
type heard struct {
	governor.BatchPolicy
	tell func(governor.CompletedBatch)
}

func (h heard) Done(b governor.CompletedBatch) { h.tell(b) }

// TestMicroBatches checks the batches of a job. Each has the size that the policy wants, they follow one another,
// and every third one has a checkpoint.
func TestMicroBatches(t *testing.T) {
	t.Parallel()
	const n, size, splits = 40_000, 3000, 3
	var batches []governor.CompletedBatch
	tell := func(b governor.CompletedBatch) { batches = append(batches, b) }
	cfg := Config{Parallelism: 2, MicroBatch: &MicroBatch{
		Interval: 5 * time.Millisecond, Every: 3,
		Policy: func() governor.BatchPolicy { return heard{governor.FixedBatch(size), tell} },
	}}
	checkpoints := 0
	cfg.Events.Checkpoint = func(stats.Checkpoint) { checkpoints++ }
	out := newLedger[int]()
	err := runGraph(t, cfg, func(g *dataflow.Graph) {
		in := dataflow.Read(g, "numbers", &numbers{n: n, splits: splits})
		dataflow.Write(dataflow.Map(dataflow.Rebalance(in), "same", func(i int) int { return i }), "out", out)
	})
	if err != nil {
		t.Fatal(err)
	}
	wantNumbers(t, out.all(), func(int) int { return 1 }, n)
	var sum int64
	with := 0
	for i, b := range batches {
		sum += b.Records
		// Sources read whole batches of their own, and read less afterwards if that was too much.
		if most := int64(size + 2*operator.BatchSize); b.Records > most {
			t.Errorf("batch %d has %d records, want at most %d", i+1, b.Records, most)
		}
		if b.Checkpoint > 0 {
			with++
		}
		if (b.Checkpoint > 0) != ((i+1)%3 == 0) {
			t.Errorf("batch %d: checkpoint took %v, want one in every third", i+1, b.Checkpoint)
		}
		if i > 0 && b.Started < batches[i-1].Done || b.Started < b.Closed || b.Done < b.Started {
			t.Errorf("batch %d does not follow: %+v", i+1, b)
		}
	}
	if sum < n*9/10 || len(batches) < n/size {
		t.Errorf("%d batches with %d records, want nearly all of %d", len(batches), sum, n)
	}
	if checkpoints < with {
		t.Errorf("%d checkpoints for %d batches that had one", checkpoints, with)
	}
}

// TestMicroBatchesTellWhatTheySaved adds a state entry for each record. The checkpoints report as many saved bytes
// as the state has.
func TestMicroBatchesTellWhatTheySaved(t *testing.T) {
	t.Parallel()
	const n, size = 90_000, 3000
	var saved []governor.CompletedBatch
	read := int64(0)
	tell := func(b governor.CompletedBatch) {
		if read += b.Records; b.Checkpoint > 0 && read < n*9/10 { // there is input left
			saved = append(saved, b)
		}
	}
	cfg := Config{Parallelism: 2, MicroBatch: &MicroBatch{
		Interval: 5 * time.Millisecond, Every: 3,
		Policy: func() governor.BatchPolicy { return heard{governor.FixedBatch(size), tell} },
	}}
	err := runGraph(t, cfg, func(g *dataflow.Graph) {
		in := dataflow.KeyBy(dataflow.Read(g, "numbers", &numbers{n: n, splits: 2}), "by-number",
			func(i int) int { return i })
		last := dataflow.Rolling(in, "last", agg.Last[int]())
		dataflow.Write(dataflow.Map(last, "key", func(e operator.Entry[int, int]) int { return e.Key }),
			"out", newLedger[int]())
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(saved) < 5 {
		t.Fatalf("got %d checkpoints, want eight or so", len(saved))
	}
	// Before the first checkpoint the encoded size of an entry is a guess.
	sum := saved[1].State - saved[1].Dirty
	for i, b := range saved[1:] {
		sum += b.Dirty
		if b.Dirty <= 0 || sum < b.State*9/10 || sum > b.State*11/10 {
			t.Errorf("checkpoint %d saved %d bytes, %d with those before, of a state of %d",
				i+2, b.Dirty, sum, b.State)
		}
	}
}

// TestMicroBatchesFillBehindASlowStep makes a source wait for credit for much longer than it would wait for
// records. Its batches still have the wanted size.
func TestMicroBatchesFillBehindASlowStep(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		const n, size = 40_000, 8000
		var batches []governor.CompletedBatch
		tell := func(b governor.CompletedBatch) { batches = append(batches, b) }
		cfg := Config{Window: governor.Window{Batches: 1, Bytes: 1 << 20}, MicroBatch: &MicroBatch{
			Interval: 5 * time.Millisecond,
			Policy:   func() governor.BatchPolicy { return heard{governor.FixedBatch(size), tell} },
		}}
		out := newLedger[int]()
		r := runJob(t, cfg, func(g *dataflow.Graph) {
			in := dataflow.Read(g, "numbers", &numbers{n: n, splits: 1})
			slow := dataflow.Map(dataflow.Rebalance(in), "slow", func(i int) int {
				if i%operator.BatchSize == 0 {
					time.Sleep(time.Second)
				}
				return i
			})
			dataflow.Write(slow, "out", out)
		})
		r.end(false)
		time.Sleep(2 * time.Second)
		wantNumbers(t, out.all(), func(int) int { return 1 }, n)
		for i, b := range batches[:min(len(batches), n/size-1)] {
			if b.Records < size-operator.BatchSize {
				t.Errorf("batch %d has %d records, want about %d", i+1, b.Records, size)
			}
		}
		if len(batches) < n/size-1 {
			t.Errorf("%d batches, want %d or so", len(batches), n/size)
		}
	})
}

// TestDrainFollowsWaitingBarrier drains a job while the barrier of a savepoint waits for the end of a micro-batch. A
// run from that savepoint must find its window still open.
func TestDrainFollowsWaitingBarrier(t *testing.T) {
	t.Parallel()
	for _, every := range []int{100, 1} { // with 1, a periodic checkpoint waits in place of the savepoint
		virtual.Test(t, func(t *testing.T) {
			const n = 1000
			src := &scripted{order: []string{"a"}, splits: map[string][]cue{}}
			for i := range n {
				src.splits["a"] = append(src.splits["a"], cue{time.Millisecond, ev{At: int64(i)}})
			}
			midway := make(chan struct{}, 2) // for both runs
			src.fail = func(e ev) error {
				if e.At == n/2 {
					midway <- struct{}{}
				}
				return nil
			}
			cfg := Config{Dir: t.TempDir(), Parallelism: 1, Linger: 50 * time.Millisecond, MicroBatch: &MicroBatch{
				Interval: time.Second, Every: every,
				Policy: func() governor.BatchPolicy { return governor.FixedBatch(n) },
			}}
			var first atomic.Uint64
			cfg.Events.Checkpoint = func(c stats.Checkpoint) { first.CompareAndSwap(0, c.ID) }

			drained, _, build := windowed(src)
			r := runJob(t, cfg, build)
			<-midway
			time.AfterFunc(100*time.Millisecond, r.Drain)
			if every > 1 {
				if _, err := r.Savepoint(t.Context(), "before"); err != nil {
					t.Error(err)
				}
			}
			r.end(false)
			if got := total(drained.all()); got == 0 || got == n {
				t.Fatalf("every %d: the drain came behind %d records, want it within the micro-batch", every, got)
			}

			cfg.From = first.Load()
			out, late, build := windowed(src)
			out.lenient, late.lenient = true, true
			runJob(t, cfg, build).end(false)
			if got := total(out.all()); got != n || len(late.all()) > 0 {
				t.Errorf("every %d: got %d records in the window and %d late ones, want %d and none",
					every, got, len(late.all()), n)
			}
		})
	}
}
