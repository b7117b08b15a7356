package plaintext

import (
	"bytes"
	"reflect"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/fields"
)

// A nullKind says how a field represents a missing value.
type nullKind byte

const (
	notNull     nullKind = iota
	nullPointer          // it is nil
	nullStruct           // it is a type such as sql.NullInt64, with a value and the field Valid
)

// unwrapNull returns how a field of type t represents a missing value, and the type of other values.
func unwrapNull(t reflect.Type) (nullKind, reflect.Type) {
	switch {
	case t.Kind() == reflect.Pointer:
		return nullPointer, t.Elem()
	case fields.IsNull(t):
		return nullStruct, t.Field(0).Type
	}
	return notNull, t
}

// wrapSetter returns the setter of a field, given that of its value.
func (c *Column) wrapSetter(set setFunc) setFunc {
	switch c.null {
	case nullPointer:
		return func(p unsafe.Pointer, text []byte) error {
			value := reflect.New(c.value).UnsafePointer()
			err := set(value, text)
			if err == nil {
				*(*unsafe.Pointer)(p) = value
			}
			return err
		}
	case nullStruct:
		valid := c.field.Field(1).Offset
		return func(p unsafe.Pointer, text []byte) error {
			err := set(p, text)
			*(*bool)(unsafe.Add(p, valid)) = err == nil
			return err
		}
	}
	return set
}

// valueIn returns the value of the column in a record, or false if it is missing.
func (c *Column) valueIn(record reflect.Value) (reflect.Value, bool) {
	v := record.FieldByIndex(c.index)
	switch c.null {
	case nullPointer:
		return v.Elem(), !v.IsNil()
	case nullStruct:
		return v.Field(0), v.Field(1).Bool()
	}
	return v, true
}

// isNull reports whether a string is one of those that an option has given for a missing value.
func (n *notation) isNull(text []byte) bool {
	for _, null := range n.nulls {
		if null == string(text) {
			return true
		}
	}
	return false
}

// isMissing reports whether the text of a column stands for a missing value. As in PostgreSQL's COPY, a quoted string
// never does, so that every string can be written. Other types cannot be confused with a null, and some programs
// quote all columns.
func (n *notation) isMissing(c *Column, text []byte, isQuoted bool) bool {
	switch {
	case c.kind != reflect.String:
		return len(text) == 0 || len(n.nulls) > 0 && n.isNull(trimSpace(text))
	case len(n.nulls) == 0:
		return !isQuoted && len(text) == 0
	}
	return !isQuoted && n.isNull(text)
}

// pairedColumns returns the columns with two for each sql.Null type, such as price.Int64 and price.Valid, or nil if
// there is no such type. Earlier releases wrote these types like other structs, and their output stays readable.
func pairedColumns(columns []Column) (paired []Column) {
	for _, c := range columns {
		if c.null != nullStruct {
			paired = append(paired, c)
			continue
		}
		for i, kind := range []reflect.Kind{c.kind, reflect.Bool} {
			f := c.field.Field(i)
			paired = append(paired, Column{
				name: c.name + "." + f.Name, path: c.path + "." + f.Name, index: append(slices.Clip(c.index), i),
				field: f.Type, value: f.Type, kind: kind, optional: c.optional,
			})
		}
	}
	if len(paired) == len(columns) {
		return nil
	}
	return paired
}

// namesPair reports whether a header names the second of the two columns of a sql.Null type; see pairedColumns.
func namesPair(header []byte, columns []Column) bool {
	return slices.ContainsFunc(columns, func(c Column) bool {
		return c.null == nullStruct && bytes.Contains(bytes.ToLower(header), bytes.ToLower([]byte(c.name+".Valid")))
	})
}
