// Package decode converts the text in which PostgreSQL writes values to the fields of structs. A value is converted
// exactly or refused; only a numeric is rounded, to the nearest float.
//
// The text must come from a session with ISO dates, intervals in the style postgres, and bytea in hex.
package decode

import (
	"bytes"
	"database/sql"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"time"
	"unsafe"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// A Func sets a field of the struct at row, which must be zero. Text is nil for NULL, and is not retained.
type Func func(text []byte, row unsafe.Pointer) error

// New returns the decoder of a column, or an error if the field's type does not suit it.
func New(f schema.Field, c schema.Column) (Func, error) {
	if f.Dynamic != nil {
		return func(text []byte, row unsafe.Pointer) (err error) {
			if c.Base == pgtype.BPCharOID && f.Dynamic.Type != "bpchar" { // as a cast to text does
				text = text[:len(bytes.TrimRight(text, " "))]
			}
			*(*string)(unsafe.Add(row, f.Offset)), err = f.Dynamic.Parse(text)
			return err
		}, nil
	}
	set := setterOf(f.Type, c.Base)
	if set == nil {
		return nil, fmt.Errorf("field %s of type %v cannot hold column %s of type %s; a string holds any column",
			f.Path, f.Type, c.SQL, c.TypeSQL)
	}
	return func(text []byte, row unsafe.Pointer) error {
		if err := set(text, unsafe.Add(row, f.Offset)); err != nil {
			return fmt.Errorf("column %s into field %s of type %v: %w", c.SQL, f.Path, f.Type, err)
		}
		return nil
	}, nil
}

// IsValue reports whether a type takes one column, and is not a struct with a field for each.
func IsValue(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return t.Kind() != reflect.Struct || p.Implements(scanner) || p.Implements(textUnmarshaler)
}

// A setter sets the zero value at p.
type setter func(text []byte, p unsafe.Pointer) error

// unknown stands for the type of the elements of an array that users have defined. Any Go type may try its text.
const unknown = 0

var (
	scanner         = reflect.TypeFor[sql.Scanner]()
	textUnmarshaler = reflect.TypeFor[encoding.TextUnmarshaler]()

	errNull = errors.New("the value is NULL; make the field a pointer")
)

// setterOf returns nil if t cannot hold values of the type oid.
func setterOf(t reflect.Type, oid uint32) setter {
	switch {
	case t.Kind() == reflect.Pointer:
		return pointerSetter(t, oid)
	case reflect.PointerTo(t).Implements(scanner):
		return scannerSetter(t, oid)
	case schema.NeedsDriver(t, oid), t == reflect.TypeFor[netip.Prefix]() && oid == pgtype.InetOID:
		return driverSetter(t, oid)
	}

	set := valueSetter(t, oid)
	if set == nil {
		return nil
	}
	ifNull := errNull
	if k := t.Kind(); k == reflect.Slice || k == reflect.Map || k == reflect.Interface {
		ifNull = nil
	}
	return func(text []byte, p unsafe.Pointer) error {
		if text == nil {
			return ifNull
		}
		return set(text, p)
	}
}

func pointerSetter(t reflect.Type, oid uint32) setter {
	set := setterOf(t.Elem(), oid)
	if set == nil {
		return nil
	}
	isDocument := schema.IsDocument(t, oid, scanner)
	return func(text []byte, p unsafe.Pointer) error {
		if text == nil || isDocument && string(bytes.TrimSpace(text)) == "null" {
			return nil
		}
		v := reflect.New(t.Elem()).UnsafePointer()
		*(*unsafe.Pointer)(p) = v
		return set(text, v)
	}
}

// is reports whether oid is one of some types, or may be.
func is(oid uint32, types ...uint32) bool { return oid == unknown || slices.Contains(types, oid) }

// valueSetter is setterOf for text that is not nil.
func valueSetter(t reflect.Type, oid uint32) setter {
	isBytes := t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8
	switch {
	case schema.IsDocument(t, oid, scanner):
		return func(text []byte, p unsafe.Pointer) error {
			return json.Unmarshal(text, reflect.NewAt(t, p).Interface())
		}
	case t == reflect.TypeFor[time.Time]():
		return only(is(oid, pgtype.DateOID, pgtype.TimestampOID, pgtype.TimestamptzOID), setTime)
	case t == reflect.TypeFor[time.Duration]() && (oid == pgtype.IntervalOID || oid == pgtype.TimeOID):
		return setDuration
	case reflect.PointerTo(t).Implements(textUnmarshaler) && !(isInteger(t) && is(oid, integers...) && oid != unknown):
		return func(text []byte, p unsafe.Pointer) error {
			return reflect.NewAt(t, p).Interface().(encoding.TextUnmarshaler).UnmarshalText(text)
		}
	case isBytes && oid == pgtype.ByteaOID:
		return setBytea
	case isBytes:
		return func(text []byte, p unsafe.Pointer) error {
			*(*[]byte)(p) = bytes.Clone(text)
			return nil
		}
	case t.Kind() == reflect.Slice:
		return arraySetter(t, oid)
	case t.Kind() == reflect.Array && t.Len() == 16 && t.Elem().Kind() == reflect.Uint8:
		return only(is(oid, pgtype.UUIDOID), setUUID)
	}
	return scalarSetter(t, oid)
}

func only(suits bool, set setter) setter {
	if !suits {
		return nil
	}
	return set
}

func parse[T any](set setter, text []byte) (v T, err error) {
	err = set(text, unsafe.Pointer(&v))
	return v, err
}
