package lead

import (
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// listings has the splits that a walk has reported to the Leader.
type listings struct {
	ids  []string // in the order of the reports, which is also their sorted order
	ends []int    // of each listing in ids

	atBarrier  map[uint64]int // the length of ids when the barriers of a checkpoint were sent
	overtaking int            // checkpoints with splits that were found after that
}

// list reports some new splits.
func (w *walk) list() {
	l, found := &w.listings, message.SplitsFound{Step: "in"}
	for range 1 + w.IntN(4) {
		id := fmt.Sprintf("%04d", len(l.ids))
		l.ids = append(l.ids, id)
		found.Splits = append(found.Splits, message.Split{Split: operator.Split{ID: id}})
	}
	l.ends = append(l.ends, len(l.ids))
	w.leader.Receive(found)
}

// checkListings checks that a checkpoint has whole listings without a gap, and each split once. It must have all
// listings from before its barriers.
func (w *walk) checkListings(m *snapshot.Manifest) {
	var got []string
	for _, split := range m.Splits() {
		got = append(got, split.ID)
	}
	slices.Sort(got)

	l, n := &w.listings, len(got)
	isWhole := n == 0 || slices.Contains(l.ends, n)
	if !isWhole || n < l.atBarrier[m.ID] || !slices.Equal(got, l.ids[:n]) {
		w.Fatalf("checkpoint %d has the splits %v; the listings end at %v, and %d splits preceded the barriers",
			m.ID, got, l.ends, l.atBarrier[m.ID])
	}
	if n > l.atBarrier[m.ID] {
		l.overtaking++
	}
}
