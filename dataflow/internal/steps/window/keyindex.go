package window

import (
	"math/bits"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/footprint"
	"github.com/flyball-stream/flyball/dataflow/internal/keylist"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
)

// A keyIndex finds values by their keys. It is a hash table with linear probing. A Go map would hash each key again,
// could not be fetched ahead, and would never find a NaN.
type keyIndex[V hashedKey] struct {
	keys  *keys
	slots []keySlot[V] // a power of two, of which a quarter or more are empty
	len   int

	copier    keylist.Copier
	valueSize int64 // bytes of a value with its key, without what they point at
	bytes     int64 // of the values and their keys
}

// A keySlot is empty if its value is zero.
type keySlot[V any] struct {
	hash  uint64
	value V
}

const minKeySlots = 8

// hashedKey is a pointer to a value that knows its key.
type hashedKey interface {
	comparable
	hashedKey() (key *raw.Box, hash uint64)
}

// newKeyIndex returns an index of pointers to values of a size.
func newKeyIndex[V hashedKey](k *keys, size uintptr) keyIndex[V] {
	return keyIndex[V]{
		keys: k, slots: make([]keySlot[V], minKeySlots), copier: keylist.NewCopier(k.Reflect()),
		valueSize: footprint.Object(size) + footprint.Boxed(k.Type),
	}
}

// memory estimates the bytes of the index, its values and their keys.
func (x *keyIndex[V]) memory() int64 { return x.bytes + 16*int64(len(x.slots)) }

// memoryOf returns the bytes of a value with the key in a box.
func (x *keyIndex[V]) memoryOf(key *raw.Box) int64 {
	return x.valueSize + x.copier.Memory(x.keys.In(key))
}

// slot returns the slot with a number, which wraps around. A probe visits slot(hash), slot(hash+1) and so on.
func (x *keyIndex[V]) slot(at uint64) *keySlot[V] { return &x.slots[at&uint64(len(x.slots)-1)] }

// willNeed requests the slot of a hash from memory.
func (x *keyIndex[V]) willNeed(hash uint64) { codec.Touch(unsafe.Pointer(x.slot(hash)), 1) }

// fetch requests the values of some hashes from memory, as far as they are in their first slots.
func (x *keyIndex[V]) fetch(hashes []uint64) {
	for _, hash := range hashes {
		x.willNeed(hash)
	}
	for _, hash := range hashes {
		if s := x.slot(hash); s.hash == hash {
			codec.Touch(*(*unsafe.Pointer)(unsafe.Pointer(&s.value)), uintptr(x.valueSize))
		}
	}
}

// get returns the value of a key, or a zero V.
func (x *keyIndex[V]) get(key unsafe.Pointer, hash uint64) (none V) {
	for at := hash; ; at++ {
		if s := x.slot(at); s.value == none || s.hash == hash && x.hasKey(s.value, key) {
			return s.value
		}
	}
}

func (x *keyIndex[V]) hasKey(v V, key unsafe.Pointer) bool {
	k, _ := v.hashedKey()
	return x.keys.Equal(x.keys.In(k), key)
}

// add adds a value for a key that is not in the index. The value has the hash, and gets a copy of the key.
func (x *keyIndex[V]) add(v V, key unsafe.Pointer) {
	box, hash := v.hashedKey()
	own := x.keys.In(box)
	x.keys.Copy(own, key)
	x.copier.Own(own, hash)
	x.bytes += x.memoryOf(box)

	x.len++
	if 4*x.len > 3*len(x.slots) {
		x.refill(x.slots)
	}
	x.place(keySlot[V]{hash, v})
}

func (x *keyIndex[V]) place(s keySlot[V]) {
	var none V
	at := s.hash
	for x.slot(at).value != none {
		at++
	}
	*x.slot(at) = s
}

// refill moves values to new slots, as many as x.len needs.
func (x *keyIndex[V]) refill(from []keySlot[V]) {
	var none V
	x.slots = make([]keySlot[V], max(minKeySlots, 1<<bits.Len(uint(x.len*4/3))))
	for _, s := range from {
		if s.value != none {
			x.place(s)
		}
	}
}

// remove removes a value that is in the index. Later values move into the gap if their probes pass it (Knuth, TAOCP 3,
// 6.4, algorithm R).
func (x *keyIndex[V]) remove(v V) {
	var none V
	box, gap := v.hashedKey()
	x.bytes -= x.memoryOf(box)
	x.len--
	for x.slot(gap).value != v {
		gap++
	}
	for at := gap + 1; x.slot(at).value != none; at++ {
		if s := x.slot(at); (at-s.hash)&uint64(len(x.slots)-1) >= at-gap {
			*x.slot(gap), gap = *s, at
		}
	}
	*x.slot(gap) = keySlot[V]{}
}

// removeGroups removes the values for whose hashes leaves returns true, and calls f with each.
func (x *keyIndex[V]) removeGroups(leaves func(hash uint64) bool, f func(V)) {
	var none V
	for i, s := range x.slots {
		if s.value != none && leaves(s.hash) {
			box, _ := s.value.hashedKey()
			x.slots[i], x.len, x.bytes = keySlot[V]{}, x.len-1, x.bytes-x.memoryOf(box)
			f(s.value)
		}
	}
	x.refill(x.slots)
}
