package table

import (
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/state/statetest"
	"github.com/flyball-stream/flyball/dataflow/table"
)

// TestServerOnDisk changes rows between checkpoints that complete or fail, with all entries evicted. Reads must see
// the rows of the last one that has completed.
func TestServerOnDisk(t *testing.T) { testServer(t, statetest.Spilling) }

func TestServerInMemory(t *testing.T) { testServer(t, func(c state.Config) state.Config { return c }) }

func testServer(t *testing.T, configure func(state.Config) state.Config) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	type update = table.Update[int, int]
	b := state.NewBackend(configure(state.Config{Groups: 2, Owned: []int{0, 1}}))
	s := NewServer(operator.ViewOf((*operator.Keyed[int, update])(nil))).(*server)
	must(s.Open(&operator.Runtime{State: b, Count: func(string, int) {}}))
	hash, _ := codec.HashFor[int]()
	ints, _ := codec.For[int]()

	// apply applies rows to a table. Each must change it.
	apply := func(to map[int]int, rows []operator.ServedRow) map[int]int {
		t.Helper()
		for _, r := range rows {
			key, value := 0, -1
			_, err := ints.Decode(r.Key, &key)
			must(err)
			before, had := to[key]
			delete(to, key)
			if !r.IsDeleted {
				_, err = ints.Decode(r.Row, &value)
				must(err)
				to[key] = value
			}
			if had && before == value || !had && r.IsDeleted {
				t.Fatalf("key %d is sent without a change", key)
			}
		}
		return to
	}
	var allKeys []operator.ServedKey
	for key := range 30 {
		encoded, _ := ints.Append(nil, &key)
		allKeys = append(allKeys, operator.ServedKey{Data: encoded, Hash: hash(key)})
	}

	r, pool := rand.New(rand.NewPCG(1, 2)), operator.NewKeyedPool[int, update]()
	rows, committed := map[int]int{}, map[int]int{}
	var atBarrier map[int]int // nil if no checkpoint is in progress
	for step := range 1000 {
		switch key, n := r.IntN(30), r.IntN(20); {
		case n == 0: // one in progress has failed
			must(s.Barrier(nil))
			atBarrier = maps.Clone(rows)
		case n == 1 && atBarrier != nil:
			all, _, err := s.Changes(1 << 20)
			must(err)
			each, err := s.ChangesOf(allKeys)
			must(err)
			for _, changes := range [][]operator.ServedRow{all, each} {
				if got := apply(maps.Clone(committed), changes); !maps.Equal(got, atBarrier) {
					t.Fatalf("step %d: the changes lead to %v, want %v", step, got, atBarrier)
				}
			}
			if _, ok, _ := s.Changes(len(all) * operator.ServedRowOverhead); ok && len(all) > 1 {
				t.Fatalf("step %d: %d changes are within too low a limit", step, len(all))
			}
			s.Committed()
			committed, atBarrier = atBarrier, nil
		default:
			u, in := update{Key: key, After: step}, pool.Get()
			rows[key] = step
			if n < 6 {
				u.Kind = table.Deleted
				delete(rows, key)
			}
			in.Keys, in.Hashes = append(in.Keys, key), append(in.Hashes, hash(key))
			in.Values, in.Times = append(in.Values, u), append(in.Times, 0)
			must(s.Process(0, in, nil))
		}
		must(b.Trim())

		listed := map[int]int{}
		for from, isLast := uint64(0), false; !isLast; isLast = from == 0 {
			page, next, err := s.Page([]int{0, 1}, from, 1+r.IntN(500))
			must(err)
			listed, from = apply(listed, page), next
		}
		if !maps.Equal(listed, committed) {
			t.Fatalf("step %d: the pages have %v, want %v", step, listed, committed)
		}

		key, got := r.IntN(30), 0
		encoded, _ := ints.Append(nil, &key)
		data, found, err := s.Row(encoded, hash(key))
		must(err)
		if found {
			_, err = ints.Decode(data, &got)
			must(err)
		}
		if want, has := committed[key]; got != want || found != has {
			t.Fatalf("step %d, key %d: got %d, %v; want %d, %v", step, key, got, found, want, has)
		}
	}
}
