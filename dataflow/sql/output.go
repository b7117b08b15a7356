package sql

import (
	"reflect"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/steps"
)

// Stream returns the rows of a query. A query whose result updates is a mistake. The fields of T get the columns with
// their names; if T is no struct, it gets the last column. Later queries can read the result as the view name.
func Stream[T any](s *Stage, name, query string) (out dataflow.Stream[T]) {
	s.try(func() {
		r := recordOf(reflect.TypeFor[T](), "")
		s.output(name, query, nil, r, rel.Passed, end{append: func(rows dataflow.Stream[row.Row]) {
			out = convert(rows, name, func(from *row.Row, to *T, _ operator.Timestamp) {
				r.store(unsafe.Pointer(to), *from)
			})
		}})
	})
	if s.hasFailed {
		s.placeholder(name, &out)
	}
	return out
}

// Table returns the result of a query as a table, which changes at checkpoints. Its updates have no event times. Two
// rows with one key are bad rows: they hold the table back if an [InputTable] can correct them, and else fail the flow.
//
// The fields of K and V get the columns with their names. If K is no struct, it gets the first column; if V is none, it
// gets the last. Later queries can read the result as the view name.
func Table[K comparable, V any](s *Stage, name, query string) dataflow.Table[K, V] {
	var out dataflow.Stream[dataflow.Update[K, V]]
	s.try(func() {
		key, value := recordOf(reflect.TypeFor[K](), ""), recordOf(reflect.TypeFor[V](), "")
		if len(key) == 0 {
			fault.Throw(fault.Pos{}, "the key of %s has no fields; for a single row, select a constant as the key",
				name)
		}
		s.output(name, query, key, value, rel.Kept, end{upsert: func(updates dataflow.Stream[steps.Update]) {
			out = convert(updates, name, func(u *steps.Update, to *dataflow.Update[K, V], _ operator.Timestamp) {
				to.Kind = u.Kind
				if u.Kind != dataflow.Inserted {
					value.store(unsafe.Pointer(&to.Before), key.store(unsafe.Pointer(&to.Key), u.Before))
				}
				if u.Kind != dataflow.Deleted {
					value.store(unsafe.Pointer(&to.After), key.store(unsafe.Pointer(&to.Key), u.After))
				}
				key.store(unsafe.Pointer(&to.Key), u.Key) // in one form for all updates of the row
			})
		}})
	})
	if s.hasFailed {
		s.placeholder(name, &out)
	}
	return dataflow.TableOf(out)
}

// output adds the steps of a query, whose rows get the columns of a key and a value.
func (s *Stage) output(name, query string, key, value record, use rel.Use, to end) {
	script := &fault.Script{File: name, Text: query}
	q := s.catalog.Query(name, script)
	sink := &rel.Sink{Connector: to, At: script.At(0), Use: use, Query: rel.Query{Node: q.Node}}
	choose := func(r record, unnamed int) {
		for n, f := range r {
			i := slices.Index(q.Names, f.Name)
			if f.Name == "" && q.Names != nil {
				i, r[n].Name = unnamed, q.Names[unnamed]
			}
			if i < 0 {
				fault.Throw(sink.At,
					"the query has no column %q for that field; select it with AS, or tag the field sql:\"-\"", f.Name)
			}
			sink.Query.Exprs = append(sink.Query.Exprs, s.catalog.Assign(q.Exprs[i], q.Names[i], f.Type))
		}
	}
	choose(key, 0)
	choose(value, len(q.Names)-1)
	sink.Table = tableOf(name, key, value)
	s.flow.Write(sink)
}

// placeholder adds a step after a mistake and sets its stream, so that the flow reports no others.
func (s *Stage) placeholder(name string, stream any) {
	process.BuilderOf(s.g).Add(process.Step{Step: &plan.Step{Name: name}, To: []any{stream}})
}
