// Package fields finds the fields of a struct that stand for columns of CSV, Parquet or PostgreSQL, or for members of
// JSON.
//
// The fields of an embedded struct without a tag count as fields of the outer struct, even if its type is not exported.
// An embedded pointer is one field, because it may be nil. Unlike in Go, no field shadows another, so that none is left
// out in silence: callers refuse two fields for one column, or leave the choice to encoding/json.
package fields

import (
	"fmt"
	"reflect"
	"slices"
)

// A Field is a field of a struct, or of one that is embedded in it. Its Index and Offset are those in the outer struct.
type Field struct {
	reflect.StructField
	Spec string // the value of the tag that [Of] was asked for
	Path string // such as "Address.City" for a field of an embedded struct
	Err  error  // set if the field has a tag, but is neither exported nor embedded
}

// Of returns the fields of a struct type in their order. It leaves out those whose tag with the given key is "-", and
// unexported ones without that tag, unless they are embedded structs or pointers.
//
// An embedded struct without the tag stays one field if isWhole returns true for it, as a time does in most formats.
func Of(t reflect.Type, key string, isWhole func(reflect.StructField) bool) (all []Field) {
	for s := range t.Fields() {
		f := Field{StructField: s, Spec: s.Tag.Get(key), Path: s.Name}
		embedsStruct := f.Anonymous && f.Type.Kind() == reflect.Struct
		switch {
		case f.Spec == "-":
		case f.Spec == "" && embedsStruct && !isWhole(s):
			for _, inner := range Of(f.Type, key, isWhole) {
				inner.Index, inner.Offset = slices.Concat(f.Index, inner.Index), f.Offset+inner.Offset
				inner.Path = f.Path + "." + inner.Path
				all = append(all, inner)
			}
		case f.IsExported() || embedsStruct || f.IsEmbeddedPointer() || f.Anonymous && f.Spec != "":
			all = append(all, f)
		case f.Spec != "":
			f.Err = fmt.Errorf("it has a %s tag, but is not exported; begin its name with a capital letter", key)
			all = append(all, f)
		}
	}
	return all
}

// Whole is the argument of [Of] that keeps each embedded struct as one field.
func Whole(reflect.StructField) bool { return true }

// IsEmbeddedPointer reports whether the field is an embedded pointer without a tag.
func (f Field) IsEmbeddedPointer() bool {
	return f.Anonymous && f.Spec == "" && f.Type.Kind() == reflect.Pointer
}

// IsNull reports whether t is a type such as sql.NullInt64 or sql.Null[T]. Its first field is the value, and its second
// is Valid.
func IsNull(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && t.PkgPath() == "database/sql" && t.NumField() == 2 &&
		t.Field(1).Name == "Valid"
}
