package codec

import (
	"encoding/binary"
	"math"
	"reflect"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// op is the operation of a step. Common scalars have operations of their own, which avoids an
// indirect call.
type op uint8

const (
	opCall op = iota // calls the step's function
	opInt64
	opUint64
	opFloat64
	opString
	opByte         // bool, int8, uint8
	opSharedString // decodes a string that shares memory with its bytes
)

// appendFunc appends the encoding of the value at p. Depth is the number of indirections above the
// value.
type appendFunc func(dst []byte, p unsafe.Pointer, depth int) ([]byte, error)

// appendStep encodes the part of a value that starts off bytes after the value.
type appendStep struct {
	off  uintptr
	op   op
	fn   appendFunc
	path string
}

// appendProgram encodes a value part by part. The steps of nested structs are part of their
// parent's program. Values behind a pointer, slice or map have their own program, which may be the
// same one if the type is recursive.
type appendProgram struct {
	of    invariants.Value[reflect.Type] // invariant: each step is at a part of it
	base  string                         // path of the value; the paths of steps are relative to it
	steps []appendStep
}

func (g *appendProgram) run(dst []byte, p unsafe.Pointer, depth int) ([]byte, error) {
	for i := range g.steps {
		s := &g.steps[i]
		q := unsafe.Add(p, s.off)
		switch s.op {
		case opInt64:
			dst = appendUvarint(dst, zigzag(*(*int64)(q)))
		case opUint64:
			dst = appendUvarint(dst, *(*uint64)(q))
		case opFloat64:
			dst = binary.LittleEndian.AppendUint64(dst, math.Float64bits(*(*float64)(q)))
		case opString:
			dst = appendString(dst, *(*string)(q))
		case opByte:
			dst = append(dst, *(*byte)(q))
		default:
			var err error
			if dst, err = s.fn(dst, q, depth); err != nil {
				return dst, atPath(s.path, err)
			}
		}
	}
	return dst, nil
}

// encodeCompiler compiles the programs of a type that shapeOf has accepted.
type encodeCompiler struct {
	programs map[reflect.Type]*appendProgram
}

// program returns the program of t. If t is still being compiled, the program is not complete yet.
func (c *encodeCompiler) program(t reflect.Type, path string) *appendProgram {
	if g, ok := c.programs[t]; ok {
		return g
	}
	g := &appendProgram{base: path}
	g.of.Set(t)
	c.programs[t] = g
	c.add(g, t, 0, path)
	return g
}

// add appends the steps for a value of type t at offset off.
func (c *encodeCompiler) add(g *appendProgram, t reflect.Type, off uintptr, path string) {
	invariants.Field(g.of.Get(), off, t)
	switch {
	case isTime(t):
		g.call(path, off, encodeTime)
		return
	case isBinary(t):
		g.call(path, off, encodeBinary(t))
		return
	}

	switch t.Kind() {
	case reflect.Struct:
		for _, m := range members(t) {
			c.add(g, m.Type, off+m.Offset, path+"."+m.Name)
		}
	case reflect.Pointer:
		g.call(path, off, c.pointer(t, path))
	case reflect.Slice:
		g.call(path+"[]", off, c.slice(t, path+"[]"))
	case reflect.Array:
		g.call(path+"[]", off, c.array(t, path+"[]"))
	case reflect.Map:
		g.call(path+"[]", off, c.mapping(t, path))
	default:
		step := appendScalar(t)
		step.off = off
		g.steps = append(g.steps, step)
	}
}

func (g *appendProgram) call(path string, off uintptr, fn appendFunc) {
	g.steps = append(g.steps, appendStep{off: off, fn: fn, path: path[len(g.base):]})
}

// appendScalar returns the step for a scalar type at offset 0.
func appendScalar(t reflect.Type) appendStep {
	switch k := t.Kind(); k {
	case reflect.String:
		return appendStep{op: opString}
	case reflect.Float64:
		return appendStep{op: opFloat64}
	case reflect.Bool, reflect.Int8, reflect.Uint8:
		return appendStep{op: opByte}
	case reflect.Float32:
		return appendStep{fn: encodeFloat32}
	case reflect.Complex64:
		return appendStep{fn: encodeComplex64}
	case reflect.Complex128:
		return appendStep{fn: encodeComplex128}
	case reflect.Int, reflect.Int16, reflect.Int32, reflect.Int64:
		if t.Size() == 8 {
			return appendStep{op: opInt64}
		}
		size := t.Size()
		return appendStep{fn: func(dst []byte, p unsafe.Pointer, _ int) ([]byte, error) {
			return appendUvarint(dst, zigzag(loadInt(p, size))), nil
		}}
	default:
		if t.Size() == 8 {
			return appendStep{op: opUint64}
		}
		size := t.Size()
		return appendStep{fn: func(dst []byte, p unsafe.Pointer, _ int) ([]byte, error) {
			return appendUvarint(dst, loadUint(p, size)), nil
		}}
	}
}

// loadInt reads a signed integer of 1, 2, 4 or 8 bytes.
func loadInt(p unsafe.Pointer, size uintptr) int64 {
	switch size {
	case 1:
		return int64(*(*int8)(p))
	case 2:
		return int64(*(*int16)(p))
	case 4:
		return int64(*(*int32)(p))
	default:
		return *(*int64)(p)
	}
}

// loadUint reads an unsigned integer of 1, 2, 4 or 8 bytes.
func loadUint(p unsafe.Pointer, size uintptr) uint64 {
	switch size {
	case 1:
		return uint64(*(*uint8)(p))
	case 2:
		return uint64(*(*uint16)(p))
	case 4:
		return uint64(*(*uint32)(p))
	default:
		return *(*uint64)(p)
	}
}

// storeInt writes the low size bytes of bits. It works for signed and unsigned integers.
func storeInt(p unsafe.Pointer, size uintptr, bits uint64) {
	switch size {
	case 1:
		*(*uint8)(p) = uint8(bits)
	case 2:
		*(*uint16)(p) = uint16(bits)
	case 4:
		*(*uint32)(p) = uint32(bits)
	default:
		*(*uint64)(p) = bits
	}
}

func encodeTime(dst []byte, p unsafe.Pointer, _ int) ([]byte, error) {
	return appendTime(dst, *(*time.Time)(p)), nil
}

func encodeFloat32(dst []byte, p unsafe.Pointer, _ int) ([]byte, error) {
	return binary.LittleEndian.AppendUint32(dst, math.Float32bits(*(*float32)(p))), nil
}

func encodeComplex64(dst []byte, p unsafe.Pointer, _ int) ([]byte, error) {
	parts := (*[2]float32)(p)
	dst = binary.LittleEndian.AppendUint32(dst, math.Float32bits(parts[0]))
	return binary.LittleEndian.AppendUint32(dst, math.Float32bits(parts[1])), nil
}

func encodeComplex128(dst []byte, p unsafe.Pointer, _ int) ([]byte, error) {
	parts := (*[2]float64)(p)
	dst = binary.LittleEndian.AppendUint64(dst, math.Float64bits(parts[0]))
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(parts[1])), nil
}
