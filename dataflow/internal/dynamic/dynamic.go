// Package dynamic describes records whose columns are known only at run time. It is the interface between SQL and the
// connectors, whose modules do not import each other.
package dynamic

import (
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A Table describes rows for a service that has a text for each value. A row is a string, and the concatenation of a
// cell for each column. Several goroutines may call the functions.
type Table struct {
	Columns []Column
	Key     []int // indexes of columns
	// Split returns the cells of a row.
	Split func(row string) []string
	// KeyOf returns the key whose cells are given.
	KeyOf func(cells []string) string
	// Unchanged is the cell for a value that a change leaves out. Complete replaces it by that of the stored row.
	Unchanged string
	Complete  func(row, stored string) string
	// AdjustRows is the option of the step that stores the rows.
	AdjustRows func(*plan.Step)

	// IsBag says that a sink has no key, and that each distinct row is followed by the number of its copies. Copies
	// returns that number, or 0 for "".
	IsBag  bool
	Copies func(row string) int64
	// IsKeyDerived says that the key of a sink, or its lack, follows from the query.
	IsKeyDerived bool
	// Identity is for a bag, and for a derived key that changes while its row stays. Otherwise it is nil.
	Identity *Identity
	// CreatesTable and CreatesIndex allow a sink to create a missing table or index.
	CreatesTable, CreatesIndex bool
	// Ledger is the schema of a sink's ledger as SQL, or "" for that of its table.
	Ledger string
	// Yields says that a sink's commits give way to other clients of its database.
	Yields bool
	// KeysChange says that a source reads the table again if the change of a key leaves out a value.
	KeysChange bool
}

// An Identity helps a sink to recognize a row that has changed, so that it can update it. Checkpoints store it as JSON.
type Identity struct {
	// Fixed has the indexes of the columns that stay as long as their row does, unless they become or cease to be NULL.
	Fixed []int
	// IsComplete says that rows which agree in these columns are the same row.
	IsComplete bool
	// Measures has the indexes of the columns that come from aggregates and window functions. They change most often.
	Measures []int
}

// HasNullableKey reports whether the key of a sink may have a NULL.
func (t *Table) HasNullableKey() bool {
	return t.IsKeyDerived || slices.ContainsFunc(t.Key, func(i int) bool { return !t.Columns[i].NotNull })
}

// A Column is a column of a [Table].
type Column struct {
	Name, Type string
	TypeSQL    string // as PostgreSQL takes it
	NotNull    bool
	// Parse returns the cell of a text, which is nil for NULL. Its errors name the column.
	Parse func(text []byte) (cell string, err error)
	// Append appends the text of a cell, or returns false for NULL.
	Append func(dst []byte, cell string) ([]byte, bool)
	// Uses returns the operations of queries on the column of a source. Zone is their time zone.
	Uses func() []Use
	Zone *time.Location
	// Declared describes the type of the column or its elements, unless that is built in.
	Declared *Declared
}

// A Declared is a type of CREATE TYPE: an enum, or one whose values are carried as text.
type Declared struct {
	Name   string // without the schema
	IsEnum bool
	Labels []string
}

// Index returns the index of a name, or else that of the only one which differs from it in case, or else -1.
func Index(names []string, name string) int {
	if i := slices.Index(names, name); i >= 0 {
		return i
	}
	isLike := func(other string) bool { return strings.EqualFold(other, name) }
	if i := slices.IndexFunc(names, isLike); !slices.ContainsFunc(names[i+1:], isLike) {
		return i
	}
	return -1
}

// A Clock is a date or a time without a zone. It is given in UTC.
type Clock struct {
	Time   time.Time
	IsDate bool
}
