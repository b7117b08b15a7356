package raw

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// A Type describes the memory of a Go type. It is safe for concurrent use.
type Type struct {
	size     uintptr
	form     form
	pointers []uintptr // offsets of the words that the garbage collector follows
	boxed    bool      // a value does not fit into a Box
	inBox    uintptr   // offset of a value that fits into a Box
	checked  invariants.Value[[]checkedPart]
	of       reflect.Type
	slice    reflect.Type // []of
}

// A form is a frequent layout, which is copied without a loop or a call.
type form uint8

const (
	otherForm  form = iota
	wordForm        // 8 bytes without a pointer
	pairForm        // 16 bytes without a pointer
	stringForm      // a pointer and a word
)

const wordSize = unsafe.Sizeof(uintptr(0))

// TypeOf returns the description of t.
func TypeOf(t reflect.Type) *Type {
	r := &Type{size: t.Size(), pointers: appendPointers(nil, t, 0), of: t, slice: reflect.SliceOf(t)}
	if invariants.Enabled {
		r.checked.Set(appendChecked(nil, t, 0))
	}
	plain, startsWithPointer := len(r.pointers) == 0, len(r.pointers) == 1 && r.pointers[0] == 0
	switch {
	case plain && r.size == 8:
		r.form = wordForm
	case plain && r.size == 16:
		r.form = pairForm
	case startsWithPointer && r.size == 2*wordSize:
		r.form = stringForm
	}

	switch {
	case plain && r.size <= unsafe.Sizeof(Box{}.words):
		r.inBox = unsafe.Offsetof(Box{}.words)
	case !startsWithPointer || r.size > unsafe.Sizeof(Box{}):
		r.boxed = true
	}
	return r
}

// appendPointers appends the offsets of the pointers in a value of type t that is at an offset.
func appendPointers(to []uintptr, t reflect.Type, offset uintptr) []uintptr {
	switch t.Kind() {
	case reflect.Pointer, reflect.UnsafePointer, reflect.String, reflect.Slice, reflect.Map, reflect.Chan, reflect.Func:
		return append(to, offset)
	case reflect.Interface: // its first word describes a type, which is never freed
		return append(to, offset+wordSize)
	case reflect.Struct:
		for f := range t.Fields() {
			to = appendPointers(to, f.Type, offset+f.Offset)
		}
	case reflect.Array:
		inElem := appendPointers(nil, t.Elem(), offset)
		for i := 0; i < t.Len() && len(inElem) > 0; i++ {
			for _, at := range inElem {
				to = append(to, at+uintptr(i)*t.Elem().Size())
			}
		}
	}
	return to
}

// Reflect returns the Go type.
func (t *Type) Reflect() reflect.Type { return t.of }

// Size returns the size of a value in bytes.
func (t *Type) Size() uintptr { return t.size }

// HasPointers reports whether values have pointers.
func (t *Type) HasPointers() bool { return len(t.pointers) > 0 }

// Pointers returns the offsets of the pointers in a value. The caller must not change them.
func (t *Type) Pointers() []uintptr { return t.pointers }

// New returns a pointer to a new zero value.
func (t *Type) New() unsafe.Pointer { return reflect.New(t.of).UnsafePointer() }

// Value returns a copy of the value at p.
func (t *Type) Value(p unsafe.Pointer) any {
	v := reflect.New(t.of)
	t.Copy(v.UnsafePointer(), p)
	return v.Elem().Interface()
}

// Copy assigns the value at from to the value at to. Neither pointer escapes to the heap.
func (t *Type) Copy(to, from unsafe.Pointer) {
	if invariants.Enabled {
		t.Check(to)
		t.Check(from)
	}
	switch t.form {
	case wordForm:
		*(*uint64)(to) = *(*uint64)(from)
	case pairForm:
		*(*[2]uint64)(to) = *(*[2]uint64)(from)
	case stringForm:
		*(*string)(to) = *(*string)(from)
	default:
		for _, at := range t.pointers {
			*(*unsafe.Pointer)(unsafe.Add(to, at)) = *(*unsafe.Pointer)(unsafe.Add(from, at))
		}
		copy(Bytes(to, t.size), Bytes(from, t.size))
	}
}

// Zero sets the value at p to zero.
func (t *Type) Zero(p unsafe.Pointer) {
	if invariants.Enabled {
		t.Check(p)
	}
	for _, at := range t.pointers {
		*(*unsafe.Pointer)(unsafe.Add(p, at)) = nil
	}
	clear(Bytes(p, t.size))
}

// Bytes returns the memory at p. The caller must not change pointers through it.
func Bytes(p unsafe.Pointer, size uintptr) []byte { return unsafe.Slice((*byte)(p), size) }

// A Box holds one value. A string, a slice or up to 16 bytes without pointers are in the Box itself; other values are
// allocated when they are first used. The zero Box holds a zero value. Copies of a Box may share its value.
type Box struct {
	pointer unsafe.Pointer
	words   [2]uint64
}

// In returns a pointer to the value in a box.
func (t *Type) In(b *Box) unsafe.Pointer {
	if t.boxed {
		return t.outside(b)
	}
	return unsafe.Add(unsafe.Pointer(b), t.inBox)
}

//go:noinline
func (t *Type) outside(b *Box) unsafe.Pointer {
	if b.pointer == nil {
		b.pointer = t.New()
	}
	return b.pointer
}

// ByPointer returns a function that calls f with the value at its argument. It returns nil if f is nil.
func ByPointer[T any](f func(T) uint64) func(unsafe.Pointer) uint64 {
	if f == nil {
		return nil
	}
	return func(p unsafe.Pointer) uint64 { return f(*(*T)(p)) }
}
