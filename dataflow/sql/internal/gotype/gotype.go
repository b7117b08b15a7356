// Package gotype converts between Go values and SQL values.
package gotype

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/fields"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A Converter converts the values of a Go type. Several goroutines may use it.
type Converter struct {
	Type row.Type
	// Load returns the value at p.
	Load func(p unsafe.Pointer) (row.Value, error)
	// Store sets the value at p to one of Type's kind, or to NULL. It refuses values that do not fit.
	Store func(p unsafe.Pointer, v row.Value) error
}

// For returns the converter of a type. Pointers, slices, maps and the Null types of database/sql can be NULL.
//
//	integers                      the smallest type that has all their values; numeric for uint64
//	json.Number                   numeric
//	time.Time, time.Duration      timestamptz and interval, cut to microseconds
//	[]byte, [16]byte              bytea, uuid
//	structs with a text form      text
//	slices                        arrays, or jsonb if their elements are arrays or jsonb
//	structs, maps, RawMessage     jsonb
func For(t reflect.Type) (Converter, error) {
	if c, ok := scalarFor(t); ok {
		return withNull(t, c), nil
	}
	switch k := t.Kind(); {
	case k == reflect.Pointer && t.Elem().Kind() != reflect.Pointer:
		elem, err := For(t.Elem())
		return pointerTo(t.Elem(), elem), err
	case fields.IsNull(t):
		elem, err := For(t.Field(0).Type)
		return nullOf(t, elem), err
	case k == reflect.Slice && isElement(t.Elem()):
		elem, err := For(t.Elem())
		return withNull(t, sliceOf(t, elem)), err
	case k == reflect.Slice, k == reflect.Array, k == reflect.Struct, k == reflect.Map,
		k == reflect.Interface && t.NumMethod() == 0:
		return withNull(t, document(t)), nil
	}
	return Converter{}, fmt.Errorf("SQL has no type for a %v", t)
}

// isElement reports whether a slice of t is an array.
func isElement(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	} else if fields.IsNull(t) {
		t = t.Field(0).Type
	}
	_, ok := scalarFor(t)
	return ok
}

// withNull adds the handling of NULL to a converter.
func withNull(t reflect.Type, c Converter) Converter {
	load, store := c.Load, c.Store
	hasNil := t.Kind() == reflect.Slice || t.Kind() == reflect.Map || t.Kind() == reflect.Interface
	if hasNil {
		c.Load = func(p unsafe.Pointer) (row.Value, error) {
			if *(*unsafe.Pointer)(p) == nil { // the first word of each of these kinds
				return row.Value{}, nil
			}
			return load(p)
		}
	}
	c.Store = func(p unsafe.Pointer, v row.Value) error {
		switch {
		case !v.IsNull():
			return store(p, v)
		case !hasNil:
			return fmt.Errorf("a %v cannot hold NULL; use a pointer, or coalesce in the query", t)
		}
		reflect.NewAt(t, p).Elem().SetZero()
		return nil
	}
	return c
}

func pointerTo(t reflect.Type, elem Converter) Converter {
	return Converter{elem.Type, func(p unsafe.Pointer) (row.Value, error) {
		if to := *(*unsafe.Pointer)(p); to != nil {
			return elem.Load(to)
		}
		return row.Value{}, nil
	}, func(p unsafe.Pointer, v row.Value) error {
		*(*unsafe.Pointer)(p) = nil
		if v.IsNull() {
			return nil
		}
		*(*unsafe.Pointer)(p) = reflect.New(t).UnsafePointer()
		return elem.Store(*(*unsafe.Pointer)(p), v)
	}}
}

func nullOf(t reflect.Type, elem Converter) Converter {
	valid := t.Field(1).Offset
	return Converter{elem.Type, func(p unsafe.Pointer) (row.Value, error) {
		if *(*bool)(unsafe.Add(p, valid)) {
			return elem.Load(p)
		}
		return row.Value{}, nil
	}, func(p unsafe.Pointer, v row.Value) error {
		if v.IsNull() {
			reflect.NewAt(t, p).Elem().SetZero()
			return nil
		}
		*(*bool)(unsafe.Add(p, valid)) = true
		return elem.Store(p, v)
	}}
}

func sliceOf(t reflect.Type, elem Converter) Converter {
	return Converter{row.Type{Kind: row.Array, Elem: elem.Type.Kind}, func(p unsafe.Pointer) (row.Value, error) {
		var b []byte
		slice := reflect.NewAt(t, p).Elem()
		for i := range slice.Len() {
			v, err := elem.Load(slice.Index(i).Addr().UnsafePointer())
			if err != nil {
				return v, err
			}
			b = row.Append(b, v)
		}
		return row.Value{Kind: row.Array, S: string(b)}, nil
	}, func(p unsafe.Pointer, v row.Value) error {
		values := row.Row(v.S).Values()
		slice := reflect.MakeSlice(t, len(values), len(values))
		for i, v := range values {
			if err := elem.Store(slice.Index(i).Addr().UnsafePointer(), v); err != nil {
				return err
			}
		}
		reflect.NewAt(t, p).Elem().Set(slice)
		return nil
	}}
}

func document(t reflect.Type) Converter { return marshaled(t, row.JSONB, json.Marshal, json.Unmarshal) }

// marshaled returns the converter of a type whose pointers two functions convert to and from the text of a kind.
func marshaled(t reflect.Type, k row.Kind, to func(any) ([]byte, error), from func([]byte, any) error) Converter {
	return Converter{row.Type{Kind: k}, func(p unsafe.Pointer) (row.Value, error) {
		text, err := to(reflect.NewAt(t, p).Interface())
		if err != nil {
			return row.Value{}, err
		}
		return row.Parse(string(text), row.Type{Kind: k}, time.UTC)
	}, func(p unsafe.Pointer, v row.Value) error {
		reflect.NewAt(t, p).Elem().SetZero()
		if err := from(row.AppendText(nil, v, time.UTC), reflect.NewAt(t, p).Interface()); err != nil {
			return fmt.Errorf("a %v cannot hold the value: %w", t, err)
		}
		return nil
	}}
}

type textual interface {
	encoding.TextMarshaler
	encoding.TextUnmarshaler
}

// A Field is a field of a struct as a column.
type Field struct {
	Name   string
	Offset uintptr
	Converter
}

// Fields returns the exported fields of a struct, including promoted ones. A field has the name in its tag sql, or
// else its own in snake_case. The tag "-" leaves it out.
func Fields(t reflect.Type) (all []Field, err error) {
	if t.Kind() != reflect.Struct || t == reflect.TypeFor[time.Time]() || fields.IsNull(t) {
		return nil, fmt.Errorf("a row must be a struct with a field for each column, not %v", t)
	}
	for _, f := range fields.Of(t, "sql", func(f reflect.StructField) bool { return isElement(f.Type) }) {
		field := Field{Name: f.Spec, Offset: f.Offset}
		if f.Spec == "" {
			field.Name = snakeCase(f.Name)
		}
		switch field.Converter, err = For(f.Type); {
		case f.Err != nil:
			return nil, fmt.Errorf("field %s of %v: %w", f.Path, t, f.Err)
		case err != nil:
			return nil, fmt.Errorf(`field %s of %v: %w; tag it sql:"-"`, f.Path, t, err)
		case slices.ContainsFunc(all, func(other Field) bool { return other.Name == field.Name }):
			return nil, fmt.Errorf(`%v has two fields for the column %q; tag one sql:"NAME"`, t, field.Name)
		}
		all = append(all, field)
	}
	if len(all) == 0 && t.NumField() > 0 {
		return nil, fmt.Errorf("%v has no exported fields for columns", t)
	}
	return all, nil
}

// snakeCase returns user_id for UserID, http_status for HTTPStatus, and item_ids for ItemIDs.
func snakeCase(name string) string {
	var b strings.Builder
	runes := []rune(name)
	for i, r := range runes {
		endsAcronym := i+1 < len(runes) && unicode.IsLower(runes[i+1]) && string(runes[i+1:]) != "s"
		if i > 0 && unicode.IsUpper(r) && runes[i-1] != '_' && (!unicode.IsUpper(runes[i-1]) || endsAcronym) {
			b.WriteByte('_')
		}
		b.WriteRune(unicode.ToLower(r))
	}
	return b.String()
}
