package actors

import (
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// windowed counts the records of src in windows of a second. Late records go to a separate ledger.
func windowed(src dataflow.Source[ev], opts ...dataflow.ReadOption[ev]) (
	out *ledger[window.Pane[int, int64]], late *ledger[ev], build func(*dataflow.Graph),
) {
	return windowedBy(src, func(e ev) ev { return e }, opts...)
}

// windowedBy does the same with the records that a function makes from them.
func windowedBy(src dataflow.Source[ev], f func(ev) ev, opts ...dataflow.ReadOption[ev]) (
	out *ledger[window.Pane[int, int64]], late *ledger[ev], build func(*dataflow.Graph),
) {
	out, late = newLedger[window.Pane[int, int64]](), newLedger[ev]()
	return out, late, func(g *dataflow.Graph) {
		opts := append([]dataflow.ReadOption[ev]{dataflow.EventTime(evTime, 0)}, opts...)
		in := dataflow.Map(dataflow.Read(g, "in", src, opts...), "f", f)
		byKey := dataflow.KeyBy(in, "by-key", func(e ev) int { return e.Key })
		w := dataflow.Window(byKey, window.Tumbling(time.Second))
		dataflow.Write(dataflow.Aggregate(w, "count", agg.Count[ev]()), "out", out)
		dataflow.Write(dataflow.Late(w, "late"), "late-out", late)
	}
}

// total returns the number of records in all panes.
func total(panes []window.Pane[int, int64]) (n int64) {
	for _, p := range panes {
		n += p.Value
	}
	return n
}

// TestIdleAndEndedSplits lets one split end and another one fall silent and return. Its later records are not late.
func TestIdleAndEndedSplits(t *testing.T) {
	t.Parallel()
	for _, p := range []int{1, 2, 3} { // with 3 a subtask has no split at all
		virtual.Test(t, func(t *testing.T) {
			src := &scripted{order: []string{"a", "b"}, splits: map[string][]cue{
				"a": {{ev: ev{At: 100}}},
				"b": {{ev: ev{At: 200}}, {10 * time.Second, ev{At: 300}}, {10 * time.Second, ev{At: 1300}}},
			}}
			out, late, build := windowed(src, dataflow.Idle[ev](time.Second))
			runJob(t, Config{Parallelism: p}, build).end(false)
			if got := late.all(); len(got) > 0 {
				t.Errorf("parallelism %d: %v came late", p, got)
			}
			if got := total(out.all()); got != 4 {
				t.Errorf("parallelism %d: got %d records in windows, want 4", p, got)
			}
		})
	}
}

// TestSilentSplitIsPassedBy has a split that falls silent and never ends. With Idle, neither the records of the
// other split nor event time wait for it.
func TestSilentSplitIsPassedBy(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	for _, p := range []int{1, 2} {
		virtual.Test(t, func(t *testing.T) {
			src := &scripted{order: []string{"a", "b"}, endless: true, splits: map[string][]cue{
				"a": {{ev: ev{At: 100}}},
			}}
			for i := range 10 {
				src.splits["b"] = append(src.splits["b"],
					cue{2 * time.Second, ev{At: int64(i) * 1000}})
			}
			out, late, build := windowed(src, dataflow.Idle[ev](5*time.Second))
			r := runJob(t, Config{Parallelism: p, CheckpointInterval: time.Second}, build)
			time.Sleep(30 * time.Second) // of the bubble
			if got := total(out.all()); got != 10 {
				t.Errorf("parallelism %d: got %d records in windows that are over, want 10", p, got)
			}
			if got := late.all(); len(got) > 0 {
				t.Errorf("parallelism %d: %v came late", p, got)
			}
			r.end(true)
		})
	}
}

// TestGrowingSourceWithIdleSubtask has more subtasks than splits. Subtasks without a split do not hold event time
// back.
func TestGrowingSourceWithIdleSubtask(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		src := &scripted{order: []string{"a"}, endless: true, grows: true, splits: map[string][]cue{
			"a": {{ev: ev{At: 100}}, {time.Second, ev{At: 5000}}},
		}}
		out, _, build := windowed(src)
		r := runJob(t, Config{Parallelism: 3, CheckpointInterval: time.Second}, build)
		time.Sleep(20 * time.Second)
		if got := total(out.all()); got != 1 {
			t.Errorf("got %d records in windows that are over, want 1", got)
		}
		r.end(true)
	})
}

// TestAllSplitsSilent lets every split fall silent. Event time advances as far as the furthest split allows, in
// whatever order they fall silent.
func TestAllSplitsSilent(t *testing.T) {
	t.Parallel()
	for _, p := range []int{1, 2, 3} {
		for _, order := range [][]string{{"a", "b"}, {"b", "a"}} {
			virtual.Test(t, func(t *testing.T) {
				src := &scripted{order: order, endless: true, grows: true, splits: map[string][]cue{
					"a": {{ev: ev{At: 0}}},
				}}
				for i := range 10 {
					src.splits["b"] = append(src.splits["b"], cue{ev: ev{At: int64(i) * 1000}})
				}
				out, late, build := windowed(src, dataflow.Idle[ev](time.Second))
				r := runJob(t, Config{Parallelism: p, CheckpointInterval: time.Second}, build)
				time.Sleep(10 * time.Second)
				if got := total(out.all()); got != 10 { // all but the last second of b
					t.Errorf("parallelism %d: got %d records in windows that are over, want 10", p, got)
				}
				if got := late.all(); len(got) > 0 {
					t.Errorf("parallelism %d: %v came late", p, got)
				}
				r.end(true)
			})
		}
	}
}

// TestIdleSourceFollowsOnlyTowardsMeetings has a source that falls silent while another goes on. Its records wait in a
// Sort before they meet the others, and are also counted in windows of their own. The join gets all that Sort held. The
// windows meet nothing, so they stay open for the record that ends the silence.
func TestIdleSourceFollowsOnlyTowardsMeetings(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		quiet := &scripted{order: []string{"a"}, endless: true, grows: true, splits: map[string][]cue{
			"a": {{ev: ev{At: 100}}, {20 * time.Second, ev{At: 200}}, {0, ev{At: 50_000}}},
		}}
		busy := &scripted{order: []string{"b"}, endless: true, grows: true, splits: map[string][]cue{
			"b": {{5 * time.Second, ev{At: 9000}}},
		}}
		joined, own := newLedger[window.Pane[int, int64]](), newLedger[window.Pane[int, int64]]()
		r := runJob(t, Config{Parallelism: 2, CheckpointInterval: time.Second}, func(g *dataflow.Graph) {
			key := func(e ev) int { return e.Key }
			count := func(s dataflow.Stream[ev], name string, to *ledger[window.Pane[int, int64]]) {
				w := dataflow.Window(dataflow.KeyBy(s, name+"-key", key), window.Tumbling(time.Second))
				dataflow.Write(dataflow.Aggregate(w, name, agg.Count[ev]()), name+"-out", to)
			}
			in := dataflow.Read(g, "quiet", quiet, dataflow.EventTime(evTime, 0), dataflow.Idle[ev](time.Second))
			sorted := dataflow.Sort(dataflow.KeyBy(in, "by-key", key), "sort")
			count(dataflow.Union(sorted, "both", dataflow.Read(g, "busy", busy, dataflow.EventTime(evTime, 0))),
				"joined", joined)
			count(in, "own", own)
		})
		time.Sleep(15 * time.Second)
		if got := total(joined.all()); got != 1 || len(own.all()) > 0 {
			t.Errorf("in the silence, the join has %d records, want 1; the source's own windows are %v", got, own.all())
		}
		time.Sleep(15 * time.Second)
		if got := total(own.all()); got != 2 {
			t.Errorf("the source's own first window has %d records, want 2", got)
		}
		r.end(true)
	})
}
