package fields

import (
	"encoding"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
)

// Omitted returns a warning for each embedded field of a struct type that is a single value, such as a time or an
// amount, and yet has no column. Kept has those results of [Of] for the same key that the caller stores.
//
// Such a field is not refused and gets no column, because either would break the flows that have one.
func Omitted(t reflect.Type, key string, kept []Field) (warnings []string) {
	for _, path := range omittedPaths(t, key, "", kept) {
		warnings = append(warnings, fmt.Sprintf(
			`the embedded field %s of %v is left out; make it a named, exported field, or tag it %s:"-"`, path, t, key))
	}
	return warnings
}

func omittedPaths(t reflect.Type, key, prefix string, kept []Field) (paths []string) {
	for s := range t.Fields() {
		if !s.Anonymous || s.Tag.Get(key) != "" || s.Type.Size() == 0 {
			continue
		}
		path := prefix + s.Name
		isPart := func(f Field) bool { return strings.HasPrefix(f.Path, path+".") }
		switch {
		case slices.ContainsFunc(kept, func(f Field) bool { return f.Path == path }):
		case isValue(s.Type) && !slices.ContainsFunc(kept, isPart):
			paths = append(paths, path)
		case s.Type.Kind() == reflect.Struct:
			paths = append(paths, omittedPaths(s.Type, key, path+".", kept)...)
		}
	}
	return paths
}

// isValue reports whether a type has a text form or is a sql.Null type. Others, such as a mutex, may be meant to have
// no column.
func isValue(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	p := reflect.PointerTo(t)
	return IsNull(t) || p.Implements(reflect.TypeFor[encoding.TextMarshaler]()) ||
		p.Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

// OfRow is [Of] for a row of a database.
func OfRow(t reflect.Type) []Field {
	return Of(t, "db", func(f reflect.StructField) bool { return f.Type == reflect.TypeFor[time.Time]() })
}

// OmittedFromRow is [Omitted] for the key and the row of a database. A key may be nil, and each may be a single value.
func OmittedFromRow(key, row reflect.Type) (warnings []string) {
	for _, t := range []reflect.Type{key, row} {
		if t != nil && t.Kind() == reflect.Struct && !isValue(t) {
			warnings = append(warnings, Omitted(t, "db", OfRow(t))...)
		}
	}
	return warnings
}
