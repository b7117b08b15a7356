package schema

import (
	"net"
	"reflect"
	"sync"

	"github.com/jackc/pgx/v5/pgtype"
)

// Drivers has values of type *pgtype.Map, each of which only one goroutine may use at a time.
var Drivers = sync.Pool{New: func() any { return pgtype.NewMap() }}

// NeedsDriver reports whether t is a type that only pgx can convert from and to the built-in type oid.
func NeedsDriver(t reflect.Type, oid uint32) bool {
	types := Drivers.Get().(*pgtype.Map)
	defer Drivers.Put(types)
	described, ok := types.TypeForOID(oid)
	if !ok {
		return false
	}
	switch p := reflect.PointerTo(t); described.Codec.(type) {
	case *pgtype.RangeCodec:
		return p.Implements(reflect.TypeFor[pgtype.RangeScanner]())
	case *pgtype.MultirangeCodec:
		return p.Implements(reflect.TypeFor[pgtype.MultirangeSetter]())
	case *pgtype.ArrayCodec:
		return t.Kind() == reflect.Struct && p.Implements(reflect.TypeFor[pgtype.ArraySetter]())
	case pgtype.InetCodec:
		return t == reflect.TypeFor[net.IPNet]()
	case pgtype.MacaddrCodec:
		return t == reflect.TypeFor[net.HardwareAddr]()
	}
	return false
}
