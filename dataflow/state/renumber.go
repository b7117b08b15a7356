package state

import (
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// lastEpoch is the epoch at which a backend starts to count again. An entry has 30 bits for it, which last twelve days
// at a thousand commits a second.
var lastEpoch = failpoint.NewThreshold("state.last-epoch", epochMask)

var renumberPoint = failpoint.New("state.renumber")

// renumber goes back to the first epoch, between two captures. All groups then count as if they had just been attached,
// so the next capture writes them whole.
func (b *Backend) renumber() {
	renumberPoint.Hit()
	for _, t := range b.tables {
		for _, g := range t.owned {
			if invariants.Enabled {
				g.checks.Ptr().captured = watched{} // its epoch will come again
			}
			t.forgetPast(g, false)
		}
	}
	b.epoch, b.captured = epochFirst, epochRestored
}
