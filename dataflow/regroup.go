package dataflow

import (
	"errors"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	tablesteps "github.com/flyball-stream/flyball/dataflow/internal/steps/table"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Regroup makes a table by aggregating the rows of another one. The function by assigns
// each row to a group. When a row changes, its old value leaves its old group and its new
// value is added to its new one, which is often the same. A group without rows has no row
// in the new table. A change that does not affect the result makes no update.
// Updates are taken as they arrive, or with [InOrder] in the order of event time.
//
// An aggregate with Subtract, such as a count or a sum of integers, needs one accumulator
// for each group. For any other, Regroup stores the rows, and aggregates a group again when
// a row leaves or changes; the plan says "from stored rows". In a large group it adds about
// a hundred rows again, and merges the aggregates of the others in blocks; without Merge it
// adds all rows. An aggregate that is not Commutative always gets the rows in the order of
// their keys, as in [MapState.All]. For the greatest rows of large groups, [Rank] is faster.
//
// Regroup adds two steps: one called name, and before it one called name/group, which
// assigns updates to groups.
func Regroup[K, G comparable, V, A, R any](
	t Table[K, V], name string, by func(K, V) G, a agg.Aggregate[V, A, R], opts ...Option,
) Table[G, R] {
	g := t.updates.g
	g.Need(name, "function", by)
	g.failIf(name, errors.Join(a.Validate(), checkState[A]("accumulator"), checkState[R]("row")))
	keyed := groupRows(t, name, "group", by, false)
	if a.Subtract == nil {
		g.failIf(name, checkState[V]("stored row"))
		pool := operator.NewPool[Update[G, R]]()
		spec := &process.Spec{In: (*operator.Keyed[G, Update[K, V]])(nil), Hash: raw.ByPointer(keyed.hash), Out: pool}
		at := addStoredRegroup(keyed.port, name, spec, eraseMerging(a), opts)
		takesRows(at, t.rowHash())
		return Table[G, R]{Stream[Update[G, R]]{at, pool}, keyed.hash}
	}

	s := step(keyed.port, name, plan.Regroup, "", func(out *operator.Pool[Update[G, R]]) operator.Operator {
		return tablesteps.NewRegroup[K](out, a)
	}, readsRows(opts, plan.Regroup, "regroup "+a.Name))
	allowInOrder(s.port, raw.ByPointer(keyed.hash))
	takesRows(s.port, t.rowHash())
	return Table[G, R]{s, keyed.hash}
}

// eraseMerging is eraseAggregate with Merge, if the aggregate has it.
func eraseMerging[T, A, R any](a agg.Aggregate[T, A, R]) *process.Aggregate {
	erased := eraseAggregate(a)
	if a.Merge != nil {
		erased.Merge = func(acc, other unsafe.Pointer, isFirst bool) {
			if isFirst {
				*(*A)(acc) = a.Zero()
			}
			*(*A)(acc) = a.Merge(*(*A)(acc), *(*A)(other))
		}
	}
	return erased
}

// addStoredRegroup adds the step of a Regroup whose aggregate has no Subtract.
//
//go:noinline
func addStoredRegroup(in port, name string, spec *process.Spec, a *process.Aggregate, opts []Option) port {
	opts = readsRows(opts, plan.Regroup, "regroup "+a.Name+" from stored rows")
	new := func() *process.Operator { return process.NewRegroup(spec, a) }
	return addProcessor(&plan.Step{Name: name}, spec.Out, new, []port{in}, opts)
}
