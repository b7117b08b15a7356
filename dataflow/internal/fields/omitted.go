package fields

import (
	"encoding"
	"fmt"
	"reflect"
	"slices"
	"strings"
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
