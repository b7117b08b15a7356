package process

import (
	"errors"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// heapWidth is the number of children of a slot in the tree of dataflow.Rank. Most rows of a wide tree
// are leaves and stay leaves, so a change touches few entries. Stored state depends on it.
const heapWidth = 8

// ParentSlot returns the parent of a slot above 0 in a heap with n places.
func ParentSlot(slot, n int) int {
	if slot < n {
		return slot - 1
	}
	return n - 1 + (slot-n)/heapWidth
}

// ChildSlots returns the range of the children of a slot in a heap with n places.
func ChildSlots(slot, n int) (from, to int) {
	if slot < n-1 {
		return slot + 1, slot + 2
	}
	from = n + heapWidth*(slot-(n-1))
	return from, from + heapWidth
}

// A rankOperator is the processor of dataflow.Rank. It requests the entries that a batch needs before
// it is processed, so that the waits for memory or for the disk overlap.
type rankOperator struct {
	*Operator
	rows, slots *MapCell
	n           int
	precedes    func(a, b unsafe.Pointer) bool
}

// NewRankOperator returns m as the operator of a heap with n places. Rows has the rows by slot, and slots has
// the slots by key. Precedes reports whether one row has a better rank than another.
func NewRankOperator(
	m *Operator, rows, slots *MapCell, n int, precedes func(a, b unsafe.Pointer) bool,
) operator.Operator {
	return &rankOperator{m, rows, slots, n, precedes}
}

// ErrRankOrder says that a row of a heap comes before the row in its parent slot.
var ErrRankOrder = operator.Permanent(errors.New("the stored rows are not in the order of the comparison; if it has " +
	"changed, give the step another dataflow.Version, which ranks them again; otherwise make it order all rows, as " +
	"cmp.Compare does also with NaN"))

// Open implements [operator.Opener]. It checks the order of some restored rows, because new rows would not show that
// the comparison has changed, and no row may come at all.
func (o *rankOperator) Open(rt *operator.Runtime) error {
	err := o.Operator.Open(rt)
	if err != nil {
		return err
	}
	s, seen := o.s, 0
	o.rows.table.Range(func(entry, row unsafe.Pointer) bool {
		if slot := *(*int)(entry); slot > 0 {
			s.key, slot = o.rows.keys.streamKey(entry), ParentSlot(slot, o.n)
			s.hash = s.keys.hash(s.key)
			seen++
			if o.precedes(row, o.rows.get(s, unsafe.Pointer(&slot))) {
				err = ErrRankOrder
			}
		}
		return err == nil && seen < sampleSize
	})
	return err
}

// cachedRows is the number of rows whose entries stay in the CPU's caches anyway.
var cachedRows = failpoint.NewThreshold("process.cached-rows", 4096)

// Process implements [operator.Operator].
func (o *rankOperator) Process(port int, b operator.Batch, out operator.Outbox) error {
	if o.rows.table.Len() > cachedRows.Get() {
		in := o.inputs[port].Keyed(b)
		for i := 0; i < len(in.Hashes); i += state.LocateSize {
			o.fetch(in, i, min(state.LocateSize, len(in.Hashes)-i))
		}
	}
	return o.Operator.Process(port, b, out)
}

// fetch requests the slots of some updates, and then the rows in these slots and in their parents.
// An update begins with its key.
func (o *rankOperator) fetch(in *operator.UntypedKeyed, first, count int) {
	var own, parents [state.LocateSize]uint64
	input := &o.inputs[0]
	for i := range count {
		own[i] = state.SubHash(in.Hashes[first+i], o.slots.hasher.Hash(input.Value.At(in.Values, first+i)))
	}
	o.slots.table.Fetch(own[:count])

	found := 0
	for i := first; i < first+count; i++ {
		if o.enterRecord(input.Key.At(in.Keys, i), in.Hashes[i], in.Times[i]) != nil {
			return // Process reports it
		}
		if p := o.slots.get(o.s, input.Value.At(in.Values, i)); p != nil {
			slot := *(*int)(p)
			own[found], parents[found] = o.hashOf(slot), o.hashOf(ParentSlot(slot, o.n))
			found++
		}
	}
	o.rows.table.Fetch(own[:found])
	o.rows.table.Fetch(parents[:found])
}

// hashOf returns the hash of the entry for a slot of the current group.
func (o *rankOperator) hashOf(slot int) uint64 {
	_, hash := o.rows.entry(o.s, unsafe.Pointer(&slot))
	return hash
}
