package actors

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// TestBoundOfPart compares the channels of a bound with those of the hosts of an assignment.
func TestBoundOfPart(t *testing.T) {
	t.Parallel()
	f := countFlow(&numbers{}, newLedger[operator.Entry[int, int64]]()).WithKeyGroups(1024)
	g, err := f.Build(f.Params())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range [][2]int{{1, 1}, {2, 2}, {5, 3}, {17, 4}, {200, 100}, {256, 8}} {
		p, bound, err := BoundOn(g, Config{Parallelism: c[0]}, c[1])
		if err != nil {
			t.Fatal(err)
		}
		a, ends, most := plan.Assign(p, c[1]), map[int]int{}, 0
		for _, e := range p.Edges {
			for _, from := range a.Vertices[e.From.ID].Tasks {
				for _, to := range a.Vertices[e.To.ID].Tasks {
					ends[from.Host]++
					if to.Host != from.Host {
						ends[to.Host]++
					}
					most = max(most, ends[from.Host], ends[to.Host])
				}
			}
		}
		if bound.Channels != most || bound.Total > 2<<30 {
			t.Errorf("%d subtasks on %d nodes: %v; want %d channels and at most 2 GiB", c[0], c[1], bound, most)
		}
		t.Log(c, bound)
	}
}

// TestWideEdge stalls one task behind a wide edge between two hosts. The others must get the records that their senders
// have read, and the stalled one no more than its budget. Then the edge becomes narrow and wide again.
func TestWideEdge(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		const tasks, records = 20, 80_000
		type padded struct {
			N    int
			Text string
		}
		type count = operator.Entry[int, int64]
		out, text, release := newLedger[count](), strings.Repeat("x", 40<<10), make(chan struct{})
		var isSlow atomic.Bool
		cfg := Config{Parallelism: tasks, Hosts: 2, CheckpointInterval: -1}
		r := runJob(t, cfg, func(g *dataflow.Graph) {
			all := dataflow.Read(g, "numbers", &numbers{n: records, splits: tasks + 1})
			even := dataflow.Map(dataflow.Filter(all, "even", func(i int) bool { return i%2 == 0 }), "pad",
				func(i int) padded {
					if isSlow.Load() {
						time.Sleep(10 * time.Millisecond)
					}
					if i%1002 == 0 { // larger than a batch
						return padded{i, text}
					}
					return padded{i, text[:8<<10]}
				})
			byKey := dataflow.KeyBy(even, "by-key", func(p padded) int { return p.N % 1000 })
			counts := dataflow.Rolling(byKey, "count", agg.Count[padded]())
			dataflow.Write(dataflow.Map(counts, "stall", func(c count) count {
				if c == (count{Value: 5}) {
					<-release
				}
				return c
			}), "out", out)
		})
		time.Sleep(2 * time.Second)

		s := r.Stats()
		var waiting []stats.Task
		for _, task := range s.Tasks {
			if task.Queued > 0 {
				waiting = append(waiting, task)
			}
		}
		if budget := r.Bound().InFlight / tasks; len(waiting) != 1 || s.InFlight > budget || s.InFlight < budget/4 {
			t.Errorf("%d bytes wait for %d tasks, want up to %d for one", s.InFlight, len(waiting), budget)
		}

		isSlow.Store(true)
		close(release)
		for _, n := range []int{3, tasks} {
			if _, err := r.Rescale(t.Context(), n); err != nil {
				t.Errorf("rescale to %d: %v", n, err)
			}
		}
		isSlow.Store(false)
		r.end(false)
		checkCounts(t, records, out.all())
	})
}
