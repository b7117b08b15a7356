package plaintext

import (
	"bytes"
	"encoding"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A cell sets one field of a record.
type cell struct {
	set      setFunc // nil for a column without a field
	offset   uintptr // of the field in the record
	mayLack  bool    // the text may stand for a missing value
	column   *Column
	notation *notation
}

// A setFunc parses a string and sets the field at p.
type setFunc func(p unsafe.Pointer, text []byte) error

// setText sets the field of a record, which is zero, to the text of a column.
func (c *cell) setText(record unsafe.Pointer, text []byte, isQuoted bool) error {
	if c.mayLack && c.notation.isMissing(c.column, text, isQuoted) {
		return c.checkMissing(text)
	}
	if err := c.set(unsafe.Add(record, c.offset), text); err != nil {
		return c.explain(text, err)
	}
	return nil
}

// checkMissing returns an error unless the field may stay zero for a missing value.
func (c *cell) checkMissing(text []byte) error {
	switch {
	case c.column.dynamic != nil:
		return c.column.dynamic.SetNull()
	case c.column.optional || c.column.null != notNull:
		return nil
	case len(text) == 0:
		return fmt.Errorf("column %q: %w", c.column.name, emptyError("a value"))
	}
	return operator.Errorf("column %q: %q is a missing value; %s", c.column.name, operator.Private(text), remedyMissing)
}

// explain returns the error of a string that the setter has refused, or nil if the string is as good as an empty one.
func (c *cell) explain(text []byte, err error) error {
	if len(trimSpace(text)) == 0 && (c.column.optional || c.column.null != notNull) {
		return c.checkMissing(text)
	}
	if c.column.dynamic != nil {
		return err
	}
	if _, ok := err.(notValue); ok && !bytes.ContainsAny(text, "0123456789") {
		return fmt.Errorf("column %q: %w; if it stands for a missing value, name it with %s.Null and make the field "+
			"a pointer", c.column.name, err, c.notation.caller)
	}
	return fmt.Errorf("column %q: %w", c.column.name, err)
}

const remedyMissing = "make the field a pointer or a sql.Null type, or tag it optional to read it as zero"

func emptyError(want string) error { return fmt.Errorf("empty, want %s; %s", want, remedyMissing) }

// A notValue is the error for a string that does not look like a value of its column.
type notValue struct{ error }

func (e notValue) Unwrap() error { return e.error }

// newCell returns the cell for a column of the struct type record.
func newCell(record reflect.Type, c *Column, n notation) cell {
	offset, t := uintptr(0), record
	for _, i := range c.index {
		f := t.Field(i)
		offset, t = offset+f.Offset, f.Type
	}
	if n.isUnknown && c.isNumber() {
		n.shown = new(shownMark)
	}
	if c.dynamic != nil {
		return cell{set: c.dynamic.NewSetter(Notation{n}), column: c, notation: &n, mayLack: true}
	}
	return cell{
		set: c.wrapSetter(newSetter(c.value, c, n)), offset: offset, column: c, notation: &n,
		mayLack: c.optional || c.null != notNull || len(n.nulls) > 0 && !c.isText(),
	}
}

func newSetter(t reflect.Type, c *Column, n notation) setFunc {
	switch c.kind {
	case kindTime:
		return newTimeSetter(c.layout, n)
	case kindText:
		return func(p unsafe.Pointer, text []byte) error {
			return reflect.NewAt(t, p).Interface().(encoding.TextUnmarshaler).UnmarshalText(text)
		}
	case reflect.String:
		return newStringSetter()
	case reflect.Bool:
		return setBool
	case reflect.Float32, reflect.Float64:
		return newFloatSetter(t.Bits(), n)
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return newIntSetter(t.Bits(), n)
	}
	return newUintSetter(t.Bits(), n)
}

func setBool(p unsafe.Pointer, b []byte) error {
	v, err := strconv.ParseBool(string(b))
	if err != nil {
		switch text := strings.ToLower(string(trimSpace(b))); text {
		case "yes", "no":
			v = text == "yes"
		default:
			if v, err = strconv.ParseBool(text); err != nil {
				return numberError(b, "true or false", err)
			}
		}
	}

	*(*bool)(p) = v
	return nil
}

// newStringSetter returns a function that shares the memory of equal short strings, because columns
// often repeat a few.
func newStringSetter() setFunc {
	var known stringCache
	return func(p unsafe.Pointer, b []byte) error {
		*(*string)(p) = known.get(b)
		return nil
	}
}

// A stringCache has recent strings, at an index from a hash of their bytes.
type stringCache [1024]cachedString

type cachedString struct {
	first uint64 // the first eight bytes
	text  string
}

// maxCached is the length of the longest string in a stringCache.
const maxCached = 32

func (t *stringCache) get(b []byte) string {
	if len(b) == 0 || len(b) > maxCached {
		return string(b)
	}
	const prime = 0x9e3779b97f4a7c15 // 2^64 / golden ratio; the high bits of products are well distributed
	first := wordAt(b, 0)
	h := first * prime
	for at := 8; at < len(b); at += 8 {
		h = (h ^ h>>32 ^ wordAt(b, at)) * prime
	}

	slot := &t[h>>(64-10)] // the highest 10 bits, for 1024 slots
	isSame := slot.first == first && len(slot.text) == len(b)
	if !isSame || len(b) > 8 && slot.text != string(b) {
		*slot = cachedString{first, string(b)}
	}
	return slot.text
}
