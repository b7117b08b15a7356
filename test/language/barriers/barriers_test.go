//go:build system

package barriers

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A sink remembers the barriers of its writers.
type sink struct {
	mu      sync.Mutex
	writers []*writer
	timed   chan struct{} // gets an element for a barrier with a watermark
}

func (*sink) Delivery() operator.Delivery                      { return operator.Transactional }
func (*sink) Recover(context.Context, operator.Recovery) error { return nil }
func (*sink) Commit(context.Context, []byte) error             { return nil }

func (s *sink) Open(context.Context, operator.Place) (dataflow.Writer[int64], error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := &writer{timed: s.timed, latest: operator.Barrier{Watermark: operator.MinTimestamp}}
	s.writers = append(s.writers, w)
	return w, nil
}

type writer struct {
	timed    chan struct{}
	latest   operator.Barrier
	barriers []operator.Barrier
}

func (w *writer) Write(_ context.Context, b *operator.Records[int64]) error {
	if w.latest.Last || slices.Min(b.Times) < w.latest.Watermark {
		return operator.Permanent(errors.New("a record contradicts the barrier before it"))
	}
	return nil
}

func (w *writer) PrepareAt(b operator.Barrier) (operator.Prepared, error) {
	w.latest, w.barriers = b, append(w.barriers, b)
	if b.Watermark > operator.MinTimestamp {
		select {
		case w.timed <- struct{}{}:
		default:
		}
	}
	return nil, nil
}

func (*writer) Prepare(uint64) (operator.Prepared, error) {
	return nil, operator.Permanent(errors.New("the engine has called Prepare"))
}

func (*writer) Close() error { return nil }

// newJob returns a job whose writers are on two hosts.
func newJob(t *testing.T, s *sink, records int64) *actors.Job {
	flow := dataflow.Define("barriers", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		numbers := gen.Sequence(g, "numbers", records, gen.Splits[int64](1), gen.Rate[int64](1000),
			dataflow.ReadParallelism[int64](1),
			dataflow.EventTime(func(i int64) time.Time { return time.Unix(i, 0) }, 0))
		dataflow.Write(numbers, "out", s)
	})
	g, err := flow.Build(flow.Params())
	if err != nil {
		t.Fatal(err)
	}
	j, err := actors.New(g, actors.Config{
		Dir: t.TempDir(), Parallelism: 4, Hosts: 2, Fabric: fabric.Connect, CheckpointInterval: 50 * time.Millisecond,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = j.Close() })
	return j
}

// wantOneLast checks that the last barrier of each writer says so, and no other one.
func wantOneLast(t *testing.T, s *sink) {
	t.Helper()
	for i, w := range s.writers {
		at := slices.IndexFunc(w.barriers, func(b operator.Barrier) bool { return b.Last })
		if at < 0 || at != len(w.barriers)-1 {
			t.Errorf("writer %d: barrier %d of %d is the last", i, at+1, len(w.barriers))
		}
	}
}

func TestEndOfInput(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		s := &sink{}
		if err := newJob(t, s, 300).Run(t.Context()); err != nil {
			t.Fatal(err)
		}
		wantOneLast(t, s)
		for i, w := range s.writers {
			if w.latest.Watermark != operator.MaxTimestamp {
				t.Errorf("writer %d ends at the watermark %v", i, w.latest.Watermark)
			}
		}
	})
}

func TestSavepointMoveAndStop(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		s := &sink{timed: make(chan struct{}, 1)}
		j := newJob(t, s, 1e9)
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- j.Run(ctx) }()
		<-s.timed
		savepoint, saveErr := j.Savepoint(ctx, "kept")
		_, moveErr := j.Rescale(ctx, 2)
		stop()
		if err := <-ended; saveErr != nil || moveErr != nil || err != nil && !errors.Is(err, context.Canceled) {
			t.Fatal(saveErr, moveErr, err)
		}

		wantOneLast(t, s)
		ends := map[uint64]int{}
		for i, w := range s.writers {
			ends[w.latest.Checkpoint]++
			for _, b := range w.barriers {
				if b.Savepoint != (b.Checkpoint == savepoint) || b.Watermark == operator.MaxTimestamp {
					t.Errorf("writer %d got %+v; the savepoint is %d, and input is left", i, b, savepoint)
				}
			}
		}
		if len(ends) < 2 {
			t.Errorf("writers ended at the checkpoints %v, want some at the move and some at the stop", ends)
		}
	})
}
