package jsonline

import (
	"cmp"
	"encoding"
	"encoding/json"
	"reflect"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/fields"
)

// For returns an encoder for t, or nil if only encoding/json can encode t.
func For(t reflect.Type) *Encoder {
	if t.Kind() != reflect.Struct || hasOwnForm(t) {
		return nil
	}
	isWhole := func(f reflect.StructField) bool { return !f.IsExported() || hasOwnForm(f.Type) }
	var members []field
	start, names := "{", map[string]bool{}
	for _, f := range fields.Of(t, "json", isWhole) {
		if f.Err != nil {
			continue // as in encoding/json
		}
		name, appendValue := cmp.Or(f.Spec, f.Name), appendFuncFor(f.Type)
		if f.Anonymous || appendValue == nil || !isPlainName(name) || names[name] {
			return nil
		}
		members = append(members, field{start + `"` + name + `":`, f.Index, appendValue})
		start, names[name] = ",", true
	}
	if len(members) == 0 {
		return nil
	}
	return &Encoder{members}
}

// isPlainName reports whether a tag or a field's name is the name of the member. Other tags have options.
func isPlainName(name string) bool {
	return !strings.ContainsFunc(name, func(r rune) bool {
		isLetter := r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z'
		return !isLetter && (r < '0' || r > '9') && r != '_' && r != '-'
	})
}

// appendFuncFor returns the function for fields of a type, or nil if there is none.
func appendFuncFor(t reflect.Type) appendFunc {
	switch {
	case t == reflect.TypeFor[time.Time]():
		return appendTime
	case hasOwnForm(t) || t == reflect.TypeFor[json.Number]():
		return nil
	}

	switch t.Kind() {
	case reflect.String:
		return appendText
	case reflect.Bool:
		return appendBool
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return appendInt
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64, reflect.Uintptr:
		return appendUint
	case reflect.Float32, reflect.Float64:
		return appendFloat
	}
	return nil
}

// hasOwnForm reports whether a type encodes itself.
func hasOwnForm(t reflect.Type) bool {
	p := reflect.PointerTo(t) // has the methods of t as well
	return p.Implements(reflect.TypeFor[json.Marshaler]()) || p.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}
