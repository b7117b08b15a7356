package sqldb

import (
	"cmp"
	"database/sql/driver"
	"encoding"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/fields"
)

// A field is the part of a key or a row that stands for a column.
type field struct {
	name    string // empty for a whole value, whose column the table decides
	isExact bool   // name is that of the column
	path    string // for errors
	kind    kind   // of a new column
	isNull  bool   // it may be NULL
	get     func(record unsafe.Pointer) (reflect.Value, error)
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
	for _, f := range fields.Of(t, "db", func(f reflect.StructField) bool { return f.Type == timeType }) {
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
	f := field{path: path, get: func(record unsafe.Pointer) (reflect.Value, error) {
		return reflect.NewAt(t, unsafe.Add(record, offset)).Elem(), nil
	}}
	f.kind, f.isNull = kindOf(t)
	return f
}

// kindOf returns the kind of column that suits a type, and whether that has a value for NULL.
func kindOf(t reflect.Type) (_ kind, isNull bool) {
	switch zero, p := reflect.Zero(t), reflect.PointerTo(t); {
	case t.Kind() == reflect.Pointer:
		k, _ := kindOf(t.Elem())
		return k, true
	case fields.IsNull(t):
		k, _ := kindOf(t.Field(0).Type)
		return k, true
	case t == timeType, t == reflect.TypeFor[KeyTime]():
		return instant, false
	case p.Implements(valuer), p.Implements(textMarshaler), t.Kind() == reflect.String:
		return text, t.Kind() != reflect.String
	case zero.CanInt(), t.Kind() == reflect.Bool:
		return integer, false
	case zero.CanUint():
		return unsigned, false
	case zero.CanFloat():
		return float, false
	case isBytes(t):
		return blob, t.Kind() == reflect.Slice
	}
	return document, true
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
