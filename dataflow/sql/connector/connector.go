// Package connector (engine only; do not import) is the interface between a script and the services that its tables are
// in. The program flyball-sql implements it. It may change between releases; a Go flow passes streams to package sql
// instead.
package connector

import (
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A Row has a value for each column of a table, of the column's type or NULL.
type Row = row.Row

// A Connector adds the steps that read and write tables to one graph. Their names are [Table.Step], or begin with that
// and a slash.
type Connector interface {
	// Read adds a source.
	Read(g *dataflow.Graph, t *Table) (Source, error)
	// Append adds a sink that appends rows. The options are for its step.
	Append(rows dataflow.Stream[Row], t *Table, opts ...dataflow.Option) error
	// Upsert adds a sink that has one row for each key. A key has at most one update in each checkpoint.
	Upsert(rows dataflow.Table[Row, Row], t *Table, opts ...dataflow.Option) error
}

// A Keeper is a connector whose sinks get the key of their query if they declare none.
type Keeper interface {
	// HasBags reports whether its tables can update without any key; see [Table.IsBag] and [Source.Bag].
	HasBags() bool
}

// HasBags reports whether c is a [Keeper] with bags.
func HasBags(c Connector) bool {
	k, ok := c.(Keeper)
	return ok && k.HasBags()
}

// A Source has the input of a table, in one of its fields.
type Source struct {
	// Rows are appended to the table. If that has a key, each replaces the row with its key.
	Rows *dataflow.Stream[Row]
	// Table has all rows of a table with a key. Its keys come from [Table.KeyOf].
	Table *dataflow.Table[Row, Row]
	// Bag has the number of copies of each row of a table that updates without a key. No column is left out as unused.
	Bag *dataflow.Table[Row, int64]
}

// A Table is a table of a script.
type Table struct {
	Name    string
	Schema  string // as written, or ""; unless it is public, Name begins with it and a dot
	Step    string
	Columns []Column
	Key     []int // the columns of the primary key
	// IsKeyDerived says that Key or IsBag follows from the query of a sink.
	IsKeyDerived bool
	// IsBag says that the rows of a sink update without a key. Its input then has each distinct row once, followed by
	// the number of its copies as a bigint.
	IsBag bool
	// Identity tells a sink which row has changed into which, if its derived key does not. It may be nil.
	Identity *dynamic.Identity
	// Options has the options of WITH. An unread option is an error.
	Options *Options
	// Zone is the time zone of the script.
	Zone *time.Location
	// Uses returns the script's operations on a column of one of its sources.
	Uses func(table, column string) []dynamic.Use
	// Drops says that input which cannot be read, and output which the service refuses, are counted and dropped.
	Drops bool
	// Changes is "weights" or "debezium" if the rows of a sink describe changes. Columns then ends with the bigint
	// weight, or is before and after, which are jsonb, and op.
	Changes string
	// Changed has the columns and the key of the rows that these changes are about.
	Changed *Table

	// The other fields are for sources; see [ReadOptions].

	// EventTime, if not nil, returns the event time of a row, or the zero time. Any goroutine may call it.
	EventTime                func(Row) time.Time
	Disorder, Idle, MaxAhead time.Duration
	Advance                  *time.Duration
	Preload                  bool
	// Stored has the options for the step that stores the rows of a table with a key.
	Stored []dataflow.Option
}

// A Column is a column of a [Table].
type Column struct {
	Name    string
	Type    row.Type
	NotNull bool
	// IsEventTime says that the column has the event time of a source. It is then NotNull, whatever the script declares.
	IsEventTime bool
	// IsUnused says that no query reads the column, so a source may give NULL for it.
	IsUnused bool
	// Inference is nil unless this process has inferred the type.
	Inference *Inference
}

// KeyOf returns the key of a row.
func (t *Table) KeyOf(r Row) Row { return Row(t.AppendKey(make([]byte, 0, 64), r)) }

// AppendKey appends the key of a row.
func (t *Table) AppendKey(b []byte, r Row) []byte {
	for _, i := range t.Key {
		b = row.Append(b, row.Canonical(r.At(i)))
	}
	return b
}

// AllowDuplicates makes the script at least once, for a sink that shows rows before their commit. Its state and its
// other sinks stay exact.
func AllowDuplicates(g *dataflow.Graph) { process.BuilderOf(g).AllowDuplicates() }

// ReadOptions returns the options of a table's source, each of whose records has a row.
func ReadOptions[T any](t *Table, rowOf func(T) Row) []dataflow.ReadOption[T] {
	opts := RedeliveryOptions(t, rowOf)
	if t.EventTime != nil && t.Key == nil { // a table with a key would miss a late change for ever
		opts = append(opts, dataflow.MaxBehind[T](t.Disorder, nil))
	}
	return opts
}

// RedeliveryOptions is [ReadOptions] for a source that delivers again. Its order depends on failures, so it sets no row
// aside for being out of order. Only the steps that wait for the watermark find rows late.
func RedeliveryOptions[T any](t *Table, rowOf func(T) Row) (opts []dataflow.ReadOption[T]) {
	if t.Drops {
		opts = append(opts, dataflow.OnError[T](dataflow.Drop))
	}
	if t.Preload {
		opts = append(opts, dataflow.Preload[T]())
	}
	if t.EventTime == nil {
		return opts
	}
	opts = append(opts, dataflow.EventTime(func(v T) time.Time { return t.EventTime(rowOf(v)) }, t.Disorder))
	if t.Idle > 0 {
		opts = append(opts, dataflow.Idle[T](t.Idle))
	}
	if t.MaxAhead > 0 {
		opts = append(opts, dataflow.MaxAhead[T](t.MaxAhead))
	}
	if t.Advance != nil {
		opts = append(opts, dataflow.Advance[T](*t.Advance))
	}
	return opts
}
