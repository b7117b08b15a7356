package dataflow

import (
	"errors"
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/agg"
	windowsteps "github.com/flyball-stream/flyball/dataflow/internal/steps/window"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// A Pane is the result for one key and one window [Start, End).
type Pane[K comparable, R any] = window.Pane[K, R]

// Aggregate computes one result per key and window. It emits the result when the
// watermark has passed the end of the window, with the window's last instant as event
// time. If more records come within the allowed lateness, it emits a new result for each
// of them. Later records are counted and go to [Late]. Windows without records have no
// result.
//
// Results of processing-time windows are emitted when the clock of their subtask passes
// the end of the window. Their event time is the window's last instant, too.
//
// One subtask aggregates all records of a key, unless the step has the option
// [SplitHotKeys].
func Aggregate[K comparable, T, A, R any](
	w Windowed[K, T], name string, a agg.Aggregate[T, A, R], opts ...Option,
) Stream[Pane[K, R]] {
	g := w.keyed.g
	g.failIf(name, checkAggregate(w.spec, a))

	inputs, hotKeys := []port{w.keyed.port}, hotKeysOf(w, a, opts)
	if hotKeys.Split && hotKeys.Possible {
		inputs = addSplitter(w, name, a)
	}

	out := operator.NewPool[Pane[K, R]]()
	at := g.add(&plan.Step{
		Name: name, Verb: plan.Aggregate, Kind: fmt.Sprintf("%v %s", w.spec, a.Name),
		Outputs: []operator.Shape{out, w.late}, Spare: 1, ByEventTime: w.spec.ByEventTime(), HotKeys: hotKeys,
		Revises: w.spec.Lateness > 0,
		New: func() operator.Operator {
			return windowsteps.NewAggregate(w.spec, a, w.keyed.hash, out, w.late)
		},
	}, inputs, opts)
	w.latePort.set(at, 1)

	s := Stream[Pane[K, R]]{port{g: g, step: at}, out}
	markAggregation(s.port, a.Commutative)
	warnRevised(w.keyed.port, name, a.Name)
	return s
}

// checkAggregate returns the reasons why an aggregate cannot be used with a kind of
// window.
func checkAggregate[T, A, R any](spec window.Spec, a agg.Aggregate[T, A, R]) error {
	errs := []error{a.Validate()}
	if spec.Merges() && a.Merge == nil {
		errs = append(errs, fmt.Errorf("aggregate %q has no Merge, which %v windows need "+
			"to combine partial results", a.Name, spec))
	}
	return errors.Join(append(errs, checkState[A]("accumulator"))...)
}

// A Revision is a result of [AggregateEarly]. It replaces the previous one with the same key
// and bounds.
type Revision[K comparable, R any] = window.Revision[K, R]

// AggregateEarly is like [Aggregate] for windows of event time, but at each release it also
// emits the windows that have changed. [AtBarrier] is the usual release, because exactly-once
// output is not visible sooner; [Every] limits the rate for each key and window.
//
// The revisions with the timing [window.OnTime] are the results that Aggregate emits at the
// ends of windows. Changes within the allowed lateness wait for a release too, or until their
// window is dropped. A session that grows or merges withdraws the revision with its old bounds
// at once. All revisions have the last instant of their window as event time, so they hold no
// watermark back. To aggregate them again, use [agg.OfLatest]; to rank, join or serve them,
// use [WindowTable].
//
// AggregateEarly takes over the state of an Aggregate with the same name.
func AggregateEarly[K comparable, T, A, R any](
	w Windowed[K, T], name string, a agg.Aggregate[T, A, R], when Release, opts ...Option,
) Stream[Revision[K, R]] {
	w.keyed.g.WarnIfTiny(name, "the time between releases", when.delay)
	g := w.keyed.g
	g.failIf(name, errors.Join(checkAggregate(w.spec, a), checkEarly(w.spec, when)))

	delay := windowsteps.AtBarrier
	if when.timed {
		delay = when.delay
	}
	to := windowsteps.EarlyPools[K, T, R]{Out: operator.NewPool[Revision[K, R]](), Late: w.late}
	at := g.add(&plan.Step{
		Name: name, Verb: plan.AggregateEarly, Kind: fmt.Sprintf("%v %s, early %v", w.spec, a.Name, when),
		Outputs: []operator.Shape{to.Out, w.late}, Spare: 1, ByEventTime: w.spec.ByEventTime(), Revises: true,
		New: func() operator.Operator { return windowsteps.NewEarly(w.spec, a, w.keyed.hash, to, delay) },
	}, []port{w.keyed.port}, opts)
	w.latePort.set(at, 1)

	s := Stream[Revision[K, R]]{port{g: g, step: at}, to.Out}
	markAggregation(s.port, a.Commutative)
	warnRevised(w.keyed.port, name, a.Name)
	return s
}

// checkEarly returns the reasons why windows cannot have early results with a release.
func checkEarly(spec window.Spec, when Release) error {
	switch {
	case spec.Processing:
		return errors.New("windows of processing time have no early results; use windows of event time, " +
			"or window.Cumulative with Aggregate")
	case when.atEnd:
		return errors.New("no result is early with AtEnd; use AtBarrier or Every, or call Aggregate")
	}
	return when.check()
}

// warnRevised adds a warning if the input of an aggregate has results that replace each other,
// unless the aggregate counts only the latest ones.
//
//go:noinline
func warnRevised(in port, step, aggregate string) {
	if in.g == nil || agg.IsOfLatest(aggregate) {
		return
	}
	steps, seen := in.g.plan.Steps, map[plan.Input]bool{}
	for next := []plan.Input{{From: in.step, Port: in.port}}; len(next) > 0; next = next[1:] {
		switch from := steps[next[0].From]; {
		case seen[next[0]]:
		case from.Revises && next[0].Port == 0:
			in.g.Warn(step, fmt.Sprintf("the results of step %q replace earlier ones, and this step counts them "+
				"all; wrap its aggregate in agg.OfLatest", from.Name))
			return
		case !from.MakesOrder: // otherwise it has aggregated them
			seen[next[0]] = true
			next = append(next, from.Inputs...)
		}
	}
}
