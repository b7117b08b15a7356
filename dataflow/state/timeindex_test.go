package state

import (
	"maps"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
)

// An agenda is a table from keys to the times at which they are due, with its index.
type agenda struct {
	*Backend
	table *Table
	index *TimeIndex[int64]
	hash  func(int64) uint64
}

func newAgenda(t *testing.T, cfg Config, width int64) *agenda {
	t.Helper()
	a, number := &agenda{Backend: NewBackend(cfg)}, reflect.TypeFor[int64]()
	a.hash, _ = codec.HashFor[int64]()
	var err error
	a.table, err = OpenTable(a.Backend, TableSpec{
		Name: "agenda", Key: number, Value: number,
		Due: func(key, at unsafe.Pointer) Due { return a.due(*(*int64)(key), *(*int64)(at)) },
	})
	if err != nil {
		t.Fatal(err)
	}
	a.index = NewTimeIndex(a.Backend, IndexSpec[int64]{
		Table: a.table, Width: width, Item: func(key, _ unsafe.Pointer) int64 { return *(*int64)(key) },
	})
	return a
}

func (a *agenda) due(key, at int64) Due { return Due{at, uint64(key), a.hash(key)} }

func (a *agenda) set(key, at int64) {
	a.table.Put(unsafe.Pointer(&key), a.hash(key), unsafe.Pointer(&at))
	a.index.Push(a.due(key, at), key)
}

// take deletes the entry of an item, unless the item is outdated.
func (a *agenda) take(x Timed[int64]) bool {
	at := (*int64)(a.table.Get(unsafe.Pointer(&x.Item), x.Hash))
	return at != nil && *at == x.At && a.table.Delete(unsafe.Pointer(&x.Item), x.Hash)
}

// pop returns the keys that are due, in order.
func (a *agenda) pop(now int64) (keys []int64) {
	for x, ok := a.index.Pop(now); ok; x, ok = a.index.Pop(now) {
		if a.take(x) {
			keys = append(keys, x.Item)
		}
	}
	return keys
}

// drain returns the keys that are due, in no order.
func (a *agenda) drain(now int64) (keys []int64) {
	a.index.Drain(now, func(some []Timed[int64]) {
		for _, x := range some {
			if x.At > now {
				a.index.Push(x.Due, x.Item)
			} else if a.take(x) {
				keys = append(keys, x.Item)
			}
		}
	})
	return keys
}

// TestTimeIndexAgainstModel sets, moves and deletes times, and moves key groups away and back. It compares what comes
// due with a sorted map.
func TestTimeIndexAgainstModel(t *testing.T) {
	for seed := range uint64(seeds(30)) {
		r := rand.New(rand.NewPCG(seed, 3))
		limit, width, span := []int64{0, 1, 40 << 10}[seed%3], int64(seed%2*7), int64(1)<<r.IntN(10)
		disk := &shelf{}
		a := newAgenda(t, disk.limited(Config{Groups: 3, Owned: AllGroups(3)}, limit), width)
		a.index.items.hasLanes = seed%8 >= 5
		model, now := map[int64]int64{}, int64(-100)
		for round := range 25 {
			for range r.IntN(150) {
				key, at := r.Int64N(1000), now+r.Int64N(span)
				model[key] = at
				if r.IntN(4) > 0 {
					a.set(key, at)
					continue
				}
				delete(model, key)
				a.table.Delete(unsafe.Pointer(&key), a.hash(key))
			}
			if r.IntN(4) == 0 {
				a.moveAwayAndBack(t, r.IntN(3))
			}
			now += r.Int64N(span/4 + 2)
			if round == 24 {
				now = math.MaxInt64
			}

			want := slices.SortedFunc(maps.Keys(model), func(x, y int64) int {
				return slices.Compare([]int64{model[x], x}, []int64{model[y], y})
			})
			if len(want) > 0 && a.index.Next() > model[want[0]] {
				t.Fatalf("seed %d: next is %d, after %d", seed, a.index.Next(), model[want[0]])
			}
			want = slices.DeleteFunc(want, func(key int64) bool { return model[key] > now })
			maps.DeleteFunc(model, func(_, at int64) bool { return at <= now })
			var got []int64
			if r.IntN(2) == 0 {
				got = a.pop(now)
			} else {
				got, want = slices.Sorted(slices.Values(a.drain(now))), slices.Sorted(slices.Values(want))
			}
			if !slices.Equal(got, want) {
				t.Fatalf("seed %d, time %d: got %v, want %v", seed, now, got, want)
			}
		}
		if a.index.Len() > 0 || len(disk.extents) > int(a.Usage()[0].Disk/PageBytes) {
			t.Errorf("seed %d: %d items and %d extents are left", seed, a.index.Len(), len(disk.extents))
		}
	}
}

func (a *agenda) moveAwayAndBack(t *testing.T, group int) {
	t.Helper()
	d, err := a.Detach([]int{group})
	if err != nil {
		t.Fatal(err)
	}
	if x := a.index.First(); x != nil && GroupOf(x.Hash, 3) == group {
		t.Fatalf("an item of key group %d has stayed", group)
	}
	if err := a.Attach(d); err != nil {
		t.Fatal(err)
	}
}

// TestHorizon keeps an index within its share of memory, also while it is restored, whether times ascend, are random or
// are all equal. Finding the later items costs fewer reads than the entries have.
func TestHorizon(t *testing.T) {
	const limit = 1 << 20
	keys := int64(seeds(40_000))
	r := rand.New(rand.NewPCG(1, 1))
	for name, at := range map[string]func(key int64) int64{
		"ascending": func(key int64) int64 { return key },
		"random":    func(int64) int64 { return r.Int64N(keys) },
		"equal":     func(int64) int64 { return 7 },
	} {
		most, disk := int64(0), &shelf{}
		cfg := Config{Groups: 2, Owned: AllGroups(2), Disk: disk, Limit: func(has int64) int64 {
			most = max(most, has)
			return limit
		}}
		a := newAgenda(t, cfg, 0)
		for key := range keys {
			a.set(key, at(key))
		}
		var d durable
		checkpoint(t, a.Backend, &d)
		cfg.Restore, disk.reads = &d, 0
		a = newAgenda(t, cfg, 0)
		derived, next := a.Derived(), a.index.NextOrder()

		popped := len(a.pop(math.MaxInt64))
		searches := disk.reads - int(a.Usage()[0].Reads)
		if int64(popped) != keys || next != uint64(keys) || derived > limit/4 || most > limit*5/4 ||
			searches > popped/20 {
			t.Errorf("%s: popped %d with %d reads; next order %d, derived %d bytes, at most %d bytes",
				name, popped, searches, next, derived, most)
		}
	}
}
