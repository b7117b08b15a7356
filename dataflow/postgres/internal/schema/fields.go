package schema

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/internal/fields"
)

// A Field is a field of a struct that stands for a column.
type Field struct {
	Name   string // from the tag, or else that of the field
	Tagged bool   // Name is the exact name of the column
	Path   string // such as "Order.Address.City", for errors
	Type   reflect.Type
	Offset uintptr // in the outermost struct
	Stored string  // its name in the state of a flow
	// Dynamic is set if the field is a cell of a row in SQL.
	Dynamic *dynamic.Column
}

// Fields returns the exported fields of a struct and of the structs that it embeds, without those tagged db:"-".
func Fields(t reflect.Type) ([]Field, error) {
	if t.Kind() != reflect.Struct || t == timeType {
		return nil, fmt.Errorf("a row must be a struct with a field for each column, not %v", t)
	}
	var all []Field
	for _, f := range fields.OfRow(t) {
		switch path := strings.TrimPrefix(t.Name()+"."+f.Path, "."); {
		case f.Err != nil:
			return nil, fmt.Errorf("field %s: %w", path, f.Err)
		case f.IsEmbeddedPointer():
			return nil, fmt.Errorf("field %s is an embedded pointer; embed the struct itself", path)
		case f.IsExported() || f.Spec != "":
			stored, _, _ := strings.Cut(f.Tag.Get("flyball"), ",")
			if stored == "" || f.Tag.Get("flyball") == "secret" {
				stored = f.Name
			}
			all = append(all, Field{cmp.Or(f.Spec, f.Name), f.Spec != "", path, f.Type, f.Offset, stored, nil})
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%v has no exported fields for columns", t)
	}
	return all, nil
}

var timeType = reflect.TypeFor[time.Time]()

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
		if f.Dynamic != nil {
			if indexes[i] = dynamic.Index(columns, f.Name); indexes[i] < 0 || slices.Contains(indexes[:i], indexes[i]) {
				errs = append(errs, fmt.Errorf("it has no column %q; declare some of %q", f.Name, columns))
			}
			continue
		}
		c := slices.IndexFunc(columns, f.Matches)
		indexes[i] = c
		if c < 0 {
			errs = append(errs, fmt.Errorf("field %s matches none of the columns %s; add the column, name it with "+
				`the tag db:"NAME", or leave the field out with db:"-"`, f.Path, strings.Join(columns, ", ")))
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
