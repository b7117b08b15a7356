package state

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
)

// spill decides when the tables of a backend evict entries.
//
// Tables charge what they allocate against a small credit. When that is used up, the backend adds up its memory and
// asks for its limit. A table that is being called may evict only its own entries, because the caller may hold pointers
// into other tables. If that is not enough, each other table evicts when it next grows: the table that finds the credit
// used up need not be the one that has used it, and one call of the operator may read all entries. Between calls of the
// operator, the largest table evicts first.
type spill struct {
	credit     int64
	has, limit int64 // of the last call of Config.Limit
	err        error // see Backend.WriteErr
	horizons   int   // number of time indexes that may have one
	// isDeriving says that derivations add key groups, and hold no pointers into tables from one group to the next.
	isDeriving bool
	loading    openBlock // the group into which blocks are being read, if any
	decoded    int64     // memory of the groups that were decoded and are not yet attached

	serial              uint32 // of the last extent
	writer              extentWriter
	page, extent, entry []byte // buffers
	victims             []victim
	kept                []keptEntry
	keptData            []byte
}

const (
	// checksPerLimit is how often a backend asks for its limit while it grows by that much.
	checksPerLimit = 64
	// entryCharge is charged for each entry, for what is derived from it and for its place in lists.
	entryCharge = 64
)

// account returns the memory of the backend, sets its limit and renews its credit.
func (b *Backend) account() (has int64) {
	s := &b.spill
	has = b.Memory() + b.Derived() + s.decoded
	if l := s.loading; l.group != nil && !b.Owns(l.group.number) {
		has += l.table.groupMemory(l.group)
	}
	b.report(has)
	return has
}

// report is account for a known amount of memory.
func (b *Backend) report(has int64) {
	s := &b.spill
	s.has, s.limit = has, max(b.cfg.Limit(has), 1)
	s.credit = s.limit / checksPerLimit
}

// makeRoom is called before the table's entries take more memory. It may evict any of them.
func (t *Table) makeRoom() {
	b := t.b
	isUsedUp := b.spill.credit < 0
	if !isUsedUp && !t.mustCheck || t.ranges > 0 {
		return
	}
	has := b.account()
	excess, own := has-(b.spill.limit-b.spill.credit), t.entryMemory()
	// Other tables may hold the memory until the next Trim. With none for this one, its extents would be tiny.
	least := b.spill.limit / int64(8*(len(b.tables)+len(b.scratch)))
	if want := min(excess, own-least); want > 0 {
		b.report(has - t.evictBytes(want, own))
	}

	if isUsedUp && b.spill.has > b.spill.limit {
		for other := range b.counted {
			other.mustCheck = true
		}
	}
	t.mustCheck = false
}

// Trim evicts entries until the backend is somewhat below its limit, if it has a [Disk]. Tables evict their own entries
// when they grow. Trim is for a limit that has fallen, for values that have grown in place, and for tables that are
// idle. It must not be called during a call of the step's operator.
func (b *Backend) Trim() (err error) {
	defer CatchRead(&err)
	if b.cfg.Disk != nil {
		b.trim()
		b.spillDerived()
	}
	return b.err
}

func (b *Backend) trim() {
	if b.cfg.Disk == nil {
		return
	}
	has := b.account()
	if has <= b.spill.limit-2*b.spill.credit {
		return
	}
	if b.drainLogs() {
		has = b.account()
	}
	excess := has - (b.spill.limit - 2*b.spill.credit)
	for excess > 0 {
		t, own := b.largestTable()
		if t == nil {
			break
		}
		want := excess
		if excess < has/2 {
			want = min(excess, own/8+1) // then another table may be larger
		}
		freed := t.evictBytes(want, own)
		if freed <= 0 {
			break
		}
		has, excess = has-freed, excess-freed
	}
	b.report(has)
}

// largestTable returns the table that has most memory to free, with that memory, or nil.
func (b *Backend) largestTable() (largest *Table, bytes int64) {
	for t := range b.counted {
		own := t.entryMemory()
		if l := b.spill.loading; l.table == t && b.Owns(l.group.number) {
			own -= t.groupMemory(l.group)
		}
		if own > bytes && t.ranges == 0 {
			largest, bytes = t, own
		}
	}
	return largest, bytes
}

// horizonBytes returns the memory that a time index with a horizon may take.
func (b *Backend) horizonBytes() int64 {
	b.account()
	b.spill.credit = -1 // nothing has been evicted
	return b.spill.limit / int64(16*b.spill.horizons)
}

// MemoryWithoutDisk estimates the result that [Backend.Memory] would have if no entry were evicted.
func (b *Backend) MemoryWithoutDisk() int64 {
	var bytes int64
	for _, t := range b.tables {
		bytes += t.memory()
		for _, g := range t.owned {
			if c := g.cold; c != nil {
				bytes += int64(float64(c.index.count)*c.entryMemory.mean(0)) - int64(c.memory())
			}
		}
	}
	return bytes
}

func (t *Table) usage() Usage {
	u := Usage{State: t.name, Entries: t.live, Memory: t.estimate(), DiskCounts: t.counts}
	for _, g := range t.owned {
		if c := g.cold; c != nil {
			u.Evicted, u.Index, u.Disk = u.Evicted+c.index.count, u.Index+int64(c.memory()), u.Disk+c.bytes
			u.Disk += g.deleted.diskBytes
		}
	}
	u.Memory -= u.Index
	return u
}

// prepareSpilling prepares a new table for the backend's disk.
func (t *Table) prepareSpilling() {
	t.spills, t.coldKey, t.coldDecoder = true, t.keyType.New(), t.value
	t.entrySizer = codec.SizerOf(t.entryType.Reflect())
	if t.valueShape != nil {
		t.coldDecoder, t.coldValue = t.value.Sharing(), t.valueType.New()
	}
}

// tableSpill is the part of a [Table] for a backend with a disk.
type tableSpill struct {
	spills     bool // the backend has a disk
	hasEvicted bool
	mustCheck  bool // another table has left the backend above its limit
	ranges     int  // calls of Range in progress, during which no entry may move
	turn       int  // index in Table.owned of the group that has evicted last
	counts     DiskCounts

	coldKey, coldValue unsafe.Pointer // of the last entry that was read back; see Table.decodedValue
	coldDecoder        *codec.Untyped
	entrySizer         *codec.Sizer // nil if entries point at nothing
}
