package connect

import (
	"cmp"
	"encoding"
	"encoding/json"
	"reflect"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/internal/jsontype"
)

// maxPointers ends the search in a type that points to itself.
const maxPointers = 8

// Indirect returns the type that t points to, or t.
func Indirect(t reflect.Type) reflect.Type {
	for i := 0; t.Kind() == reflect.Pointer && i < maxPointers; i++ {
		t = t.Elem()
	}
	return t
}

// DecodesItself reports whether t has the method UnmarshalJSON or UnmarshalJSONFrom.
func DecodesItself(t reflect.Type) bool {
	return jsontype.IsUnmarshaler(t)
}

func decodesText(t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

func isNumber(t reflect.Type) bool { return t.Kind() >= reflect.Int && t.Kind() <= reflect.Float64 }

// accepts reports whether encoding/json decodes a sample into t.
func accepts(t reflect.Type, sample string) bool {
	return json.Unmarshal([]byte(sample), reflect.New(t).Interface()) == nil
}

// FieldOf returns the field of a struct that encoding/json uses for a member: the field with its name or, if there is
// none, a field whose name differs in case.
func FieldOf(t reflect.Type, member string) (like reflect.StructField, ok bool) {
	for _, f := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		isInlined := f.Anonymous && name == "" && Indirect(f.Type).Kind() == reflect.Struct
		if !f.IsExported() || isInlined || f.Tag.Get("json") == "-" {
			continue
		}
		name = cmp.Or(name, f.Name)

		if name == member {
			return f, true
		}
		if !ok && strings.EqualFold(name, member) {
			like, ok = f, true
		}
	}
	return like, ok
}
