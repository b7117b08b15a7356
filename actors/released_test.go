package actors

import (
	"cmp"
	"errors"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func evKey(e ev) int { return e.Key }

// windowedUnion counts the records of two sources in windows of a second. The first source passes some steps before.
func windowedUnion(
	a, b *scripted, steps func(s dataflow.Stream[ev]) dataflow.Stream[ev], opts ...dataflow.ReadOption[ev],
) (out *ledger[window.Pane[int, int64]], late *ledger[ev], build func(*dataflow.Graph)) {
	out, late = newLedger[window.Pane[int, int64]](), newLedger[ev]()
	opts = append(opts, dataflow.EventTime(evTime, 0))
	return out, late, func(g *dataflow.Graph) {
		one := steps(dataflow.Read(g, "one", a, opts...))
		both := dataflow.Union(one, "both", dataflow.Read(g, "other", b, opts...))
		w := dataflow.Window(dataflow.KeyBy(both, "by-key", evKey), window.Tumbling(time.Second))
		dataflow.Write(dataflow.Aggregate(w, "count", agg.Count[ev]()), "out", out)
		dataflow.Write(dataflow.Late(w, "late"), "late-out", late)
	}
}

// TestIdleTaskHoldsRecords lets a source fall silent while a step behind it still holds its records back. Event
// time must wait for them, although another source continues.
func TestIdleTaskHoldsRecords(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	for _, h := range []struct {
		name string
		hold func(s dataflow.Stream[ev]) dataflow.Stream[ev]
	}{
		{"at a barrier", func(s dataflow.Stream[ev]) dataflow.Stream[ev] {
			return dataflow.Latest(s, "latest", evKey, dataflow.AtBarrier())
		}},
		{"at the end", func(s dataflow.Stream[ev]) dataflow.Stream[ev] {
			return dataflow.Latest(s, "latest", evKey, dataflow.AtEnd())
		}},
		{"by the clock", func(s dataflow.Stream[ev]) dataflow.Stream[ev] {
			return dataflow.Process(dataflow.KeyBy(s, "by", evKey), "remind", newReminder)
		}},
		{"in windows of the clock", func(s dataflow.Stream[ev]) dataflow.Stream[ev] {
			w := dataflow.Window(dataflow.KeyBy(s, "by", evKey), window.Tumbling(25*time.Second).ProcessingTime())
			return dataflow.Map(dataflow.Aggregate(w, "last", agg.Last[ev]()), "value",
				func(p window.Pane[int, ev]) ev { return p.Value })
		}},
	} {
		for _, p := range []int{3, 1, 2}[:long.Cases(1, 2, 3)] {
			virtual.Test(t, func(t *testing.T) {
				one := &scripted{order: []string{"a"}, splits: map[string][]cue{
					"a": {{0, ev{Key: 1, At: 100}}, {0, ev{Key: 2, At: 200}}, {time.Minute, ev{Key: 3, At: 60_000}}},
				}}
				other := &scripted{order: []string{"b"}, splits: map[string][]cue{}}
				for i := range 10 {
					other.splits["b"] = append(other.splits["b"], cue{2 * time.Second, ev{At: int64(i) * 1000}})
				}
				out, late, build := windowedUnion(one, other, h.hold, dataflow.Idle[ev](time.Second))
				runJob(t, Config{Parallelism: p, CheckpointInterval: 30 * time.Second}, build).end(false)
				if got := late.all(); len(got) > 0 {
					t.Errorf("%s, parallelism %d: %v came late", h.name, p, got)
				}
				if got := total(out.all()); got != 13 {
					t.Errorf("%s, parallelism %d: got %d records in windows, want 13", h.name, p, got)
				}
			})
		}
	}
}

// TestRestartAfterOneInputHasEnded restarts a flow after one of two sources has ended, and with it the steps behind
// it. Event time continues.
func TestRestartAfterOneInputHasEnded(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	for p := 1; p <= 3; p++ {
		virtual.Test(t, func(t *testing.T) {
			short := &scripted{order: []string{"a"}, splits: map[string][]cue{
				"a": {{0, ev{Key: 1, At: 100}}, {0, ev{Key: 2, At: 200}}},
			}}
			long, failed := &scripted{order: []string{"b"}, splits: map[string][]cue{}}, false
			for i := range 10 {
				long.splits["b"] = append(long.splits["b"], cue{2 * time.Second, ev{At: int64(i) * 1000}})
			}
			long.fail = func(e ev) (err error) {
				if e.At == 7000 && !failed {
					failed, err = true, errors.New("once")
				}
				return err
			}
			first := func(s dataflow.Stream[ev]) dataflow.Stream[ev] {
				return dataflow.Improving(dataflow.KeyBy(s, "by", evKey), "first", evKey, cmp.Compare[int])
			}
			out, late, build := windowedUnion(short, long, first)
			cfg := Config{Parallelism: p, CheckpointInterval: 3 * time.Second}
			cfg.Restart.Backoff = time.Millisecond
			runJob(t, cfg, build).end(false)
			if got := total(out.all()); got != 12 || len(late.all()) > 0 || !failed {
				t.Errorf("parallelism %d: got %d records in windows and late ones %v, want 12; failed: %v",
					p, got, late.all(), failed)
			}
		})
	}
}
