package codec

import (
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"strings"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// decodeFunc decodes a value from the beginning of src into the zero value at p, and returns the
// remaining bytes. Functions that skip a removed field do not use p.
type decodeFunc func(src []byte, p unsafe.Pointer, depth int) ([]byte, error)

// decodeStep decodes the part of a value that starts off bytes after the value.
type decodeStep struct {
	off  uintptr
	op   op
	fn   decodeFunc
	path string
}

// decodeProgram decodes a value part by part, in the order of the stored schema.
type decodeProgram struct {
	of        invariants.Value[reflect.Type] // invariant: each step is at a part of it
	base      string                         // path of the value; the paths of steps are relative to it
	compiling bool                           // the program is not complete yet
	steps     []decodeStep
}

func (g *decodeProgram) run(src []byte, p unsafe.Pointer, depth int) ([]byte, error) {
	for i := range g.steps {
		s := &g.steps[i]
		q := unsafe.Add(p, s.off)
		switch s.op {
		case opInt64:
			u, n := readUvarint(src)
			if n == 0 {
				return nil, atPath(s.path, errVarint)
			}
			*(*int64)(q), src = unzigzag(u), src[n:]
		case opUint64:
			u, n := readUvarint(src)
			if n == 0 {
				return nil, atPath(s.path, errVarint)
			}
			*(*uint64)(q), src = u, src[n:]
		case opFloat64:
			if len(src) < 8 {
				return nil, atPath(s.path, errShort)
			}
			*(*float64)(q) = math.Float64frombits(binary.LittleEndian.Uint64(src))
			src = src[8:]
		case opString, opSharedString:
			size, n := readUvarint(src)
			switch {
			case n == 0:
				return nil, atPath(s.path, errVarint)
			case size > uint64(len(src)-n):
				return nil, atPath(s.path, errShort)
			}
			end := n + int(size)
			if s.op == opString {
				*(*string)(q) = string(src[n:end])
			} else {
				*(*string)(q) = unsafe.String(unsafe.SliceData(src[n:end]), size)
			}
			src = src[end:]
		default:
			var err error
			if src, err = s.fn(src, q, depth); err != nil {
				return nil, atPath(s.path, err)
			}
		}
	}
	return src, nil
}

// decodeCompiler compiles programs that read a stored shape into a Go type. The shape may be that
// of the type itself.
type decodeCompiler struct {
	programs  map[pair]*decodeProgram
	skips     map[*shape]*decodeProgram
	minSizes  map[*shape]int
	recursive bool // a type contains itself, so memory must be allocated in small steps
}

type pair struct {
	shape *shape
	t     reflect.Type
}

func compileDecode(s *shape, t reflect.Type) (*decodeProgram, error) {
	c := decodeCompiler{
		programs: map[pair]*decodeProgram{},
		skips:    map[*shape]*decodeProgram{},
		minSizes: map[*shape]int{},
	}
	return c.program(s, t, rootName(t))
}

// program returns the program that reads s into t. If it is still being compiled, it is not
// complete yet.
func (c *decodeCompiler) program(s *shape, t reflect.Type, path string) (*decodeProgram, error) {
	if g, ok := c.programs[pair{s, t}]; ok {
		c.recursive = c.recursive || g.compiling
		return g, nil
	}
	g := &decodeProgram{base: path, compiling: true}
	g.of.Set(t)
	c.programs[pair{s, t}] = g
	err := c.add(g, s, t, 0, path)
	g.compiling = false
	return g, err
}

// add appends the steps that read s into a value of type t at offset off.
func (c *decodeCompiler) add(
	g *decodeProgram, s *shape, t reflect.Type, off uintptr, path string,
) error {
	invariants.Field(g.of.Get(), off, t)
	if s.kind == kindStruct && t.Kind() == reflect.Struct && !isTime(t) && !isBinary(t) {
		return c.addFields(g, s, t, off, path)
	}
	step, err := c.step(s, t, path)
	if err != nil {
		return err
	}
	step.off, step.path = off, (path + elementPath(t))[len(g.base):]
	g.steps = append(g.steps, step)
	return nil
}

// step returns the step that reads s into t at offset 0. Structs that do not encode themselves have
// a step for each field; see addFields.
func (c *decodeCompiler) step(s *shape, t reflect.Type, path string) (step decodeStep, err error) {
	switch {
	case isTime(t) || isBinary(t):
		return stepSelfEncoded(s, t, path)
	case scalarKinds[t.Kind()] != 0:
		return stepScalar(s, t, path)
	case s.kind == kindPointer && t.Kind() == reflect.Pointer:
		step.fn, err = c.pointer(s, t, path)
	case t.Kind() == reflect.Pointer && t.Elem().Kind() != reflect.Pointer:
		step.fn, err = c.newPointer(s, t.Elem(), path)
	case s.kind == kindSlice && t.Kind() == reflect.Slice:
		step.fn, err = c.slice(s, t, path)
	case s.kind == kindArray && t.Kind() == reflect.Array:
		step.fn, err = c.array(s, t, path)
	case s.kind == kindMap && t.Kind() == reflect.Map:
		step.fn, err = c.mapping(s, t, path)
	default:
		err = mismatch(s, t, path)
	}
	return step, err
}

// newPointer returns a function that reads a value that was stored without a pointer into a new t.
func (c *decodeCompiler) newPointer(s *shape, t reflect.Type, path string) (decodeFunc, error) {
	elem, err := c.program(s, t, path)
	if err != nil {
		return nil, err
	}
	return func(src []byte, p unsafe.Pointer, depth int) ([]byte, error) {
		q := reflect.New(t).UnsafePointer()
		*(*unsafe.Pointer)(p) = q
		return elem.run(src, q, depth)
	}, nil
}

// addFields adds the steps for the fields of a struct, which it matches by name. It skips removed
// fields.
func (c *decodeCompiler) addFields(
	g *decodeProgram, s *shape, t reflect.Type, off uintptr, path string,
) error {
	if err := checkFields(s, t, path); err != nil {
		return err
	}
	now := map[string]member{}
	for _, m := range membersFor(s, t) {
		now[m.stored] = m
	}

	for _, f := range s.fields {
		m, kept := now[f.name]
		if !kept {
			if c.minSize(f.shape) > 0 { // otherwise the field has no bytes
				skip, rel := c.skip(f.shape), path[len(g.base):]+"."+f.name
				g.steps = append(g.steps, decodeStep{off: off, fn: skip, path: rel})
			}
			continue
		}
		if err := c.add(g, f.shape, m.Type, off+m.Offset, path+"."+m.Name); err != nil {
			return err
		}
	}
	return nil
}

// mismatch returns an error for a part that was stored as s and cannot be read into t.
func mismatch(s *shape, t reflect.Type, path string) error {
	return fmt.Errorf("codec: %s was stored as %s and is now %s: give the new field another name, "+
		"or restore its old type", path, shapeText(s), t)
}

// shapeText returns a shape as text for an error message, cut if it is long.
func shapeText(s *shape) string {
	_, t, _ := strings.Cut(Schema{s}.String(), " ")
	if len(t) > 80 {
		t = t[:80] + "…"
	}
	return t
}

// stepSelfEncoded reads times and values that encode themselves. Only the type knows the bytes of
// the latter, so the type must have the same name as before. It may be in another package.
func stepSelfEncoded(s *shape, t reflect.Type, path string) (decodeStep, error) {
	switch {
	case isTime(t) && s.kind == kindTime:
		return decodeStep{fn: storeTime}, nil
	case !isTime(t) && s.kind == kindBinary && baseName(s.name) == baseName(t.String()):
		return decodeStep{fn: decodeBinary(t)}, nil
	}
	return decodeStep{}, mismatch(s, t, path)
}

// baseName removes the package from the name of a Go type.
func baseName(name string) string {
	head, args, generic := strings.Cut(name, "[")
	head = head[strings.LastIndexByte(head, '.')+1:]
	if generic {
		return head + "[" + args
	}
	return head
}

func storeTime(src []byte, p unsafe.Pointer, _ int) ([]byte, error) {
	t, rest, err := decodeTime(src)
	if err == nil {
		*(*time.Time)(p) = t
	}
	return rest, err
}

// minSize returns the smallest number of bytes of an encoded s. It is 0 only for empty structs,
// empty arrays, and structs and arrays of these. Pointers, slices and maps take at least one byte,
// so the recursion ends.
func (c *decodeCompiler) minSize(s *shape) int {
	if n, ok := c.minSizes[s]; ok {
		return n
	}

	n := 1
	switch s.kind {
	case kindFloat32:
		n = 4
	case kindFloat64, kindComplex64:
		n = 8
	case kindComplex128:
		n = 16
	case kindTime:
		n = 2
	case kindArray:
		n = limitedProduct(s.length, c.minSize(s.elem))
	case kindStruct:
		n = 0
		for _, f := range s.fields {
			n = min(n+c.minSize(f.shape), math.MaxInt32)
		}
	}
	c.minSizes[s] = n
	return n
}

// limitedProduct multiplies two numbers and limits the result to MaxInt32.
func limitedProduct(a, b int) int {
	if b != 0 && a > math.MaxInt32/b {
		return math.MaxInt32
	}
	return a * b
}
