package parquet

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"time"
	"unicode/utf8"
	"unsafe"

	pq "github.com/parquet-go/parquet-go"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
)

// newDynamic implements [container.Format.Dynamic].
func newDynamic(written reflect.Type, read []string, opts []Option) *container.Format {
	f := newFormat(written, opts)
	f.ReadBytes = int64(len(read)) * columnReadBytes
	f.Open = func(in *io.SectionReader, at container.Position) (container.Decoder, error) {
		return open(in, at, func(d *decoder, root *node) (filler, error) { return d.bindColumns(read, root) })
	}
	return f
}

// A getter returns the next value of a node, in the type that suits the node.
type getter func() any

// bindColumns returns the filler of a []any.
func (d *decoder) bindColumns(names []string, root *node) (filler, error) {
	_ = setDurationUnits(root, d.file) // without their units, durations are integers
	var getters []getter
	for _, name := range names {
		n, err := root.child(name)
		if n == nil || err != nil {
			return nil, fmt.Errorf("the file has no column %q; its columns are %s; give the table these names", name,
				root.names())
		}
		getters = append(getters, d.getterOf(n))
	}
	return func(p unsafe.Pointer) {
		for i, get := range getters {
			(*(*[]any)(p))[i] = get()
		}
	}, nil
}

func (d *decoder) getterOf(n *node) getter {
	if n.Repeated() {
		return d.listGetter(n, n)
	}
	first := len(d.cursors)
	get := d.presentGetter(n)
	cursors, level := d.cursors[first:], n.MaxDefinitionLevel()
	return func() any {
		if cursors[0].peek().DefinitionLevel() >= level {
			return get()
		}
		skipAll(cursors)
		return nil
	}
}

// presentGetter returns the getter of one value that is not null.
func (d *decoder) presentGetter(n *node) getter {
	switch {
	case n.Leaf():
		return d.scalarGetter(n)
	case n.meaning == isMap && len(n.children[0].children) == 2 && n.children[0].children[0].meaning == isText:
		return d.mapGetter(n.children[0])
	case n.meaning == isList || n.meaning == isMap:
		return d.listGetter(n.children[0], n.element())
	}
	var getters []getter
	for _, child := range n.children {
		getters = append(getters, d.getterOf(child))
	}
	return func() any {
		group := make(map[string]any, len(getters))
		for i, get := range getters {
			group[n.children[i].Name()] = get()
		}
		return group
	}
}

func (d *decoder) listGetter(repeated, element *node) getter {
	first, getterOf := len(d.cursors), d.getterOf
	if element == repeated {
		getterOf = d.presentGetter
	}
	var list []any
	get := getterOf(element)
	fill := forEach(repeated, d.cursors[first:], func(unsafe.Pointer) { list = append(list, get()) })
	return func() any {
		list = nil
		fill(nil)
		return list
	}
}

func (d *decoder) mapGetter(entry *node) getter {
	var m map[string]any
	first := len(d.cursors)
	getKey, getValue := d.getterOf(entry.children[0]), d.getterOf(entry.children[1])
	fill := forEach(entry, d.cursors[first:], func(unsafe.Pointer) {
		key, ok := getKey().(string)
		m[key] = getValue()
		if !ok || !utf8.ValidString(key) {
			d.refuse(&shape{}, entry, errors.New("a key of the map is null, or not UTF-8"))
		}
	})
	return func() any {
		m = map[string]any{}
		fill(nil)
		return m
	}
}

func (d *decoder) scalarGetter(n *node) getter {
	switch m := n.meaning; {
	case m == isBool:
		return getterAs[bool](d, n)
	case m == isTimeOfDay || m == isSigned && n.unit > 0:
		return getterAs[time.Duration](d, n)
	case m == isSigned:
		return getterAs[int64](d, n)
	case m == isUnsigned:
		get := getterAs[uint64](d, n)
		return func() any { return json.Number(fmt.Sprint(get())) }
	case m == isDecimal:
		return getterAs[json.Number](d, n)
	case m == isFloat && n.Type().Kind() == pq.Double:
		return getterAs[float64](d, n)
	case m == isFloat:
		return getterAs[float32](d, n)
	case m == isTime && (n.isLocal || n.unit == day):
		get := getterAs[time.Time](d, n)
		return func() any { return dynamic.Clock{Time: get().(time.Time), IsDate: n.unit == day} }
	case m == isTime:
		return getterAs[time.Time](d, n)
	case m == isBinary:
		return getterAs[[]byte](d, n)
	}
	return getterAs[string](d, n)
}

func getterAs[T any](d *decoder, n *node) getter {
	s := &shape{typ: reflect.TypeFor[T]()}
	set := d.setterOf(s, n)
	if set == nil {
		set = func(unsafe.Pointer, *pq.Value) error { return fmt.Errorf("the type %v is not supported", n.Type()) }
	}
	var v T
	fill := d.bindScalar(s, n, set)
	return func() any {
		fill(unsafe.Pointer(&v))
		return v
	}
}
