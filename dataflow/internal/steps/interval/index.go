package interval

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/footprint"
	"github.com/flyball-stream/flyball/dataflow/internal/keylist"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A member is a key that has records.
type member struct {
	key   raw.Box
	hash  uint64
	next  *member // with the same hash, or among the spare members
	times [2]timeline
	// due is the time of the member's item in the queue, if isQueued. Its other items are outdated.
	due      operator.Timestamp
	isQueued bool
	isMoved  bool // due has changed, and the queue of the parking does not know it yet
}

// An index finds members by their keys. It is a map by the hash, because a Go map by the key would
// have a type parameter, and would never find a NaN.
type index struct {
	keys    *codec.KeyType
	copier  keylist.Copier
	members map[uint64]*member
	recent  [256]*member // by the low byte of the hash; in many streams few keys have most records
	spare   *member      // members without records, whose memory is used again
	spares  int

	peak    int   // highest number of members
	bytes   int64 // of the members and their keys
	moments int   // that the timelines have memory for
}

// maxSpares limits the spare members, and spareMoments the memory of the timelines of each.
const maxSpares, spareMoments = 1024, 8

func newIndex(keys *codec.KeyType) *index {
	return &index{keys: keys, copier: keylist.NewCopier(keys.Reflect()), members: map[uint64]*member{}}
}

func (x *index) memory() int64 {
	return x.bytes + footprint.Map(x.peak, 16) + int64(x.moments)*int64(unsafe.Sizeof(moment{}))
}

func (x *index) memoryOf(m *member) int64 {
	const leaves = 2 * int64(unsafe.Sizeof([]moment{}))
	key := footprint.Boxed(x.keys.Type) + x.copier.Memory(x.keys.In(&m.key))
	return footprint.Object(unsafe.Sizeof(*m)) + leaves + key
}

// get returns the member of a key, or nil.
func (x *index) get(key unsafe.Pointer, hash uint64) *member {
	recent := &x.recent[uint8(hash)]
	if m := *recent; m != nil && m.hash == hash && x.keys.Equal(x.keys.In(&m.key), key) {
		return m
	}
	m := x.members[hash]
	for m != nil && !x.keys.Equal(x.keys.In(&m.key), key) {
		m = m.next
	}
	*recent = m
	return m
}

// add adds a member for a key that has none.
func (x *index) add(key unsafe.Pointer, hash uint64) *member {
	m := x.spare
	if m == nil {
		m = &member{}
	} else {
		x.spare, x.spares = m.next, x.spares-1
	}
	own := x.keys.In(&m.key)
	x.keys.Copy(own, key)
	x.copier.Own(own, hash)
	m.hash, m.next, x.members[hash] = hash, x.members[hash], m
	x.peak, x.bytes = max(x.peak, len(x.members)), x.bytes+x.memoryOf(m)
	return m
}

// remove removes a member.
func (x *index) remove(m *member) {
	switch first := x.members[m.hash]; {
	case first != m:
		for first.next != m {
			first = first.next
		}
		first.next = m.next
	case m.next != nil:
		x.members[m.hash] = m.next
	default:
		delete(x.members, m.hash)
	}
	if recent := &x.recent[uint8(m.hash)]; *recent == m {
		*recent = nil
	}
	x.bytes -= x.memoryOf(m)
	x.keys.Zero(x.keys.In(&m.key))
	m.isQueued = false

	left, right := &m.times[0], &m.times[1]
	moments := left.capacity() + right.capacity()
	if x.spares == maxSpares || moments > spareMoments || !left.isEmpty() || !right.isEmpty() {
		x.moments, m.times, m.next = x.moments-moments, [2]timeline{}, nil
		return
	}
	m.next, x.spare, x.spares = x.spare, m, x.spares+1
}

// removeGroups removes the members for whose hashes leaves returns true.
func (x *index) removeGroups(_ []int, leaves func(hash uint64) bool) {
	for hash := range x.members {
		for leaves(hash) && x.members[hash] != nil {
			x.remove(x.members[hash])
		}
	}
}
