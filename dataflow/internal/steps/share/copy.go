package share

import (
	"cmp"
	"reflect"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/internal/render"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A Copy has all rows of a table for one subtask. The rows lie side by side, so that a loop over a few rules is short.
type Copy struct {
	layout *Layout
	hasher *codec.Hasher
	key    *codec.KeyType

	keys, rows raw.Slice
	hashes     []uint64
	// slots is a hash table with linear probing. A slot has the position of a row plus one, or 0. At most half of them
	// are in use.
	slots []uint32

	order    []uint32 // positions in the order of keys
	isSorted bool     // order has all rows

	keySizer, rowSizer *codec.Sizer // nil if they point at nothing
	outside            int64        // bytes that keys and rows point at
}

const minSlots = 8

// NewCopy returns an empty copy. The verbs have refused types of keys that cannot be hashed.
func NewCopy(l *Layout) *Copy {
	c := &Copy{
		layout: l, slots: make([]uint32, minSlots),
		keySizer: codec.SizerOf(l.key.Reflect()), rowSizer: codec.SizerOf(l.row.Reflect()),
	}
	c.hasher, _ = codec.HasherOf(l.key.Reflect())
	c.key, _ = codec.KeyTypeOf(l.key.Reflect())
	return c
}

// Len returns the number of rows.
func (c *Copy) Len() int { return len(c.hashes) }

// Find returns the row of a key, or nil. The key does not escape to the heap.
func (c *Copy) Find(key unsafe.Pointer) unsafe.Pointer {
	if at := c.slots[c.slotOf(key, c.hasher.Hash(key))]; at > 0 {
		return c.layout.row.At(c.rows, int(at-1))
	}
	return nil
}

// slotOf returns the slot of a key, or the free one at which its search ends.
func (c *Copy) slotOf(key unsafe.Pointer, hash uint64) uint64 {
	mask := uint64(len(c.slots) - 1)
	for i := hash & mask; ; i = (i + 1) & mask {
		at := c.slots[i]
		if at == 0 || c.hashes[at-1] == hash && c.key.Equal(c.key.At(c.keys, int(at-1)), key) {
			return i
		}
	}
}

// put sets the row of a key.
func (c *Copy) put(key, row unsafe.Pointer) {
	hash := c.hasher.Hash(key)
	slot := c.slotOf(key, hash)
	c.outside += sizeOf(c.rowSizer, row)
	if at := c.slots[slot]; at > 0 {
		old := c.layout.row.At(c.rows, int(at-1))
		c.outside -= sizeOf(c.rowSizer, old)
		c.layout.row.Copy(old, row)
		return
	}

	c.outside += sizeOf(c.keySizer, key)
	c.key.Append(&c.keys, key)
	c.layout.row.Append(&c.rows, row)
	c.hashes = append(c.hashes, hash)
	c.slots[slot], c.isSorted = uint32(c.Len()), false
	if 2*c.Len() > len(c.slots) {
		c.rehash(2 * len(c.slots))
	}
}

// delete removes the row of a key, if there is one. The last row takes its position.
func (c *Copy) delete(key unsafe.Pointer) {
	slot := c.slotOf(key, c.hasher.Hash(key))
	if c.slots[slot] == 0 {
		return
	}
	at, last, row := int(c.slots[slot]-1), c.Len()-1, c.layout.row
	c.outside -= sizeOf(c.keySizer, c.key.At(c.keys, at)) + sizeOf(c.rowSizer, row.At(c.rows, at))
	c.freeSlot(slot)
	if at != last {
		c.slots[c.slotOf(c.key.At(c.keys, last), c.hashes[last])] = uint32(at + 1)
		c.key.Copy(c.key.At(c.keys, at), c.key.At(c.keys, last))
		row.Copy(row.At(c.rows, at), row.At(c.rows, last))
		c.hashes[at] = c.hashes[last]
	}
	c.key.Truncate(&c.keys, last)
	row.Truncate(&c.rows, last)
	c.hashes, c.isSorted = c.hashes[:last], false
	if len(c.slots) > minSlots && 16*c.Len() < len(c.slots) {
		c.shrink()
	}
}

// freeSlot empties a slot, and moves later ones up whose search would end there.
func (c *Copy) freeSlot(free uint64) {
	mask := uint64(len(c.slots) - 1)
	for i := (free + 1) & mask; c.slots[i] != 0; i = (i + 1) & mask {
		if home := c.hashes[c.slots[i]-1]; (i-home)&mask >= (i-free)&mask {
			c.slots[free], free = c.slots[i], i
		}
	}
	c.slots[free] = 0
}

// rehash replaces the slots by some number of them, a power of two.
func (c *Copy) rehash(n int) {
	c.slots = make([]uint32, n)
	for at, hash := range c.hashes {
		c.slots[c.slotOf(c.key.At(c.keys, at), hash)] = uint32(at + 1)
	}
}

// shrink frees the memory of deleted rows.
func (c *Copy) shrink() {
	keys, rows := c.keys, c.rows
	c.keys, c.rows, c.hashes, c.order = raw.Slice{}, raw.Slice{}, slices.Clone(c.hashes), nil
	c.key.AppendAll(&c.keys, keys)
	c.layout.row.AppendAll(&c.rows, rows)
	c.rehash(max(minSlots, len(c.slots)/4))
}

func sizeOf(s *codec.Sizer, p unsafe.Pointer) int64 {
	if s == nil {
		return 0
	}
	return int64(s.Of(p))
}

// memory returns the bytes that the copy takes.
func (c *Copy) memory() int64 {
	inside := c.keys.Cap*int(c.key.Size()) + c.rows.Cap*int(c.layout.row.Size()) +
		8*cap(c.hashes) + 4*(cap(c.slots)+cap(c.order))
	return int64(inside) + c.outside
}

// Nth returns the row with the nth lowest key. Positions depend on the order in which updates have arrived, which
// differs between subtasks and runs. The first call after an insertion or a deletion sorts the keys.
func (c *Copy) Nth(n int) (key, row unsafe.Pointer) {
	if !c.isSorted {
		c.sort()
	}
	at := int(c.order[n])
	return c.key.At(c.keys, at), c.layout.row.At(c.rows, at)
}

func (c *Copy) sort() {
	c.order, c.isSorted = c.order[:0], true
	for at := range c.Len() {
		c.order = append(c.order, uint32(at))
	}
	keys := reflect.SliceAt(c.key.Reflect(), c.keys.Data, c.keys.Len)
	slices.SortFunc(c.order, func(a, b uint32) int {
		return cmp.Or(render.Compare(keys.Index(int(a)), keys.Index(int(b))), cmp.Compare(c.hashes[a], c.hashes[b]))
	})
}

// NewReader returns an operator that applies the updates of port 1 to a copy, and gives the records of port 0 to an
// operator that reads the copy. That one has no method but Process.
func NewReader(rows *Copy, records operator.Operator) operator.Operator {
	return &reader{rows, records}
}

type reader struct {
	rows    *Copy
	records operator.Operator
}

func (r *reader) Open(rt *operator.Runtime) error {
	rt.State.Derive(state.Derivation{Memory: r.rows.memory})
	return nil
}

func (r *reader) Process(port int, b operator.Batch, out operator.Outbox) error {
	if port == 0 {
		return r.records.Process(0, b, out)
	}
	l := r.rows.layout
	in := l.updates.Records(b)
	for i := range in.Len() {
		update := l.updates.Value.At(in.Values, i)
		if key, row := unsafe.Add(update, l.keyAt), l.rowOf(update); row == nil {
			r.rows.delete(key)
		} else {
			r.rows.put(key, row)
		}
	}
	in.Release()
	return nil
}
