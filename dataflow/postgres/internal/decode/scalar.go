package decode

import (
	"bytes"
	"encoding/hex"
	"reflect"
	"strconv"
	"unsafe"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

var integers = []uint32{pgtype.Int2OID, pgtype.Int4OID, pgtype.Int8OID, pgtype.OIDOID, pgtype.NumericOID}

var integerSetters = map[reflect.Kind]setter{
	reflect.Int: setInt[int], reflect.Int8: setInt[int8], reflect.Int16: setInt[int16], reflect.Int32: setInt[int32],
	reflect.Int64: setInt[int64], reflect.Uint: setUint[uint], reflect.Uint8: setUint[uint8],
	reflect.Uint16: setUint[uint16], reflect.Uint32: setUint[uint32], reflect.Uint64: setUint[uint64],
}

func isInteger(t reflect.Type) bool { return integerSetters[t.Kind()] != nil }

func scalarSetter(t reflect.Type, oid uint32) setter {
	switch t.Kind() {
	case reflect.String:
		return setString
	case reflect.Bool:
		return only(is(oid, pgtype.BoolOID), setBool)
	case reflect.Float32:
		return only(is(oid, pgtype.Float4OID, pgtype.NumericOID, pgtype.Int2OID), setFloat[float32])
	case reflect.Float64:
		return only(is(oid, pgtype.Float4OID, pgtype.Float8OID, pgtype.NumericOID, pgtype.Int2OID, pgtype.Int4OID),
			setFloat[float64])
	}
	return only(is(oid, integers...), integerSetters[t.Kind()])
}

// view returns text as a string that must not be retained.
func view(text []byte) string { return unsafe.String(unsafe.SliceData(text), len(text)) }

// misfit returns the error for a value that the field cannot hold.
func misfit(text []byte) error { return operator.Errorf("%.40q does not fit", operator.Private(text)) }

func setString(text []byte, p unsafe.Pointer) error {
	*(*string)(p) = string(text)
	return nil
}

func setBool(text []byte, p unsafe.Pointer) error {
	if s := view(text); s != "t" && s != "f" {
		return misfit(text)
	}
	*(*bool)(p) = text[0] == 't'
	return nil
}

// whole returns a number without a fraction of zeros, which a numeric with a scale has.
func whole(text []byte) string {
	if i := bytes.IndexByte(text, '.'); i >= 0 && len(bytes.TrimRight(text[i+1:], "0")) == 0 {
		text = text[:i]
	}
	return view(text)
}

func setInt[T int | int8 | int16 | int32 | int64](text []byte, p unsafe.Pointer) error {
	n, err := strconv.ParseInt(whole(text), 10, 64)
	if err != nil || int64(T(n)) != n {
		return misfit(text)
	}
	*(*T)(p) = T(n)
	return nil
}

func setUint[T uint | uint8 | uint16 | uint32 | uint64](text []byte, p unsafe.Pointer) error {
	n, err := strconv.ParseUint(whole(text), 10, 64)
	if err != nil || uint64(T(n)) != n {
		return misfit(text)
	}
	*(*T)(p) = T(n)
	return nil
}

func setFloat[T float32 | float64](text []byte, p unsafe.Pointer) error {
	f, err := strconv.ParseFloat(view(text), int(unsafe.Sizeof(T(0)))*8)
	if err != nil {
		return misfit(text)
	}
	*(*T)(p) = T(f)
	return nil
}

func setBytea(text []byte, p unsafe.Pointer) error {
	digits, ok := bytes.CutPrefix(text, []byte(`\x`))
	b, err := hex.AppendDecode(make([]byte, 0, len(digits)/2), digits)
	if !ok || err != nil {
		return misfit(text)
	}
	*(*[]byte)(p) = b
	return nil
}

func setUUID(text []byte, p unsafe.Pointer) error {
	if len(text) != 36 {
		return misfit(text)
	}
	to := (*[16]byte)(p)[:0]
	for _, part := range [...][]byte{text[:8], text[9:13], text[14:18], text[19:23], text[24:]} {
		var err error
		if to, err = hex.AppendDecode(to, part); err != nil {
			return misfit(text)
		}
	}
	return nil
}
