package actors

import (
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// TestGoalWithoutRoomForState gives flows exactly the memory that they need without state, and then a little more.
func TestGoalWithoutRoomForState(t *testing.T) {
	for _, hasState := range []bool{false, true} {
		f := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			in := dataflow.Read(g, "in", &numbers{n: 1, splits: 1})
			if hasState {
				counts := dataflow.Rolling(dataflow.KeyBy(in, "key", mod7), "count", agg.Count[int]())
				dataflow.Write(counts, "out", newLedger[operator.Entry[int, int64]]())
			} else {
				dataflow.Write(in, "out", newLedger[int]())
			}
		})
		g, err := f.Build(f.Params())
		if err != nil {
			t.Fatal(err)
		}
		for _, disk := range []int64{0, 1 << 30} {
			cfg := Config{Parallelism: 2}
			cfg.Goals.Memory, cfg.Goals.Disk = memory.MinGoal, disk
			p, _, _, _ := fit(g, Config{Parallelism: 2}.withDefaults())
			_, least, _ := fitWindows(p, cfg.withDefaults())

			cfg.Goals.Memory = least.LeastTotal()
			_, _, err := BoundOf(g, cfg)
			if (err != nil) != hasState || hasState && !strings.Contains(err.Error(), `the state of step "count"`) {
				t.Errorf("state: %v, disk: %d: the error is %v", hasState, disk, err)
			}
			cfg.Goals.Memory += 1 << 20
			if _, _, err := BoundOf(g, cfg); err != nil {
				t.Errorf("state: %v, disk: %d, with 1 MiB more: %v", hasState, disk, err)
			}
		}
	}
}
