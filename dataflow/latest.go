package dataflow

import (
	"errors"
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/steps"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A Release is the time at which [Latest] emits the records that it holds back, and
// [AggregateEarly] the windows that have changed.
type Release struct {
	atEnd, timed bool
	delay        time.Duration
}

// AtBarrier releases records at every commit and at the end of the input. Each checkpoint
// is a commit. A flow with cheap sinks also commits in between, so a key that changes often
// is released many times a second.
//
// All records released at one commit, by this step and by others, are based on the
// same input: the records that the sources had read when the commit began. So the
// output that transactional sinks publish for a commit never contains only a part of
// a change, also after failures. Different sinks still publish it one after the other.
//
// Records that come from a table also wait while that is being loaded or filled, unless
// the step has the option [EarlyResults].
func AtBarrier() Release { return Release{} }

// AtEnd releases records when the input has ended, so a flow with bounded input emits
// only final results. If the flow is stopped before that, the records stay in its state.
func AtEnd() Release { return Release{atEnd: true} }

// Every releases changes d of processing time after the first of them, and at the end of the
// input. With 0 it releases them after each batch. [AggregateEarly] counts d for each window,
// and [Latest] for all keys of a subtask together. The output depends on the clock.
func Every(d time.Duration) Release { return Release{timed: true, delay: d} }

// verb returns the verb of a step of [Latest].
func (r Release) verb() plan.Verb {
	switch {
	case r.timed:
		return plan.LatestEvery
	case r.atEnd:
		return plan.LatestAtEnd
	}
	return plan.LatestAtBarrier
}

func (r Release) check() error {
	if r.delay < 0 {
		return fmt.Errorf("the time between releases is %v; want 0 or more", r.delay)
	}
	return nil
}

// String returns "at barrier", "at end", or a string such as "every 1s".
func (r Release) String() string {
	if r.timed {
		return fmt.Sprintf("every %v", r.delay)
	}
	if r.atEnd {
		return "at end"
	}
	return "at barrier"
}

// Latest holds back the last record of each key and emits it later, in place of all
// records of the key since the last release. This reduces the number of updates and makes
// results consistent; see [AtBarrier]. The released records are in the order in which
// their keys first came, unless they come from a table and their keys outgrow the memory.
//
// The last record is the last one to arrive. So all records of a key must come from one
// subtask, as the output of keyed steps and tables does.
//
// Records keep their event time. While a record is held back, the steps that follow see
// no later watermark, so the record is not later for their windows than when it came.
// With [AtEnd], all windows therefore fire at the end.
//
// The updates of a [Table] are merged: Before is the row at the last release. There is no
// update for a row that was inserted and deleted since then, or that has its old value
// again.
//
// The records held back are state, one for each key. Latest adds two steps: one called
// name, and before it one called name/key, which gives records their keys.
func Latest[K comparable, T any](
	s Stream[T], name string, key func(T) K, when Release, opts ...Option,
) Stream[T] {
	s.g.Need(name, "function", key)
	hash, err := codec.HashFor[K]()
	s.g.failIf(name, errors.Join(about("key", err), when.check(), checkState[T]("record")))
	s.g.WarnIfTiny(name, "the time between releases", when.delay)

	keyed := rekey(s.port, name+"/key",
		func(pool *operator.KeyedPool[K, T]) operator.Operator {
			return operator.KeyBy(pool, key, hash)
		})

	latest := step(keyed, name, when.verb(), "latest "+when.String(),
		func(out *operator.Pool[T]) operator.Operator {
			if when.timed {
				return steps.ReleaseEvery(steps.Latest(out, hash, true), when.delay)
			}
			return steps.Latest(out, hash, !when.atEnd)
		}, opts)
	markAggregation(latest.port, false)
	s.g.plan.Steps[latest.step].PassesRows = true
	return latest
}
