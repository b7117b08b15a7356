package dataflow

import (
	"time"

	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Dedupe passes the first record of each key, and drops those that follow less than d of
// event time after it. The next record after that passes and starts anew. Dropped records
// are counted as "duplicates".
//
// Records pass without delay, so "first" is by arrival: a record is dropped if one that has
// passed is less than d before or after it. With [InOrder], records wait for the watermark,
// and the first in event time passes. A late record counts as one at the watermark.
//
// The state is the key of each record that has passed, until the watermark is d past it.
// If d changes between runs, these keys keep the time that they have.
func Dedupe[K comparable, T any](k Keyed[K, T], name string, d time.Duration, opts ...Option) Stream[T] {
	opts = asVerb(opts, plan.Dedupe, "dedupe")
	return Process(k, name, func() *deduper[K, T] { return &deduper[K, T]{newSeen(d)} }, opts...)
}

//go:noinline
func newSeen(d time.Duration) Value[bool] { return NewValue[bool]("seen", TTL(d)) }

type deduper[K comparable, T any] struct{ seen Value[bool] }

// Process emits v unless its key has been seen.
func (p *deduper[K, T]) Process(c *Context[K, T], v T) error {
	isFirst, err := markSeen(p.seen, c)
	if isFirst {
		c.Emit(v)
	}
	return err
}

//go:noinline
func markSeen(seen Value[bool], c Scope) (isFirst bool, err error) {
	switch was, err := seen.Get(c); {
	case err != nil:
		return false, err
	case was:
		c.scope().Count("duplicates", 1)
		return false, nil
	}
	return true, seen.Set(c, true)
}
