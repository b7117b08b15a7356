package dataflow

import (
	"errors"
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/process"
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
	if to := s.AddTo(o.name, (*V)(nil), s.At); to != nil {
		*(*V)(to) = v
	}
}

// EmitAt is like [Context.EmitAt], for the output.
func (o Output[V]) EmitAt(c Scope, v V, at time.Time) {
	if to := c.scope().AddTo(o.name, (*V)(nil), operator.TimestampOf(at)); to != nil {
		*(*V)(to) = v
	}
}

// OutputOf returns the records that a processor emits to o. The stream s is the one that
// [Process] or [Connect] has returned. Both streams have the same watermarks.
func OutputOf[U, V any](s Stream[U], o Output[V]) Stream[V] {
	at, pool := addOutput(s.port, process.Output{Name: o.name, Record: (*V)(nil), Pool: operator.NewPool[V]()})
	return Stream[V]{at, pool.(*operator.Pool[V])}
}

// addOutput gives the step of the port main an output, unless it has that already. It returns the
// output's port and pool. After a mistake it returns main, so that building goes on.
//
//go:noinline
func addOutput(main port, o process.Output) (port, operator.Shape) {
	g := main.g
	g.mustBeOpen("")
	s, p := g.plan.Steps[main.step], g.processors[main.step]
	fail := func(err error) (port, operator.Shape) {
		g.Fail(s.Name, fmt.Errorf("output %q: %w", o.Name, err))
		return main, o.Pool
	}
	switch {
	case p == nil || main.port != 0:
		return fail(errors.New("the stream is not that of a processor; pass the one that Process or Connect returned"))
	case o.Name == "":
		return fail(errors.New("the name is empty; create the output with NewOutput and a name"))
	}

	for _, has := range p.Outputs {
		switch {
		case has.Name != o.Name:
		case has.Record != o.Record:
			return fail(fmt.Errorf("the name is taken by an output of %v; give each output its own", has.RecordType()))
		default:
			return port{g: g, step: main.step, port: has.Port}, has.Pool
		}
	}
	o.Port = len(s.Outputs)
	s.Outputs, p.Outputs = append(s.Outputs, o.Pool), append(p.Outputs, o)
	return port{g: g, step: main.step, port: o.Port}, o.Pool
}
