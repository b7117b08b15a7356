package raw

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// A Slice has the memory layout of a Go slice. The methods of the elements' [Type] work on it.
type Slice struct {
	Data     unsafe.Pointer
	Len, Cap int
}

// SliceOf returns s without its type.
func SliceOf[T any](s []T) Slice { return *(*Slice)(unsafe.Pointer(&s)) }

// Typed is the reverse of [SliceOf].
func Typed[T any](s Slice) []T { return *(*[]T)(unsafe.Pointer(&s)) }

// One returns the slice of the one value at p.
func One(p unsafe.Pointer) Slice { return Slice{p, 1, 1} }

// At returns &s[i].
func (t *Type) At(s Slice, i int) unsafe.Pointer {
	if uint(i) >= uint(s.Len) {
		panic("raw: index out of range")
	}
	if invariants.Enabled {
		t.Check(unsafe.Add(s.Data, uintptr(i)*t.size))
	}
	return unsafe.Add(s.Data, uintptr(i)*t.size)
}

// Sub returns s[from:to:to].
func (t *Type) Sub(s Slice, from, to int) Slice {
	if from < 0 || from > to || to > s.Cap {
		panic("raw: slice bounds out of range")
	}
	if invariants.Enabled {
		t.CheckSlice(s)
	}
	if from == to { // a pointer behind the end of s would keep another object alive
		return Slice{}
	}
	return Slice{unsafe.Add(s.Data, uintptr(from)*t.size), to - from, to - from}
}

// Make returns make([]T, 0, capacity).
func (t *Type) Make(capacity int) Slice {
	s := Slice{Data: unsafe.Pointer(&nothing)}
	t.Grow(&s, capacity) // unlike reflect.MakeSlice, it allocates no header
	s.Cap = capacity
	return s
}

// Empty slices point at nothing, so that they are not nil.
var nothing uint64

// Grow makes room for n more values, as [slices.Grow] does.
func (t *Type) Grow(s *Slice, n int) {
	if s.Len+n > s.Cap {
		t.value(s).Grow(n)
	}
}

// Extend makes a slice longer by one value, and returns a pointer to that. The value is whatever the memory had.
func (t *Type) Extend(s *Slice) unsafe.Pointer {
	if invariants.Enabled {
		t.CheckSlice(*s)
	}
	if s.Len == s.Cap {
		t.Grow(s, 1)
	}
	s.Len++
	return unsafe.Add(s.Data, uintptr(s.Len-1)*t.size)
}

// Append appends a copy of the value at p.
func (t *Type) Append(s *Slice, p unsafe.Pointer) { t.Copy(t.Extend(s), p) }

// AppendAll appends the values of from.
func (t *Type) AppendAll(s *Slice, from Slice) {
	if from.Len == 0 {
		return
	}
	if invariants.Enabled {
		t.CheckSlice(from)
	}
	t.Grow(s, from.Len)
	to := t.Sub(*s, s.Len, s.Len+from.Len)
	if t.HasPointers() {
		reflect.Copy(t.value(&to), t.value(&from))
	} else {
		copy(t.bytes(to), t.bytes(from))
	}
	s.Len += from.Len
}

// Clear sets all values of a slice to zero. It takes a pointer because package reflect would move a copy to the heap.
func (t *Type) Clear(s *Slice) {
	switch {
	case !t.HasPointers():
		clear(t.bytes(*s))
	case s.Len <= fewValues:
		for i := range s.Len {
			t.Zero(t.At(*s, i))
		}
	default:
		t.value(s).Clear()
	}
}

// fewValues is the length up to which a loop is faster than a call of package reflect.
const fewValues = 8

// Truncate shortens a slice to n values. It drops the pointers of the others, so that their targets can be freed.
func (t *Type) Truncate(s *Slice, n int) {
	if n < s.Len && t.HasPointers() {
		whole := *s
		*s = t.Sub(whole, n, whole.Len)
		t.Clear(s)
		*s = whole
	}
	s.Len = n
}

func (t *Type) bytes(s Slice) []byte { return Bytes(s.Data, uintptr(s.Len)*t.size) }

// value returns the Go slice at s, which may be assigned to.
func (t *Type) value(s *Slice) reflect.Value { return reflect.NewAt(t.slice, unsafe.Pointer(s)).Elem() }
