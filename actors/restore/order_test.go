package restore

import (
	"slices"
	"testing"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// TestOrderFor restores the checkpoint of six tasks on three hosts, of which the last gets no segment.
func TestOrderFor(t *testing.T) {
	p, err := plan.Compile(&plan.Graph{Flow: "f", Groups: 9, Steps: []*plan.Step{
		{Name: "in", Outputs: []operator.Shape{nil}},
		{Name: "count", Inputs: []plan.Input{{Partitioning: plan.Hash}}},
	}}, plan.Config{Parallelism: 3})
	if err != nil {
		t.Fatal(err)
	}
	hosts, m := []string{"a", "b", "c"}, &snapshot.Manifest{}
	for i := range 6 {
		ref := snapshot.Ref{Segment: snapshot.Segment{Step: "its old name", KeyGroup: uint16(i)}}
		m.Tasks = append(m.Tasks, snapshot.TaskSnapshot{
			States:  []snapshot.StateSnapshot{{Step: "count", State: "n", Segments: []snapshot.Ref{ref}}},
			Splits:  []snapshot.SplitOffset{{}, {Host: hosts[i%3]}},
			Commits: []snapshot.PendingCommit{{}, {Host: hosts[i%3]}},
		})
	}
	order := message.Deploy{Hosts: hosts, Leader: "a", Assignment: plan.Assign(p, 3), Restored: m}
	for _, want := range []struct {
		host   string
		groups []uint16
		bound  int
	}{{"b", []uint16{3, 4, 5}, 2}, {"c", nil, 2}, {"a", []uint16{0, 1, 2, 3, 4, 5}, 12}} {
		got := OrderFor(want.host, order, p).Restored
		var groups []uint16
		for r := range got.Refs() {
			groups = append(groups, r.KeyGroup)
		}
		if _, ok := schemasOf(got, "count").Schema("n"); !ok || !slices.Equal(groups, want.groups) ||
			len(got.Splits()) != want.bound || len(got.TokensOf("")) != want.bound {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}
