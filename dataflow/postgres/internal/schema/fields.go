package schema

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
)

// A Field is a field of a struct that stands for a column.
type Field struct {
	Name   string // from the tag, or else that of the field
	Tagged bool   // Name is the exact name of the column
	Path   string // such as "Order.Address.City", for errors
	Type   reflect.Type
	Offset uintptr // in the outermost struct
}

// Fields returns the exported fields of a struct and of the structs that it embeds, without those tagged db:"-".
func Fields(t reflect.Type) ([]Field, error) {
	if t.Kind() != reflect.Struct || t == timeType {
		return nil, fmt.Errorf("a row must be a struct with a field for each column, not %v", t)
	}
	fields, err := appendFields(nil, t, t.Name(), 0)
	if err == nil && len(fields) == 0 {
		err = fmt.Errorf("%v has no exported fields for columns", t)
	}
	return fields, err
}

var timeType = reflect.TypeFor[time.Time]()

func appendFields(fields []Field, t reflect.Type, path string, offset uintptr) (_ []Field, err error) {
	for f := range t.Fields() {
		tag := f.Tag.Get("db")
		field := Field{Name: f.Name, Type: f.Type, Offset: offset + f.Offset}
		field.Path = strings.TrimPrefix(path+"."+f.Name, ".")
		embedded := f.Anonymous && tag == "" && f.Type != timeType
		switch {
		case tag == "-":
		case embedded && f.Type.Kind() == reflect.Struct:
			if fields, err = appendFields(fields, f.Type, field.Path, field.Offset); err != nil {
				return nil, err
			}
		case embedded && f.Type.Kind() == reflect.Pointer:
			return nil, fmt.Errorf("field %s is an embedded pointer; embed the struct itself", field.Path)
		case !f.IsExported() && tag != "":
			return nil, fmt.Errorf("field %s has a db tag, but is not exported; begin its name with a capital letter",
				field.Path)
		case tag != "":
			field.Name, field.Tagged = tag, true
			fallthrough
		case f.IsExported():
			fields = append(fields, field)
		}
	}
	return fields, nil
}

// Matches reports whether the field stands for a column: the tag is its name, or the field's name differs from it only
// in case and underscores.
func (f Field) Matches(column string) bool {
	if f.Tagged {
		return f.Name == column
	}
	return strings.EqualFold(strings.ReplaceAll(f.Name, "_", ""), strings.ReplaceAll(column, "_", ""))
}

// Match returns the index of the column of each field. The error names all fields that have no column or several, or
// that share one.
func Match(fields []Field, columns []string) ([]int, error) {
	indexes := make([]int, len(fields))
	var errs []error
	for i, f := range fields {
		c := slices.IndexFunc(columns, f.Matches)
		indexes[i] = c
		if c < 0 {
			errs = append(errs, fmt.Errorf("field %s matches none of the columns %s; name its column with the tag "+
				`db:"NAME", or leave it out with db:"-"`, f.Path, strings.Join(columns, ", ")))
		} else if other := slices.IndexFunc(columns[c+1:], f.Matches); other >= 0 {
			errs = append(errs, fmt.Errorf(`field %s matches the columns %s and %s; choose one with the tag db:"NAME"`,
				f.Path, columns[c], columns[c+1+other]))
		} else if other := slices.Index(indexes[:i], c); other >= 0 {
			errs = append(errs, fmt.Errorf(`fields %s and %s both match the column %s; leave one out with db:"-"`,
				fields[other].Path, f.Path, columns[c]))
		}
	}
	return indexes, errors.Join(errs...)
}
