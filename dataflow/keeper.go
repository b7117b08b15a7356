package dataflow

import (
	"reflect"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// An untypedSpec describes a processor that has one input and no type parameters.
type untypedSpec struct {
	in     operator.Batch // a nil pointer of the type of the input
	hash   func(key unsafe.Pointer) uint64
	out    operator.Shape
	expire time.Duration // see dataflow.Expire; 0 without it
}

// newOperator returns the operator of a processor. It calls sweep for timers, if keys expire.
func (spec *untypedSpec) newOperator(
	state stateOpener, process func(record unsafe.Pointer) error, sweep func(time.Time) error,
) *processor {
	m := newOperator(&scope{}, operator.ViewOf(spec.in).Key.New(), spec.hash, spec.out, nil)
	m.states = append(m.states, state)
	m.addInput(spec.in, process)
	if spec.expire > 0 {
		m.handleTimers(sweep)
	}
	return m
}

// result returns the type of the records that the processor emits.
func (spec *untypedSpec) result() *raw.Type { return operator.ViewOf(spec.out.New()).Value }

// keyValues is the state of a processor that keeps one value for each key, such as a row or an accumulator.
type keyValues struct {
	table  tableSpec
	value  reflect.Type
	s      *scope
	values *state.Table
	times  *lifetimes // nil if the step needs no event times
}

func newKeyValues(spec *untypedSpec, table tableSpec, value reflect.Type) keyValues {
	k := keyValues{table: table, value: value}
	if spec.expire > 0 {
		k.times = &lifetimes{d: spec.expire}
	}
	return k
}

func (k *keyValues) bind(s *scope, b *state.Backend) (err error) {
	k.s = s
	if k.values, err = openKeyTable(s, b, k.table, k.value); err != nil || k.times == nil {
		return err
	}
	return k.times.open(s, b, k.table.name)
}

// emit emits a copy of a result.
func (k *keyValues) emit(result unsafe.Pointer) {
	if s := k.s; s.outErr == nil {
		s.outErr = s.to.Put(result, s.at, s.out)
	}
}

// An untypedAggregate is an [agg.Aggregate] on pointers.
type untypedAggregate struct {
	name        string
	acc         reflect.Type
	commutative bool
	add         func(acc, record unsafe.Pointer, isFirst bool) // the first record replaces the accumulator
	result      func(acc, to unsafe.Pointer)
	merge       func(acc, other unsafe.Pointer, isFirst bool) // see eraseMerging; may be nil
}

func eraseAggregate[T, A, R any](a agg.Aggregate[T, A, R]) *untypedAggregate {
	return &untypedAggregate{
		name: a.Name, acc: reflect.TypeOf((*A)(nil)).Elem(), commutative: a.Commutative,
		add: func(acc, record unsafe.Pointer, isFirst bool) {
			if isFirst {
				*(*A)(acc) = a.Zero()
			}
			*(*A)(acc) = a.Add(*(*A)(acc), *(*T)(record))
		},
		result: func(acc, to unsafe.Pointer) { *(*R)(to) = a.Result(*(*A)(acc)) },
	}
}

// state returns the state for the aggregate's accumulators. Their table has a name, and the aggregate as
// the last property of its meaning.
func (a *untypedAggregate) state(spec *untypedSpec, table string, meaning []state.Property) keyValues {
	meaning = append(meaning, state.Property{Name: "aggregate", Value: a.name})
	return newKeyValues(spec, tableSpec{name: table, meaning: meaning}, a.acc)
}
