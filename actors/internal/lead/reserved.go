package lead

import (
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// markReserved stores in a manifest what services keep for its splits. A later flow may no longer have the source to
// ask.
func markReserved(m *snapshot.Manifest, g *plan.Graph) {
	for i := range m.Tasks {
		t := &m.Tasks[i]
		if len(t.Splits) == 0 {
			continue
		}
		r, ok := operator.As[operator.Reserver](g.Step(t.Splits[0].Step).Source.Source) // a task reads one source
		if !ok {
			continue
		}
		t.Splits = slices.Clone(t.Splits) // the task may still read its own slice
		for j, s := range t.Splits {
			t.Splits[j].Reserved = r.Reserved(message.SplitOf(s).Split)
		}
	}
}
