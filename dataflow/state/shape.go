package state

import (
	"encoding"
	"reflect"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// A shape describes where the values of a type have pointers, so that an arena can copy the memory behind them. A type
// has a shape only if all its pointers are in strings, times, or slices of elements without pointers.
type shape struct {
	of    invariants.Value[reflect.Type]
	parts []part
	gaps  []gap
}

// A part is a string, a slice or the location of a time in a value.
type part struct {
	kind   reflect.Kind // String, Slice or Pointer
	offset uintptr
	size   uintptr // of the string, slice or pointer itself, without its content
	elem   uintptr // size of an element of a slice
	align  uintptr // of an element of a slice
}

// A gap is the memory between two parts. It has no pointers.
type gap struct{ offset, size uintptr }

// maxParts is the number of parts above which a value has no shape: it would take long to copy.
const maxParts = 64

// shapeOf returns the shape of a type, or nil if it has none.
func shapeOf(t reflect.Type) *shape {
	s := &shape{}
	s.of.Set(t)
	if !s.add(t, 0) {
		return nil
	}
	end := uintptr(0)
	for _, p := range s.parts {
		s.addGap(end, p.offset)
		end = p.offset + p.size
	}
	s.addGap(end, t.Size())
	return s
}

func (s *shape) addGap(from, to uintptr) {
	if from < to {
		s.gaps = append(s.gaps, gap{from, to - from})
	}
}

var (
	marshaler = reflect.TypeFor[encoding.BinaryMarshaler]()
	location  = reflect.TypeFor[*time.Location]()
	timeType  = reflect.TypeFor[time.Time]()
)

// add adds the parts of a type at an offset. It returns false if the type has other pointers. It also returns false if
// the type encodes itself, because its methods could store a pointer in the value.
func (s *shape) add(t reflect.Type, offset uintptr) bool {
	if !hasPointers(t) {
		return true
	}
	encodesItself := reflect.PointerTo(t).Implements(marshaler) && t != timeType
	if encodesItself || len(s.parts) > maxParts {
		return false
	}
	invariants.Field(s.of.Get(), offset, t)
	p := part{kind: t.Kind(), offset: offset, size: t.Size()}

	switch t.Kind() {
	case reflect.String:
		s.parts = append(s.parts, p)
		return true
	case reflect.Pointer:
		s.parts = append(s.parts, p)
		return t == location
	case reflect.Slice:
		e := t.Elem()
		p.elem, p.align = e.Size(), uintptr(e.Align())
		s.parts = append(s.parts, p)
		return e.Size() > 0 && !hasPointers(e)
	case reflect.Array:
		for i := range t.Len() {
			if !s.add(t.Elem(), offset+uintptr(i)*t.Elem().Size()) {
				return false
			}
		}
		return true
	case reflect.Struct:
		for f := range t.Fields() {
			if !s.add(f.Type, offset+f.Offset) {
				return false
			}
		}
		return true
	}
	return false
}

// hasPointers reports whether values of a type have pointers, so that the garbage collector must scan them.
func hasPointers(t reflect.Type) bool { return raw.TypeOf(t).HasPointers() }
