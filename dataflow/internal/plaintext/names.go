package plaintext

import (
	"cmp"
	"reflect"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/internal/fields"
)

// ColumnNames returns the names in the header of a CSV file.
func ColumnNames(columns []Column) (names []string) {
	for i := range columns {
		names = append(names, columns[i].name)
	}
	return names
}

// MemberNames returns the names in the JSON object of a struct, or nil if only its values show them.
func MemberNames(t reflect.Type) []string { return memberNames(t, map[reflect.Type]bool{}) }

func memberNames(t reflect.Type, seen map[reflect.Type]bool) (names []string) {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct || isMarshaler(t) || seen[t] {
		return nil
	}
	seen[t] = true
	for _, f := range fields.Of(t, "json", fields.Whole) {
		name, _, _ := strings.Cut(f.Spec, ",")
		isStruct := f.Type.Kind() == reflect.Struct ||
			f.Type.Kind() == reflect.Pointer && f.Type.Elem().Kind() == reflect.Struct
		if f.Anonymous && name == "" && isStruct {
			names = append(names, memberNames(f.Type, seen)...)
		} else if f.IsExported() {
			names = append(names, cmp.Or(name, f.Name))
		}
	}
	return names
}
