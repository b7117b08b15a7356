// Package steps has the operators that run SQL. Their records are rows with weights, which add up in any order.
// So a relation is a Z-set, and the steps maintain views incrementally.
//
// Invariant: when a barrier has aligned at a step, the weights that the step has received add up to its input relation,
// computed from what the sources have read before that barrier. Between barriers, any order and any negative sum may
// occur: a join pairs the new row of one side with the old row of the other. So a step either is linear in the weights,
// or waits for the barrier to emit its results. Errors, and the results for sinks, wait for a complete barrier.
// During a load, a relation may lack the records that an earlier step has deferred.
//
// The names of the states and their types are a stored format.
package steps

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A Change adds Weight copies of a row to a relation. If the relation only appends, the weight is 1.
type Change struct {
	Row    row.Row
	Weight int64
}

// Names for instances of package dataflow's types.
type (
	// Stream is a relation.
	Stream = dataflow.Stream[Change]
	// Keyed is a relation with canonical keys.
	Keyed = dataflow.Keyed[row.Row, Change]
	// Update is a change of a table with a key.
	Update = dataflow.Update[row.Row, row.Row]

	context    = dataflow.Context[row.Row, Change]
	keyedBatch = operator.Keyed[row.Row, Change]
)

// appendRecord appends a record without an event time.
func appendRecord(b *keyedBatch, key row.Row, c Change) {
	b.Keys, b.Hashes = append(b.Keys, key), append(b.Hashes, Hash(key))
	b.Values, b.Times = append(b.Values, c), append(b.Times, operator.MinTimestamp)
}

// Hash is the hash of keys.
var Hash = must(codec.HashFor[row.Row]())

// must is for calls that fail only by a mistake in this package, such as those of handles.
func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// get returns the value of k, or the zero value.
func get[K comparable, V any](c dataflow.Scope, m dataflow.MapState[K, V], k K) V {
	v, _, err := m.Get(c, k)
	return must(v, err)
}

// own returns a row that keeps no other in memory.
func own(r row.Row) row.Row { return row.Row(strings.Clone(string(r))) }

// text returns a buffer as a string that is valid until the buffer changes. Tables copy their keys.
func text(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// query stores the definition of a step with a state, so that a refusal can show the old and the new one.
func query(definition string) dataflow.StateOption { return process.WithProperty("query", definition) }

// problemOf returns the value of a [Problem]. It is NULL for nil.
func problemOf(err *fault.Error) row.Value {
	if err == nil {
		return row.Value{}
	}
	if unknown, ok := errors.AsType[row.Unknown](err); ok {
		return unknown.Value
	}
	return row.TextOf(err.Error())
}

// An evaluator computes one expression from encoded rows.
type evaluator struct {
	eval   expr.Eval
	values []row.Value
}

func newEvaluator(e *expr.Expr, columns []*expr.Expr) *evaluator {
	return &evaluator{e.Compile(func(id expr.ID) int {
		return slices.IndexFunc(columns, func(c *expr.Expr) bool { return c.Column == id })
	}), make([]row.Value, len(columns))}
}

// of returns the value for the concatenation of two rows.
func (e *evaluator) of(left, right row.Row) (v row.Value, err *fault.Error) {
	i := 0
	for left != "" {
		var v row.Value
		if v, left = left.Next(); !isDoubt(v) {
			e.values[i] = v
			i++
		}
	}
	right.Decode(e.values[i:])
	err = fault.Try(func() { v = e.eval(e.values) })
	return v, err
}

// sharedEvaluator returns [evaluator.of] for any number of goroutines.
func sharedEvaluator(e *expr.Expr, columns []*expr.Expr) func(left, right row.Row) (row.Value, *fault.Error) {
	pool := &sync.Pool{New: func() any { return newEvaluator(e, columns) }}
	return func(left, right row.Row) (row.Value, *fault.Error) {
		x := pool.Get().(*evaluator)
		defer pool.Put(x)
		return x.of(left, right)
	}
}

// TimeOf returns a function for the event time of rows. That is the zero time if the expression is NULL or fails.
func TimeOf(e *expr.Expr, columns []*expr.Expr) func(row.Row) time.Time {
	if i := slices.IndexFunc(columns, e.Equal); i >= 0 {
		return func(r row.Row) time.Time { return timeOf(r.At(i)) }
	}
	eval := sharedEvaluator(e, columns)
	return func(r row.Row) time.Time {
		v, _ := eval(r, "")
		return timeOf(v)
	}
}

func timeOf(v row.Value) time.Time {
	if v.IsNull() {
		return time.Time{}
	}
	return time.UnixMicro(v.N)
}

// appendOrder appends the sort key of some values.
func appendOrder(b []byte, order []rel.Sort, values []row.Value) []byte {
	for i, s := range order {
		b = row.AppendOrder(b, values[i], s.Descending, s.NullsFirst)
	}
	return b
}
