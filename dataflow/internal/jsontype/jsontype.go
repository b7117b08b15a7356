// Package jsontype reports whether a type encodes or decodes itself. It knows all methods that encoding/json calls,
// including MarshalJSONTo and UnmarshalJSONFrom.
package jsontype

import (
	"encoding"
	"encoding/json/v2"
	"reflect"
)

// IsMarshaler reports whether a type encodes itself, as JSON or as text.
func IsMarshaler(t reflect.Type) bool {
	return has[json.Marshaler](t) || has[json.MarshalerTo](t) ||
		has[encoding.TextMarshaler](t) || has[encoding.TextAppender](t)
}

// IsUnmarshaler reports whether a type decodes itself from JSON.
func IsUnmarshaler(t reflect.Type) bool {
	return has[json.Unmarshaler](t) || has[json.UnmarshalerFrom](t)
}

// has reports whether t, or a pointer to it, implements the interface I.
func has[I any](t reflect.Type) bool {
	own := reflect.TypeFor[I]()
	return t.Implements(own) || reflect.PointerTo(t).Implements(own)
}
