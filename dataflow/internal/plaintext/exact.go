package plaintext

import (
	"bytes"
	"reflect"
	"strconv"
	"strings"
	"unicode/utf8"
)

// isExact reports whether encoding/json decodes the strings in a value without a change. It
// replaces bytes that are not UTF-8 and single halves of surrogate pairs, so different strings can
// become equal.
func isExact(text []byte) bool {
	if !utf8.Valid(text) {
		return false
	}
	for {
		at := bytes.IndexByte(text, '\\')
		if at < 0 || at+1 >= len(text) {
			return true
		}
		unit := parseEscape(text[at:])
		switch {
		case unit < 0xd800 || unit > 0xdfff:
			text = text[at+2:] // another escape, or a character that is no half
		case unit < 0xdc00 && parseEscape(text[at+6:])&^0x3ff == 0xdc00:
			text = text[at+12:] // both halves of a pair
		default:
			return false
		}
	}
}

// inexactString returns the first part between quotes of JSON that is not exact.
func inexactString(text []byte) string {
	for part := range bytes.SplitSeq(text, []byte{'"'}) {
		if !isExact(part) {
			return string(part)
		}
	}
	return string(text)
}

// parseEscape returns the number in an escape such as \u00e9 at the start of a string, or -1.
func parseEscape(text []byte) int64 {
	if len(text) < 6 || text[0] != '\\' || text[1] != 'u' {
		return -1
	}
	unit, err := strconv.ParseUint(string(text[2:6]), 16, 16)
	if err != nil {
		return -1
	}
	return int64(unit)
}

// maxDepth limits how deep findText looks into a value, which may contain itself.
const maxDepth = 64

// findText returns a [NotUTF8] for the first string or slice of bytes in a value that is bad.
func findText(v reflect.Value, path string, depth int, isBad func(reflect.Value) bool) error {
	depth++
	if depth > maxDepth {
		return nil
	}
	if v.Kind() == reflect.String || v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8 {
		if !isBad(v) {
			return nil
		}
		if v.Kind() == reflect.String {
			return &NotUTF8{placeOf(path), v.String()}
		}
		return &NotUTF8{placeOf(path), inexactString(v.Bytes())}
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() {
			return findText(v.Elem(), path, depth, isBad)
		}
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && !hasNoText(v.Type().Elem().Kind()); i++ {
			if err := findText(v.Index(i), path+"[]", depth, isBad); err != nil {
				return err
			}
		}
	case reflect.Map:
		for it := v.MapRange(); it.Next(); {
			for _, part := range []reflect.Value{it.Key(), it.Value()} {
				if err := findText(part, path+"[]", depth, isBad); err != nil {
					return err
				}
			}
		}
	case reflect.Struct:
		for i := range v.NumField() {
			f := v.Type().Field(i)
			if f.Tag.Get("json") == "-" || f.Type == timeType {
				continue
			}
			if err := findText(v.Field(i), path+"."+f.Name, depth, isBad); err != nil {
				return err
			}
		}
	}

	return nil
}

// placeOf names a part of a record for an error, given a path such as ".Items[].Name".
func placeOf(path string) string {
	if path == "" {
		return "the record"
	}
	return "field " + strings.TrimPrefix(path, ".")
}

// hasNoText reports whether values of a kind contain no text.
func hasNoText(k reflect.Kind) bool { return k >= reflect.Bool && k <= reflect.Complex128 }
