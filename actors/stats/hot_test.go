package stats

import (
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor/workload"
)

// unevenStats returns the stats of a flow whose second subtask has 90 % of the records. One key has a share of these.
func unevenStats(step KeyedStep, share float64) Job {
	return flowStats(func(s *Job) {
		hotKey(s)
		step.Name = "count"
		s.Balance.Steps = map[string]KeyedStep{"work": step}
		s.Tasks[1].Workload = &Workload{Load: 0.1, Rate: 100}
		s.Tasks[2].Workload = &Workload{
			Load: 0.9, Rate: 900, HotKeys: []workload.HotKey{{Key: "a\nb", Group: 5, Share: share}},
		}
	})
}

func TestWhyNamesHotKeys(t *testing.T) {
	grid := &plan.Grid{Columns: 4, Rows: 2, MinX: -20, MaxX: 20, MaxY: 10}
	for _, c := range []struct {
		step        KeyedStep
		share       float64
		cause       Cause
		says, helps string
	}{
		{KeyedStep{}, 0.8, CauseHotKey, `The key "a\nb" has 72% of the records of 2`, "not an Aggregate of windows"},
		{KeyedStep{HotKeys: plan.HotKeys{Possible: true}}, 0.8, CauseHotKey, "72%", `SplitHotKeys for step "count"`},
		{KeyedStep{HotKeys: plan.HotKeys{Possible: true, Split: true}}, 0.8, CauseHotKey, "72%", "already"},
		{KeyedStep{Grid: grid}, 0.8, CauseHotKey, "The tile from (-10, 5) to (0, 10) has 72%", "smaller tiles"},
		{KeyedStep{}, 0.3, CauseUneven, "One has 90% of the work of 2 subtasks", "-balance on"},
	} {
		path := unevenStats(c.step, c.share).Why().Paths[0]
		h := path[len(path)-1]
		if h.Cause != c.cause || !strings.Contains(h.Why, c.says) || !strings.Contains(h.Help, c.helps) {
			t.Errorf("got %s: %v\nwant %s, %q and %q", h.Cause, path, c.cause, c.says, c.helps)
		}
		if isFutile := strings.Contains(h.Help, "neither moves"); isFutile != (c.cause == CauseHotKey) {
			t.Errorf("the remedy for the cause %q is %q", h.Cause, h.Help)
		}
	}
}

func TestHotspots(t *testing.T) {
	s := unevenStats(KeyedStep{Grid: &plan.Grid{Columns: 4, Rows: 2, MaxX: 4, MaxY: 2}}, 0.2)
	s.Tasks[1].Workload.Partitions = []Partition{{Rect: workload.Rect{Columns: 4, Rows: 1}, Load: 0.1}}
	s.Tasks[1].Workload.HotKeys = []workload.HotKey{{Share: 0.5}} // of few records
	s.Tasks[2].Workload.Partitions = []Partition{
		{Rect: workload.Rect{Row: 1, Columns: 1, Rows: 1}, Load: 0.2},
		{Rect: workload.Rect{Column: 1, Row: 1, Columns: 3, Rows: 1}, Load: 0.7},
	}

	var got []string
	for _, h := range s.Hotspots() {
		got = append(got, h.Text)
	}
	want := "the tile from (1, 1) to (2, 2) has 18% of the records of work, in work[1]\n" +
		"the partition from (1, 1) to (4, 2) has 70% of the work of work, in work[1]"
	if text := strings.Join(got, "\n"); text != want {
		t.Errorf("got\n%s\nwant\n%s", text, want)
	}
}
