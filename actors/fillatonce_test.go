package actors

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func fillsAtOnce(s *plan.Step) { s.FillsAtOnce = true }

// A fullMirror asks for a checkpoint after each write.
type fullMirror struct{ *mirror }

type fullMirrorWriter struct{ mirrorWriter }

func (*fullMirrorWriter) Filled() bool { return true }

func (m fullMirror) Open(context.Context, operator.Place) (dataflow.Writer[intUpdate], error) {
	return &fullMirrorWriter{mirrorWriter{mirror: m.mirror}}, nil
}

func (m fullMirror) write(updates dataflow.Stream[intUpdate], name string, opts ...dataflow.Option) {
	dataflow.Write(updates, name, m, append(opts, func(s *plan.Step) { s.NeedsRows = true })...)
}

// TestFillAtOnce stops a fill and lets the next one end. One full sink gets its rows during the fill, and another one
// at the barrier.
func TestFillAtOnce(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	flag := []dataflow.Option{fillsAtOnce}
	for name, c := range map[string]struct {
		cfg            Config
		passed, filled []dataflow.Option
	}{
		"passed": {passed: flag},
		"hosts":  {cfg: Config{Parallelism: 4, Hosts: 3}, filled: flag},
		"disk":   {cfg: spilling(Config{Parallelism: 2}), filled: flag},
		"micro-batches": {filled: flag, cfg: Config{Parallelism: 2, MicroBatch: &MicroBatch{
			Interval: 50 * time.Millisecond, Every: 2,
			Policy: func() governor.BatchPolicy { return governor.FixedBatch(500) },
		}}},
	} {
		t.Run(name, func(t *testing.T) {
			long.Sample(t, 3)
			t.Parallel()
			virtual.Test(t, func(t *testing.T) {
				s, early, late := newShop(t, c.cfg), newMirror(), newMirror()
				s.deploy(func(intTable) {})
				release := func(t intTable) {
					fullMirror{early}.write(t.Updates(), "early")
					fullMirror{late}.write(dataflow.Latest(totals(t, 0, 700, c.passed...).Updates(), "latest",
						func(u intUpdate) int { return u.Key }, dataflow.AtBarrier()), "late", c.filled...)
				}
				abandonFill(t, s.start(release))

				sums := len(s.totals(0, 700))
				s.sell(300)
				got := s.deploy(release)
				s.want(early, s.orders)
				s.want(late, s.totals(0, 700))
				if early.portions != 1 || late.portions != 1 || late.writes != sums || got.Restarts() > 0 {
					t.Errorf("got %d and %d portions, %d rows for %d sums, and %d restarts", early.portions,
						late.portions, late.writes, sums, got.Restarts())
				}
			})
		})
	}
}

// abandonFill asks for a savepoint and stops a job, after some intervals of a fill at once.
func abandonFill(t *testing.T, r *running) {
	t.Helper()
	time.Sleep(300 * time.Millisecond)
	if _, err := r.Savepoint(t.Context(), "part"); err == nil || !strings.Contains(err.Error(), "after the fill") {
		t.Errorf("savepoint: got %v, want a refusal", err)
	}
	r.end(true)
	got := r.Stats()
	sent := got.Counters[stats.CounterKey{Step: "orders", Name: stats.RowsSent}]
	if sent == 0 || sent > shopOrders*3/4 || got.Checkpoints.Completed > 0 {
		t.Errorf("stopped after %d rows and %d checkpoints, want some rows and none", sent, got.Checkpoints.Completed)
	}
}

// TestFillAtOnceOutgrows fills a step whose state has no room, and then follows the remedy.
func TestFillAtOnceOutgrows(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		s, out := newShop(t, Config{Hosts: 1, Parallelism: 2, StoreBytes: 16 << 20}), newMirror()
		s.deploy(func(intTable) {})
		release := func(t intTable) {
			out.write(t, "out")
			byID := dataflow.KeyBy(t.Updates(), "by-order", func(u intUpdate) int { return u.Key })
			dataflow.Upsert(byID, "texts", func(intUpdate) (string, bool) { return strings.Repeat("x", 4000), true },
				dataflow.AnyOrder(), fillsAtOnce)
		}
		s.cfg.Goals.Memory = goalFor(t, s.cfg, s.flow(release), 2<<20)
		wantError(t, s.start(release), "its keyed state takes", "its state is as before the fill")
		s.want(out, nil)

		s.cfg.Goals.Disk = 1 << 30
		s.deploy(release)
		s.want(out, s.orders)
	})
}
