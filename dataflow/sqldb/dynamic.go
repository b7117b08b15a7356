package sqldb

import (
	"encoding/hex"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/outbox"
)

// Dynamic describes rows of type R whose columns are known only at run time. It is for the program flyball-sql, and
// may change between releases.
type Dynamic[R ~string] dynamic.Table

// Write is like the function [Write].
func (d Dynamic[R]) Write(s dataflow.Stream[R], name string, to Target, opts ...dataflow.Option) {
	d.Key = nil
	sink := newDynamicSink(s.Graph(), name, to, dynamic.Table(d))
	dataflow.Write(s, name, outbox.Sink(sink, func(dst []byte, row *R) ([]byte, error) {
		return sink.encoder.append(dst, nil, unsafe.Pointer(new(d.Split(string(*row)))))
	}), opts...)
}

// WriteTable is like the function [WriteTable].
func (d Dynamic[R]) WriteTable(t dataflow.Table[R, R], name string, to Target, opts ...dataflow.Option) {
	updates := dataflow.Publish(t, name)
	sink := newDynamicSink(updates.Graph(), name, to, dynamic.Table(d))
	if sink.key == nil {
		updates.Graph().Fail(name, errors.New("the rows update, but have no key; declare one"))
	}
	dataflow.Write(updates, name, outbox.Sink(sink, func(dst []byte, u *dataflow.Update[R, R]) ([]byte, error) {
		if u.Kind == dataflow.Deleted {
			return sink.encoder.append(dst, unsafe.Pointer(new(d.Split(string(u.Before)))), nil)
		}
		cells := unsafe.Pointer(new(d.Split(string(u.After))))
		return sink.encoder.append(dst, cells, cells)
	}), ofTable(updates.Graph(), updates, opts)...)
}

// newDynamicSink returns a sink whose keys and rows are slices with all cells of a row.
func newDynamicSink(g *dataflow.Graph, name string, to Target, t dynamic.Table) *sink {
	var key, row []field
	for i, c := range t.Columns {
		base, modifiers, _ := strings.Cut(c.TypeSQL, "(")
		if strings.HasSuffix(c.TypeSQL, "]") {
			base = "array"
		}
		isKey := slices.Contains(t.Key, i)
		f := cellField(c, cellType(base, modifiers), i, isKey)
		if !isKey {
			row = append(row, f)
			continue
		}
		key = append(key, f)
		if base == "array" || base == "interval" || base == "jsonb" {
			g.Fail(name, fmt.Errorf("equal values of the key's column %q may have different texts; "+
				"cast it to text", c.Name))
		}
	}
	return newSink(g, name, to, key, row)
}

// cellTypes has the types of SQL that are not plain text, as they are without modifiers.
var cellTypes = map[string]dataType{
	"boolean": {kind: boolean}, "smallint": {kind: integer, size: 2}, "integer": {kind: integer, size: 4},
	"bigint": {kind: integer, size: 8}, "oid": {kind: unsigned, size: 4}, "real": {kind: float, size: 4},
	"double precision": {kind: float, size: 8}, "numeric": {kind: decimal},
	"varchar": {kind: text}, "character": {kind: paddedText}, "uuid": {kind: uuid}, "bytea": {kind: blob},
	"jsonb": {kind: document}, "date": {kind: date}, "time": {kind: clock, size: microseconds},
	"timestamp": {kind: instant, size: microseconds}, "timestamptz": {kind: instant, size: microseconds},
}

// cellType returns the type for the parts of a name such as numeric(10,2) before and after its first parenthesis.
func cellType(base, modifiers string) dataType {
	t, ok := cellTypes[base]
	if !ok {
		return dataType{kind: text}
	}
	if modifiers != "" {
		t.size, t.scale = parseModifiers(modifiers)
	}
	return t
}

func cellField(c dynamic.Column, t dataType, index int, isKey bool) field {
	f := field{
		name: c.Name, isExact: true, path: fmt.Sprintf("the value of %q", c.Name), dataType: t, isNull: !c.NotNull,
		hasRounded: new(atomic.Bool),
	}
	f.get = func(cells unsafe.Pointer) (reflect.Value, error) {
		text, ok := c.Append(nil, (*(*[]string)(cells))[index])
		if !ok {
			return reflect.Value{}, nil
		}
		value, err := parseCell(string(text), f.kind, isKey)
		return reflect.ValueOf(value), err
	}
	return f
}

// parseCell returns the value for a text as PostgreSQL prints it.
func parseCell(s string, k kind, isKey bool) (any, error) {
	switch {
	case k == boolean:
		return s == "t", nil
	case k == integer || k == unsigned:
		return strconv.ParseInt(s, 10, 64)
	case k == float:
		return strconv.ParseFloat(s, 64)
	case k == blob:
		return hex.DecodeString(strings.TrimPrefix(s, `\x`))
	case k == date || k == instant:
		for _, zone := range []string{"", "-07", "-07:00", "-07:00:00"} {
			if t, err := time.Parse(time.DateTime+zone, s); err == nil {
				return t, nil
			}
		}
		if t, err := time.Parse(time.DateOnly, s); err == nil {
			return t, nil
		}
		return nil, errors.New("the year is not between 1 and 9999")
	case k == decimal && isKey && strings.Contains(s, "."): // 1.50 and 1.5 are one key
		s = strings.TrimSuffix(strings.TrimRight(s, "0"), ".")
	}
	if n, err := strconv.ParseInt(s, 10, 64); k == decimal && err == nil {
		return n, nil
	}
	return s, nil
}
