package lead

import (
	"slices"
	"testing"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

type boundedSource struct{ operator.Source }

func (boundedSource) Grows() bool { return false }

// TestEndedReaderGetsNoSplit lets a request arrive during a move, from a task that has since learned that no split is
// left, and has ended. It would never read the split that another task gives back.
func TestEndedReaderGetsNoSplit(t *testing.T) {
	ends, stays, leaves := message.TaskID{Number: 0}, message.TaskID{Number: 1}, message.TaskID{Number: 2}
	got := map[message.TaskID][]string{}
	s := NewSplits(func(task message.TaskID, msg any) {
		m, _ := msg.(message.Assign)
		for _, split := range m.Splits {
			got[task] = append(got[task], split.ID)
		}
	})
	var splits []message.Split
	for _, id := range []string{"a", "b", "c"} {
		splits = append(splits, message.Split{Split: operator.Split{ID: id}})
	}
	step := &plan.Step{Name: "in", Source: &plan.SourceSpec{Source: boundedSource{}}}
	s.Add(step, "", []message.TaskID{ends, stays, leaves}, nil)
	s.Receive(message.SplitsFound{Step: "in", Splits: splits})

	s.isFrozen = true
	s.Receive(message.SplitsRequested{Task: ends, Splits: 1})
	_, r := s.reader(ends)
	r.hasEnded = true
	s.returned = append(s.returned, message.SplitsReturned{Task: leaves, Splits: splits[2:]})
	s.setReaders([]message.TaskID{ends, stays}, []string{""})
	s.Receive(message.SplitsRequested{Task: stays, Splits: 1})

	if !slices.Equal(got[ends], []string{"a"}) || !slices.Equal(got[stays], []string{"b", "c"}) {
		t.Errorf("the ended task has got %q and the other %q, want [a] and [b c]", got[ends], got[stays])
	}
}
