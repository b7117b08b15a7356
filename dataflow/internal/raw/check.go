package raw

import (
	"reflect"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// Poison is the byte with which a build with invariants fills memory that no pointer may lead to any more.
const Poison = 0xdb

const (
	poisonWord   = Poison * 0x0101010101010101
	checkedBytes = 256     // at the beginning of a value
	minAddress   = 4096    // no object is below it
	maxLen       = 1 << 36 // of a string; addresses of the heap are above it
)

// A checkedPart is a part of a value in which not all bits are valid.
type checkedPart struct {
	offset uintptr
	kind   reflect.Kind
}

func appendChecked(to []checkedPart, t reflect.Type, offset uintptr) []checkedPart {
	switch k := t.Kind(); k {
	case reflect.Bool, reflect.String, reflect.Slice, reflect.Pointer, reflect.Map:
		return append(to, checkedPart{offset, k})
	case reflect.Struct:
		for f := range t.Fields() {
			to = appendChecked(to, f.Type, offset+f.Offset)
		}
	case reflect.Array:
		for at := uintptr(0); at < min(t.Size(), checkedBytes); at += t.Elem().Size() {
			to = appendChecked(to, t.Elem(), offset+at)
		}
	}
	return to
}

func (c checkedPart) isValid(value unsafe.Pointer) bool {
	p := unsafe.Add(value, c.offset)
	word := func(i uintptr) uint64 { return uint64(*(*uintptr)(unsafe.Add(p, i*wordSize))) }
	switch c.kind {
	case reflect.Bool:
		return *(*byte)(p) <= 1
	case reflect.String:
		return word(1) == 0 || word(0) >= minAddress && word(1) < maxLen
	case reflect.Slice:
		return word(1) <= word(2) && (word(2) == 0 || word(0) >= minAddress)
	}
	return word(0) == 0 || word(0) >= minAddress
}

// Check checks that p can point at a value of the type: it is aligned, the memory has no [Poison], and its bools,
// strings, slices and pointers are well formed. Memory does not know its type, so one number passes for another.
// Without the build tag "invariants" it does nothing.
func (t *Type) Check(p unsafe.Pointer) {
	if invariants.Enabled && t.size > 0 {
		t.check(p)
	}
}

func (t *Type) check(p unsafe.Pointer) {
	if p == nil || uintptr(p)%uintptr(t.of.Align()) != 0 {
		invariants.Failf("a pointer to a %v is nil or not aligned: %#x", t.of, uintptr(p))
	}
	for at := -uintptr(p) % 8; at+8 <= min(t.size, checkedBytes); at += 8 {
		if *(*uint64)(unsafe.Add(p, at)) == poisonWord {
			invariants.Failf("a pointer to a %v is stale: its entry has moved or was deleted", t.of)
		}
	}
	for _, c := range t.checked.Get() {
		if !c.isValid(p) {
			invariants.Failf("a pointer does not point at a %v: there is no %v at offset %d", t.of, c.kind, c.offset)
		}
	}
}

// CheckSlice is [Type.Check] for the first and the last value of a slice.
func (t *Type) CheckSlice(s Slice) {
	if !invariants.Enabled {
		return
	}
	if s.Len < 0 || s.Len > s.Cap {
		invariants.Failf("a slice of %v has length %d and capacity %d", t.of, s.Len, s.Cap)
	}
	if s.Len > 0 {
		t.Check(s.Data)
		t.Check(unsafe.Add(s.Data, uintptr(s.Len-1)*t.size))
	}
}

// Spoil fills the value at p with [Poison], except for its pointers, which must be nil.
func (t *Type) Spoil(p unsafe.Pointer) {
	for at, b := uintptr(0), Bytes(p, t.size); at < t.size; at += wordSize {
		if _, isPointer := slices.BinarySearch(t.pointers, at); !isPointer {
			for i := at; i < min(at+wordSize, t.size); i++ {
				b[i] = Poison
			}
		}
	}
}
