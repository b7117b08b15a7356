package state

import "github.com/flyball-stream/flyball/dataflow/invariants"

// A group has the entries of one key group of a table.
type group struct {
	index index
	rows
	// Invariant: a group is in at most one table.
	isOwned invariants.Value[bool]
	number  int
	live    int // entries in memory, without the young ones
	young   int // entries in the log of the table

	arena arena // contents of strings and slices in entries; only used if the table has shapes

	// These fields are for a backend with a disk.
	cold      *cold // nil until the group evicts an entry
	clock     uint8
	sinceTick int
	outside   struct{ entries, bytes int } // memory behind the pointers of the entries that have been measured

	dirty []uint32 // positions of entries that have changed since the last capture; may repeat a position
	// The entries of the current epoch are among dirty[committed:] and again; see commit.go.
	committed int
	again     []uint32
	deleted   deletions

	// These fields are for the capture in progress.
	frozen       bool     // the capture has not yet written all entries of its run
	captured     []uint32 // the list dirty as it was when the capture began
	cursor       int      // steps of the walk through captured, or through all positions
	walksChanged bool     // the walk goes through captured
	plan         plan
	blockBytes   int    // at which a block of the run is full
	buf          []byte // the open block
	entriesInBuf int    // entries in buf, deletions among them
	// reserved is the capacity of buf that openBlocks.openBytes includes.
	reserved       int
	deletionsInBuf struct {
		entries, bytes int
	}
	run      run  // the run that the capture writes
	runBegun bool // the deletions of the run are written, which come first

	runs        []run  // completed runs, which a restore of the group would read
	storedEpoch uint32 // last epoch whose changes are in runs
	// attached says that the group came from another backend, and that no completed run has its entries yet.
	attached bool
	// isBehind says that an aborted capture has left changes with their epochs, because they are on the disk. The next
	// run must begin after storedEpoch.
	isBehind bool
	// leaves says that the group is detached behind the next capture, which therefore writes only its changes.
	leaves bool
}

// A meta says in which epochs an entry was last changed and saved. Each capture and each commit ends an epoch, and a
// capture has the number of the epoch that it ends.
type meta struct {
	changed uint32 // epoch of the last change
	saved   uint32 // low 30 bits: epoch of the last capture that has encoded the entry; high bits: two flags
}

const (
	epochRestored = 1 // epoch of entries that came from a checkpoint
	epochFirst    = 2

	flagStored = 1 << 30 // a block has the key, so a later run must record its deletion
	flagLive   = 1 << 31 // the position has an entry
	epochMask  = flagStored - 1
)

func (p *meta) live() bool          { return p.saved&flagLive != 0 }
func (p *meta) savedEpoch() uint32  { return p.saved & epochMask }
func (p *meta) markSaved(at uint32) { p.saved = p.saved&^epochMask | at | flagStored }

// markDirty adds pos to the list of changed positions. Short-lived entries, such as short windows, reuse positions,
// which the list then has more than once. So that it does not grow without limit, it is rebuilt from the entries when
// it has about twice as many positions as the group. Captured is the epoch of the last capture.
func (g *group) markDirty(pos int, captured uint32) {
	if len(g.dirty) < 2*g.len()+64 {
		g.dirty = append(g.dirty, uint32(pos))
		return
	}
	g.dirty, g.committed = g.dirty[:0], 0
	for i := range g.len() {
		if p := g.meta(i); p.live() && p.changed > captured {
			g.dirty = append(g.dirty, uint32(i))
		}
	}
}

// remapLists applies remap to all lists of the group.
func (g *group) remapLists(moved []uint32) {
	earlier, later := remap(g.dirty[:g.committed], moved), remap(g.dirty[g.committed:], moved)
	g.dirty, g.committed = append(earlier, later...), len(earlier)
	g.captured, g.again = remap(g.captured, moved), remap(g.again, moved)
}

// remap converts a list of positions after a group was rebuilt, and drops the positions of deleted entries. For each
// old position, moved has the new position plus 1, or 0 if there is no entry.
func remap(positions, moved []uint32) []uint32 {
	kept := positions[:0]
	for _, p := range positions {
		if moved[p] != 0 {
			kept = append(kept, moved[p]-1)
		}
	}
	return kept
}

// DefaultGroups is the number of key groups of a flow that does not set another. The number is part of stored state,
// because each block belongs to a group: if this constant changed, no flow that relies on it could resume.
const DefaultGroups = 128

// GroupOf returns the key group of a key with the given hash: a number from 0 to groups-1. It uses only the high 32
// bits of the hash; tables use the low ones. Stored state depends on GroupOf and on the hashes of package codec, so
// neither may change.
func GroupOf(hash, groups uint64) int {
	return int(hash >> 32 * groups >> 32)
}

// LowestHash returns the lowest hash that [GroupOf] maps to a group.
func LowestHash(group int, groups uint64) uint64 {
	return (uint64(group)<<32 + groups - 1) / groups << 32
}

// InGroups returns a function that reports whether a key with a given hash is in one of some groups. Total is the
// number of key groups of the flow.
func InGroups(groups []int, total int) func(hash uint64) bool {
	in := make([]bool, total)
	for _, g := range groups {
		in[g] = true
	}
	return func(hash uint64) bool { return in[GroupOf(hash, uint64(total))] }
}

// SubHash combines the hash of a key with the hash of a part of its state, such as one window. The result has the same
// high bits as the hash of the key, so that the part is in the key's group.
func SubHash(hash, part uint64) uint64 {
	x := (hash*0xbf58476d1ce4e5b9 ^ part) * 0x9e3779b97f4a7c15 // part may equal hash, if a map key is the key
	x ^= x >> 32
	return hash&^0xffffffff | x&0xffffffff
}

// AllGroups returns the numbers of all key groups of a flow with n key groups.
func AllGroups(n int) []int {
	all := make([]int, n)
	for g := range all {
		all[g] = g
	}
	return all
}
