package apply

import (
	"bytes"
	"context"
	"fmt"
	"reflect"
	"slices"
	"unsafe"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/encode"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// A Layout describes records. Checkpoints store it as JSON.
type Layout struct {
	Table   string   // as [schema.Describe] takes it
	Columns []string // those of the key first
	// Keys is the number of columns of the key. If it is 0, records are appended. Otherwise each begins with one more
	// column, which is true for a deletion.
	Keys int
	// KeyTypes has the type in SQL that each column of the key has in the flow, or "" for a type of Go that has none.
	// Earlier releases have not stored it.
	KeyTypes []string `json:",omitempty"`

	HasNulls  bool `json:",omitempty"` // NULL is a value of the key's columns like any other
	IsDerived bool `json:",omitempty"` // the key needs no unique index
	// IsBag says that the key is the whole row. Each record ends with the numbers of its copies before and after.
	IsBag bool `json:",omitempty"`
	// Identity is that of the query, with indexes of Columns. It is nil if the key is the identity, and in the layouts
	// of earlier releases.
	Identity *dynamic.Identity `json:",omitempty"`
}

// An Encoder makes the records for a table.
type Encoder struct {
	Layout Layout

	key, row []encode.Cell
	twins    [][2]encode.Cell // fields of the key and of the row for the same column
}

// NewEncoder matches the type of rows with a table. Key is nil if rows are appended. Dynamic rows have fields in
// place of a type.
func NewEncoder(
	ctx context.Context, conn *pgx.Conn, t *schema.Table, key *schema.Key, row reflect.Type, fields ...schema.Field,
) (*Encoder, error) {
	e := &Encoder{Layout: Layout{Table: t.SQL}}
	if key != nil {
		fields, columns, err := key.Match(ctx, conn, t)
		if err != nil {
			return nil, err
		}
		if e.key, err = encode.Cells(fields, columns); err != nil {
			return nil, err
		}
	}
	cells, err := e.rowCells(t, row, fields)
	if err != nil {
		return nil, operator.Permanent(err)
	}
	for _, c := range cells {
		if i := e.keyIndex(c.Column); i >= 0 {
			e.twins = append(e.twins, [2]encode.Cell{e.key[i], c})
		} else {
			e.row = append(e.row, c)
		}
	}

	e.Layout.Keys = len(e.key)
	for _, c := range e.key {
		e.Layout.KeyTypes = append(e.Layout.KeyTypes, keyTypeOf(c.Field))
	}
	for _, c := range slices.Concat(e.key, e.row) {
		e.Layout.Columns = append(e.Layout.Columns, c.Column.Name)
	}
	return e, nil
}

// Describe completes the layout for the rows of a script that have a key or are a bag.
func (e *Encoder) Describe(t *dynamic.Table) {
	l := &e.Layout
	l.HasNulls, l.IsDerived, l.IsBag = t.HasNullableKey(), t.IsKeyDerived, t.IsBag
	if t.Identity == nil {
		return
	}
	order := slices.Clone(t.Key) // of the columns in a record
	for i := range t.Columns {
		if !slices.Contains(t.Key, i) {
			order = append(order, i)
		}
	}
	inRecord := func(columns []int) (all []int) {
		for _, i := range columns {
			all = append(all, slices.Index(order, i))
		}
		return all
	}
	id := *t.Identity
	id.Fixed, id.Measures = inRecord(id.Fixed), inRecord(id.Measures)
	l.Identity = &id
}

func (e *Encoder) keyIndex(c schema.Column) int {
	return slices.IndexFunc(e.key, func(k encode.Cell) bool { return k.Column.Number == c.Number })
}

func (e *Encoder) rowCells(t *schema.Table, row reflect.Type, fields []schema.Field) (_ []encode.Cell, err error) {
	switch {
	case fields != nil:
	case encode.IsValue(row):
		return e.valueCell(t, row)
	case row.NumField() == 0 && len(e.key) > 0:
		return nil, nil
	default:
		if fields, err = schema.Fields(row); err != nil {
			return nil, err
		}
	}
	columns, err := t.Match(fields)
	if err != nil {
		return nil, err
	}
	return encode.Cells(fields, columns)
}

// valueCell finds the column for rows that are single values: the only one besides the key, or else the only one of
// these without a default.
func (e *Encoder) valueCell(t *schema.Table, row reflect.Type) ([]encode.Cell, error) {
	columns := slices.DeleteFunc(slices.Clone(t.Columns), func(c schema.Column) bool { return e.keyIndex(c) >= 0 })
	if len(columns) > 1 {
		columns = slices.DeleteFunc(columns, func(c schema.Column) bool { return c.Default })
	}
	if len(columns) != 1 {
		return nil, fmt.Errorf("a row of type %v is one value, and table %s has the columns %s; make the row a struct "+
			"with a field for its column", row, t.SQL, schema.List(t.Columns))
	}
	return encode.Cells([]schema.Field{{Path: "the row", Type: row}}, columns)
}

// AppendRow appends the record that appends a row.
func (e *Encoder) AppendRow(dst []byte, row unsafe.Pointer) (_ []byte, err error) {
	for i := range e.row {
		if dst, err = e.row[i].AppendCopy(dst, row); err != nil {
			return dst, err
		}
		dst = append(dst, '\t')
	}
	dst[len(dst)-1] = '\n'
	return dst, nil
}

// The first column of a change.
const upsert, deletion = 'f', 't'

// AppendChange appends the record that sets the row of a key, or that deletes it if row is nil.
func (e *Encoder) AppendChange(dst []byte, key, row unsafe.Pointer) (_ []byte, err error) {
	kind := len(dst)
	dst = append(dst, upsert, '\t')
	for i := range e.key {
		c, start := &e.key[i], len(dst)
		if dst, err = c.AppendCopy(dst, key); err != nil {
			return dst, err
		}
		if string(dst[start:]) == encode.Null && (!e.Layout.HasNulls || c.Column.NotNull && !e.Layout.IsDerived) {
			return dst, fmt.Errorf("%s for column %s is NULL, which identifies no row", c.Field.Path, c.Column.SQL)
		}
		dst = append(dst, '\t')
	}
	if row != nil {
		if dst, err = e.compareTwins(dst, key, row); err != nil {
			return dst, err
		}
		return e.AppendRow(dst, row)
	}

	dst[kind] = deletion
	for range e.row {
		dst = append(dst, encode.Null+"\t"...)
	}
	dst[len(dst)-1] = '\n'
	return dst, nil
}

// AppendCopies appends the record that changes the number of copies of a row in a bag.
func (e *Encoder) AppendCopies(dst []byte, row unsafe.Pointer, before, after int64) (_ []byte, err error) {
	kind := len(dst)
	if dst, err = e.AppendChange(dst, row, nil); err != nil {
		return dst, err
	}
	if after > 0 {
		dst[kind] = upsert
	}
	return fmt.Appendf(dst[:len(dst)-1], "\t%d\t%d\n", before, after), nil
}

// compareTwins returns an error if a row has another value than its key for the same column. It uses the space behind
// dst.
func (e *Encoder) compareTwins(dst []byte, key, row unsafe.Pointer) (_ []byte, err error) {
	start := len(dst)
	for i := range e.twins {
		k, r := &e.twins[i][0], &e.twins[i][1]
		dst, _ = k.AppendCopy(dst[:start], key) // it has succeeded before
		middle := len(dst)
		if dst, err = r.AppendCopy(dst, row); err != nil {
			return dst, err
		}
		if !bytes.Equal(dst[start:middle], dst[middle:]) {
			return dst, operator.Errorf(`column %s would be %.40q by the key and %.40q by %s; name the column of `+
				`the key in the field Key, or tag the field db:"-"`,
				k.Column.SQL, operator.Private(dst[start:middle]), operator.Private(dst[middle:]), r.Field.Path)
		}
	}
	return dst[:start], nil
}
