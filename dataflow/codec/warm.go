package codec

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
)

// WarmerOf returns a function that loads the memory that a value of type t points to into the
// CPU's caches, before the value is encoded. It returns nil if values of t contain no
// pointers. The function does not wait for the memory, so the memory of many values is loaded at
// the same time.
//
// With depth 0, the function loads the memory that the value itself points to; the value should
// then be in a cache already. With depth 1, it loads the memory that this memory points to; call it
// some time after depth 0. From [WarmDepth] on, it does nothing. It does not follow maps.
//
// The function changes nothing and is safe for concurrent use.
func WarmerOf(t reflect.Type) func(v unsafe.Pointer, depth int) {
	w := newWarmer(t, WarmDepth)
	if w == nil {
		return nil
	}
	return func(v unsafe.Pointer, depth int) { w.fetch(v, depth) }
}

// WarmDepth is the number of depths that [WarmerOf] supports.
const WarmDepth = 2

const (
	cacheLine = 64
	// warmBytes is the part of a slice or string that is loaded. The CPU loads the rest by
	// itself when it detects sequential reads.
	warmBytes = 16 * cacheLine
)

// warmer loads the memory behind the strings, slices and pointers of a value.
type warmer struct {
	strings []uintptr // offsets
	parts   []warmPart
}

// warmPart is a slice or pointer in a value.
type warmPart struct {
	off     uintptr
	pointer bool
	size    uintptr // size of an element
	elem    *warmer // nil if elements contain no pointers or are too deep
}

// newWarmer returns nil for types without pointers.
func newWarmer(t reflect.Type, depth int) *warmer {
	w := &warmer{}
	w.add(t, 0, depth)
	if len(w.strings) == 0 && len(w.parts) == 0 {
		return nil
	}
	return w
}

func (w *warmer) add(t reflect.Type, off uintptr, depth int) {
	if depth == 0 || isTime(t) {
		return
	}
	switch t.Kind() {
	case reflect.String:
		w.strings = append(w.strings, off)
	case reflect.Slice, reflect.Pointer:
		e := t.Elem()
		w.parts = append(w.parts, warmPart{
			off, t.Kind() == reflect.Pointer, e.Size(), newWarmer(e, depth-1),
		})
	case reflect.Struct:
		for f := range t.Fields() {
			w.add(f.Type, off+f.Offset, depth)
		}
	case reflect.Array:
		e := t.Elem()
		for i := range min(t.Len(), warmBytes/max(1, int(e.Size()))) {
			w.add(e, off+uintptr(i)*e.Size(), depth)
		}
	}
}

// fetch loads the memory and returns the number of bytes.
func (w *warmer) fetch(p unsafe.Pointer, depth int) (n uintptr) {
	if depth == 0 {
		for _, off := range w.strings {
			s := *(*string)(unsafe.Add(p, off))
			n += fetchLines(unsafe.Pointer(unsafe.StringData(s)), uintptr(len(s)))
		}
	}

	for i := range w.parts {
		x := &w.parts[i]
		data, elems := x.memory(unsafe.Add(p, x.off))
		switch {
		case depth == 0:
			n += fetchLines(data, elems*x.size)
		case x.elem != nil:
			for j := range elems {
				n += x.elem.fetch(unsafe.Add(data, j*x.size), depth-1)
			}
		}
	}
	return n
}

// memory returns the address of the elements and the number of elements to load.
func (x *warmPart) memory(p unsafe.Pointer) (data unsafe.Pointer, n uintptr) {
	if x.pointer {
		if data = *(*unsafe.Pointer)(p); data != nil {
			n = 1
		}
		return data, n
	}
	h := (*raw.Slice)(p)
	return h.Data, min(uintptr(h.Len), warmBytes/max(1, x.size))
}

func fetchLines(p unsafe.Pointer, n uintptr) uintptr {
	n = min(n, warmBytes)
	prefetch(p, n)
	return n
}

// Touch loads the n bytes at p into the CPU's caches, without waiting for them.
func Touch(p unsafe.Pointer, n uintptr) { fetchLines(p, n) }
