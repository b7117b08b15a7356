package sql

import (
	"reflect"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/internal/render"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/gotype"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/steps"
)

// A record has the columns of a Go type.
type record []gotype.Field

// recordOf returns the fields of a struct. Another type is one column with the given name.
func recordOf(t reflect.Type, name string) record {
	if render.HasSecret(t) {
		fault.Throw(fault.Pos{},
			"%v has secret fields, which taps and errors of SQL would show; map it to a type without them", t)
	}
	c, err := gotype.For(t)
	r := record{{Name: name, Converter: c}}
	if t.Kind() == reflect.Struct && c.Type.Kind == row.JSONB {
		r, err = gotype.Fields(t)
	}
	fault.Check(fault.Pos{}, err)
	return r
}

func (r record) index(name string) int {
	return slices.IndexFunc(r, func(f gotype.Field) bool { return f.Name == name })
}

// tableOf returns a table with the columns of a key and a value.
func tableOf(name string, key, value record) connector.Table {
	t := connector.Table{Name: name, Step: name, Options: &connector.Options{}}
	for i, f := range slices.Concat(key, value) {
		t.Columns = append(t.Columns, connector.Column{Name: f.Name, Type: f.Type})
		if i < len(key) {
			t.Key = append(t.Key, i)
		}
	}
	return t
}

// load appends the columns of the value at p.
func (r record) load(b []byte, p unsafe.Pointer) []byte {
	for _, f := range r {
		v, err := f.Load(unsafe.Add(p, f.Offset))
		if err != nil {
			fault.Throw(fault.Pos{}, "column %s: %w", f.Name, err)
		}
		b = row.Append(b, v)
	}
	return b
}

// store sets the value at p to the first columns of a row, and returns the others.
func (r record) store(p unsafe.Pointer, from row.Row) row.Row {
	for _, f := range r {
		var v row.Value
		v, from = from.Next()
		if err := f.Store(unsafe.Add(p, f.Offset), v); err != nil {
			fault.Throw(fault.Pos{}, "column %s: %w", f.Name, err)
		}
	}
	return from
}

// convert adds a step that converts records in the tasks of the step before. F sets a zero value, and may throw.
func convert[T, U any](
	in dataflow.Stream[T], name string, f func(from *T, to *U, at operator.Timestamp),
) (out dataflow.Stream[U]) {
	b := process.BuilderOf(in.Graph())
	s := &plan.Step{Name: name, Verb: plan.Map, Kind: "convert", Parallelism: b.Parallelism(in)}
	s.New = func() operator.Operator {
		outlet, to := operator.NewOutlet(s.Outputs[0].(*operator.Pool[U]), 0), make([]U, 1)
		return operator.Func(func(_ int, batch operator.Batch, box operator.Outbox) error {
			from := batch.(*operator.Records[T])
			for i, at := range from.Times {
				clear(to)
				if err := fault.Try(func() { f(&from.Values[i], &to[0], at) }); err != nil {
					return operator.Permanent(operator.Errorf("record %s: %w", operator.Quote(from.Values[i]), err))
				}
				if err := outlet.Put(to[0], at, box); err != nil {
					return err
				}
			}
			batch.Release()
			return outlet.Flush(box)
		})
	}
	b.Add(process.Step{Step: s, From: []any{in}, To: []any{&out}})
	return out
}

// An end connects a table to a Go flow, by one of its functions.
type end struct {
	read   func(t *connector.Table) connector.Source
	append func(dataflow.Stream[row.Row])
	upsert func(dataflow.Stream[steps.Update])
}

func (e end) Read(_ *dataflow.Graph, t *connector.Table) (connector.Source, error) {
	return e.read(t), nil
}

func (e end) Append(rows dataflow.Stream[row.Row], _ *connector.Table, _ ...dataflow.Option) error {
	e.append(rows)
	return nil
}

func (e end) Upsert(rows dataflow.Table[row.Row, row.Row], _ *connector.Table, _ ...dataflow.Option) error {
	e.upsert(rows.Updates())
	return nil
}
