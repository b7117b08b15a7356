package postgres

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"
	"unsafe"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/decode"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// A binding connects the fields of a followed table with the columns that it has now.
type binding struct {
	*followed
	index    int // in source.tables
	table    *catalog.Table
	key, row []boundColumn
	progress *position.Table
	load     load

	counts  bool                     // the result of isCounted
	origins map[int16]catalog.Origin // of the columns, if it counts

	free  unsafe.Pointer // the last change that was handed out
	nFree int            // changes behind it in the same allocation
}

type boundColumn struct {
	schema.Column
	field  schema.Field
	decode decode.Func
}

// bindAll binds all tables of a source, or only those of some earlier bindings. Its error has the problems of all of
// them.
func (s *source) bindAll(
	ctx context.Context, conn *pgx.Conn, server *catalog.Server, only ...*binding,
) ([]*binding, error) {
	var all []*binding
	var problems error
	for i, t := range s.tables {
		if len(only) > 0 && !slices.ContainsFunc(only, func(b *binding) bool { return b.index == i }) {
			continue
		}
		b, err := t.bind(ctx, conn, server)
		if operator.IsPermanent(err) {
			problems = errors.Join(problems, err)
			continue
		}
		if err != nil {
			return nil, err
		}
		b.index, all = i, append(all, b)
	}
	return all, problems
}

func (t *followed) bind(ctx context.Context, conn *pgx.Conn, server *catalog.Server) (*binding, error) {
	table, err := catalog.DescribeTable(ctx, conn, t.name)
	if err != nil {
		return nil, err
	}
	columns, err := table.Match(t.rowFields)
	if err != nil {
		return nil, err
	}
	hasEventKey := t.isEvents && !t.skipsSnapshot
	needs := catalog.Needs{
		Columns: columns, Snapshot: !t.skipsSnapshot, Key: len(t.keyFields) > 0 || hasEventKey,
		OldRows: t.isBag, IsScript: t.rowFields[0].Dynamic != nil,
	}
	if err := server.Check(table, needs); err != nil {
		return nil, err
	}

	b := &binding{followed: t, table: table, counts: t.isCounted()}
	if b.counts {
		if b.origins, err = catalog.DescribeOrigins(ctx, conn, table); err != nil {
			return nil, err
		}
	}
	if hasEventKey {
		b.key = bindTexts(table.Key)
	}
	if b.row, err = bindColumns(t.rowFields, columns); err == nil && len(t.keyFields) > 0 {
		var fields []schema.Field
		if fields, err = t.fieldsOfKey(table.Key); err == nil {
			b.key, err = bindColumns(fields, table.Key)
		}
	}
	if err != nil {
		return nil, operator.Permanent(fmt.Errorf("table %s: %w", table.SQL, err))
	}
	return b, nil
}

// admit returns the reasons why the flow should not begin to follow some tables, which it has not read so far.
func admit(added []*binding) (problems error) {
	for _, b := range added {
		var whole []schema.Column
		if b.keepsRows && !b.hasFixedKeys && !b.keysChange && !b.isBag {
			whole = b.columns()
		}
		problems = errors.Join(problems, b.table.Admit(whole))
	}
	return problems
}

func bindColumns(fields []schema.Field, columns []schema.Column) (bound []boundColumn, err error) {
	for i, f := range fields {
		set, failed := decode.New(f, columns[i])
		bound, err = append(bound, boundColumn{columns[i], f, set}), errors.Join(err, failed)
	}
	return bound, err
}

// bindTexts binds columns that have no fields, and of which the source needs only the text.
func bindTexts(columns []schema.Column) (bound []boundColumn) {
	for _, c := range columns {
		bound = append(bound, boundColumn{
			Column: c, field: schema.Field{Type: reflect.TypeFor[string]()},
			decode: func([]byte, unsafe.Pointer) error { return nil },
		})
	}
	return bound
}

func tablesOf(all []*binding) (tables []*catalog.Table) {
	for _, b := range all {
		tables = append(tables, b.table)
	}
	return tables
}

// columns returns those of the key, and then those of the row.
func (b *binding) columns() (all []schema.Column) {
	for _, c := range slices.Concat(b.key, b.row) {
		all = append(all, c.Column)
	}
	return all
}

func isInteger(c schema.Column) bool {
	return c.Base == pgtype.Int2OID || c.Base == pgtype.Int4OID || c.Base == pgtype.Int8OID
}

// shape returns what the rows of the flow depend on.
func (b *binding) shape(p *catalog.Publication) position.Shape {
	s := position.Shape{
		OID: b.table.OID, Member: p.Members[b.table.OID].Entry, Files: map[uint32]uint32{}, IsKept: b.keepsRows,
		Toasts: map[uint32]uint32{}, Links: map[uint32]int64{}, Listed: p.Members[b.table.OID].Columns,
	}
	for _, l := range b.table.Leaves {
		s.Files[l.OID] = l.File
		if l.IsNative {
			s.Natives = append(s.Natives, l.OID)
		}
		if l.IsLeaving {
			s.Leaving = append(s.Leaving, l.OID)
		}
		if l.Link != 0 {
			s.Links[l.OID] = l.Link
		}
		if l.Toast != 0 {
			s.Toasts[l.OID] = l.Toast
		}
	}
	for _, c := range b.table.Columns {
		s.Names = append(s.Names, c.Name)
	}
	describe := func(columns []boundColumn) (all []position.Column) {
		for _, c := range columns {
			d := b.table.Details[c.Number]
			all = append(all, position.Column{
				Name: c.Name, Number: c.Number, Type: c.Type, Version: d.Version,
				Field: c.field.Name + " " + schemaOf(c.field), IsInteger: isInteger(c.Column),
				Labels: d.Labels, Stored: c.field.Stored, Form: c.form(d), Default: d.Default,
				Attributes: d.Attributes,
			})
		}
		return all
	}
	s.Key, s.Columns = describe(b.key), describe(b.row)
	return s
}

// form is the same for the types of a column that give its field the same value for the same stored one.
func (c boundColumn) form(d catalog.Detail) uint32 {
	isTime := c.field.Type == reflect.TypeFor[time.Time]() || c.field.Type == reflect.TypeFor[*time.Time]()
	switch {
	case d.IsText:
		return pgtype.TextOID
	case isTime && c.Base == pgtype.TimestamptzOID: // without a zone it is read as UTC
		return pgtype.TimestampOID
	}
	return position.FormOf(c.Base)
}

// schemaOf describes a field as the state of a flow does. Stored rows stay valid if it becomes a pointer.
func schemaOf(f schema.Field) string {
	if f.Dynamic != nil {
		return f.Dynamic.Type
	}
	t := f.Type
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if c, err := codec.OfType(t); err == nil {
		return c.Schema().String()
	}
	return t.String()
}

// chunkBytes is the size of the allocations for changes.
const chunkBytes = 8 << 10

// newChange returns a zero change.
func (b *binding) newChange() unsafe.Pointer {
	if b.nFree > 0 {
		b.free, b.nFree = unsafe.Add(b.free, b.change.Size()), b.nFree-1
		return b.free
	}
	n := max(1, chunkBytes/int(b.change.Size()))
	b.free, b.nFree = reflect.MakeSlice(reflect.SliceOf(b.change), n, n).UnsafePointer(), n-1
	return b.free
}

// decodeAll sets the fields of the struct at to from the text of their columns.
func decodeAll(columns []boundColumn, values [][]byte, to unsafe.Pointer) error {
	for i := range columns {
		if err := columns[i].decode(values[i], to); err != nil {
			return err
		}
	}
	return nil
}
