package window

import (
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// willNeed collects an entry that will soon be looked up, for fetch. While the table is all in memory, it ignores
// entries above the number that the CPU's nearest cache holds.
func (t *table) willNeed(hash, part uint64) {
	if len(t.needed) == state.LocateSize {
		if !t.entries.HasEvicted() {
			return
		}
		t.fetch()
	}
	t.needed = append(t.needed, state.SubHash(hash, part))
}

// fetch requests the collected entries; see [state.Table.Fetch].
func (t *table) fetch() {
	if len(t.needed) > 0 {
		t.entries.Fetch(t.needed)
		t.needed = t.needed[:0]
	}
}

// mustFetch reports whether a loop that looks up an entry in each round must fetch the next ones before round i.
func (t *table) mustFetch(i int) bool { return uint(i)%state.LocateSize == 0 && t.isLarge() }

// isLarge reports whether entries are on the disk, or too many for the caches of a CPU core.
func (t *table) isLarge() bool { return t.entries.Len() >= 4096 || t.entries.HasEvicted() }

// ahead returns the elements that a loop fetches before round i.
func ahead(s []uint64, i int) []uint64 { return s[i:min(i+state.LocateSize, len(s))] }

// fetchPanes fetches the cells of some records or partials, from i on.
func (a *aggregation) fetchPanes(in *operator.UntypedKeyed, i int) {
	var start, end operator.Timestamp
	for j, hash := range ahead(in.Hashes, i) {
		if at := in.Times[i+j]; at < start || at >= end {
			start = a.spec.paneStart(at)
			end = a.spec.paneEnd(start)
		}
		a.cells.willNeed(hash, uint64(start))
	}
	a.cells.fetch()
}
