package parquet

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A filler sets the value at an address, which is zero, to the next one of its columns. See shred.go for the levels
// that tell nulls and lists.
type filler func(p unsafe.Pointer)

var errNull = errors.New(`it is null; make the field a pointer, or tag it parquet:",optional" to read null as zero`)

// bind returns the filler of a field or an element. It adds at least one cursor.
func (d *decoder) bind(s *shape, n *node) (filler, error) {
	first := len(d.cursors)
	fill, err := d.bindPresent(s, n, n.Repeated())
	if err != nil || !n.Optional() {
		return fill, err
	}
	cursors, level := d.cursors[first:], n.MaxDefinitionLevel()
	allowsNull := s.isNullable() || s.flags.optional
	return func(p unsafe.Pointer) {
		if cursors[0].peek().DefinitionLevel() >= level {
			fill(p)
			return
		}
		skipAll(cursors)
		if !allowsNull {
			d.refuse(s, n, errNull)
		}
	}, nil
}

// skipAll moves behind a null or an empty list, for which each column has one value.
func skipAll(cursors []*cursor) {
	for _, c := range cursors {
		c.skip()
	}
}

// bindPresent returns the filler of a value that is not null. With isRepeated, the value is all repetitions of the
// node.
func (d *decoder) bindPresent(s *shape, n *node, isRepeated bool) (filler, error) {
	switch {
	case n.meaning == isAlwaysNull && !isRepeated:
		return d.bindNulls(n), nil
	case s.kind == pointerKind:
		fill, err := d.bindPresent(s.elem, n, isRepeated)
		return func(p unsafe.Pointer) {
			value := reflect.New(s.elem.typ).UnsafePointer()
			fill(value)
			*(*unsafe.Pointer)(p) = value
		}, err
	case s.kind == nullKind:
		fill, err := d.bindPresent(s.elem, n, isRepeated)
		valid := s.validOffset()
		return func(p unsafe.Pointer) {
			fill(p)
			*(*bool)(unsafe.Add(p, valid)) = true
		}, err
	case isRepeated && s.kind == sliceKind:
		return d.bindSlice(s, n, n)
	case isRepeated:
		return nil, mismatch(s, n, "lists", "a slice")
	case s.kind == sliceKind && (n.meaning == isList || n.meaning == isMap):
		return d.bindSlice(s, n.children[0], n.element())
	case s.kind == mapKind && n.meaning == isMap && len(n.children[0].children) == 2:
		return d.bindMap(s, n.children[0])
	case s.kind == structKind && n.meaning == isGroup && !n.Leaf():
		return d.bindStruct(s, n)
	case s.kind == scalarKind && n.Leaf():
		if set := d.setterOf(s, n); set != nil {
			return d.bindScalar(s, n, set), nil
		}
	}
	if !d.hasValue(n) {
		return d.bindNulls(n), nil // pandas makes such a column DOUBLE, whatever other files have in it
	}
	values, types := n.suitable()
	return nil, mismatch(s, n, values, types)
}

// bindNulls returns the filler of a node that is always null.
func (d *decoder) bindNulls(n *node) filler {
	c := d.addCursor(n.appendLeaves(nil)[0])
	return func(unsafe.Pointer) { c.fail(errors.New("its type is that of nulls, but it has a value")) }
}

// hasValue reports whether a node is other than null in the row groups that are left. It reads the column up to its
// first value, because statistics may be missing.
func (d *decoder) hasValue(n *node) bool {
	c := cursor{node: n.appendLeaves(nil)[0]}
	defer c.close()
	for i := d.at.Section; i < len(d.groups); i++ {
		if d.groups[i].NumRows() == 0 {
			continue
		}
		for c.open(d.groups[i], i); c.hasMore(); c.next++ {
			if c.peek().DefinitionLevel() >= n.MaxDefinitionLevel() {
				return true
			}
		}
	}
	return false
}

func mismatch(s *shape, n *node, values, types string) error {
	return fmt.Errorf("the column %q has %s, which the %v in field %s cannot hold; use %s", n.path(), values, s.typ,
		s.path, types)
}

func (d *decoder) addCursor(n *node) *cursor {
	d.cursors = append(d.cursors, &cursor{node: n})
	return d.cursors[len(d.cursors)-1]
}

func (d *decoder) bindScalar(s *shape, n *node, set setter) filler {
	c := d.addCursor(n)
	return func(p unsafe.Pointer) {
		v := c.peek()
		c.next++
		if v.IsNull() {
			c.fail(errors.New("its levels contradict the schema or other columns"))
		}
		if err := set(p, v); err != nil {
			d.refuse(s, n, err)
		}
	}
}

func (d *decoder) bindStruct(s *shape, n *node) (filler, error) {
	type member struct {
		offset uintptr
		fill   filler
	}
	var members []member
	var missing []string
	taken := map[*node]string{}
	for _, f := range s.fields {
		child, err := n.child(f.name)
		switch {
		case err != nil:
			return nil, err
		case child == nil && !f.flags.optional:
			missing = append(missing, f.name)
		case taken[child] != "":
			return nil, fmt.Errorf("the column %q matches two fields, %s and %s; give them different tags",
				child.path(), taken[child], f.path)
		case child != nil:
			fill, err := d.bind(f.shape, child)
			if err != nil {
				return nil, err
			}
			members, taken[child] = append(members, member{f.offset, fill}), f.path
		}
	}
	if len(missing) > 0 || len(members) == 0 {
		return nil, missingError(s, n, missing)
	}
	return func(p unsafe.Pointer) {
		for _, m := range members {
			m.fill(unsafe.Add(p, m.offset))
		}
	}, nil
}

func missingError(s *shape, n *node, missing []string) error {
	group := "the file"
	if n.path() != "" {
		group = fmt.Sprintf("the group %q", n.path())
	}
	if len(missing) == 0 {
		return fmt.Errorf("%s has no column for any field of %v; its columns are %s; name them in tags", group, s.typ,
			n.names())
	}
	return fmt.Errorf(`%s has no column %s; its columns are %s; name them in tags, or tag fields parquet:",optional"`,
		group, strings.Join(missing, ", "), n.names())
}

// forEach returns a filler that calls add for each repetition of a node, whose columns have the cursors.
func forEach(repeated *node, cursors []*cursor, add filler) filler {
	definition, repetition, first := repeated.MaxDefinitionLevel(), repeated.MaxRepetitionLevel(), cursors[0]
	return func(p unsafe.Pointer) {
		if first.peek().DefinitionLevel() < definition {
			skipAll(cursors)
			return
		}
		for add(p); first.continues(repetition); {
			add(p)
		}
	}
}

func (d *decoder) bindSlice(s *shape, repeated, element *node) (_ filler, err error) {
	var fill filler
	first := len(d.cursors)
	if element == repeated {
		fill, err = d.bindPresent(s.elem, element, false)
	} else {
		fill, err = d.bind(s.elem, element)
	}
	if err != nil {
		return nil, err
	}
	empty := reflect.MakeSlice(s.typ, 0, 0).UnsafePointer()
	fillAll := forEach(repeated, d.cursors[first:], func(p unsafe.Pointer) {
		slice := reflect.NewAt(s.typ, p).Elem()
		n := slice.Len()
		slice.Grow(1)
		slice.SetLen(n + 1)
		fill(slice.Index(n).Addr().UnsafePointer())
	})
	return func(p unsafe.Pointer) {
		*(*unsafe.Pointer)(p) = empty // only null is nil
		fillAll(p)
	}, nil
}

func (d *decoder) bindMap(s *shape, entry *node) (filler, error) {
	first := len(d.cursors)
	fillKey, err := d.bind(s.key, entry.children[0])
	if err != nil {
		return nil, err
	}
	fillValue, err := d.bind(s.elem, entry.children[1])
	if err != nil {
		return nil, err
	}
	key, value := reflect.New(s.key.typ), reflect.New(s.elem.typ)
	fillAll := forEach(entry, d.cursors[first:], func(p unsafe.Pointer) {
		key.Elem().SetZero()
		value.Elem().SetZero()
		fillKey(key.UnsafePointer())
		fillValue(value.UnsafePointer())
		m := reflect.NewAt(s.typ, p).Elem()
		before := m.Len()
		m.SetMapIndex(key.Elem(), value.Elem())
		if m.Len() == before {
			d.refuse(s, entry, operator.Errorf("the map has the key %v twice; use a slice of structs with the "+
				"fields Key and Value", operator.Private(fmt.Sprint(key.Elem()))))
		}
	})
	return func(p unsafe.Pointer) {
		reflect.NewAt(s.typ, p).Elem().Set(reflect.MakeMap(s.typ))
		fillAll(p)
	}, nil
}
