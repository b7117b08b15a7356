package nearmiss

import (
	"reflect"
	"strings"
)

// A Field is a field of a wrapper, with the dynamic value of its interface.
type Field struct {
	Name  string
	Value reflect.Value
}

// Wrapped returns the fields that a struct wraps. These are the embedded interfaces or, if
// there are none, the one interface of the engine whose methods the struct repeats.
func Wrapped(wrapper reflect.Value) (embedded []Field) {
	wrapper = reflect.Indirect(wrapper)
	if wrapper.Kind() != reflect.Struct {
		return nil
	}
	var named []Field
	for f, value := range wrapper.Fields() {
		switch {
		case value.Kind() != reflect.Interface:
		case f.Anonymous && !value.IsNil():
			embedded = append(embedded, Field{f.Name, value.Elem()})
		case belongsToEngine(f.Type) && hasMethodNames(wrapper.Type(), f.Type) && !value.IsNil():
			named = append(named, Field{f.Name, value.Elem()})
		}
	}
	if len(embedded) == 0 && len(named) == 1 { // Unwrap cannot return several
		return named
	}
	return embedded
}

func belongsToEngine(t reflect.Type) bool {
	return t.NumMethod() > 0 && strings.HasPrefix(t.PkgPath(), "github.com/flyball-stream/flyball/dataflow")
}

// hasMethodNames ignores signatures, because a wrapper may change the type of the records.
func hasMethodNames(t, of reflect.Type) bool {
	for m := range of.Methods() {
		if _, ok := reflect.PointerTo(t).MethodByName(m.Name); !ok {
			return false
		}
	}
	return true
}
