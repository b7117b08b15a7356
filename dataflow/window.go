package dataflow

import (
	"errors"

	"github.com/flyball-stream/flyball/dataflow/internal/steps"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// Windowed is a keyed stream divided into windows. It can be aggregated or joined.
type Windowed[K comparable, T any] struct {
	keyed    Keyed[K, T]
	spec     window.Spec
	latePort *latePort         // shared by all copies of the value
	late     *operator.Pool[T] // batches of late records
}

// latePort is the output port for the late records of a [Windowed]. It is known once a step
// aggregates or joins the windows, because that step emits them.
type latePort struct {
	known      bool
	step, port int
}

var errNoLate = errors.New("no step aggregates or joins the windows yet; " +
	"call Late after Aggregate or Join")

var errNeverLate = errors.New("no record is late in processing time, which is the time at " +
	"which it arrives; leave out Late, or use windows of event time")

// Window divides a keyed stream into windows.
func Window[K comparable, T any](k Keyed[K, T], spec window.Spec) Windowed[K, T] {
	k.g.failIf("", spec.Validate())
	warnOfWindows(k.port, spec)
	return Windowed[K, T]{k, spec, &latePort{}, operator.NewPool[T]()}
}

// WindowAll divides a stream without keys into windows. One subtask aggregates all records,
// so for a fast stream use [Combine] or [SplitHotKeys]. WindowAll adds a step called name,
// which gives all records the same key.
func WindowAll[T any](s Stream[T], name string, spec window.Spec) Windowed[struct{}, T] {
	return Window(KeyBy(s, name, func(T) struct{} { return struct{}{} }), spec)
}

// Late returns the records that no window accepted. They arrived after the watermark had
// passed the end of their window plus its allowed lateness.
//
// Call Late after the step that aggregates or joins the windows. If several steps do, the
// stream has the late records of the first one. Processing-time windows have no late
// records, so Late is a mistake for them.
func Late[K comparable, T any](w Windowed[K, T], name string) Stream[T] {
	g := w.keyed.g
	in := w.keyed.port
	switch {
	case w.spec.Processing:
		g.Fail(name, errNeverLate)
	case w.latePort == nil || !w.latePort.known:
		g.Fail(name, errNoLate)
	default:
		in = port{g: g, step: w.latePort.step, port: w.latePort.port}
	}

	at := g.add(&plan.Step{
		Name: name, Verb: plan.Union, Kind: "late records", Outputs: []operator.Shape{w.late}, New: steps.Union,
	}, []port{in}, nil)
	return Stream[T]{port{g: g, step: at}, w.late}
}

// set records that the step with index at emits late records at a port. Only the
// first call has an effect.
func (l *latePort) set(at, port int) {
	if l != nil && !l.known {
		*l = latePort{true, at, port}
	}
}
