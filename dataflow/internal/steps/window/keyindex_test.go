package window

import (
	"math/rand/v2"
	"reflect"
	"testing"
	"unsafe"
)

// TestKeyIndexAgainstMap uses few hashes, whose probes wrap around the end of the slots.
func TestKeyIndexAgainstMap(t *testing.T) {
	type value = member[struct{}]
	hash := func(key int64) uint64 { return uint64(key%50 - 25) }
	x := newKeyIndex[*value](newKeys(reflect.TypeFor[int64](), nil), unsafe.Sizeof(value{}))
	want, r := map[int64]*value{}, rand.New(rand.NewPCG(1, 2))
	for i := range 20_000 {
		key := r.Int64N(1 + int64(i)/100)
		x.fetch([]uint64{hash(key)})
		switch got := x.get(unsafe.Pointer(&key), hash(key)); {
		case got != want[key] || x.len != len(want):
			t.Fatalf("step %d: key %d has %p among %d, want %p among %d", i, key, got, x.len, want[key], len(want))
		case i%1000 == 0:
			x.removeGroups(func(hash uint64) bool { return hash%3 == 0 }, func(v *value) {
				delete(want, *(*int64)(x.keys.In(&v.key)))
			})
		case got == nil:
			want[key] = &value{hash: hash(key)}
			x.add(want[key], unsafe.Pointer(&key))
		default:
			x.remove(got)
			delete(want, key)
		}
	}
}
