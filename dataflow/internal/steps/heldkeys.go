package steps

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/dataflow/internal/keylist"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// heldKeys lists the keys of a [Latest] in the order of their first records. It is derived from the rows.
//
// A step that publishes may hold more keys than fit into memory. It then gives the list up, and lists one key group at
// a time when it releases the rows.
type heldKeys struct {
	keylist.List
	store   keylist.Store
	backend *state.Backend
	rows    *state.Table
	read    func(key, value unsafe.Pointer) (hash, order uint64, at operator.Timestamp)

	mayGiveUp, isGivenUp bool

	nextOrder uint64 // position of the next key in the order
	// earliest is the earliest event time of all records since the last release.
	// The held rows may all be later. But a search for their earliest time would cost
	// more than it gains, because the next release lets the watermark go on.
	earliest operator.Timestamp
}

// minGivenUp is the number of keys up to which the list is always kept.
var minGivenUp = failpoint.NewThreshold("steps.min-given-up", 1<<14)

// newHeldKeys returns the keys of the rows, which follow the key groups of a backend.
// The keys of groups that come go behind the others.
//
//go:noinline
func newHeldKeys(
	rt *operator.Runtime, rows *state.Table, key reflect.Type,
	read func(key, value unsafe.Pointer) (hash, order uint64, at operator.Timestamp),
) *heldKeys {
	k := &heldKeys{
		store: keylist.NewStore(key), backend: rt.State, rows: rows, read: read, mayGiveUp: rt.Publishes,
		earliest: operator.MaxTimestamp,
	}
	rt.State.Derive(state.Derivation{Add: k.addGroups, Remove: k.removeGroups, Memory: k.store.Memory})
	return k
}

func (k *heldKeys) addGroups(groups []int) {
	k.rows.RangeGroups(groups, func(key, value unsafe.Pointer) bool {
		hash, order, at := k.read(key, value)
		if k.keepList() {
			k.store.Restore(&k.List, key, hash, order)
		}
		k.nextOrder, k.earliest = max(k.nextOrder, order+1), min(k.earliest, at)
		return true
	})
	k.store.Sort(&k.List)
}

func (k *heldKeys) removeGroups(_ []int, leaves func(hash uint64) bool) {
	k.store.Remove(&k.List, leaves)
	if len(k.Hashes) == 0 && !k.isGivenUp {
		k.earliest = operator.MaxTimestamp
	}
}

// add appends a key, and returns its position in the order.
func (k *heldKeys) add(key unsafe.Pointer, hash uint64) uint64 {
	if k.keepList() {
		k.store.Add(&k.List, key, hash)
	}
	k.nextOrder++
	return k.nextOrder - 1
}

// keepList gives the list up if it takes too much memory, and reports whether it is still kept.
func (k *heldKeys) keepList() bool {
	if k.mayGiveUp && len(k.Hashes) >= minGivenUp.Get() && k.backend.IsCrowdedBy(k.store.Memory()) {
		k.store.Free(&k.List)
		k.isGivenUp = true
	}
	return !k.isGivenUp
}

// fetch fetches the rows of some keys, from i on, if rows are on the disk or too many for the CPU's caches.
//
//go:noinline
func (k *heldKeys) fetch(i int) {
	if k.rows.HasEvicted() || len(k.Hashes) > minGivenUp.Get() {
		k.rows.Fetch(k.Hashes[i:min(i+state.LocateSize, len(k.Hashes))])
	}
}

// drain calls release until it has had all keys. Release must delete the rows of the listed keys.
//
//go:noinline
func (k *heldKeys) drain(release func() error) error {
	if err := release(); err != nil {
		return err
	}
	k.store.Clear(&k.List)
	for groups := k.backend.Owned(); k.isGivenUp && len(groups) > 0; groups = groups[1:] {
		k.rows.RangeGroups(groups[:1], func(key, value unsafe.Pointer) bool {
			hash, _, _ := k.read(key, value)
			k.store.Add(&k.List, key, hash)
			return true
		})
		if err := release(); err != nil {
			return err
		}
		k.store.Clear(&k.List)
	}
	if k.mayGiveUp && cap(k.Hashes) > minGivenUp.Get() { // as after a load
		k.store.Free(&k.List)
	}
	k.isGivenUp, k.earliest = false, operator.MaxTimestamp
	return nil
}
