package rowformat

import (
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/gotype"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// Parquet returns the format of a table's files, given a result of parquet.Format with the options.
func Parquet(t *connector.Table, base format.File[connector.Row], isSource bool) format.File[connector.Row] {
	r := recordOf(t, parquetTag)
	if isSource {
		r.columns = textColumnsOf(t)
	}
	var used []string
	for _, c := range r.columns {
		if !c.IsUnused {
			used = append(used, c.Name)
		}
	}
	f := container.Handle(base).Format().Dynamic(r.Type, used)
	newBuffer, open := f.NewBuffer, f.Open
	f.NewBuffer = func() container.Buffer { return &parquetBuffer{newBuffer(), r, reflect.New(r.Type)} }
	f.Open = func(in *io.SectionReader, at container.Position) (container.Decoder, error) {
		d, err := open(in, at)
		if err != nil {
			return nil, err
		}
		return &parquetDecoder{Decoder: d, columns: r.columns, values: make([]any, len(used))}, nil
	}
	return format.File[row.Row](container.HandleOf(f))
}

func parquetTag(c *column) string {
	t := c.Type.Scalar()
	flags := map[row.Kind]string{row.Date: ",date", row.Timestamp: ",local"}[t.Kind]
	if isDecimal(t) {
		flags = fmt.Sprintf(",decimal(%d,%d)", t.Precision, t.Scale)
	}
	return fmt.Sprintf("parquet:%q", "'"+c.Name+"'"+flags)
}

type parquetBuffer struct {
	container.Buffer
	record  record
	scratch reflect.Value
}

func (b *parquetBuffer) Add(r unsafe.Pointer) error {
	if err := b.record.set(b.scratch.Elem(), *(*row.Row)(r)); err != nil {
		return err
	}
	return b.Buffer.Add(b.scratch.UnsafePointer())
}

type parquetDecoder struct {
	container.Decoder
	columns []column
	values  []any // of the used columns
	rows    row.Builder
}

func (d *parquetDecoder) Next(r unsafe.Pointer) (err error) {
	if err := d.Decoder.Next(unsafe.Pointer(&d.values)); err != nil {
		return err
	}
	b, values := d.rows.Begin(), d.values
	for i := 0; i < len(d.columns) && err == nil; i++ {
		var v row.Value
		if c := &d.columns[i]; !c.IsUnused {
			if v, err = c.convert(values[0], c.Type); err != nil {
				err = c.blame(err)
			} else if v.IsNull() {
				err = c.checkNull()
			}
			values = values[1:]
		}
		b = row.Append(b, v)
	}
	if err != nil {
		return container.BadRecord{Err: fmt.Errorf("row %d: %w", d.Origin().Line, err)}
	}
	*(*row.Row)(r) = d.rows.End(b)
	return nil
}

// convert converts a value of a file to a type. If it has another one, its text must fit.
func (c *column) convert(x any, t row.Type) (v row.Value, err error) {
	if list, ok := x.([]any); ok && t.Kind == row.Array {
		elements := make([]row.Value, len(list))
		for i := 0; i < len(list) && err == nil; i++ {
			elements[i], err = c.convert(list[i], t.Element())
		}
		return row.ArrayOf(elements...), err
	}
	switch v, err = c.valueOf(x); {
	case err != nil || v.IsNull():
		return v, err
	case v.Kind == t.Kind, v.Kind.IsInt() && t.Kind.IsInt() && t.Kind.Holds(v.N),
		v.Kind == row.Float4 && t.Kind == row.Float8, v.Kind == row.Text && t.Kind == row.Bytea,
		v.Kind == row.Bytea && t.Kind == row.UUID && len(v.S) == 16:
		v.Kind = t.Kind
		return row.Fit(v, t)
	case v.Kind == row.Text || v.Kind == row.Bytea: // old writers do not mark their strings
		return c.parse(v.S, t)
	case t.Kind.IsJSON():
		return row.Value{Kind: t.Kind, S: string(row.AppendJSON(nil, v, c.zone))}, nil
	case t.Kind == row.Interval && isNumeric(v.Kind):
		return v, fmt.Errorf("the file has numbers without a unit; declare the column as %v", v.Kind)
	case t.Kind.IsInt():
		return c.parse(wholeNumber(row.Format(v, c.zone)), t)
	}
	return c.parse(row.Format(v, c.zone), t)
}

// valueOf returns a value of a file with the type that it has there. Lists, maps and groups are jsonb.
func (c *column) valueOf(x any) (v row.Value, err error) {
	var members []row.Member
	add := func(key string, x any) {
		if err == nil {
			v, err = c.valueOf(x)
			members = append(members, row.Member{Key: key, Value: row.JSON(row.AppendJSON(nil, v, c.zone))})
		}
	}
	switch x := x.(type) {
	case bool:
		v = row.BoolOf(x)
	case int64:
		v = row.IntOf(x)
	case float32:
		v = row.Value{Kind: row.Float4, N: row.FloatOf(float64(x)).N}
	case float64:
		v = row.FloatOf(x)
	case json.Number:
		return row.Parse(string(x), row.Type{Kind: row.Numeric}, nil)
	case string:
		return row.Parse(x, row.Type{Kind: row.Text}, nil)
	case []byte:
		v = row.Value{Kind: row.Bytea, S: view(x)}
	case time.Time:
		return gotype.Time(x)
	case dynamic.Clock:
		v, err = gotype.Time(x.Time)
		v.Kind = row.Timestamp
		if x.IsDate {
			v = row.Value{Kind: row.Date, N: v.N / row.Day}
		}
	case time.Duration:
		v = row.IntervalOf(0, 0, x.Microseconds())
	case []any:
		for _, element := range x {
			add("", element)
		}
		v = row.JSONOf('[', members).Value()
	case map[string]any:
		for key, member := range x {
			add(key, member)
		}
		v = row.JSONOf('{', members).Value()
	}
	return v, err
}

// RowGroups is parquet.RowGroups for a source of file.ReadFormat.
func RowGroups() dataflow.ReadOption[connector.Row] {
	return container.Option[row.Row]("file", "RowGroups", container.Cut)
}
