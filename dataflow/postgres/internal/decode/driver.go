package decode

import (
	"bytes"
	"database/sql"
	"fmt"
	"reflect"
	"time"
	"unsafe"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// scannerSetter gives a Scanner the value that it would get from pgx. If it fails, it gets the text as a string in
// place of bytes, or as bytes in place of a string, because drivers differ in that.
func scannerSetter(t reflect.Type, oid uint32) setter {
	return func(text []byte, p unsafe.Pointer) error {
		v, err := driverValue(text, oid)
		if err != nil {
			return err
		}
		to := reflect.NewAt(t, p)
		if err = scan(to, v); err == nil || oid == pgtype.ByteaOID {
			return err
		}
		switch v.(type) {
		case string:
			v = bytes.Clone(text)
		case []byte:
			v = string(text)
		default:
			return err
		}
		to.Elem().SetZero()
		if scan(to, v) != nil {
			return err
		}
		return nil
	}
}

// scan returns a panic as an error. Many scanners assert the type of the value without a check.
func scan(to reflect.Value, v any) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("its method Scan panics: %v", r)
		}
	}()
	return to.Interface().(sql.Scanner).Scan(v)
}

// driverValue returns a value as pgx passes it to a Scanner.
func driverValue(text []byte, oid uint32) (any, error) {
	if text == nil {
		return nil, nil
	}
	switch oid {
	case pgtype.BoolOID:
		return parse[bool](setBool, text)
	case pgtype.Int2OID, pgtype.Int4OID, pgtype.Int8OID, pgtype.OIDOID, pgtype.XIDOID, pgtype.CIDOID:
		return parse[int64](setInt[int64], text)
	case pgtype.Float4OID, pgtype.Float8OID:
		return parse[float64](setFloat[float64], text)
	case pgtype.ByteaOID:
		return parse[[]byte](setBytea, text)
	case pgtype.JSONOID, pgtype.JSONBOID, pgtype.XMLOID:
		return bytes.Clone(text), nil
	case pgtype.DateOID, pgtype.TimestampOID, pgtype.TimestamptzOID:
		if !isInfinity(text) {
			return parse[time.Time](setTime, text)
		}
	}
	return string(text), nil
}

// driverSetter leaves a value to pgx, which also knows whether its type can be NULL.
func driverSetter(t reflect.Type, oid uint32) setter {
	return func(text []byte, p unsafe.Pointer) error {
		types := schema.Drivers.Get().(*pgtype.Map)
		defer schema.Drivers.Put(types)
		if types.Scan(oid, pgtype.TextFormatCode, bytes.Clone(text), reflect.NewAt(t, p).Interface()) == nil {
			return nil
		}
		if text == nil {
			return errNull
		}
		return misfit(text)
	}
}
