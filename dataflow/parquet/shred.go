package parquet

import (
	"fmt"
	"reflect"
	"time"
	"unicode/utf8"
	"unsafe"

	pq "github.com/parquet-go/parquet-go"
)

// Parquet stores nested values by column, with two levels for each. The definition level counts the optional and
// repeated fields on the column's path that are present. The repetition level says which list the value continues, and
// is 0 at the start of a row.

// levels are the highest levels at a place in the schema.
type levels struct{ definition, repetition byte }

// A shredder adds the value at an address to the vectors of its columns, with a repetition level.
type shredder func(b *buffer, p unsafe.Pointer, repetition byte) error

// A schemaWalk makes the schema of a shape and its shredder.
type schemaWalk struct {
	columns   int
	durations []time.Duration // for each column, its unit if it has durations, or 0
	errs      []error
}

// node returns the node of a field or an element, which is optional if its type can be null.
func (w *schemaWalk) node(s *shape, at levels) (pq.Node, shredder) {
	if !s.isNullable() {
		return w.present(s, at)
	}
	first := w.columns
	node, shred := w.present(s, levels{at.definition + 1, at.repetition})
	end, isNull := w.columns, s.nullTest()
	return pq.Optional(node), func(b *buffer, p unsafe.Pointer, repetition byte) error {
		if !isNull(p) {
			return shred(b, p, repetition)
		}
		b.addAbsent(first, end, at.definition, repetition)
		return nil
	}
}

// nullTest returns the function that reports whether a value of a nullable shape is null.
func (s *shape) nullTest() func(unsafe.Pointer) bool {
	switch {
	case s.typ == timeType:
		return func(p unsafe.Pointer) bool { return (*time.Time)(p).IsZero() }
	case s.kind == nullKind:
		valid := s.validOffset()
		return func(p unsafe.Pointer) bool { return !*(*bool)(unsafe.Add(p, valid)) }
	}
	return func(p unsafe.Pointer) bool { return *(*unsafe.Pointer)(p) == nil } // a slice begins with a pointer, too
}

// present returns the node of a value that is not null.
func (w *schemaWalk) present(s *shape, at levels) (pq.Node, shredder) {
	switch s.kind {
	case pointerKind:
		node, shred := w.present(s.elem, at)
		return node, func(b *buffer, p unsafe.Pointer, repetition byte) error {
			return shred(b, *(*unsafe.Pointer)(p), repetition)
		}
	case nullKind:
		return w.present(s.elem, at)
	case structKind:
		node, fields := w.group(s, at)
		return node, fields.shred
	case sliceKind:
		return w.list(s, at)
	case mapKind:
		return w.entries(s, at)
	}
	return w.leaf(s, at)
}

// A member is a field of a struct that is written.
type member struct {
	field
	shred    shredder
	column   int  // its first
	isCopied bool // it is a number of 64 bits without levels
}

func (w *schemaWalk) group(s *shape, at levels) (pq.Node, members) {
	g, all := orderedGroup{Group: pq.Group{}}, make(members, len(s.fields))
	for i, f := range s.fields {
		first := w.columns
		node, shred := w.node(f.shape, at)
		g.Group[f.name], g.fields = node, append(g.fields, namedNode{node, f.name})
		all[i] = member{f, shred, first, at == (levels{}) && f.isWord()}
	}
	return g, all
}

type members []member

func (all members) shred(b *buffer, p unsafe.Pointer, repetition byte) error {
	for i := range all {
		if m := &all[i]; m.isCopied {
			v := &b.vectors[m.column]
			v.numbers = append(v.numbers, *(*uint64)(unsafe.Add(p, m.offset)))
		} else if err := m.shred(b, unsafe.Add(p, m.offset), repetition); err != nil {
			return err
		}
	}
	return nil
}

// shredAll adds a field of n records that are size bytes apart. It returns false if one must be refused.
func (m *member) shredAll(b *buffer, first unsafe.Pointer, size uintptr, n int) bool {
	v, first := &b.vectors[m.column], unsafe.Add(first, m.offset)
	at := func(i int) unsafe.Pointer { return unsafe.Add(first, uintptr(i)*size) }
	switch numbers, text := v.numbers, v.bytes; {
	case m.isCopied:
		for i := range n {
			numbers = append(numbers, *(*uint64)(at(i)))
		}
		v.numbers = numbers
	case m.typ.Kind() == reflect.String && !m.hasText && m.flags.precision == 0:
		// Strings are UTF-8 if they are so when joined, and none begins within a character.
		for i := range n {
			s := *(*string)(at(i))
			if len(s) > maxValue || s != "" && !utf8.RuneStart(s[0]) {
				return false
			}
			numbers, text = append(numbers, uint64(len(s))), append(text, s...)
		}
		if !utf8.Valid(text[len(v.bytes):]) {
			return false
		}
		v.numbers, v.bytes = numbers, text
	default:
		for i := range n {
			if m.shred(b, at(i), 0) != nil {
				return false
			}
		}
	}
	return true
}

// isWord reports whether a shape is a plain number of 64 bits.
func (s *shape) isWord() bool {
	return s.kind == scalarKind && s.typ.Size() == 8 && integerStores[s.typ.Kind()] != nil && !s.hasText &&
		s.flags.unit == 0 && s.flags.precision == 0
}

func (w *schemaWalk) list(s *shape, at levels) (pq.Node, shredder) {
	first, inner := w.columns, levels{at.definition + 1, at.repetition + 1}
	node, shred := w.node(s.elem, inner)
	end, size := w.columns, s.elem.typ.Size()
	return pq.List(node), func(b *buffer, p unsafe.Pointer, repetition byte) error {
		elements := *(*[]struct{})(p)
		if len(elements) == 0 {
			b.addAbsent(first, end, at.definition, repetition)
		}
		for i := range elements {
			if err := shred(b, unsafe.Add(*(*unsafe.Pointer)(p), uintptr(i)*size), repetition); err != nil {
				return err
			}
			repetition = inner.repetition
		}
		return nil
	}
}

func (w *schemaWalk) entries(s *shape, at levels) (pq.Node, shredder) {
	first, inner := w.columns, levels{at.definition + 1, at.repetition + 1}
	keyNode, shredKey := w.present(s.key, inner)
	valueNode, shredValue := w.node(s.elem, inner)
	end := w.columns
	return pq.Map(keyNode, valueNode), func(b *buffer, p unsafe.Pointer, repetition byte) error {
		m := reflect.NewAt(s.typ, p).Elem()
		if m.Len() == 0 {
			b.addAbsent(first, end, at.definition, repetition)
			return nil
		}
		key, value := reflect.New(s.key.typ), reflect.New(s.elem.typ)
		for entry := m.MapRange(); entry.Next(); repetition = inner.repetition {
			key.Elem().SetIterKey(entry)
			value.Elem().SetIterValue(entry)
			if err := shredKey(b, key.UnsafePointer(), repetition); err != nil {
				return err
			}
			if err := shredValue(b, value.UnsafePointer(), repetition); err != nil {
				return err
			}
		}
		return nil
	}
}

func (w *schemaWalk) leaf(s *shape, at levels) (pq.Node, shredder) {
	if s.typ == durationType && s.flags.unit == 0 {
		w.errs = append(w.errs, fmt.Errorf("field %s: a duration is stored as an integer; tag it millis, micros or "+
			"nanos", s.path))
		return pq.String(), nil
	}

	node, put := putterOf(s)
	i := w.columns
	w.columns++
	w.durations = append(w.durations, 0)
	if s.typ == durationType {
		w.durations[i] = s.flags.unit
	}
	return node, func(b *buffer, p unsafe.Pointer, repetition byte) error {
		v := &b.vectors[i]
		if err := put(v, p); err != nil {
			return fmt.Errorf("field %s: %w", s.path, err)
		}
		v.addLevels(at.definition, repetition)
		return nil
	}
}

// An orderedGroup keeps the order of its fields, which a [pq.Group] sorts by name.
type orderedGroup struct {
	pq.Group
	fields []pq.Field
}

func (g orderedGroup) Fields() []pq.Field { return g.fields }

type namedNode struct {
	pq.Node
	name string
}

func (n namedNode) Name() string { return n.name }

// Value is for the library's own mapping, which is not used.
func (namedNode) Value(reflect.Value) reflect.Value { return reflect.Value{} }
