package codec

import (
	"reflect"
	"unsafe"
)

// EqualOf is [EqualFor] for a type that is known only at run time. The function takes pointers to
// the values, and is never nil.
func EqualOf(t reflect.Type) (func(p, q unsafe.Pointer) bool, error) {
	if _, err := shapeOf(t); err != nil {
		return nil, err
	}
	if equalityOf(t) != equalDeep {
		var g equalProgram
		g.add(t, t, 0)
		return g.run, nil
	}
	f := (&equalCompiler{funcs: map[reflect.Type]*equalFunc{}}).compile(t)
	return func(p, q unsafe.Pointer) bool { return f(p, q, 0) }, nil
}
