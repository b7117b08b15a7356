// Package invariants (engine only; do not import) checks, in tests, what the engine's comments promise and the compiler
// cannot see.
//
// With the build tag "invariants", [Enabled] is true. Each check is behind it, so the compiler drops the check from all
// other builds:
//
//	if invariants.Enabled && sent < processed {
//		invariants.Failf("%d batches were processed, but only %d sent", processed, sent)
//	}
//
// What only a check needs is kept in a [Value], which has no size without the tag. A check must not allocate for each
// record, nor let a pointer escape, so that tests count the same allocations in both builds.
package invariants

import (
	"fmt"
	"reflect"
	"runtime/debug"
	"sync"
	"sync/atomic"
)

// Prefix begins the message of each violation.
const Prefix = "invariant violated: "

// Failf ends the process with a message and the caller's stack. It panics in a new goroutine, where nothing recovers:
// the engine would take a panic of the caller for one of user code, and restart the flow until it passes.
//
//go:noinline
func Failf(format string, args ...any) {
	v := violation(Prefix + fmt.Sprintf(format, args...))
	if catching.Load() {
		panic(v)
	}
	stack := debug.Stack()
	go func() { panic(fmt.Sprintf("%s\n\n%s", v, stack)) }()
	select {}
}

type violation string

var catching atomic.Bool

// Catch calls f and returns the message of the violation that has ended it, or "". It is for the tests of checks, which
// must not run in parallel with others.
func Catch(f func()) (message string) {
	catching.Store(true)
	defer func() {
		catching.Store(false)
		switch v := recover().(type) {
		case nil:
		case violation:
			message = string(v)
		default:
			panic(v)
		}
	}()
	f()
	return ""
}

// Field checks that a value of type whole has a part of the given type at an offset: itself, a field or an element, at
// any depth. Without the tag it does nothing.
func Field(whole reflect.Type, offset uintptr, part reflect.Type) {
	if Enabled {
		checkField(field{whole, part, offset})
	}
}

type field struct {
	whole, part reflect.Type
	offset      uintptr
}

// checkedFields has the fields that have passed. Each key group of each table asks about the same ones.
var checkedFields = struct {
	sync.Mutex
	set map[field]bool
}{set: map[field]bool{}}

func checkField(f field) {
	checkedFields.Lock()
	defer checkedFields.Unlock()
	if checkedFields.set[f] {
		return
	}
	if !has(f.whole, f.offset, f.part) {
		Failf("%v has no %v at offset %d", f.whole, f.part, f.offset)
	}
	checkedFields.set[f] = true
}

func has(t reflect.Type, offset uintptr, part reflect.Type) bool {
	switch {
	case offset+part.Size() > t.Size():
		return false
	case t == part, part.Size() == 0:
		return true
	}
	switch t.Kind() {
	case reflect.Struct:
		for f := range t.Fields() {
			if offset >= f.Offset && has(f.Type, offset-f.Offset, part) {
				return true
			}
		}
	case reflect.Array:
		return has(t.Elem(), offset%t.Elem().Size(), part)
	case reflect.Complex64:
		return has(reflect.TypeFor[[2]float32](), offset, part)
	case reflect.Complex128:
		return has(reflect.TypeFor[[2]float64](), offset, part)
	}
	return false
}
