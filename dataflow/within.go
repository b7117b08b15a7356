package dataflow

import (
	"fmt"
	"reflect"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/internal/steps/interval"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Within pairs the records of two streams that have the same key and are close in event
// time: the right one is from to to after the left one, both bounds included. Either may be
// negative. It is the interval join of SQL.
//
//	// Each order with its payments of the next hour, or alone if it has none.
//	dataflow.Within(orders, "paid", payments, 0, time.Hour,
//		func(_ OrderID, o *Order, p *Payment) (Status, bool) {
//			if o == nil {
//				return Status{}, false
//			}
//			return Status{*o, p != nil}, true
//		})
//
// The function f is called for each pair as soon as both records have come. If it returns
// true, its result is emitted with the later of the two event times. A record with which f
// has accepted no pair is passed to f once more, with nil for the other side, when the
// watermark is past the last time that a partner could have. That result has this time, or
// the record's own if it is later. So f must expect nil on either side, and decides whether
// the join is inner, left, right or full. Both pointers are to copies, which the result may
// keep.
//
// A record that is behind the watermark is dropped and counted as "late". To get such
// records as a stream, and the same ones in each run, use [MaxBehind]. All other results
// depend on neither speed nor parallelism.
//
// A record is kept until the watermark is past the times of its partners. The bounds may
// change between runs; wider ones do not bring back records that have left.
func Within[K comparable, L, R, U any](
	left Keyed[K, L], name string, right Keyed[K, R], from, to time.Duration,
	f func(K, *L, *R) (U, bool), opts ...Option,
) Stream[U] {
	left.g.Need(name, "function", f)
	pool := operator.NewPool[U]()
	at := addWithin(name, [2]port{left.port, right.port}, interval.Spec{
		Left: (*operator.Keyed[K, L])(nil), Right: (*operator.Keyed[K, R])(nil), Out: pool,
		From: from, To: to, Hash: raw.ByPointer(left.hash),
		Pair: func(key, l, r, result unsafe.Pointer) (ok bool) {
			*(*U)(result), ok = f(*(*K)(key), (*L)(l), (*R)(r))
			return ok
		},
	}, opts)
	return Stream[U]{port{g: left.g, step: at}, pool}
}

//go:noinline
func addWithin(name string, inputs [2]port, spec interval.Spec, opts []Option) int {
	g := inputs[0].g
	if spec.From > spec.To {
		g.Fail(name, fmt.Errorf("the bounds %v and %v are not in order, so no records would be paired; "+
			"pass the least and the greatest value of the right time minus the left time", spec.From, spec.To))
	}
	g.WarnIfTiny(name, "the time between the bounds", spec.To-spec.From)
	for i, record := range []reflect.Type{
		operator.ViewOf(spec.Left).Value.Reflect(), operator.ViewOf(spec.Right).Value.Reflect(),
	} {
		if _, err := codec.OfType(record); err != nil {
			g.Fail(name, fmt.Errorf("%s record: %w", []string{"left", "right"}[i], err))
		}
	}
	return g.add(&plan.Step{
		Name: name, Verb: plan.Within, Kind: fmt.Sprintf("join within %v to %v", spec.From, spec.To), ByEventTime: true,
		Outputs: []operator.Shape{spec.Out}, New: func() operator.Operator { return interval.New(spec) },
	}, inputs[:], opts)
}
