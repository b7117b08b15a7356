package schema

import (
	"reflect"

	"github.com/jackc/pgx/v5/pgtype"
)

// IsDocument reports whether package encoding/json converts between the type oid and t, or the type below its pointers.
// Strings and bytes have the text instead, and a type with the interface own converts itself.
func IsDocument(t reflect.Type, oid uint32, own reflect.Type) bool {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	isText := t.Kind() == reflect.String || t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8
	return (oid == pgtype.JSONOID || oid == pgtype.JSONBOID) && !isText && !reflect.PointerTo(t).Implements(own)
}
