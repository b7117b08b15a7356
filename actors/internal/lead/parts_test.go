package lead

import (
	"fmt"
	"runtime"
	"slices"
	"testing"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// TestUnassignedSplitsAreCopiedOnce takes checkpoints with few and with many unassigned splits. The cost of a split
// is the same.
func TestUnassignedSplitsAreCopiedOnce(t *testing.T) {
	cost := func(n int) float64 {
		step := &plan.Step{Name: "in", Source: &plan.SourceSpec{Source: bounded{}}}
		tasks := []message.TaskID{{Number: 0}, {Number: 1}}
		l := NewSplits(func(message.TaskID, any) {})
		l.Add(step, "", tasks, nil)
		found := message.SplitsFound{Step: "in"}
		for i := range n {
			found.Splits = append(found.Splits, message.Split{Split: operator.Split{ID: fmt.Sprint(i)}})
		}
		l.handleFound(found)

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		parts := map[message.TaskID]snapshot.TaskSnapshot{}
		l.addUnassigned(parts, l.unassigned())
		runtime.ReadMemStats(&after)
		if got := len(parts[tasks[0]].Splits); got != n-2 { // each task has one
			t.Fatalf("the checkpoint has %d of %d unassigned splits", got, n-2)
		}
		return float64(after.TotalAlloc-before.TotalAlloc) / float64(n)
	}
	if few, many := cost(1000), cost(20_000); many > 1.5*few {
		t.Errorf("a split costs %.0f bytes among 20,000 and %.0f among 1,000", many, few)
	}
}

// TestMissingSplits completes a checkpoint in which the split "taken" has overtaken a barrier. The split "again" was
// finished, has been forgotten, and is listed anew.
func TestMissingSplits(t *testing.T) {
	listing := func(step, host string, ids ...string) message.SplitsFound {
		found := message.SplitsFound{Step: step, Host: host}
		for _, id := range ids {
			found.Splits = append(found.Splits, message.Split{Split: operator.Split{ID: id}})
		}
		return found
	}
	src := &source{step: &plan.Step{Name: "in"}, host: "a"}
	u := unassignedSplits{
		known: map[*source][]snapshot.SplitOffset{src: {{ID: "waiting"}, {ID: "again", Done: true}}},
		later: []message.SplitsFound{
			listing("other", "a", "other step"),
			listing("in", "b", "other host"),
			listing("in", "a", "again"),
			listing("in", "a", "taken", "sibling"),
			listing("in", "a", "behind the barriers"),
		},
	}

	var got []string
	for _, split := range u.missing(src, map[string]bool{"taken": true}) {
		got = append(got, split.ID)
		if split.Done {
			t.Errorf("split %q counts as read", split.ID)
		}
	}
	if want := []string{"waiting", "again", "sibling"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
