package postgres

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
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/encode"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// A Target is a table that a flow writes to. It must exist.
type Target struct {
	Database Database
	// Table is the name as in SQL.
	Table string
	// Key is the column for the keys of [WriteTable], unless they are structs. The default is that of the primary key.
	Key string
	// Others says what [WriteTable] does with rows that the flow's table lacks, when it writes all rows. The default
	// keeps them the first time, and refuses to write all rows a second time unless the table is empty.
	Others OtherRows
}

// OtherRows is a choice for [Target.Others].
type OtherRows int

// The choices.
const (
	// DeleteOthers deletes the rows, at the first start of the flow and after each fill. It is for a table to which
	// only the sink adds rows.
	DeleteOthers OtherRows = iota + 1
	// KeepOthers keeps them, also those that the sink has written and that the flow's table has lost meanwhile.
	KeepOthers
)

// Write appends a row to a table for each record, exactly once. T is a struct with a field for each column that it
// sets, or the value of the only column that has no default.
//
// Rows become visible at each commit of the flow. All sinks of a flow with the same [Database] write a commit in one
// transaction. They record it in the table flyball_ledger, which they create next to their target.
// While the server is unavailable, the flow waits.
//
// A record that the table does not take goes to the policy of [dataflow.OnRefused].
func Write[T any](s dataflow.Stream[T], name string, to Target, opts ...dataflow.Option) {
	d := newSink(s.Graph(), name, to, nil, reflect.TypeFor[T]())
	dataflow.Write(s, name, outbox.Sink(d, func(dst []byte, row *T) ([]byte, error) {
		return d.encoder.AppendRow(dst, unsafe.Pointer(row))
	}), opts...)
}

// WriteTable keeps a table of the database equal to t, by upserts and deletes. It has the guarantees of [Write].
// During a load or a fill the table keeps its rows, and then gets the difference in one transaction; see
// [dataflow.EarlyResults].
//
// The sink is filled with all rows of t when it is added to a flow. It is filled again when t is rebuilt, when it gets
// another table or more columns, and when its table is truncated, recreated or restored.
// Unless the table is empty, that needs a choice in [Target.Others].
//
// K is the value of one column, or a struct with a field for each. These columns need a unique index. V is a struct
// with a field for each column that it sets, or the value of the only other column that has no default. If V has a
// field for a column of the key, the two must be equal.
//
// The sink has the parallelism of the step that makes t, which keeps the updates of a key in order.
func WriteTable[K comparable, V any](t dataflow.Table[K, V], name string, to Target, opts ...dataflow.Option) {
	updates := dataflow.Publish(t, name)
	d := newSink(updates.Graph(), name, to, reflect.TypeFor[K](), reflect.TypeFor[V]())
	dataflow.Write(updates, name, outbox.Sink(d, func(dst []byte, u *dataflow.Update[K, V]) ([]byte, error) {
		if u.Kind == dataflow.Deleted {
			return d.encoder.AppendChange(dst, unsafe.Pointer(&u.Key), nil)
		}
		return d.encoder.AppendChange(dst, unsafe.Pointer(&u.Key), unsafe.Pointer(&u.After))
	}), ofTable(updates.Graph(), updates, opts)...)
}

// newSink records the mistakes that show without the database. Key is nil for a sink that appends.
//
//go:noinline
func newSink(g *dataflow.Graph, name string, to Target, key, row reflect.Type) *sink {
	s := &sink{target: to, steps: process.BuilderOf(g).Steps, row: row}
	err := checkTableName(to.Database, to.Table)
	switch {
	case key != nil:
		var keyErr error
		s.key, keyErr = keyOf(key, to.Key)
		err = errors.Join(err, keyErr)
	case to.Key != "" || to.Others != 0:
		err = errors.Join(err, errors.New("the target has Key or Others, but Write only appends; see WriteTable"))
	}
	if to.Others < 0 || to.Others > KeepOthers {
		err = errors.Join(err, fmt.Errorf("the target has Others %d; want DeleteOthers or KeepOthers", to.Others))
	}
	if !encode.IsValue(row) && (key == nil || row.NumField() > 0) {
		_, rowErr := schema.Fields(row)
		err = errors.Join(err, rowErr)
	}
	if err != nil {
		g.Fail(name, err)
	}
	warnOfOmitted(g, name, key, row)
	return s
}

// warnOfOmitted warns of embedded values in a key or a row that have no column.
func warnOfOmitted(g *dataflow.Graph, name string, key, row reflect.Type) {
	for _, text := range fields.OmittedFromRow(key, row) {
		g.Warn(name, text)
	}
}

func checkTableName(db Database, table string) error {
	if table == "" {
		return errors.New("the name of the table is empty")
	}
	return db.checkURL()
}

// keyOf describes a type of keys, and the column that the user has named for it.
func keyOf(t reflect.Type, column string) (*schema.Key, error) {
	key := &schema.Key{Type: t, IsValue: encode.IsValue(t), Column: column}
	if key.IsValue {
		return key, nil
	}
	if column != "" {
		return key, fmt.Errorf("the fields of %v name the columns of the key; leave Key empty", t)
	}
	_, err := schema.Fields(t)
	return key, err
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
