package table

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/state/statetest"
	"github.com/flyball-stream/flyball/dataflow/table"
)

type counts = table.Update[uint64, int64]

// A stage runs one operator and passes its output to next.
type stage struct {
	op   operator.Operator
	rt   *operator.Runtime
	next func(b operator.Batch) error
}

// newStage opens an operator. In a subtest with the name "spilling", it evicts all its state.
func newStage(t testing.TB, op operator.Operator, next func(operator.Batch) error) *stage {
	t.Helper()
	cfg := state.Config{Step: "step"}
	if os.Getenv("FLYBALL_TEST_SPILL") == "1" || strings.HasSuffix(t.Name(), "/spilling") {
		cfg = statetest.Spilling(state.Config{Step: "step", Groups: 4, Owned: state.AllGroups(4)})
	}
	s := &stage{op, &operator.Runtime{State: state.NewBackend(cfg)}, next}
	if o, ok := op.(operator.Opener); ok {
		if err := o.Open(s.rt); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func (s *stage) Emit(_ int, b operator.Batch) error { return s.next(b) }

func (s *stage) process(port int) func(operator.Batch) error {
	return func(b operator.Batch) error { return s.op.Process(port, b, s) }
}

func drop(b operator.Batch) error { b.Release(); return nil }

func hashes(t testing.TB) func(uint64) uint64 {
	t.Helper()
	hash, err := codec.HashFor[uint64]()
	if err != nil {
		t.Fatal(err)
	}
	return hash
}

// TestStateIsRemoved removes all rows from groups and joins. No state may remain, and the sum of
// the updates must be zero.
func TestStateIsRemoved(t *testing.T) {
	t.Run("in memory", testStateIsRemoved)
	t.Run("spilling", testStateIsRemoved)
}

func testStateIsRemoved(t *testing.T) {
	const keys = 1000
	hash := hashes(t)
	rows := map[uint64]int64{}
	joined := newStage(t, NewJoin(operator.NewPool[counts](), both), func(b operator.Batch) error {
		for _, u := range b.(*operator.Records[counts]).Values {
			if rows[u.Key] != u.Before {
				t.Errorf("key %d: before is %d, want %d", u.Key, u.Before, rows[u.Key])
			}
			rows[u.Key] = u.After
			if u.Kind == table.Deleted {
				delete(rows, u.Key)
			}
		}
		return drop(b)
	})
	byKey := operator.NewKeyedPool[uint64, counts]()
	key := newStage(t, operator.KeyBy(byKey, func(u counts) uint64 { return u.Key }, hash),
		joined.process(0))
	groups := newStage(t, NewRegroup[uint64, uint64](operator.NewPool[counts](), sum), key.process(0))
	groupBy := newStage(t, NewGroupBy(operator.NewKeyedPool[uint64, counts](), parity, hash, false), groups.process(0))

	in := operator.NewPool[counts]()
	feed := func(kind table.ChangeKind, before, after int64) {
		for k := uint64(0); k < keys; {
			b := in.Get()
			for ; k < keys && !b.Full(); k++ {
				b.Append(counts{Key: k, Kind: kind, Before: before * int64(k), After: after * int64(k)}, 0)
			}
			if err := groupBy.process(0)(b); err != nil {
				t.Fatal(err)
			}
		}
	}
	feed(table.Inserted, 0, 1)
	feed(table.Changed, 1, 3) // to the other half of the groups, or not
	if n := groups.rt.State.Entries(); n != groupsN || len(rows) != groupsN {
		t.Errorf("%d groups and %d rows, want %d", n, len(rows), groupsN)
	}
	feed(table.Deleted, 3, 0)
	if n := groups.rt.State.Entries() + joined.rt.State.Entries(); n != 0 || len(rows) != 0 {
		t.Errorf("%d entries and rows %v are left, want none", n, rows)
	}
}

// A pair is a row that points to the two rows from which it was computed.
type pair struct{ Left, Right *int64 }

// TestRowsPointToSides joins two tables into rows that keep the pointers. An update keeps its
// values when the two sides change later.
func TestRowsPointToSides(t *testing.T) {
	text := func(p pair) string {
		s := []string{"none", "none"}
		for i, v := range []*int64{p.Left, p.Right} {
			if v != nil {
				s[i] = fmt.Sprint(*v)
			}
		}
		return s[0] + " " + s[1]
	}
	var got []string
	out := operator.NewPool[table.Update[uint64, pair]]()
	join := newStage(t, NewJoin(out, func(_ uint64, a, b *int64) (pair, bool) {
		return pair{a, b}, true
	}), func(b operator.Batch) error {
		for _, u := range b.(*operator.Records[table.Update[uint64, pair]]).Values {
			got = append(got, fmt.Sprintf("%v: %s, %s", u.Kind, text(u.Before), text(u.After)))
		}
		return drop(b)
	})
	pool, hash := operator.NewKeyedPool[uint64, counts](), hashes(t)
	for i, c := range []struct {
		port int
		u    counts
	}{
		{0, counts{Key: 1, Kind: table.Inserted, Before: 0, After: 10}},
		{1, counts{Key: 1, Kind: table.Inserted, Before: 0, After: 20}},
		{0, counts{Key: 1, Kind: table.Changed, Before: 10, After: 11}},
		{0, counts{Key: 1, Kind: table.Changed, Before: 11, After: 11}},
		{1, counts{Key: 1, Kind: table.Deleted, Before: 20, After: 0}},
	} {
		b := pool.Get()
		b.Keys, b.Hashes = append(b.Keys, 1), append(b.Hashes, hash(1))
		b.Values, b.Times = append(b.Values, c.u), append(b.Times, operator.Timestamp(i))
		if err := join.process(c.port)(b); err != nil {
			t.Fatal(err)
		}
	}
	want := []string{
		"insert: none none, 10 none", "change: 10 none, 10 20", "change: 10 20, 11 20", "change: 11 20, 11 none",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got updates\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

const groupsN = 7

func parity(_ uint64, v int64) uint64 { return uint64(v) % groupsN }

func both(_ uint64, a, b *int64) (int64, bool) {
	if b != nil {
		return *a - *b, true
	}
	return *a, true
}

var sum = agg.Sum(func(v int64) int64 { return v })

// BenchmarkTables processes records through a fold, a join of the table with itself, and groups.
// Its unit is one input record.
func BenchmarkTables(b *testing.B) {
	const keys = 10_000
	hash := hashes(b)
	groups := newStage(b, NewRegroup[uint64, uint64](operator.NewPool[counts](), sum), drop)
	groupBy := newStage(b, NewGroupBy(operator.NewKeyedPool[uint64, counts](),
		func(k uint64, _ int64) uint64 { return k % 100 }, hash, false), groups.process(0))
	join := newStage(b, NewJoin(operator.NewPool[counts](), both), groupBy.process(0))
	byKey := operator.NewKeyedPool[uint64, counts]()
	key := newStage(b, operator.KeyBy(byKey, func(u counts) uint64 { return u.Key }, hash),
		join.process(0))
	fold := newStage(b, NewFold[uint64](operator.NewPool[counts](), sum), key.process(0))

	in := operator.NewKeyedPool[uint64, int64]()
	var i uint64
	b.ReportAllocs()
	for b.Loop() {
		batch := in.Get()
		for range operator.BatchSize {
			k := i * 0x9e3779b97f4a7c15 >> 32 % keys
			batch.Keys, batch.Hashes = append(batch.Keys, k), append(batch.Hashes, hash(k))
			batch.Values, batch.Times = append(batch.Values, 1), append(batch.Times, 0)
			i++
		}
		if err := fold.process(0)(batch); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/operator.BatchSize, "ns/record")
}
