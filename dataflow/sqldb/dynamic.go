package sqldb

import (
	"encoding/hex"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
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
		base, _, _ := strings.Cut(c.TypeSQL, "(")
		if strings.HasSuffix(c.TypeSQL, "]") {
			base = "array"
		}
		isKey := slices.Contains(t.Key, i)
		f := cellField(c, base, i, isKey)
		if !isKey {
			row = append(row, f)
			continue
		}
		if key = append(key, f); base == "array" || base == "interval" || base == "jsonb" {
			g.Fail(name, fmt.Errorf("equal values of the key's column %q may have different texts; cast it to text", c.Name))
		}
	}
	return newSink(g, name, to, key, row)
}

// cellKinds has the types of SQL that are not written as text.
var cellKinds = map[string]kind{
	"boolean": integer, "smallint": integer, "integer": integer, "bigint": integer, "real": float,
	"double precision": float, "numeric": decimal, "bytea": blob, "jsonb": document, "date": date,
	"timestamp": instant, "timestamptz": instant,
	"timestamp with time zone": instant, "timestamp without time zone": instant,
}

func cellField(c dynamic.Column, base string, index int, isKey bool) field {
	f := field{
		name: c.Name, isExact: true, path: fmt.Sprintf("the value of %q", c.Name), kind: cellKinds[base],
		isNull: !c.NotNull,
	}
	if f.kind == other {
		f.kind = text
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
	case k == integer && (s == "t" || s == "f"):
		return s == "t", nil
	case k == integer:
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
