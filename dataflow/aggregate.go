package dataflow

import (
	"errors"
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/codec"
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
	if err := checkAggregate(w.spec, a); err != nil {
		g.Fail(name, err)
	}

	inputs, hotKeys := []port{w.keyed.port}, hotKeysOf(w, a, opts)
	if hotKeys.Split && hotKeys.Possible {
		g.mustBeOpen(name)
		inputs = addSplitter(w, name, a)
	}

	out := operator.NewPool[Pane[K, R]]()
	at := g.add(&plan.Step{
		Name: name, Kind: fmt.Sprintf("%v %s", w.spec, a.Name),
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
	if err := codec.Check[A](); err != nil {
		errs = append(errs, fmt.Errorf("accumulator: %w", err))
	}
	return errors.Join(errs...)
}
