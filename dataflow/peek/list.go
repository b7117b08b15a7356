package peek

import (
	"maps"
	"math"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/state"
)

// A Listing has keys in the order of their hashes, which is also that of their key groups. So a listing goes on at a
// hash, wherever the groups have moved and however their tables have changed.
type Listing struct {
	Keys   []string
	Next   uint64 // the hash at which the listing goes on
	IsDone bool   // no key group follows
}

// listWork is the number of entries after which a listing takes no further key group.
const listWork = 32 << 10

// List lists at most limit keys that have state in a backend, from a hash on. The backend must own the key group of the
// hash. The listing ends before the first group that it does not own. List may be called wherever [state.Table.Scan]
// may.
func (k *Keys) List(b *state.Backend, from uint64, limit int) (l Listing, err error) {
	groups, tables := uint64(b.Groups()), k.shownTables(b)
	err = b.Observe(func() {
		group := state.GroupOf(from, groups)
		for work := 0; b.Owns(group) && work < listWork && len(l.Keys) < limit; group++ {
			first := firstKeys{of: k, byHash: map[uint64]string{}, most: limit - len(l.Keys), last: math.MaxUint64}
			for _, t := range tables {
				work += t.Scan(group, func(key, value unsafe.Pointer) bool {
					first.add(t.KeyOf(key, value), from)
					return false
				}, nil)
			}
			for _, hash := range first.prune() {
				l.Keys = append(l.Keys, first.byHash[hash])
			}
			if first.last < math.MaxUint64 {
				l.Next = first.last + 1
				return
			}
		}
		if l.IsDone = uint64(group) == groups; !l.IsDone {
			l.Next = state.LowestHash(group, groups)
		}
	})
	return l, err
}

// firstKeys keeps the keys with the lowest hashes.
type firstKeys struct {
	of     *Keys
	byHash map[uint64]string
	most   int
	last   uint64 // the highest hash that is kept, once others have been dropped
}

func (f *firstKeys) add(key unsafe.Pointer, from uint64) {
	hash := f.of.hash(key)
	if _, has := f.byHash[hash]; has || hash < from || hash > f.last {
		return
	}
	f.byHash[hash] = formatKey(f.of.keyType.Reflect(), key)
	if len(f.byHash) > 2*f.most {
		f.prune()
	}
}

// prune drops all but the first keys, and returns their hashes in order.
func (f *firstKeys) prune() []uint64 {
	hashes := slices.Sorted(maps.Keys(f.byHash))
	if len(hashes) <= f.most {
		return hashes
	}
	for _, hash := range hashes[f.most:] {
		delete(f.byHash, hash)
	}
	f.last = hashes[f.most-1]
	return hashes[:f.most]
}
