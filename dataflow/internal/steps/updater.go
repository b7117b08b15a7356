package steps

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/state"
)

// An Updater updates the entries of a table in the order of a keyed batch. It looks up
// several keys at once, which is faster.
type Updater[K comparable, V any] struct {
	Table *state.Keyed[K, V]
	run   locatedRun
}

// Open opens the table; see [state.Open].
func (u *Updater[K, V]) Open(b *state.Backend, spec state.Spec[K, V]) (err error) {
	if u.Table, err = state.Open(b, spec); err == nil {
		u.run.table = u.Table.Table()
	}
	return err
}

// UpdateNext returns the value of keys[i], as [state.Table.Update] does. Call it
// for each i from 0 to len(keys)-1, in this order.
func (u *Updater[K, V]) UpdateNext(keys []K, hashes []uint64, i int) (v *V, created bool) {
	p, created := u.run.update(unsafe.Pointer(&keys[i]), hashes, i)
	return (*V)(p), created
}

// A locatedRun has the values of some consecutive keys of a batch.
type locatedRun struct {
	table  *state.Table
	moves  uint64 // of the table when values was filled
	values [state.LocateSize]unsafe.Pointer
}

// update implements [Updater.UpdateNext]. Key points at the key with index i.
func (r *locatedRun) update(key unsafe.Pointer, hashes []uint64, i int) (v unsafe.Pointer, created bool) {
	at := uint(i) % state.LocateSize
	if at == 0 {
		r.table.Locate(key, hashes[i:min(i+state.LocateSize, len(hashes))], r.values[:])
		r.moves = r.table.Moves()
	}
	// A located value already counts as changed, so it needs no Update unless it has moved.
	if v = r.values[at]; v != nil && r.moves == r.table.Moves() {
		r.table.Check(v)
		return v, false
	}
	return r.table.Update(key, hashes[i])
}
