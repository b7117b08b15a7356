package share

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/state/statetest"
	"github.com/flyball-stream/flyball/dataflow/table"
)

type update = table.Update[string, []int]

// toReader passes the output of a store to a reader.
type toReader struct{ operator.Operator }

func (r toReader) Emit(_ int, b operator.Batch) error { return r.Process(1, b, nil) }

// TestCopiesAgainstMap lets a table on a disk grow and shrink. One copy follows its updates, and others get a replay.
func TestCopiesAgainstMap(t *testing.T) {
	layout, keyed := LayoutOf((*operator.Records[update])(nil)), operator.NewKeyedPool[string, update]()
	s := NewStore(layout, operator.ViewOf(keyed.New()), operator.NewPool[update]()).(*store)
	if err := s.OpenState(state.NewBackend(new(statetest.Disk).Spilling(state.Config{}))); err != nil {
		t.Fatal(err)
	}
	hash, _ := codec.HashFor[string]()
	follower, want, r := NewCopy(layout), map[string][]int{}, rand.New(rand.NewPCG(1, 2))
	var largest int64
	for _, deletions := range []float64{0.1, 0.5, 0.97, 0.2, 1} {
		for n := range 8000 {
			u := update{Key: fmt.Sprint(r.IntN(600)), Kind: table.Deleted}
			delete(want, u.Key)
			if r.Float64() >= deletions {
				u.Kind, u.After = table.Changed, []int{n, r.Int()}
				want[u.Key] = u.After
			}
			b := keyed.Get()
			b.Keys, b.Hashes = append(b.Keys, u.Key), append(b.Hashes, hash(u.Key))
			b.Values, b.Times = append(b.Values, u), append(b.Times, 0)
			if err := s.Process(0, b, toReader{NewReader(follower, nil)}); err != nil {
				t.Fatal(err)
			}
		}
		joiner := NewCopy(layout)
		for _, c := range []*Copy{follower, joiner} {
			if err := s.Replay(toReader{NewReader(c, nil)}); err != nil {
				t.Fatal(err)
			}
			checkCopy(t, c, want)
		}
		largest = max(largest, follower.memory())
	}
	if !s.rows.HasEvicted() || follower.outside != 0 || follower.memory() > largest/20 {
		t.Errorf("evicted: %v; the empty copy takes %d of %d bytes, and points at %d",
			s.rows.HasEvicted(), follower.memory(), largest, follower.outside)
	}
}

func checkCopy(t *testing.T, c *Copy, want map[string][]int) {
	t.Helper()
	if c.Len() != len(want) {
		t.Fatalf("%d rows, want %d", c.Len(), len(want))
	}
	for n, wanted := range slices.Sorted(maps.Keys(want)) {
		key, row := c.Nth(n)
		if *(*string)(key) != wanted || !slices.Equal(*(*[]int)(row), want[wanted]) || c.Find(key) != row {
			t.Fatalf("row %d is %q: %v, want %q: %v", n, *(*string)(key), *(*[]int)(row), wanted, want[wanted])
		}
	}
}

func TestKeysOfCopy(t *testing.T) {
	type key struct {
		On bool
		At int8
		XY [2]float64
	}
	const early, late = -5, 5
	keys := []key{
		{false, late, [2]float64{math.NaN()}}, {false, late, [2]float64{0, -1}}, {false, late, [2]float64{0, 2}},
		{true, early, [2]float64{9}}, {true, late, [2]float64{1}},
	}
	c := NewCopy(LayoutOf((*operator.Records[table.Update[key, int]])(nil)))
	for _, i := range []int{3, 0, 4, 2, 1, 0} {
		c.put(unsafe.Pointer(&keys[i]), unsafe.Pointer(&i))
	}
	keys[1].XY[0] = math.Copysign(0, -1)
	for i := range max(len(keys), c.Len()) {
		if _, row := c.Nth(i); *(*int)(row) != i || c.Find(unsafe.Pointer(&keys[i])) != row {
			t.Errorf("row %d is that of key %d, or is not found", i, *(*int)(row))
		}
	}
}
