package state_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/state/statetest"
)

// TestScanSections scans a table that grows, shrinks and is evicted between the sections. The even keys stay, and each
// must be seen once.
func TestScanSections(t *testing.T) {
	for _, keys := range []int{0, 1, 7, 60, 6000} {
		for _, hasDisk := range []bool{false, true} {
			t.Run(fmt.Sprint(keys, hasDisk), func(t *testing.T) { testScanSections(t, keys, hasDisk) })
		}
	}
}

func testScanSections(t *testing.T, keys int, hasDisk bool) {
	cfg := state.Config{Groups: 1, Owned: []int{0}}
	if hasDisk {
		cfg = statetest.Spilling(cfg)
	}
	b := state.NewBackend(cfg)
	ints := reflect.TypeFor[int]()
	table, err := state.OpenTable(b, state.TableSpec{Name: "rows", Key: ints, Value: ints})
	if err != nil {
		t.Fatal(err)
	}
	hash, _ := codec.HashFor[int]()
	has := map[int]bool{}
	put := func(k int) {
		table.Put(unsafe.Pointer(&k), hash(k), unsafe.Pointer(&k))
		has[k] = true
	}
	for k := range keys {
		put(2 * k)
	}

	r, seen := rand.New(rand.NewPCG(uint64(keys), 1)), map[int]int{}
	sections, evicted := 0, 0
	for s := (state.Section{Last: 1<<32 - 1}); sections == 0 || !s.IsLast(); sections++ {
		if r.IntN(3) > 0 {
			if err := b.Trim(); err != nil {
				t.Fatal(err)
			}
		}
		for range 20 {
			switch k := r.IntN(2*keys + 1); {
			case k%2 == 0:
				table.Get(unsafe.Pointer(&k), hash(k)) // brings it back into memory
			case r.IntN(3) == 0:
				table.Delete(unsafe.Pointer(&k), hash(k))
				delete(has, k)
			default:
				put(k)
			}
		}

		s, evicted = state.SectionAt(s.Last+1, 1+r.IntN(20), table.GroupLen(0)), max(evicted, table.Evicted())
		table.ScanSection(0, s, func(key, value unsafe.Pointer) {
			k := *(*int)(key)
			if seen[k]++; seen[k] > 1 || !has[k] || *(*int)(value) != k {
				t.Fatalf("key %d with the value %d is seen %d times; is in the table: %v", k, *(*int)(value), seen[k], has[k])
			}
		})
	}
	for k := range keys {
		if seen[2*k] != 1 {
			t.Fatalf("key %d is not seen", 2*k)
		}
	}
	if keys > 1000 && (sections < keys/20 || hasDisk != (evicted > keys/2)) {
		t.Errorf("%d sections, and up to %d entries evicted", sections, evicted)
	}
}
