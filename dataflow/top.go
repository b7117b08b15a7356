package dataflow

import (
	"fmt"
	"reflect"
	"strconv"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A Ranked is a record with its rank among the records of its key.
type Ranked[K comparable, T any] struct {
	Key   K
	Rank  int // 1 for the first
	Value T
}

// Top ranks the records of each key, the greatest first, and keeps the n greatest. For
// each rank whose record has changed, it emits a row, so the last row of a key and rank
// is the current one. Rows have the event time of the record that changed them.
//
// Compare orders records as [cmp.Compare] does, as in [agg.TopN]. Of equal records, the
// first to arrive has the better rank. [Rank] has the opposite order: with the same
// comparison it puts the least first.
//
//	// The ten highest bids for each auction.
//	best := dataflow.Top(bidsByAuction, "best", 10, func(a, b Bid) int {
//		return cmp.Compare(a.Price, b.Price)
//	})
//
// For the n greatest records of a window, aggregate with [agg.TopN].
//
// [agg.TopN]: https://pkg.go.dev/github.com/flyball-stream/flyball/dataflow/agg#TopN
func Top[K comparable, T any](
	k Keyed[K, T], name string, n int, compare func(a, b T) int, opts ...Option,
) Stream[Ranked[K, T]] {
	if n < 1 {
		k.g.Fail(name, fmt.Errorf("the number of records to keep is %d; want 1 or more", n))
		n = 1
	}
	k.g.Need(name, "compare function", compare)
	return Process(k, name, func() *top[K, T] {
		best := NewValue[[]T]("best",
			process.WithProperty("ranks", strconv.Itoa(n)), process.WithProperty("order", "compare"))
		return &top[K, T]{best, n, compare, make([][]T, 0, spareLists((*T)(nil)))}
	}, asVerb(opts, plan.Top, "process")...)
}

type top[K comparable, T any] struct {
	best    Value[[]T] // the n greatest, the greatest first
	n       int
	compare func(a, b T) int
	spare   [][]T // empty lists that keys have outgrown, for new keys; its capacity stays
}

// Process inserts v at its rank and emits the ranks that have changed.
func (t *top[K, T]) Process(c *Context[K, Ranked[K, T]], v T) error {
	best, err := t.best.Get(c)
	if err != nil {
		return err
	}

	at := len(best)
	for at > 0 && t.compare(v, best[at-1]) > 0 {
		at--
	}
	if at == t.n {
		return nil
	}

	// The list is changed in place. Value allows this because Set follows.
	if len(best) < t.n {
		best = t.grow(best)[:len(best)+1]
	}
	copy(best[at+1:], best[at:])
	best[at] = v

	for i := at; i < len(best) && c.s.PrepareEmit(); i++ {
		// Records may be large, so each is copied only once, into the batch.
		row := (*Ranked[K, T])(c.s.AddRecord(c.s.At, unsafe.Sizeof(Ranked[K, T]{})))
		row.Key, row.Rank = c.key, i+1
		row.Value = best[i]
	}
	return t.best.Set(c, best)
}

// fewRanks is the first capacity of a key's list. Many keys never have more records.
const fewRanks = 4

// grow returns best with capacity for another record, but not for more than n records.
func (t *top[K, T]) grow(best []T) []T {
	if len(best) < cap(best) {
		return best
	}
	if last := len(t.spare) - 1; len(best) == 0 && last >= 0 {
		best, t.spare[last], t.spare = t.spare[last], nil, t.spare[:last]
		return best
	}
	larger := append(make([]T, 0, min(t.n, max(fewRanks, 3*len(best)))), best...)
	if len(best) == fewRanks && len(t.spare) < cap(t.spare) {
		clear(best)
		t.spare = append(t.spare, best[:0])
	}
	return larger
}

// spareLists returns how many first lists Top keeps for reuse, given a pointer to a record: about as much memory as a
// batch has. Lists of records without pointers are in the arenas of the state, whose memory is never reused.
//
//go:noinline
func spareLists(record any) int {
	t := raw.TypeOf(reflect.TypeOf(record).Elem())
	if !t.HasPointers() {
		return 0
	}
	return min(256, operator.BatchBytes/(fewRanks*int(t.Size())))
}

// Improving lets a record pass if its score is greater than the scores of all earlier
// records of its key. The last record that passed is therefore the best. Compare orders
// scores as [cmp.Compare] does; of records with equal scores only the first passes. The
// score of a record must always be the same.
//
//	// Each auction's highest bid, whenever there is a higher one.
//	highest := dataflow.Improving(bidsByAuction, "highest",
//		func(b Bid) int64 { return b.Price }, cmp.Compare)
//
// The state of a key is only the best score, whereas [Top] and [Fold] keep records. So
// Improving suits large records, and sinks that need only the newest row of a key.
//
// Records keep their event time. With a [TTL], a key expires that long after its best
// record, and a record competes only with those that it sees by the rules of the TTL.
func Improving[K comparable, T, S any](
	k Keyed[K, T], name string, score func(T) S, compare func(a, b S) int, opts ...JoinOption,
) Stream[T] {
	k.g.Need(name, "score function", score)
	k.g.Need(name, "compare function", compare)
	o := joinOptionsOf(opts)
	o.state = append(o.state, process.WithProperty("of", "the best record"), process.WithProperty("order", "compare"))
	return Process(k, name, func() *improving[K, T, S] {
		return &improving[K, T, S]{NewValue[S]("best", o.state...), score, compare}
	}, asVerb(o.step, plan.Improving, "process")...)
}

type improving[K comparable, T, S any] struct {
	best    Value[S]
	score   func(T) S
	compare func(a, b S) int
}

// Process emits v if it is better than the best record of its key.
func (m *improving[K, T, S]) Process(c *Context[K, T], v T) error {
	score := m.score(v)
	best, found, err := m.best.Lookup(c)
	if err != nil || found && m.compare(score, best) <= 0 {
		return err
	}
	c.Emit(v)
	return m.best.Set(c, score)
}
