package dataflow

import (
	"errors"
	"fmt"
	"reflect"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// An Output is a further output of a processor, for records of type V. Flink calls it a side
// output. [OutputOf] returns its stream.
//
// It is only a name and a type. Unlike a handle of state, it can be a variable of the package,
// and several steps can use it.
type Output[V any] struct {
	_    [0]*V
	name string
}

// NewOutput returns an output. The name identifies it within a step.
func NewOutput[V any](name string) Output[V] { return Output[V]{name: name} }

// Emit is like [Context.Emit], for the output. The call of the processor fails if the flow has
// not called [OutputOf] for this step and output, because the record would be lost.
func (o Output[V]) Emit(c Scope, v V) {
	s := c.scope()
	if to := s.addTo(o.name, (*V)(nil), s.at); to != nil {
		*(*V)(to) = v
	}
}

// EmitAt is like [Context.EmitAt], for the output.
func (o Output[V]) EmitAt(c Scope, v V, at time.Time) {
	if to := c.scope().addTo(o.name, (*V)(nil), operator.TimestampOf(at)); to != nil {
		*(*V)(to) = v
	}
}

// OutputOf returns the records that a processor emits to o. The stream s is the one that
// [Process] or [Connect] has returned. Both streams have the same watermarks.
func OutputOf[U, V any](s Stream[U], o Output[V]) Stream[V] {
	at, pool := addOutput(s.port, sideOutput{name: o.name, record: (*V)(nil), pool: operator.NewPool[V]()})
	return Stream[V]{at, pool.(*operator.Pool[V])}
}

// A sideOutput is an [Output] of a step, without its type.
type sideOutput struct {
	name   string
	record any // a nil pointer to a record
	pool   operator.Shape
	port   int
}

// addOutput gives the step of the port main an output, unless it has that already. It returns the
// output's port and pool. After a mistake it returns main, so that building goes on.
//
//go:noinline
func addOutput(main port, o sideOutput) (port, operator.Shape) {
	g := main.g
	g.mustBeOpen("")
	s, p := g.plan.Steps[main.step], g.processors[main.step]
	fail := func(err error) (port, operator.Shape) {
		g.Fail(s.Name, fmt.Errorf("output %q: %w", o.name, err))
		return main, o.pool
	}
	switch {
	case p == nil || main.port != 0:
		return fail(errors.New("the stream is not that of a processor; pass the one that Process or Connect returned"))
	case o.name == "":
		return fail(errors.New("the name is empty; create the output with NewOutput and a name"))
	}

	for _, has := range p.outputs {
		switch {
		case has.name != o.name:
		case has.record != o.record:
			return fail(fmt.Errorf("the name is taken by an output of %v; give each output its own", has.recordType()))
		default:
			return port{g: g, step: main.step, port: has.port}, has.pool
		}
	}
	o.port = len(s.Outputs)
	s.Outputs, p.outputs = append(s.Outputs, o.pool), append(p.outputs, o)
	return port{g: g, step: main.step, port: o.port}, o.pool
}

func (o *sideOutput) recordType() reflect.Type { return reflect.TypeOf(o.record).Elem() }

// A sideOutlet collects the records that one subtask emits to an output.
type sideOutlet struct {
	sideOutput
	to operator.UntypedOutlet
}

func newSideOutlets(outputs []sideOutput) (all []sideOutlet) {
	for _, o := range outputs {
		all = append(all, sideOutlet{o, operator.NewUntypedOutlet(o.pool, o.port)})
	}
	return all
}

// addTo adds a record to an output, and returns the address to assign it to. It returns nil if the
// call in progress fails.
func (s *scope) addTo(name string, record any, at operator.Timestamp) (to unsafe.Pointer) {
	if s.outErr != nil {
		return nil
	}
	for i := range s.outputs {
		if o := &s.outputs[i]; o.name == name && o.record == record {
			to, s.outErr = o.to.Add(at, s.out)
			return to
		}
	}
	s.fail(operator.Permanent(fmt.Errorf("output %q of %v has no stream; pass it to dataflow.OutputOf with the "+
		"stream of step %q", name, reflect.TypeOf(record).Elem(), s.step)))
	return nil
}
