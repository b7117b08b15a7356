package dataflow

import (
	"errors"
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/internal/steps"
	tablesteps "github.com/flyball-stream/flyball/dataflow/internal/steps/table"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// An Entry is a key with a value.
type Entry[K comparable, V any] = operator.Entry[K, V]

// Rolling keeps one accumulator for each key and emits the key's new result for every
// record. Accumulators stay for ever, unless the step has the option [Expire]. It also
// takes [InOrder].
func Rolling[K comparable, T, A, R any](
	k Keyed[K, T], name string, a agg.Aggregate[T, A, R], opts ...Option,
) Stream[Entry[K, R]] {
	k.g.failIf(name, errors.Join(a.Validate(), checkState[A]("accumulator")))
	if usesEventTime(opts) {
		pool := operator.NewPool[Entry[K, R]]()
		spec := &process.Spec{In: (*operator.Keyed[K, T])(nil), Hash: raw.ByPointer(k.hash), Out: pool}
		return Stream[Entry[K, R]]{addTimedRolling(k.port, name, spec, eraseAggregate(a), opts), pool}
	}
	s := step(k.port, name, plan.Rolling, "rolling "+a.Name,
		func(out *operator.Pool[Entry[K, R]]) operator.Operator {
			return steps.Rolling(out, a)
		}, opts)
	markAggregation(s.port, a.Commutative)
	return s
}

// addTimedRolling adds a Rolling by event time.
//
//go:noinline
func addTimedRolling(in port, name string, spec *process.Spec, a *process.Aggregate, opts []Option) port {
	s := &plan.Step{Name: name, Verb: plan.Rolling, Kind: "rolling " + a.Name}
	return addExpiring(in, s, spec, func() *process.Operator { return process.NewRolling(spec, a) }, opts)
}

// Fold makes a table with the aggregate of all records of each key. The rows stay for
// ever, unless the step has the option [Expire]. It also takes [InOrder].
//
// A record that does not change the result makes no update. Results are compared by their
// contents, as they would be stored: all NaN are equal, and so are times with the same instant and offset.
// To find the old row, Fold calls the aggregate's Result before each
// record as well as after it. So the result must not point to memory that Add changes.
// Results with slices or maps are copied. If Result changes between runs, as with another
// quantile, all rows change without an update: give the steps downstream another [Version].
func Fold[K comparable, T, A, R any](
	k Keyed[K, T], name string, a agg.Aggregate[T, A, R], opts ...Option,
) Table[K, R] {
	k.g.failIf(name, errors.Join(a.Validate(), checkState[A]("accumulator"), checkState[R]("row")))
	if usesEventTime(opts) {
		pool := operator.NewPool[Update[K, R]]()
		spec := &process.Spec{In: (*operator.Keyed[K, T])(nil), Hash: raw.ByPointer(k.hash), Out: pool}
		at := addTimedFold(k.port, name, spec, eraseAggregate(a), opts)
		return Table[K, R]{Stream[Update[K, R]]{at, pool}, k.hash}
	}
	s := step(k.port, name, plan.Fold, "fold "+a.Name,
		func(out *operator.Pool[Update[K, R]]) operator.Operator {
			return tablesteps.NewFold[K](out, a)
		}, opts)
	markAggregation(s.port, a.Commutative)
	k.g.plan.Steps[s.step].HasRows = true
	return Table[K, R]{s, k.hash}
}

// addTimedFold adds a Fold by event time.
//
//go:noinline
func addTimedFold(in port, name string, spec *process.Spec, a *process.Aggregate, opts []Option) port {
	s := &plan.Step{Name: name, Verb: plan.Fold, Kind: "fold " + a.Name, HasRows: true}
	return addExpiring(in, s, spec, func() *process.Operator { return process.NewFold(spec, a) }, opts)
}

func eraseAggregate[T, A, R any](a agg.Aggregate[T, A, R]) *process.Aggregate {
	return &process.Aggregate{
		Name: a.Name, Acc: reflect.TypeOf((*A)(nil)).Elem(), Commutative: a.Commutative,
		Add: func(acc, record unsafe.Pointer, isFirst bool) {
			if isFirst {
				*(*A)(acc) = a.Zero()
			}
			*(*A)(acc) = a.Add(*(*A)(acc), *(*T)(record))
		},
		Result: func(acc, to unsafe.Pointer) { *(*R)(to) = a.Result(*(*A)(acc)) },
	}
}
