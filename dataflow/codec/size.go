package codec

import (
	"math"
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// A Sizer measures the memory that values of a type point to, in bytes, without the memory of the
// value itself. It counts the length of strings, the capacity of slices and the estimated table of
// maps, and follows nested values. Memory that is shared by two values is counted twice. An
// interface counts its dynamic value without the memory behind it. Channels and functions count
// nothing. For recursive types, it stops after 65,536 nodes, so that it also ends for cycles.
//
// A Sizer is safe for concurrent use.
type Sizer struct {
	sizeProgram
	size  uintptr // of a value
	nodes int     // limit of the nodes to visit for one value
}

// SizerOf returns the sizer of t, or nil if values of t point to no memory. It also works for types
// that cannot be encoded.
func SizerOf(t reflect.Type) *Sizer {
	c := sizeCompiler{programs: map[reflect.Type]*sizeProgram{}}
	s := &Sizer{*c.program(t), t.Size(), math.MaxInt}
	if len(s.strings) == 0 && len(s.parts) == 0 {
		return nil
	}
	if c.recursive {
		s.nodes = maxNodes
	}
	return s
}

// Of returns the size of the memory that the value at p points to.
func (s *Sizer) Of(p unsafe.Pointer) int {
	if len(s.parts) > 0 {
		n, _ := s.run(p, s.nodes)
		return n
	}
	n := 0
	for _, off := range s.strings {
		n += len(*(*string)(unsafe.Add(p, off)))
	}
	return n
}

// All returns the sum for n adjacent values, starting at p. It is faster than n calls of Of.
func (s *Sizer) All(p unsafe.Pointer, n int) (bytes int) {
	if len(s.parts) > 0 {
		for i := range n {
			bytes += s.Of(unsafe.Add(p, uintptr(i)*s.size))
		}
		return bytes
	}
	for _, off := range s.strings {
		for i := range n {
			bytes += len(*(*string)(unsafe.Add(p, off+uintptr(i)*s.size)))
		}
	}
	return bytes
}

// maxNodes limits the number of nodes for one value of a recursive type.
const maxNodes = 1 << 16

// sizeFunc returns the size of the memory that the part at p points to, and the remaining number of
// nodes.
type sizeFunc func(p unsafe.Pointer, nodes int) (bytes, left int)

// sizeProgram adds up the memory that a value points to. Strings are separate from other parts
// because they are frequent and fast.
type sizeProgram struct {
	of        invariants.Value[reflect.Type] // invariant: each offset is that of a part of it
	strings   []uintptr                      // offsets
	parts     []sizePart
	compiling bool // the program is not complete yet
}

type sizePart struct {
	off uintptr
	fn  sizeFunc
}

func (g *sizeProgram) run(p unsafe.Pointer, nodes int) (bytes, left int) {
	for _, off := range g.strings {
		bytes += len(*(*string)(unsafe.Add(p, off)))
	}
	for i := range g.parts {
		var n int
		n, nodes = g.parts[i].fn(unsafe.Add(p, g.parts[i].off), nodes)
		bytes += n
	}
	return bytes, nodes
}

type sizeCompiler struct {
	programs  map[reflect.Type]*sizeProgram
	recursive bool // a type contains itself
}

// program returns the program of t. If t is still being compiled, the program is not complete yet.
func (c *sizeCompiler) program(t reflect.Type) *sizeProgram {
	if g, ok := c.programs[t]; ok {
		c.recursive = c.recursive || g.compiling
		return g
	}
	g := &sizeProgram{compiling: true}
	g.of.Set(t)
	c.programs[t] = g
	c.add(g, t, 0)
	g.compiling = false
	return g
}

func (c *sizeCompiler) add(g *sizeProgram, t reflect.Type, off uintptr) {
	invariants.Field(g.of.Get(), off, t)
	if isTime(t) { // all times share their locations
		return
	}

	var fn sizeFunc
	switch t.Kind() {
	case reflect.String:
		g.strings = append(g.strings, off)
	case reflect.Struct:
		for f := range t.Fields() {
			c.add(g, f.Type, off+f.Offset)
		}
	case reflect.Array:
		if t.Len() > 0 && !hasNoMemory(t.Elem()) {
			fn = c.array(t)
		}
	case reflect.Slice:
		fn = c.slice(t)
	case reflect.Pointer:
		fn = c.pointer(t)
	case reflect.Map:
		fn = c.mapping(t)
	case reflect.Interface:
		fn = sizeInterface(t)
	}

	if fn != nil {
		g.parts = append(g.parts, sizePart{off, fn})
	}
}

// hasNoMemory reports whether values of t point to no memory that a Sizer counts.
func hasNoMemory(t reflect.Type) bool {
	if isTime(t) {
		return true
	}
	switch t.Kind() {
	case reflect.String, reflect.Slice, reflect.Map, reflect.Pointer, reflect.Interface:
		return false
	case reflect.Array:
		return hasNoMemory(t.Elem())
	case reflect.Struct:
		for f := range t.Fields() {
			if !hasNoMemory(f.Type) {
				return false
			}
		}
	}
	return true
}

func (c *sizeCompiler) array(t reflect.Type) sizeFunc {
	elem, n, size := c.program(t.Elem()), t.Len(), t.Elem().Size()
	return func(p unsafe.Pointer, nodes int) (int, int) {
		return elem.repeat(p, n, size, nodes)
	}
}

// repeat adds up the memory of n adjacent values of the given size.
func (g *sizeProgram) repeat(p unsafe.Pointer, n int, size uintptr, nodes int) (bytes, left int) {
	for i := 0; i < n && nodes > 0; i++ {
		var b int
		b, nodes = g.run(unsafe.Add(p, uintptr(i)*size), nodes-1)
		bytes += b
	}
	return bytes, nodes
}

func (c *sizeCompiler) slice(t reflect.Type) sizeFunc {
	size := t.Elem().Size()
	if hasNoMemory(t.Elem()) {
		return func(p unsafe.Pointer, nodes int) (int, int) {
			return (*raw.Slice)(p).Cap * int(size), nodes
		}
	}
	elem := c.program(t.Elem())
	return func(p unsafe.Pointer, nodes int) (int, int) {
		h := (*raw.Slice)(p)
		bytes, left := elem.repeat(h.Data, h.Len, size, nodes)
		return bytes + h.Cap*int(size), left
	}
}

func (c *sizeCompiler) pointer(t reflect.Type) sizeFunc {
	elem, size := c.program(t.Elem()), int(t.Elem().Size())
	return func(p unsafe.Pointer, nodes int) (int, int) {
		q := *(*unsafe.Pointer)(p)
		if q == nil || nodes <= 0 {
			return 0, nodes
		}
		bytes, left := elem.run(q, nodes-1)
		return bytes + size, left
	}
}

// A Go map is a Swiss table (internal/runtime/maps): groups of 8 slots with 8 control bytes. It is
// at most 7/8 full and doubles when it is full. Keys and values over 128 bytes are allocated
// separately.
const (
	mapHeader   = 48
	maxSlotPart = 128
)

// slots returns the number of slots of a map that has grown to n entries.
func slots(n int) int {
	s := 8
	for n > 8 && n > s/8*7 {
		s *= 2
	}
	return s
}

// slotBytes returns the size of a slot, and the size of the separate allocations of an entry.
func slotBytes(t reflect.Type) (slot, separate int) {
	fields := []reflect.StructField{{Name: "Key", Type: t.Key()}, {Name: "Elem", Type: t.Elem()}}
	for i, f := range fields {
		if f.Type.Size() > maxSlotPart {
			separate += int(f.Type.Size())
			fields[i].Type = reflect.PointerTo(f.Type)
		}
	}
	return int(reflect.StructOf(fields).Size()) + 1, separate
}

func (c *sizeCompiler) mapping(t reflect.Type) sizeFunc {
	slot, separate := slotBytes(t)
	key, elem := c.program(t.Key()), c.program(t.Elem())
	walk := !hasNoMemory(t.Key()) || !hasNoMemory(t.Elem())
	return func(p unsafe.Pointer, nodes int) (int, int) {
		m := reflect.NewAt(t, p).Elem()
		if m.IsNil() {
			return 0, nodes
		}
		bytes := mapHeader + slots(m.Len())*slot + m.Len()*separate
		if !walk {
			return bytes, nodes
		}

		k, e := reflect.New(t.Key()), reflect.New(t.Elem())
		for it := m.MapRange(); nodes > 0 && it.Next(); {
			k.Elem().SetIterKey(it)
			e.Elem().SetIterValue(it)
			var nk, ne int
			nk, nodes = key.run(k.UnsafePointer(), nodes-1)
			ne, nodes = elem.run(e.UnsafePointer(), nodes)
			bytes += nk + ne
		}
		return bytes, nodes
	}
}

func sizeInterface(t reflect.Type) sizeFunc {
	return func(p unsafe.Pointer, nodes int) (int, int) {
		v := reflect.NewAt(t, p).Elem()
		if v.IsNil() {
			return 0, nodes
		}
		bytes := int(v.Elem().Type().Size())
		if v.Elem().Kind() == reflect.String {
			bytes += v.Elem().Len()
		}
		return bytes, nodes
	}
}

// HasReferences reports whether a copy of a value of type t shares mutable memory with the
// original: whether t contains a pointer, slice, map, interface, channel or function. Strings and
// times are immutable and do not count, and neither do unique.Handle and types built on it
// (netip.Addr).
func HasReferences(t reflect.Type) bool {
	if isTime(t) || t.PkgPath() == "unique" {
		return false
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map, reflect.Interface, reflect.Chan,
		reflect.Func, reflect.UnsafePointer:
		return true
	case reflect.Array:
		return t.Len() > 0 && HasReferences(t.Elem())
	case reflect.Struct:
		for f := range t.Fields() {
			if HasReferences(f.Type) {
				return true
			}
		}
	}
	return false
}
