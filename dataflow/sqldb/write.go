package sqldb

import (
	"errors"
	"fmt"
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/fields"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/outbox"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Write appends a row to a table for each record, exactly once. T is a struct with a field for each column that it
// sets, or the value of the only column that has no default.
//
// All sinks of a flow with the same [Database] commit in one transaction. They record it in the table flyball_ledger,
// which they create. While the database is unavailable or locked, the flow waits.
//
// A record that the table does not take goes to the policy of [dataflow.OnRefused].
func Write[T any](s dataflow.Stream[T], name string, to Target, opts ...dataflow.Option) {
	d := newTypedSink(s.Graph(), name, to, nil, reflect.TypeFor[T]())
	dataflow.Write(s, name, outbox.Sink(d, func(dst []byte, row *T) ([]byte, error) {
		return d.encoder.append(dst, nil, unsafe.Pointer(row))
	}), opts...)
}

// WriteTable keeps a table of the database equal to t, by upserts and deletes. It has the guarantees of [Write].
// During a load or a fill the table keeps its rows, and then gets the result in one transaction; see
// [dataflow.EarlyResults].
//
// The sink is filled with all rows of t when it is added to a flow. It is filled again when t is rebuilt, when it gets
// another table or more columns, and when its table is emptied, recreated or restored. Unless the table is empty,
// that needs a choice in [Target.Others].
//
// K is the value of one column, or a struct with a field for each. These columns need a unique index. V is a struct
// with a field for each column that it sets, or the value of the only other column that has no default. If V has a
// field for a column of the key, the two must be equal.
//
// A change touches only the row with exactly its key. If the index takes that for the key of another row, as one that
// ignores case does, the change is refused.
func WriteTable[K comparable, V any](t dataflow.Table[K, V], name string, to Target, opts ...dataflow.Option) {
	updates := dataflow.Publish(t, name)
	d := newTypedSink(updates.Graph(), name, to, reflect.TypeFor[K](), reflect.TypeFor[V]())
	dataflow.Write(updates, name, outbox.Sink(d, func(dst []byte, u *dataflow.Update[K, V]) ([]byte, error) {
		if u.Kind == dataflow.Deleted {
			return d.encoder.append(dst, unsafe.Pointer(&u.Key), nil)
		}
		return d.encoder.append(dst, unsafe.Pointer(&u.Key), unsafe.Pointer(&u.After))
	}), ofTable(updates.Graph(), updates, opts)...)
}

// newTypedSink is newSink for Go types. Key is nil for a sink that appends.
//
//go:noinline
func newTypedSink(g *dataflow.Graph, name string, to Target, key, row reflect.Type) *sink {
	var keyFields []field
	var keyErr error
	if key != nil {
		keyFields, keyErr = keyFieldsOf(key, to.Key)
	}
	rowFields, err := fieldsOf(row)
	if err == nil && len(rowFields) == 0 && (key == nil || row.NumField() > 0) {
		err = fmt.Errorf("%v has no exported fields for columns", row)
	}
	if err := errors.Join(keyErr, err); err != nil {
		g.Fail(name, err)
	}
	for _, text := range fields.OmittedFromRow(key, row) {
		g.Warn(name, text)
	}
	return newSink(g, name, to, keyFields, rowFields)
}

// newSink records the mistakes that show without the database.
func newSink(g *dataflow.Graph, name string, to Target, key, row []field) *sink {
	err := to.Database.check()
	switch {
	case to.Table == "":
		err = errors.Join(err, errors.New("the name of the table is empty"))
	case key == nil && (to.Key != "" || to.Others != 0):
		err = errors.Join(err, errors.New("the target has Key or Others, but Write only appends; see WriteTable"))
	case to.Others < 0 || to.Others > KeepOthers:
		err = errors.Join(err, fmt.Errorf("the target has Others %d; want DeleteOthers or KeepOthers", to.Others))
	}
	if err != nil {
		g.Fail(name, err)
	}
	return &sink{target: to, key: key, row: row}
}

// ofTable adds an option that has a step filled, and gives it the parallelism of its input, so that no record changes
// its subtask.
//
//go:noinline
func ofTable(g *dataflow.Graph, input any, opts []dataflow.Option) []dataflow.Option {
	return append(opts[:len(opts):len(opts)], func(s *plan.Step) {
		parallelism := process.BuilderOf(g).Parallelism(input)
		if s.Parallelism != 0 && s.Parallelism != parallelism {
			g.Fail(s.Name, errors.New("option Parallelism would mix up the updates of a key; give it to the step "+
				"that makes the table"))
		}
		s.Parallelism, s.NeedsRows = parallelism, true
	})
}
