package sql

import (
	"reflect"
	"slices"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/gotype"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/steps"
)

// An InputOption adjusts a table of [Input] or [InputTable].
type InputOption func(*input)

type input struct{ time string }

// Time names the column that has the event time of a record, which its source sets with [dataflow.EventTime]. Windows
// on that column close, and joins by it forget their rows. For a stream, a record with another event time fails the
// flow. For a table, Time lets as_of find the row of a time.
func Time(column string) InputOption { return func(in *input) { in.time = column } }

// timeOf returns the column that options name, or "".
func timeOf(r record, opts []InputOption) string {
	var in input
	for _, o := range opts {
		o(&in)
	}
	if i := r.index(in.time); in.time != "" && (i < 0 || r[i].Type.Kind != row.Timestamptz) {
		fault.Throw(fault.Pos{}, "option Time: no column %q is a time.Time; name one in snake case", in.time)
	}
	return in.time
}

// Input lets queries read a stream as a table that only appends. If T is no struct, its column is called value.
func Input[T any](s *Stage, name string, in dataflow.Stream[T], opts ...InputOption) {
	s.try(func() {
		r := recordOf(reflect.TypeFor[T](), "value")
		column := timeOf(r, opts)
		read := func(*connector.Table) connector.Source {
			i := r.index(column)
			rows := convert(in, name+"/sql", func(from *T, to *row.Row, at operator.Timestamp) {
				*to = row.Row(r.load(make([]byte, 0, 256), unsafe.Pointer(from)))
				if i >= 0 && to.At(i) != (row.Value{Kind: row.Timestamptz, N: at.Time().UnixMicro()}) {
					fault.Throw(fault.Pos{},
						"column %s is not its event time; set that with dataflow.EventTime or Retime", column)
				}
			})
			if i >= 0 { // to whole microseconds
				rows = dataflow.Retime(rows, name+"/time", func(r row.Row) time.Time {
					return time.UnixMicro(r.At(i).N)
				},
					time.Millisecond)
			}
			return connector.Source{Rows: &rows}
		}
		s.catalog.Input(rel.Source{Table: tableOf(name, nil, r), Connector: end{read: read}}, column)
	})
}

// InputTable lets queries read a table. Its primary key has the columns of K, and its other columns come from V with
// other names. If K or V is no struct, its column is called key or value.
func InputTable[K comparable, V any](s *Stage, name string, in dataflow.Table[K, V], opts ...InputOption) {
	s.try(func() {
		key := recordOf(reflect.TypeFor[K](), "key")
		value := slices.DeleteFunc(recordOf(reflect.TypeFor[V](), "value"), func(f gotype.Field) bool {
			return key.index(f.Name) >= 0
		})
		if len(key) == 0 {
			fault.Throw(fault.Pos{}, "the key of %s has no fields; use one that has", name)
		}
		read := func(t *connector.Table) connector.Source {
			updates := convert(in.Updates(), name+"/sql",
				func(u *dataflow.Update[K, V], to *steps.Update, _ operator.Timestamp) {
					b := key.load(make([]byte, 0, 256), unsafe.Pointer(&u.Key))
					to.Key, to.Kind = t.KeyOf(row.Row(b)), u.Kind
					if u.Kind != dataflow.Inserted {
						to.Before = row.Row(value.load(b, unsafe.Pointer(&u.Before)))
					}
					if u.Kind != dataflow.Deleted {
						to.After = row.Row(value.load(b, unsafe.Pointer(&u.After)))
					}
				})
			return connector.Source{Table: new(dataflow.TableOf(updates))}
		}
		source := rel.Source{Table: tableOf(name, key, value), Connector: end{read: read}}
		s.catalog.Input(source, timeOf(slices.Concat(key, value), opts))
	})
}
