package decode

import (
	"bytes"
	"fmt"
	"reflect"
	"unsafe"

	"github.com/jackc/pgx/v5/pgtype"
)

// firstUserOID is the lowest OID of a type that does not come with PostgreSQL.
const firstUserOID = 16384

// elementOf returns the type of the elements if oid is an array, or may be one.
func elementOf(oid uint32) (element uint32, ok bool) {
	if t, known := pgtype.NewMap().TypeForOID(oid); known {
		a, ok := t.Codec.(*pgtype.ArrayCodec)
		if !ok || oid == pgtype.BoxArrayOID { // boxes have another delimiter
			return 0, false
		}
		return a.ElementType.OID, true
	}
	return unknown, oid == unknown || oid >= firstUserOID
}

// arraySetter reads an array into a slice, with a level of slices for each dimension.
func arraySetter(t reflect.Type, oid uint32) setter {
	element, ok := elementOf(oid)
	if !ok {
		return nil
	}
	set, isNested := setterOf(t.Elem(), element), false
	if e := t.Elem(); e.Kind() == reflect.Slice && e.Elem().Kind() != reflect.Uint8 &&
		(set == nil || element == unknown) {
		set, isNested = setterOf(e, oid), true
	}
	if set == nil {
		return nil
	}

	return func(text []byte, p unsafe.Pointer) error {
		elements, areArrays, ok := splitArray(text)
		if !ok || len(elements) > 0 && areArrays != isNested {
			return misfit(text)
		}
		slice := reflect.MakeSlice(t, len(elements), len(elements))
		for i, e := range elements {
			if err := set(e, slice.Index(i).Addr().UnsafePointer()); err != nil {
				return fmt.Errorf("element %d: %w", i+1, err)
			}
		}
		reflect.NewAt(t, p).Elem().Set(slice)
		return nil
	}
}

// Elements returns the texts in the first dimension of an array, with nil for NULL, or false if text is no array.
func Elements(text []byte) ([][]byte, bool) {
	elements, _, ok := splitArray(text)
	return elements, ok
}

// splitArray returns the elements of the first dimension without their quotes, and nil for NULL. It drops the bounds.
func splitArray(text []byte) (elements [][]byte, areArrays, ok bool) {
	if bytes.HasPrefix(text, []byte("[")) {
		_, text, _ = bytes.Cut(text, []byte("="))
	}
	if len(text) < 2 || text[0] != '{' || text[len(text)-1] != '}' {
		return nil, false, false
	}
	text = text[1 : len(text)-1]

	start, depth, isQuoted := 0, 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			isQuoted = !isQuoted
		case isQuoted:
		case c == '{':
			depth, areArrays = depth+1, true
		case c == '}':
			depth--
		case c == ',' && depth == 0:
			elements, start = append(elements, unquote(text[start:i])), i+1
		}
	}
	if len(text) > 0 {
		elements = append(elements, unquote(text[start:]))
	}
	return elements, areArrays, depth == 0 && !isQuoted
}

func unquote(element []byte) []byte {
	if string(element) == "NULL" {
		return nil
	}
	if len(element) < 2 || element[0] != '"' {
		return element
	}
	plain := make([]byte, 0, len(element))
	for i := 1; i < len(element)-1; i++ {
		if element[i] == '\\' {
			i++
		}
		plain = append(plain, element[i])
	}
	return plain
}
