package dataflow

import (
	"github.com/flyball-stream/flyball/dataflow/internal/process"
)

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
	}, o.step...)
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
