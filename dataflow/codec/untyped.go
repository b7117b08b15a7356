package codec

import (
	"reflect"
	"slices"
	"sync"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// An Untyped is the codec of a type that is known only at run time, such as that of a struct field.
// It is safe for concurrent use.
type Untyped struct {
	t      reflect.Type
	raw    invariants.Value[*raw.Type] // of t; invariant: the pointers of callers point at one
	enc    *appendProgram
	dec    *decodeProgram
	schema Schema
	scalar op // operation of a type that is a common scalar, otherwise opCall
}

// OfType returns the codec of t. Its encoding and its errors are the same as those of [For].
func OfType(t reflect.Type) (*Untyped, error) {
	if u, ok := compiled.Load(t); ok {
		return u.(*Untyped), nil
	}
	u, err := compileType(t)
	if err == nil {
		compiled.Store(t, u)
	}
	return u, err
}

// compiled has the results of OfType, which never change. Each manifest and each table asks for codecs.
var compiled sync.Map // of *Untyped by reflect.Type

func compileType(t reflect.Type) (*Untyped, error) {
	s, err := shapeOf(t)
	if err != nil {
		return nil, err
	}
	dec, err := compileDecode(s, t)
	if err != nil {
		return nil, err
	}
	enc := (&encodeCompiler{programs: map[reflect.Type]*appendProgram{}}).program(t, rootName(t))
	u := &Untyped{t: t, enc: enc, dec: dec, schema: Schema{root: s}}
	if invariants.Enabled {
		u.raw.Set(raw.TypeOf(t))
	}
	encodesItself := s.kind == kindBinary
	if scalarKinds[t.Kind()] != 0 && !encodesItself {
		u.scalar = enc.steps[0].op
	}
	return u, nil
}

// Append is like [Codec.Append] for the value at p, which must have the codec's type.
func (u *Untyped) Append(dst []byte, p unsafe.Pointer) ([]byte, error) {
	if invariants.Enabled {
		u.raw.Get().Check(p)
	}
	switch u.scalar {
	case opInt64:
		return appendUvarint(dst, zigzag(*(*int64)(p))), nil
	case opUint64:
		return appendUvarint(dst, *(*uint64)(p)), nil
	case opString:
		return appendString(dst, *(*string)(p)), nil
	}
	out, err := u.enc.run(dst, p, 0)
	if err != nil {
		return dst, rootError("encode", u.t, err)
	}
	return out, nil
}

// Decode is like [Decoder.Decode] for the value at p, which must have the codec's type.
func (u *Untyped) Decode(src []byte, p unsafe.Pointer) (rest []byte, err error) {
	if invariants.Enabled {
		u.raw.Get().Check(p)
	}
	if u.scalar == opCall { // other scalars are overwritten completely
		reflect.NewAt(u.t, p).Elem().SetZero()
	}
	return u.decode(src, p)
}

// decode is like Decode, but requires that the value at p is zero.
func (u *Untyped) decode(src []byte, p unsafe.Pointer) (rest []byte, err error) {
	if u.scalar == opInt64 || u.scalar == opUint64 {
		if x, n := readUvarint(src); n > 0 {
			if u.scalar == opInt64 {
				x = uint64(unzigzag(x))
			}
			*(*uint64)(p) = x
			return src[n:], nil
		}
		// The program returns the error.
	}
	if rest, err = u.dec.run(src, p, 0); err != nil {
		return nil, rootError("decode", u.t, err)
	}
	return rest, nil
}

// Reader returns a codec that reads bytes with a stored schema; see [Reader].
func (u *Untyped) Reader(stored Schema) (*Untyped, error) {
	if stored.root == nil {
		return nil, errNoSchema
	}
	dec, err := compileDecode(stored.root, u.t)
	if err != nil {
		return nil, err
	}
	return &Untyped{t: u.t, raw: u.raw, enc: u.enc, dec: dec, schema: u.schema}, nil
}

// Sharing returns a codec whose Decode copies less: strings of the value may share memory with src,
// which must then not change while the value is in use.
func (u *Untyped) Sharing() *Untyped {
	shared, program := *u, *u.dec
	program.steps = slices.Clone(program.steps)
	for i := range program.steps {
		if program.steps[i].op == opString {
			program.steps[i].op = opSharedString
		}
	}
	shared.dec = &program
	return &shared
}

// Schema returns the layout that Append writes.
func (u *Untyped) Schema() Schema { return u.schema }
