package dataflow

import (
	"errors"
	"fmt"
	"iter"

	windowsteps "github.com/flyball-stream/flyball/dataflow/internal/steps/window"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Join pairs the records of two streams: for each key and window, each record of the left
// stream with each record of the right stream. Both streams must have the same windows. A
// session contains the records of both sides.
//
// The pairs are emitted when the watermark has passed the end of the window, with the
// window's last instant as event time. A record that comes within the allowed lateness is
// paired immediately; in a session window, the whole session is then paired again. Later
// records go to the [Late] stream of their side.
//
// Records are kept until their last window closes. They are in memory and, once each, in
// checkpoints.
func Join[K comparable, L, R, U any](
	left Windowed[K, L], name string, right Windowed[K, R], f func(K, L, R) U, opts ...Option,
) Stream[U] {
	left.keyed.g.Need(name, "function", f)
	sides := joinSides[K, L, R]{left, right, name, "join"}
	return join(sides, func(pools windowsteps.JoinPools[L, R, U]) operator.Operator {
		return windowsteps.NewJoin(left.spec, f, left.keyed.hash, pools)
	}, opts)
}

// CoGroup calls f for each key and window with the records of both streams, in the order
// of arrival, and emits the records that f yields. It also calls f for keys with records
// on only one side. For a record within the allowed lateness, it calls f again. Otherwise
// it is like [Join].
func CoGroup[K comparable, L, R, U any](
	left Windowed[K, L], name string, right Windowed[K, R],
	f func(K, []L, []R) iter.Seq[U], opts ...Option,
) Stream[U] {
	left.keyed.g.Need(name, "function", f)
	sides := joinSides[K, L, R]{left, right, name, "co-group"}
	return join(sides, func(pools windowsteps.JoinPools[L, R, U]) operator.Operator {
		return windowsteps.NewCoGroup(left.spec, f, left.keyed.hash, pools)
	}, opts)
}

// joinSides holds the two streams of a join, and the name and kind of the step.
type joinSides[K comparable, L, R any] struct {
	left  Windowed[K, L]
	right Windowed[K, R]
	name  string
	kind  string
}

func join[K comparable, L, R, U any](
	j joinSides[K, L, R], op func(windowsteps.JoinPools[L, R, U]) operator.Operator, opts []Option,
) Stream[U] {
	left, right, g := j.left, j.right, j.left.keyed.g
	g.failIf(j.name, j.check())

	pools := windowsteps.JoinPools[L, R, U]{
		Out: operator.NewPool[U](), Left: left.late, Right: right.late,
	}
	at := g.add(&plan.Step{
		Name: j.name, Verb: plan.Join, Kind: fmt.Sprintf("%v %s", left.spec, j.kind),
		Outputs: []operator.Shape{pools.Out, left.late, right.late}, Spare: 2,
		New: func() operator.Operator { return op(pools) }, ByEventTime: left.spec.ByEventTime(),
	}, []port{left.keyed.port, right.keyed.port}, opts)

	left.latePort.set(at, 1)
	right.latePort.set(at, 2)
	return Stream[U]{port{g: g, step: at}, pools.Out}
}

// check returns the reasons why the streams cannot be joined.
func (j joinSides[K, L, R]) check() error {
	var errs []error
	if j.left.spec != j.right.spec {
		errs = append(errs, fmt.Errorf("the left stream has %v windows and the right one %v; "+
			"use the same windows for both", j.left.spec, j.right.spec))
	}
	if j.left.spec.Processing || j.right.spec.Processing {
		errs = append(errs, errors.New("windows of processing time cannot be joined: the pairs "+
			"would depend on how fast each side is read; use windows of event time"))
	}
	return errors.Join(append(errs, checkState[L]("left record"), checkState[R]("right record"))...)
}
