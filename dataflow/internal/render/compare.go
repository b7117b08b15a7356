package render

import (
	"cmp"
	"reflect"
)

// Compare orders the keys of a map: numbers and strings in ascending order, and structs and arrays by their parts. It
// returns 0 for values of other kinds, or of different types.
func Compare(a, b reflect.Value) (order int) {
	switch {
	case !a.IsValid() || !b.IsValid() || a.Type() != b.Type():
	case a.CanInt():
		return cmp.Compare(a.Int(), b.Int())
	case a.CanUint():
		return cmp.Compare(a.Uint(), b.Uint())
	case a.CanFloat():
		return cmp.Compare(a.Float(), b.Float())
	case a.Kind() == reflect.String:
		return cmp.Compare(a.String(), b.String())
	case a.Kind() == reflect.Bool && a.Bool() != b.Bool():
		if a.Bool() {
			return 1
		}
		return -1
	case a.Kind() == reflect.Struct:
		for i := 0; i < a.NumField() && order == 0; i++ {
			order = Compare(a.Field(i), b.Field(i))
		}
	case a.Kind() == reflect.Array:
		for i := 0; i < a.Len() && order == 0; i++ {
			order = Compare(a.Index(i), b.Index(i))
		}
	}
	return order
}
