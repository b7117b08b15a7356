package codec

import (
	"bytes"
	"encoding"
	"math"
	"reflect"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// EqualFor returns a function that reports whether two values of T are equal, or nil if == does.
// The function treats values as equal if they are equal after encoding and decoding. So results
// that depend only on it are the same with and without a restart.
//
// All NaN are equal, and so are -0 and 0. Times are equal if they have the same instant and the
// same offset from UTC, whatever their Location is. Pointers are equal if their targets are. Slices
// and maps are equal if both are nil or both have equal contents. Values that encode themselves,
// and maps, are equal if their bytes are. Fields that are left out are ignored.
//
// EqualFor returns an error if T cannot be encoded. The function allocates memory only if T has
// pointers, slices, maps or parts that encode themselves.
func EqualFor[T any]() (func(a, b T) bool, error) {
	t := reflect.TypeFor[T]()
	if _, err := shapeOf(t); err != nil {
		return nil, err
	}

	switch class := equalityOf(t); {
	case class == equalPlain:
		return nil, nil
	case t.Kind() == reflect.Float64 && class == equalFlat: // the most frequent type without ==
		return func(a, b T) bool {
			return sameFloat(*(*float64)(unsafe.Pointer(&a)), *(*float64)(unsafe.Pointer(&b)))
		}, nil
	case class == equalFlat:
		var g equalProgram
		g.add(t, t, 0)
		return func(a, b T) bool { return g.run(unsafe.Pointer(&a), unsafe.Pointer(&b)) }, nil
	}

	c := equalCompiler{funcs: map[reflect.Type]*equalFunc{}}
	f := c.compile(t)
	return func(a, b T) bool { return f(unsafe.Pointer(&a), unsafe.Pointer(&b), 0) }, nil
}

// CanonicalFor returns a function that maps equal keys to one key: it converts -0 to 0 and every
// NaN to the same NaN. It returns nil if K has no such values. The function does not allocate
// memory.
func CanonicalFor[K comparable]() func(K) K {
	g := floatsOf(reflect.TypeFor[K]())
	if len(g) == 0 {
		return nil
	}
	return func(k K) K {
		g.canonicalize(unsafe.Pointer(&k))
		return k
	}
}

// equality is the method that is necessary to compare values of a type.
type equality uint8

const (
	equalPlain equality = iota // ==
	equalFlat                  // equalProgram
	equalDeep                  // equalFunc, for types with pointers, slices, maps or parts that encode themselves
)

// equalityOf returns the method for type t. It also ends for recursive types, because it does not
// follow pointers, slices and maps.
func equalityOf(t reflect.Type) (class equality) {
	switch {
	case isTime(t):
		return equalFlat
	case isBinary(t):
		return equalDeep
	}

	switch t.Kind() {
	case reflect.Float32, reflect.Float64, reflect.Complex64, reflect.Complex128:
		return equalFlat
	case reflect.Pointer, reflect.Slice, reflect.Map:
		return equalDeep
	case reflect.Array:
		return equalityOf(t.Elem())
	case reflect.Struct:
		for _, m := range members(t) {
			class = max(class, equalityOf(m.Type))
		}
		for f := range t.Fields() { // == would also compare fields that are left out
			if f.Tag.Get("flyball") == "-" && f.Name != "_" {
				class = max(class, equalFlat)
			}
		}
	}
	return class
}

func sameFloat(a, b float64) bool { return a == b || a != a && b != b }

// equalOp is the comparison of one part of a value.
type equalOp uint8

const (
	equalMemory equalOp = iota // size bytes
	equalString
	equalFloat32
	equalFloat64
	equalTime
	equalRepeat // count times the body, size apart
)

type equalStep struct {
	off   uintptr
	op    equalOp
	size  uintptr
	count int
	body  equalProgram
}

// equalProgram compares values without pointers part by part. It is interpreted instead of built
// from closures, for the same reason as hashProgram.
type equalProgram []equalStep

// add appends the steps for a value of type t at offset off of a whole. For a type that encodes
// itself, it adds the steps of its fields, because CanonicalFor needs their floats.
func (g *equalProgram) add(whole, t reflect.Type, off uintptr) {
	invariants.Field(whole, off, t)
	step := equalStep{off: off, size: t.Size()}
	switch k := t.Kind(); {
	case isTime(t):
		step.op = equalTime
	case k == reflect.Struct:
		for _, m := range members(t) {
			g.add(whole, m.Type, off+m.Offset)
		}
		return
	case k == reflect.Array:
		step.op, step.count, step.size = equalRepeat, t.Len(), t.Elem().Size()
		step.body.add(t.Elem(), t.Elem(), 0)
	case k == reflect.String:
		step.op = equalString
	case k == reflect.Float32:
		step.op = equalFloat32
	case k == reflect.Float64:
		step.op = equalFloat64
	case k == reflect.Complex64:
		g.add(whole, reflect.TypeFor[[2]float32](), off)
		return
	case k == reflect.Complex128:
		g.add(whole, reflect.TypeFor[[2]float64](), off)
		return
	}
	*g = append(*g, step)
}

func (g equalProgram) run(p, q unsafe.Pointer) bool {
	for i := range g {
		s := &g[i]
		if !s.same(unsafe.Add(p, s.off), unsafe.Add(q, s.off)) {
			return false
		}
	}
	return true
}

func (s *equalStep) same(p, q unsafe.Pointer) bool {
	switch s.op {
	case equalString:
		return *(*string)(p) == *(*string)(q)
	case equalFloat32:
		return sameFloat(float64(*(*float32)(p)), float64(*(*float32)(q)))
	case equalFloat64:
		return sameFloat(*(*float64)(p), *(*float64)(q))
	case equalTime:
		return sameTime(*(*time.Time)(p), *(*time.Time)(q))
	case equalRepeat:
		for j := range uintptr(s.count) {
			if !s.body.run(unsafe.Add(p, j*s.size), unsafe.Add(q, j*s.size)) {
				return false
			}
		}
		return true
	}
	return unsafe.String((*byte)(p), s.size) == unsafe.String((*byte)(q), s.size)
}

// floatsOf returns the program with which canonicalize changes a value of type t.
func floatsOf(t reflect.Type) equalProgram {
	var g equalProgram
	g.add(t, t, 0)
	return g.floats()
}

// floats returns the part of the program that concerns floats.
func (g equalProgram) floats() (kept equalProgram) {
	for _, s := range g {
		if s.body = s.body.floats(); s.op == equalFloat32 || s.op == equalFloat64 || len(s.body) > 0 {
			kept = append(kept, s)
		}
	}
	return kept
}

// canonicalize makes the floats of the value at p canonical. G must be a result of floats.
func (g equalProgram) canonicalize(p unsafe.Pointer) {
	for i := range g {
		s := &g[i]
		switch q := unsafe.Add(p, s.off); s.op {
		case equalFloat32:
			*(*float32)(q) = float32(canonicalFloat(float64(*(*float32)(q))))
		case equalFloat64:
			*(*float64)(q) = canonicalFloat(*(*float64)(q))
		default: // equalRepeat
			for j := range uintptr(s.count) {
				s.body.canonicalize(unsafe.Add(q, j*s.size))
			}
		}
	}
}

func canonicalFloat(f float64) float64 {
	if f != f {
		return math.NaN()
	}
	return f + 0 // -0 + 0 is 0
}

// equalFunc compares the values at p and q. Depth is the number of indirections above them.
type equalFunc func(p, q unsafe.Pointer, depth int) bool

// equalCompiler compiles the functions of a type that shapeOf has accepted.
type equalCompiler struct{ funcs map[reflect.Type]*equalFunc }

func (c *equalCompiler) compile(t reflect.Type) equalFunc {
	if f, ok := c.funcs[t]; ok {
		return func(p, q unsafe.Pointer, depth int) bool { return (*f)(p, q, depth) }
	}
	f := new(equalFunc)
	c.funcs[t] = f
	*f = c.build(t)
	return *f
}

func (c *equalCompiler) build(t reflect.Type) equalFunc {
	switch {
	case equalityOf(t) != equalDeep:
		var g equalProgram
		g.add(t, t, 0)
		return func(p, q unsafe.Pointer, _ int) bool { return g.run(p, q) }
	case isBinary(t):
		return equalBinary(t)
	}

	switch t.Kind() {
	case reflect.Struct:
		return c.structure(t)
	case reflect.Map:
		return equalMap(t)
	case reflect.Pointer:
		elem := c.compile(t.Elem())
		return func(p, q unsafe.Pointer, depth int) bool {
			p, q = *(*unsafe.Pointer)(p), *(*unsafe.Pointer)(q)
			if p == nil || q == nil || p == q {
				return p == q
			}
			return depth < maxDepth && elem(p, q, depth+1)
		}
	}

	elem, size := c.compile(t.Elem()), t.Elem().Size()
	if t.Kind() == reflect.Array {
		n := t.Len()
		return func(p, q unsafe.Pointer, depth int) bool { return elem.repeat(p, q, n, size, depth) }
	}
	return func(p, q unsafe.Pointer, depth int) bool {
		a, b := (*raw.Slice)(p), (*raw.Slice)(q)
		if a.Len != b.Len || (a.Data == nil) != (b.Data == nil) {
			return false
		}
		return depth < maxDepth && elem.repeat(a.Data, b.Data, a.Len, size, depth+1)
	}
}

func (f equalFunc) repeat(p, q unsafe.Pointer, n int, size uintptr, depth int) bool {
	for i := range uintptr(n) {
		if !f(unsafe.Add(p, i*size), unsafe.Add(q, i*size), depth) {
			return false
		}
	}
	return true
}

func (c *equalCompiler) structure(t reflect.Type) equalFunc {
	type part struct {
		off  uintptr
		same equalFunc
	}
	var parts []part
	for _, m := range members(t) {
		parts = append(parts, part{m.Offset, c.compile(m.Type)})
	}

	return func(p, q unsafe.Pointer, depth int) bool {
		for _, m := range parts {
			if !m.same(unsafe.Add(p, m.off), unsafe.Add(q, m.off), depth) {
				return false
			}
		}
		return true
	}
}

func equalBinary(t reflect.Type) equalFunc {
	return func(p, q unsafe.Pointer, _ int) bool {
		a, err := reflect.NewAt(t, p).Interface().(encoding.BinaryMarshaler).MarshalBinary()
		b, other := reflect.NewAt(t, q).Interface().(encoding.BinaryMarshaler).MarshalBinary()
		return err == nil && other == nil && bytes.Equal(a, b)
	}
}

func equalMap(t reflect.Type) equalFunc {
	c := encodeCompiler{programs: map[reflect.Type]*appendProgram{}}
	write := c.program(t, "")
	return func(p, q unsafe.Pointer, depth int) bool {
		a, err := write.run(nil, p, depth)
		b, other := write.run(nil, q, depth)
		return err == nil && other == nil && bytes.Equal(a, b)
	}
}

// EqualOf is [EqualFor] for a type that is known only at run time. The function takes pointers to
// the values, and is never nil.
func EqualOf(t reflect.Type) (func(p, q unsafe.Pointer) bool, error) {
	if _, err := shapeOf(t); err != nil {
		return nil, err
	}
	if equalityOf(t) != equalDeep {
		var g equalProgram
		g.add(t, t, 0)
		return g.run, nil
	}
	f := (&equalCompiler{funcs: map[reflect.Type]*equalFunc{}}).compile(t)
	return func(p, q unsafe.Pointer) bool { return f(p, q, 0) }, nil
}
