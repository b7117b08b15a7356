package report

import (
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor/workload"
)

func TestWorkloadIsShown(t *testing.T) {
	j := newJob()
	j.stats.Balance = stats.Balance{Moves: 2, Last: "moved 4 tiles", Steps: map[string]stats.KeyedStep{
		"zones": {Grid: &plan.Grid{Columns: 4, Rows: 2, MaxX: 40, MaxY: 20}},
	}}
	half := func(row int, load float32) *stats.Workload {
		return &stats.Workload{Load: load, Rate: 1, Partitions: []stats.Partition{
			{Rect: workload.Rect{Row: row, Columns: 4, Rows: 1}, Load: load, Queries: 7},
		}}
	}
	j.stats.Tasks = append(j.stats.Tasks,
		stats.Task{Vertex: "zones", Host: "a", Workload: half(0, 0.2)},
		stats.Task{Vertex: "zones", Host: "b", Subtask: 1, Workload: half(1, 0.6)},
		stats.Task{Vertex: "words", Workload: &stats.Workload{
			Rate: 9, HotKeys: []workload.HotKey{{Key: "<b>", Share: 0.5}},
		}})

	_, json := Explain(j.stats)
	for _, want := range []string{
		"the partition from (0, 10) to (40, 20) has 75% of the work of zones, in zones[1] on b",
		`the key \"\u003cb\u003e\" has 50% of the records of words`,
	} {
		if !strings.Contains(json, want) {
			t.Errorf("why lacks %q:\n%s", want, json)
		}
	}
	for target, wants := range map[string][]string{
		"/why":      {"the latest balance moved 4 tiles\n"},
		"/workload": {`"moves":2`, `{"column":0,"columns":4,"load":0.6,"points":0,"queries":7,"row":1,"rows":1}`},
	} {
		body := show(t, j, target)
		for _, want := range wants {
			if !strings.Contains(body, want) {
				t.Errorf("%s lacks %q:\n%s", target, want, body)
			}
		}
	}
}
