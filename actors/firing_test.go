package actors

import (
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// TestLongFiringIsFound has windows whose results take longer than the goal, in a job that keeps up.
func TestLongFiringIsFound(t *testing.T) {
	t.Parallel()
	for goal, want := range map[time.Duration]bool{20 * time.Millisecond: true, time.Second: false} {
		virtual.Test(t, func(t *testing.T) {
			cfg := Config{
				Parallelism: 1, Hosts: 1, Goals: governor.Goals{Latency: goal},
				Policy: func(c governor.Config) governor.Policy { return governor.New(c) },
			}
			r := runJob(t, cfg, func(g *dataflow.Graph) {
				in := dataflow.Read(g, "in", evenly(1, 200, 20*time.Millisecond), dataflow.EventTime(evTime, 0))
				byKey := dataflow.KeyBy(in, "by-key", keyOfEv)
				counts := dataflow.Aggregate(dataflow.Window(byKey, window.Tumbling(50*time.Millisecond)), "count",
					agg.Count[ev]())
				dataflow.Write(dataflow.Map(counts, "slow", func(dataflow.Pane[int, int64]) int {
					time.Sleep(time.Millisecond)
					return 0
				}), "out", newLedger[int]())
			})
			var words stats.Words
			r.watch(100*time.Millisecond, func(s *stats.Job) {
				for _, f := range s.Judge(stats.Record{}).Findings {
					if f.Kind == stats.LongFiring {
						words = s.Words(f)
					}
				}
			})
			r.end(false)
			if found := words.Title == `"count" cannot meet the latency goal`; found != want {
				t.Errorf("with a goal of %v and firings of 50ms: got %+v", goal, words)
			}
		})
	}
}
