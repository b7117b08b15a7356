package process

import (
	"fmt"
	"iter"
	"maps"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A typedMap is the cell of a map with keys of type K and numbers as values.
type typedMap[K comparable] struct{ cell *MapCell }

func newTypedMap[K comparable]() typedMap[K] {
	return typedMap[K]{NewMapCell(NewHandle("m", (*int)(nil)), reflect.TypeFor[K]())}
}

func (m typedMap[K]) Put(s *Scope, k K, v int) error {
	return m.cell.Put(s, unsafe.Pointer(&k), unsafe.Pointer(&v))
}

func (m typedMap[K]) Delete(s *Scope, k K) error { return m.cell.Delete(s, unsafe.Pointer(&k)) }

func (m typedMap[K]) All(s *Scope) iter.Seq[K] {
	return func(yield func(K) bool) {
		m.cell.Each(s, Range{}, func(k, _ unsafe.Pointer) bool { return yield(*(*K)(k)) })
	}
}

// openedMap returns a map and the scope in which to use it.
func openedMap[K comparable](t *testing.T) (typedMap[K], *Scope) {
	t.Helper()
	s, b := opened(t)
	m := newTypedMap[K]()
	if err := m.cell.bind(s, b); err != nil {
		t.Fatal(err)
	}
	return m, s
}

// TestIndexAsModelled compares loops over a map with those over the sorted keys of a Go map. They
// break early, change the map, and are nested.
func TestIndexAsModelled(t *testing.T) {
	t.Run("in memory", func(t *testing.T) {
		m, s := openedMap[int](t)
		compareWithModel(t, m, s, 600)
	})
	t.Run("spilled", func(t *testing.T) {
		m, s := openedMap[int](t)
		spill(t, m.cell, s)
		compareWithModel(t, m, s, 300)
	})
}

// spill gives an empty map a spilled index with small nodes.
func spill(t *testing.T, m *MapCell, s *Scope) {
	x, err := newSpilledIndex(m)
	if err != nil {
		t.Fatal(err)
	}
	x.tree.NodeBytes, m.keyIndex(s).spilled = 40, x
}

// TestSpilledOrder compares the order of a spilled index with that in memory, from each key in both directions.
func TestSpilledOrder(t *testing.T) {
	type place struct {
		Name string
		N    int
	}
	nan, inf := math.NaN(), math.Inf(1)
	compareOrders(t, 3, -1, 0, math.MinInt64, math.MaxInt64, 256, -256, 255)
	compareOrders[int8](t, 3, -1, 0, -128, 127)
	compareOrders[uint64](t, 3, 0, math.MaxUint64, 1<<63, 256)
	compareOrders(t, 1.5, nan, -inf, inf, math.Copysign(0, -1), -2, -1e-320, 1e-320, -1.5)
	compareOrders(t, 1.5, float32(nan), float32(-inf), 0, -2)
	compareOrders(t, "b", "", "a\x00", "a", "\xff", "a\x00\x00", strings.Repeat("a", 3000), "ab", "c")
	compareOrders(t, place{"b", 1}, place{"aa", -1}, place{"b", -7}, place{}, place{"b", 300})
}

func compareOrders[K comparable](t *testing.T, keys ...K) {
	var lists [2][]string
	for i := range lists {
		m, s := openedMap[K](t)
		if i == 1 {
			spill(t, m.cell, s)
		}
		ranges := []Range{{}, {Backward: true}}
		for n := range keys {
			if n%4 != 3 {
				_ = m.Put(s, keys[n], n)
			}
			ranges = append(ranges, Range{unsafe.Pointer(&keys[n]), false}, Range{unsafe.Pointer(&keys[n]), true})
		}
		for n, r := range ranges {
			m.cell.Each(s, r, func(k, v unsafe.Pointer) bool {
				lists[i] = append(lists[i], fmt.Sprintf("%d:%.9v=%d", n, fmt.Sprint(*(*K)(k)), *(*int)(v)))
				return true
			})
		}
	}
	if len(lists[0]) < len(keys) || !slices.Equal(lists[0], lists[1]) {
		t.Errorf("%T: in memory %q\nspilled %q", keys, lists[0], lists[1])
	}
}

func compareWithModel(t *testing.T, m typedMap[int], s *Scope, rounds int) {
	rng, model := rand.New(rand.NewPCG(1, 2)), map[int]bool{}
	change := func(k int, put bool) {
		if put {
			_, model[k] = m.Put(s, k, k), true
		} else {
			_ = m.Delete(s, k)
			delete(model, k)
		}
	}

	var loop func(depth int)
	loop = func(depth int) {
		want, most := slices.Sorted(maps.Keys(model)), rng.IntN(1+len(model))+rng.IntN(2)*len(model)
		for k := range m.All(s) {
			want = slices.DeleteFunc(want, func(w int) bool { return w <= k && !model[w] })
			if len(want) == 0 || want[0] != k {
				t.Fatalf("got the key %d, want the first of %v", k, want)
			}
			if want, most = want[1:], most-1; most < 0 {
				return
			}
			switch rng.IntN(200) {
			case 0, 1, 2:
				change(rng.IntN(600), rng.IntN(2) == 0)
			case 3, 4, 5, 6:
				change(k, false)
			case 7:
				if depth == 0 {
					loop(1)
				}
			}
		}
		if slices.ContainsFunc(want, func(w int) bool { return model[w] }) {
			t.Fatalf("the loop ended before %v", want)
		}
	}

	for round := range rounds {
		for range rng.IntN(1 + 40*rng.IntN(2)) {
			change(rng.IntN(600), rng.IntN(10) < []int{9, 5, 1}[round/100%3])
		}
		loop(0)
		if n, _ := m.cell.Len(s); n != len(model) {
			t.Fatalf("round %d: Len is %d, want %d", round, n, len(model))
		}
	}
}

// TestMapAsQueue counts the comparisons and lookups for putting an entry, and reading and deleting one
// of the first. They must hardly grow with the map.
func TestMapAsQueue(t *testing.T) {
	cost := func(size, kept int) (steps int) {
		m, s := openedMap[int](t)
		for i := range size {
			_ = m.Put(s, i, i)
		}
		for range m.All(s) {
		}
		x := m.cell.index
		compare, has := x.compare, x.has
		x.compare = func(a, b unsafe.Pointer) int { steps++; return compare(a, b) }
		x.has = func(k unsafe.Pointer) bool { steps++; return has(k) }

		for i := range 2000 {
			_ = m.Put(s, size+i, 0)
			for k := range m.All(s) {
				if k >= kept {
					if k != kept+i {
						t.Fatalf("got the key %d, want %d", k, kept+i)
					}
					_ = m.Delete(s, k)
					break
				}
			}
		}
		return steps
	}
	for kept := range 2 {
		if small, large := cost(30, kept), cost(30_000, kept); large > 3*small {
			t.Errorf("%d steps with 30 entries, and %d with 30,000", small, large)
		}
	}
}

// TestMapKeysAreOwned checks that a map state does not keep a whole line in memory
// because a word of the line is a map key. This applies to the table and to the
// index.
func TestMapKeysAreOwned(t *testing.T) {
	line := strings.Repeat("x", 1000)
	word := line[10:15]
	words := newTypedMap[string]()
	m, s, b := words.cell, &Scope{}, state.NewBackend(state.Config{Step: "step"})
	k, err := newKeySpace(reflect.TypeFor[string](), func(unsafe.Pointer) uint64 { return 1 })
	if err != nil {
		t.Fatal(err)
	}
	s.setKeys(k)
	s.key = key{text: "key"}
	if err := m.bind(s, b); err != nil {
		t.Fatal(err)
	}
	m.keyIndex(s)
	if err := words.Put(s, word, 0); err != nil {
		t.Fatal(err)
	}
	check := func(where, kept string) {
		if kept != word || unsafe.StringData(kept) == unsafe.StringData(word) {
			t.Errorf("the %s keeps %q with the memory of the line", where, kept)
		}
	}
	m.table.Range(func(entry, _ unsafe.Pointer) bool {
		check("table", *(*string)(entry))
		return true
	})
	check("index", raw.Typed[string](m.index.sets[s.key].added)[0])
}
