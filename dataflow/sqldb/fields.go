package sqldb

import (
	"cmp"
	"database/sql/driver"
	"encoding"
	"errors"
	"fmt"
	"math/big"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/fields"
)

// A field is the part of a key or a row that stands for a column.
type field struct {
	name     string // empty for a whole value, whose column the table decides
	isExact  bool   // name is the column's own
	path     string // for errors
	dataType        // of a new column
	isNull   bool   // it may be NULL
	get      func(record unsafe.Pointer) (reflect.Value, error)

	hasRounded *atomic.Bool // its column has rounded a value, and the log says so
}

var (
	timeType      = reflect.TypeFor[time.Time]()
	valuer        = reflect.TypeFor[driver.Valuer]()
	textMarshaler = reflect.TypeFor[encoding.TextMarshaler]()
)

// isValue reports whether a type takes one column, and is not a struct with a field for each.
func isValue(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return t.Kind() != reflect.Struct || p.Implements(valuer) || p.Implements(textMarshaler)
}

// fieldsOf returns the fields of a struct, or one for a value.
func fieldsOf(t reflect.Type) (all []field, _ error) {
	if isValue(t) {
		return []field{fieldAt(t, 0, "the value of type "+t.String())}, nil
	}
	for _, f := range fields.OfRow(t) {
		switch path := "field " + strings.TrimPrefix(t.Name()+"."+f.Path, "."); {
		case f.Err != nil:
			return nil, fmt.Errorf("%s: %w", path, f.Err)
		case f.IsEmbeddedPointer():
			return nil, fmt.Errorf("%s is an embedded pointer; embed the struct itself", path)
		case f.IsExported() || f.Spec != "":
			named := fieldAt(f.Type, f.Offset, path)
			named.name, named.isExact = cmp.Or(f.Spec, f.Name), f.Spec != ""
			all = append(all, named)
		}
	}
	return all, nil
}

// keyFieldsOf is fieldsOf for a key, and the column that the user has named for it.
func keyFieldsOf(t reflect.Type, column string) ([]field, error) {
	all, err := fieldsOf(t)
	switch {
	case err != nil:
	case hasTime(t):
		err = errors.New("the key has a time.Time, for which == compares locations; use sqldb.KeyTime")
	case isValue(t):
		all[0].name, all[0].isExact, all[0].path = column, true, "the key"
	case column != "":
		err = fmt.Errorf("the fields of %v name the columns of the key; leave Key empty", t)
	case len(all) < t.NumField() || len(all) == 0:
		err = fmt.Errorf("each field of the key %v needs a column, or different keys would share a row", t)
	}
	return all, err
}

// hasTime reports whether a type is a time, or has one in a field.
func hasTime(t reflect.Type) bool {
	if t.Kind() != reflect.Struct || t == timeType {
		return t == timeType
	}
	return slices.ContainsFunc(slices.Collect(t.Fields()), func(f reflect.StructField) bool { return hasTime(f.Type) })
}

func fieldAt(t reflect.Type, offset uintptr, path string) field {
	f := field{path: path, hasRounded: new(atomic.Bool)}
	f.get = func(record unsafe.Pointer) (reflect.Value, error) {
		return reflect.NewAt(t, unsafe.Add(record, offset)).Elem(), nil
	}
	f.dataType, f.isNull = dataTypeOf(t)
	return f
}

// microseconds is the number of digits of a second in a time whose type does not declare them.
const microseconds = 6

// dataTypeOf returns the type of column that suits a type, and whether that has a value for NULL.
func dataTypeOf(t reflect.Type) (_ dataType, isNull bool) {
	switch zero, p := reflect.Zero(t), reflect.PointerTo(t); {
	case t.Kind() == reflect.Pointer:
		element, _ := dataTypeOf(t.Elem())
		return element, true
	case fields.IsNull(t):
		element, _ := dataTypeOf(t.Field(0).Type)
		return element, true
	case t == timeType, t == reflect.TypeFor[KeyTime]():
		return dataType{kind: instant, size: microseconds}, false
	case p.Implements(valuer), p.Implements(textMarshaler), t.Kind() == reflect.String:
		return encodedTypeOf(t), t.Kind() != reflect.String
	case t.Kind() == reflect.Bool:
		return dataType{kind: boolean}, false
	case t.Kind() == reflect.Int: // the table must not depend on the platform
		return dataType{kind: integer, size: 8}, false
	case t.Kind() == reflect.Uint:
		return dataType{kind: unsigned, size: 8}, false
	case zero.CanInt():
		return dataType{kind: integer, size: int(t.Size())}, false
	case zero.CanUint():
		return dataType{kind: unsigned, size: int(t.Size())}, false
	case zero.CanFloat():
		return dataType{kind: float, size: int(t.Size())}, false
	case isBytes(t) && t.Kind() == reflect.Array:
		return dataType{kind: blob, size: t.Len()}, false
	case isBytes(t):
		return dataType{kind: blob}, true
	}
	return dataType{kind: document}, true
}

// encodedTypeOf is dataTypeOf for a string, a Valuer or a TextMarshaler. The zero value of a Valuer shows the type of
// its values. A text is a decimal if its type has a method Float64, as in the common decimal libraries.
func encodedTypeOf(t reflect.Type) dataType {
	switch value := zeroValueOf(t); value.(type) {
	case bool, int64, float64, time.Time:
		sample, _ := dataTypeOf(reflect.TypeOf(value))
		return sample
	}
	_, isNumber := reflect.PointerTo(t).MethodByName("Float64")
	if isNumber && t != reflect.TypeFor[big.Rat]() { // that is written as 1/3
		return dataType{kind: decimal}
	}
	return dataType{kind: text}
}

// zeroValueOf returns the result of the method Value on a type's zero value, or nil.
func zeroValueOf(t reflect.Type) (value driver.Value) {
	defer func() { _ = recover() }() // the zero value need not be valid
	if v, ok := reflect.New(t).Interface().(driver.Valuer); ok {
		value, _ = v.Value()
	}
	return value
}

func isBytes(t reflect.Type) bool {
	return (t.Kind() == reflect.Slice || t.Kind() == reflect.Array) && t.Elem().Kind() == reflect.Uint8
}

// matches reports whether the field stands for a column. Neither database minds the case of a column's name.
func (f field) matches(c column) bool {
	if f.isExact {
		return strings.EqualFold(f.name, c.name)
	}
	return strings.EqualFold(strings.ReplaceAll(f.name, "_", ""), strings.ReplaceAll(c.name, "_", ""))
}

// wordEnd matches the place between two words of a Go name, with the letters around it.
var wordEnd = regexp.MustCompile(`([a-z0-9])([A-Z])|([A-Z])([A-Z][a-z])`)

// columnName returns the name for a new column.
func (f field) columnName() string {
	if f.isExact {
		return cmp.Or(f.name, "id")
	}
	return cmp.Or(strings.ToLower(wordEnd.ReplaceAllString(f.name, "$1${3}_$2$4")), "value")
}
