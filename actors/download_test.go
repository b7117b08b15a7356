package actors

import (
	"testing"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// TestDownloadFollowsKeyGroups has a checkpoint whose key groups are dealt out to the tasks, as balancing may leave
// them. They keep their tasks, so they must not be downloaded in ranges.
func TestDownloadFollowsKeyGroups(t *testing.T) {
	flow := countFlow(&numbers{n: 1, splits: 1}, newLedger[operator.Entry[int, int64]]())
	g, err := flow.Build(flow.Params())
	if err != nil {
		t.Fatal(err)
	}
	p, err := plan.Compile(g, plan.Config{Parallelism: 3})
	if err != nil {
		t.Fatal(err)
	}
	m := &snapshot.Manifest{}
	for task := range 3 {
		s := snapshot.StateSnapshot{Step: "count"}
		for group := task; group < g.Groups; group += 3 {
			s.Segments = append(s.Segments, snapshot.Ref{
				Segment: snapshot.Segment{KeyGroup: uint16(group)}, Store: "lost", Sequence: uint64(group),
			})
		}
		m.Tasks = append(m.Tasks, snapshot.TaskSnapshot{Steps: []string{s.Step}, States: []snapshot.StateSnapshot{s}})
	}

	l := &layout{hosts: []string{"a", "b", "c"}, plan: p, assignment: plan.Assign(p, 3)}
	readers := downloadPlan{l, true}.readers(m)
	for ref := range m.Refs() {
		if got, want := readers[unnamed(*ref)], int(ref.KeyGroup)%3; got != want {
			t.Fatalf("key group %d goes to host %d, want %d", ref.KeyGroup, got, want)
		}
	}
}
