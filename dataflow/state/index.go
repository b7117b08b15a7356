package state

import (
	"math/bits"
	"unsafe"
)

// An index finds the positions of a group's entries by the low halves of their hashes. It is a hash table with open
// addressing, in which a look-up probes eight slots at a time. (It is a Swiss table, as in Abseil and in Go's maps
// since 1.24.)
type index struct {
	buckets []bucket
	used    int // slots with a tag other than tagEmpty, so also slots of deleted entries
}

// A bucket has eight slots. The tag of a slot is 7 bits of a hash, or a mark that the slot has no entry. A look-up
// compares all tags with a few arithmetic operations. So it mispredicts no branch while it waits for memory, and
// usually reads only one entry.
type bucket struct {
	tags      uint64
	positions [bucketSlots]uint32
}

const (
	bucketSlots = 8
	// usedSlots is the mean number of a bucket's slots that may be in use. One stays empty, so that probes end soon.
	usedSlots = bucketSlots - 1
)

// Tags of slots without an entry. All other tags have their high bit set.
const (
	tagEmpty   = 0x00 // a probe ends here
	tagDeleted = 0x01 // the entry was deleted while its bucket was full; a probe continues
)

const (
	lowBits  = 0x0101010101010101
	highBits = 0x8080808080808080
)

// newIndex returns an empty index with room for some entries.
func newIndex(entries int) index {
	return index{buckets: make([]bucket, (entries+usedSlots-1)/usedSlots)}
}

// room returns how many slots may be in use.
func (x *index) room() int { return len(x.buckets) * usedSlots }

func (x *index) memory() int { return len(x.buckets) * int(unsafe.Sizeof(bucket{})) }

// home returns the bucket where the probe for a hash begins. Stored blocks may be sorted by some bits of the hash, and
// would then crowd in a part of a small index. So home first mixes the bits.
func (x *index) home(lowHash uint32) int {
	return int(uint64(lowHash*0x9e3779b1) * uint64(len(x.buckets)) >> 32)
}

// next returns the bucket that a probe visits after the given one.
func (x *index) next(at int) int {
	if at+1 == len(x.buckets) {
		return 0
	}
	return at + 1
}

func tagOf(lowHash uint32) uint64 { return uint64(lowHash>>22&0x7f | 0x80) }

// match returns a word that has the high bit set in the byte of each slot with a tag. It may also set the high bit of
// the byte above such a byte, if their tags differ only in the lowest bit (Warren, Hacker's Delight, 6-1).
func (b *bucket) match(tag uint64) uint64 {
	x := b.tags ^ tag*lowBits
	return (x - lowBits) &^ x & highBits
}

// firstSlot returns the first slot whose bit is set in m, which match returned, or 0 if there is none.
func firstSlot(m uint64) uint { return uint(bits.TrailingZeros64(m)) >> 3 % bucketSlots }

func (b *bucket) setTag(slot uint, tag uint64) { b.tags = b.tags&^(0xff<<(8*slot)) | tag<<(8*slot) }

// guess returns the position that a key with a hash most likely has, or -1. It has no branch that depends on the
// bucket, so a loop of calls waits for many buckets at the same time. The index must not be empty.
func (x *index) guess(lowHash uint32) int {
	b := &x.buckets[x.home(lowHash)]
	n := bits.TrailingZeros64(b.match(tagOf(lowHash))) // 64 without a match
	return int(b.positions[n>>3&7]) | -(n >> 6)
}

// add adds the position of a new key. There must be room.
func (x *index) add(lowHash uint32, pos int) {
	for at := x.home(lowHash); ; at = x.next(at) {
		b := &x.buckets[at]
		if free := ^b.tags & highBits; free != 0 {
			slot := firstSlot(free)
			if uint8(b.tags>>(8*slot)) == tagEmpty {
				x.used++
			}
			b.setTag(slot, tagOf(lowHash))
			b.positions[slot] = uint32(pos)
			return
		}
	}
}

// remove removes a position that was added.
func (x *index) remove(lowHash uint32, pos int) {
	for at := x.home(lowHash); ; at = x.next(at) {
		b := &x.buckets[at]
		for m := b.match(tagOf(lowHash)); m != 0; m &= m - 1 {
			slot := firstSlot(m)
			if b.positions[slot] != uint32(pos) {
				continue
			}
			if b.match(tagEmpty) == 0 {
				b.setTag(slot, tagDeleted)
				return
			}
			// A probe ends at a bucket with an empty slot, so no look-up needs this slot to stay in use.
			b.setTag(slot, tagEmpty)
			x.used--
			return
		}
	}
}
