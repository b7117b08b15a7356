package rowformat

import (
	"fmt"
	"reflect"
	"time"

	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A record is a struct for the encoders of Parquet and Avro. It has a pointer for each column.
type record struct {
	reflect.Type
	columns []column
}

func recordOf(t *connector.Table, tag func(c *column) string) record {
	type UUID [16]byte // package parquet knows it by its name
	zeros := map[row.Kind]any{
		row.Bool: false, row.Int2: int16(0), row.Int4: int32(0), row.Int8: int64(0), row.Float4: float32(0),
		row.Float8: 0.0, row.Date: time.Time{}, row.Timestamp: time.Time{}, row.Timestamptz: time.Time{},
		row.Bytea: []byte{}, row.UUID: UUID{},
	}
	r := record{columns: columnsOf(t)}
	var fields []reflect.StructField
	for i, c := range r.columns {
		zero, ok := zeros[c.Type.Scalar().Kind]
		if !ok { // all other types are written as text
			zero = ""
		}
		of := reflect.PointerTo(reflect.TypeOf(zero))
		if c.Type.Kind == row.Array {
			of = reflect.PointerTo(reflect.SliceOf(of))
		}
		fields = append(fields, reflect.StructField{
			Name: fmt.Sprint("C", i), Type: of, Tag: reflect.StructTag(tag(&c)),
		})
	}
	r.Type = reflect.StructOf(fields)
	return r
}

// isDecimal reports whether t is a numeric that the decimals of most programs can hold. Others are written as text.
func isDecimal(t row.Type) bool {
	return t.Kind == row.Numeric && t.Scale >= 0 && max(1, int32(t.Scale)) <= t.Precision && t.Precision <= 38
}

// set sets the fields of a struct to a row. It uses the memory that they point to.
func (r record) set(to reflect.Value, from row.Row) error {
	for i := range r.columns {
		var v row.Value
		v, from = from.Next()
		if err := setPointer(to.Field(i), v, r.columns[i].Type.Scalar()); err != nil {
			return r.columns[i].blame(err)
		}
	}
	return nil
}

func setPointer(p reflect.Value, v row.Value, scalar row.Type) (err error) {
	if v.IsNull() {
		p.SetZero()
		return nil
	} else if p.IsNil() {
		p.Set(reflect.New(p.Type().Elem()))
	}
	switch to := p.Elem(); {
	case v.Kind == row.Array:
		elements := row.Row(v.S).Values()
		to.Set(reflect.MakeSlice(to.Type(), len(elements), len(elements)))
		for i := 0; i < len(elements) && err == nil; i++ {
			err = setPointer(to.Index(i), elements[i], scalar)
		}
	case v.Kind.IsTime() && v.Infinity() != 0, isDecimal(scalar) && v.IsSpecial():
		return fmt.Errorf("the format has no %v %s; replace it with nullif, or cast it to text", v.Kind, v.Literal())
	case v.Kind.IsTime():
		*p.Interface().(*time.Time) = v.Time(time.UTC)
	case v.Kind == row.Bool:
		to.SetBool(v.IsTrue())
	case v.Kind.IsInt():
		to.SetInt(v.N)
	case v.Kind.IsFloat():
		to.SetFloat(v.Float())
	case v.Kind == row.Bytea:
		to.SetBytes([]byte(v.S))
	case v.Kind == row.UUID:
		copy(to.Bytes(), v.S)
	default:
		to.SetString(row.Format(v, nil))
	}
	return err
}
