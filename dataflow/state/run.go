package state

import (
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// A run describes the entries that one checkpoint has written for a group: all that changed after epoch since and
// before the capture. The first run of a group is its base, which has all entries. A restore reads the runs in order.
type run struct {
	since    uint32
	first    uint32 // number of the first capture whose changes it has
	bytes    int
	puts     int // entries, without deletions
	outdated int // puts whose keys have changed or were deleted later
	tier     int // 0 for the changes of one capture; see fanIn
}

// A plan describes the run that a capture writes for a group.
type plan struct {
	since    uint32 // the run has the entries that changed after this epoch
	upto     uint32 // and not after this epoch, which the capture ends
	previous uint32 // the epoch that the capture before has ended
	first    uint32 // as in run
	replaces int    // how many of the latest runs the new run replaces, or All
	tier     int
}

const (
	// smallRun is the size, in bytes, below which the overhead of a run delays a restore more than its entries do.
	smallRun = BlockBytes / 4
	// restoredTier is the tier of runs that an earlier process has written. Their epochs are unknown, so only a base
	// can replace them.
	restoredTier = -1
	// maxTiers limits the number of runs. If a group has more than maxTiers times fanIn, plus one for each BlockBytes
	// that it has stored, a base replaces them.
	maxTiers = 4
)

// fanIn runs of one tier are merged into one run of the next tier, as in a tiered log-structured merge tree, if
// they are small or if half of their entries are out of date. So a restore reads few small runs, and at most
// about twice the size of the state. Merging other runs would gain nothing.
var fanIn = failpoint.NewThreshold("state.fan-in", 8)

// minBase is the least size, in bytes, that a group counts as. So a small group does not get a new base because of
// a few outdated bytes.
var minBase = failpoint.NewThreshold("state.min-base", 16<<10)

// listedRunBytes is about what a run adds to each manifest.
var listedRunBytes = failpoint.NewThreshold("state.listed-run-bytes", 64)

// choosePlan decides which entries a capture writes for a group, given the plan p of a plain delta:
//
//   - all of them, as a new base, if more than half of the stored bytes are out of date, or if the group is small
//     and manifests have spent more bytes on listing its runs than a base takes;
//   - the changes since the last capture, merged with the latest runs, if fanIn runs of a tier are worth merging;
//   - otherwise only the changes since the last capture.
//
// Live estimates the bytes of the group's entries when encoded. It counts as at least the size of the base. Otherwise
// an estimate that is too low could lead to a new base although entries were only added and nothing is out of date.
//
// IsTurn is true for one group in fanIn, and for another one at each capture. The other groups wait longer before they
// write a base or merge runs, so that this work is spread over captures.
func choosePlan(runs []run, p plan, isTurn bool, live int) plan {
	if len(runs) == 0 {
		p.since, p.replaces = 0, All
		return p
	}

	stored := 0
	for _, r := range runs {
		stored += r.bytes
	}
	live = max(live, runs[0].bytes)
	isDearToList := live < minBase.Get() && listingCost(runs, p.first) > int64(live)
	live = max(live, minBase.Get())
	heavy := stored > 2*live || len(runs) > maxTiers*fanIn.Get()+stored/BlockBytes
	if isDearToList || heavy && (isTurn || stored > 3*live) {
		p.since, p.replaces = 0, All
		return p
	}

	// The new run has tier 0. With fanIn-1 older runs of its tier it becomes one run of the next tier. That run may in
	// turn be merged with the older runs of the next tier. If it is not the group's turn, twice as many runs are
	// needed.
	for {
		same := worthMerging(runs[:len(runs)-p.replaces], p.tier)
		if same < fanIn.Get()-1 || (!isTurn && same < 2*fanIn.Get()) {
			return p
		}
		p.replaces += same
		oldest := runs[len(runs)-p.replaces]
		p.since, p.first = oldest.since, oldest.first
		p.tier++
	}
}

// listingCost estimates the bytes that the manifests up to a capture have spent on the runs after the base. Writing a
// base once these exceed its size is the ski rental rule: it costs at most twice as much as the best choice.
func listingCost(runs []run, capture uint32) (bytes int64) {
	for _, r := range runs[1:] {
		bytes += int64(capture+1-r.first) * int64(listedRunBytes.Get())
	}
	return bytes
}

// worthMerging returns how many of the latest runs, all of the given tier, are worth merging. It is the largest number
// of runs that are small on average, or have half of their entries out of date. The base is never among them.
func worthMerging(runs []run, tier int) int {
	worth := 0
	var sum run
	for n := 1; n < len(runs) && runs[len(runs)-n].tier == tier; n++ {
		r := &runs[len(runs)-n]
		sum.bytes += r.bytes
		sum.puts += r.puts
		sum.outdated += r.outdated
		if sum.bytes < n*smallRun || 2*sum.outdated >= sum.puts {
			worth = n
		}
	}
	return worth
}

// next returns the list of a group's runs after run r, which follows the plan, is complete.
func (p plan) next(runs []run, r run) []run {
	r.since, r.first, r.tier = p.since, p.first, p.tier
	if p.replaces == All {
		return append(runs[:0], r)
	}
	return append(runs[:len(runs)-p.replaces], r)
}

// outdate is called when an entry changes again or is deleted. It finds the run that has the previous version of the
// entry, and counts that version as out of date. Changed is the epoch of the previous change.
func (g *group) outdate(changed uint32) {
	if g.plan.upto > g.storedEpoch && changed > g.plan.since && changed <= g.plan.upto {
		g.run.outdated++ // in the run that is being written
	}
	if changed > g.storedEpoch { // no completed run has the previous version
		return
	}
	for i := len(g.runs) - 1; i >= 0; i-- {
		if r := &g.runs[i]; changed > r.since {
			r.outdated++
			return
		}
	}
}
