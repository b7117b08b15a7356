package codec

import (
	"encoding"
	"math"
	"reflect"
	"slices"
	"unsafe"

	"github.com/cespare/xxhash/v2"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// HashFor returns the hash function for keys of type K. Its results are the same in every process,
// on every machine and in every version of this package, because they determine a key's group and
// therefore the location of its state.
//
// Integers, booleans and floats (as float64) are hashed by mix. Strings and byte arrays are hashed
// by xxHash64. Structs and other arrays combine the hashes of their parts in order. Only the
// underlying kind of a type matters, and only the value of an integer. So a key type can be renamed
// or widened without a change of the hash. Adding, removing or reordering fields changes it.
//
// Keys that are == have the same hash, so -0 hashes as 0. The same applies to keys that are equal
// by EqualFor, so all NaN have the same hash.
//
// The function allocates memory only for keys with parts that encode themselves (netip.Addr). Such
// a part is hashed by its bytes. If its MarshalBinary fails, it hashes like no bytes, and storing
// the key returns the error.
//
// HashFor returns an error if K contains a pointer, an interface, a time.Time or a field that is
// left out, because == and the stored bytes could differ about these.
func HashFor[K comparable]() (func(K) uint64, error) {
	h, err := HasherOf(reflect.TypeFor[K]())
	switch {
	case err != nil:
		return nil, err
	case h.isWord: // the most frequent keys need no further call
		return func(k K) uint64 { return mix(*(*uint64)(unsafe.Pointer(&k))) }, nil
	case h.isPair:
		return func(k K) uint64 { return hashOfPair(unsafe.Pointer(&k)) }, nil
	case h.isString:
		return func(k K) uint64 { return hashOfString(*(*string)(unsafe.Pointer(&k))) }, nil
	}
	return func(k K) uint64 { return h.Hash(unsafe.Pointer(&k)) }, nil
}

// A Hasher computes the hashes of [HashFor] for a type that is known only at run time.
type Hasher struct {
	program                    hashProgram
	isScalar, isWord, isString bool
	isPair                     bool         // of two integers of eight bytes
	custom                     *raw.Type    // the type, if a part of it encodes itself
	floats                     equalProgram // of such a type, because the part may contain -0 or NaN
}

// HasherOf returns the Hasher of keys of type t. Its errors are those of [HashFor].
func HasherOf(t reflect.Type) (*Hasher, error) {
	if err := checkKey(t, rootName(t)); err != nil {
		return nil, err
	}
	if _, err := shapeOf(t); err != nil {
		return nil, err
	}

	h := &Hasher{}
	h.program.add(t, t, 0)
	switch {
	case h.program.hasCustom():
		h.custom, h.floats = raw.TypeOf(t), floatsOf(t)
	case len(h.program) == 1 && t.Kind() != reflect.Struct && t.Kind() != reflect.Array:
		h.isScalar, h.isWord, h.isString = true, h.program[0].op == hash64, h.program[0].op == hashString
	case len(h.program) == 2:
		h.isPair = h.program[0].op == hash64 && h.program[1].op == hash64 && t.Size() == 16
	}
	return h, nil
}

// Hash returns the hash of the key at p, which does not escape to the heap.
func (h *Hasher) Hash(p unsafe.Pointer) uint64 {
	switch {
	case h.isString:
		return hashOfString(*(*string)(p))
	case h.isPair:
		return hashOfPair(p)
	case h.isScalar:
		return mix(h.program[0].word(p))
	case h.custom == nil:
		return h.program.run(0, p)
	}
	key := h.custom.New()
	h.custom.Copy(key, p)
	h.floats.canonicalize(key)
	return h.program.runCustom(0, key)
}

func hashOfPair(p unsafe.Pointer) uint64 {
	return fold(fold(0, (*[2]uint64)(p)[0]), (*[2]uint64)(p)[1])
}

func hashOfString(s string) uint64 { return xxhash.Sum64String(s) }

// mix is the 64-bit finalizer of MurmurHash3 (fmix64; Austin Appleby, public domain,
// github.com/aappleby/smhasher, MurmurHash3.cpp). It is a bijection, so different integers have
// different hashes.
func mix(h uint64) uint64 {
	h ^= h >> 33
	h *= 0xff51afd7ed558ccd
	h ^= h >> 33
	h *= 0xc4ceb9fe1a85ec53
	h ^= h >> 33
	return h
}

// fold combines the hash of the previous parts with the next word. The multiplier is 2^64 divided
// by the golden ratio and odd (Knuth, TAOCP 3, 6.4). It makes the result depend on the order of the
// parts.
func fold(h, word uint64) uint64 { return mix(h*0x9e3779b97f4a7c15 + word) }

// hashOp is the way in which a part of a key is converted to a 64-bit word.
type hashOp uint8

const (
	hash64 hashOp = iota // 8-byte integers
	hashInt32
	hashInt16
	hashInt8
	hashUint32
	hashUint16
	hashUint8 // and bool
	hashFloat32
	hashFloat64
	hashString
	hashBytes  // count bytes
	hashRepeat // count times the body, size apart
	hashCustom // encodes itself
)

type hashStep struct {
	off   uintptr
	op    hashOp
	count int
	size  uintptr
	body  hashProgram
	t     reflect.Type // of hashCustom
}

// hashProgram hashes the parts of a key in order. It is interpreted instead of built from closures,
// because a call through a function value would move every key to the heap.
type hashProgram []hashStep

var hashOps = map[reflect.Kind]hashOp{
	reflect.Bool: hashUint8, reflect.Uint8: hashUint8, reflect.Uint16: hashUint16,
	reflect.Uint32: hashUint32, reflect.Uint64: hash64, reflect.Int8: hashInt8,
	reflect.Int16: hashInt16, reflect.Int32: hashInt32, reflect.Int64: hash64,
	reflect.Float32: hashFloat32, reflect.Float64: hashFloat64, reflect.String: hashString,
}

// add appends the steps for a value of type t at offset off of a whole.
func (g *hashProgram) add(whole, t reflect.Type, off uintptr) {
	invariants.Field(whole, off, t)
	if isBinary(t) {
		*g = append(*g, hashStep{off: off, op: hashCustom, t: t})
		return
	}

	switch t.Kind() {
	case reflect.Struct:
		for _, m := range members(t) {
			g.add(whole, m.Type, off+m.Offset)
		}
	case reflect.Array:
		step := hashStep{off: off, op: hashRepeat, count: t.Len(), size: t.Elem().Size()}
		if rawBytes(t.Elem()) {
			step.op = hashBytes
		} else {
			step.body.add(t.Elem(), t.Elem(), 0)
		}
		*g = append(*g, step)
	case reflect.Complex64, reflect.Complex128:
		half := hashFloat64
		if t.Kind() == reflect.Complex64 {
			half = hashFloat32
		}
		*g = append(*g, hashStep{off: off, op: half}, hashStep{off: off + t.Size()/2, op: half})
	case reflect.Int, reflect.Uint:
		op := hash64
		if t.Size() == 4 {
			op = map[reflect.Kind]hashOp{reflect.Int: hashInt32, reflect.Uint: hashUint32}[t.Kind()]
		}
		*g = append(*g, hashStep{off: off, op: op})
	default:
		*g = append(*g, hashStep{off: off, op: hashOps[t.Kind()]})
	}
}

func (g hashProgram) run(h uint64, p unsafe.Pointer) uint64 {
	for i := range g {
		s := &g[i]
		q := unsafe.Add(p, s.off)
		switch s.op {
		case hash64:
			h = fold(h, *(*uint64)(q))
		case hashString:
			h = fold(h, xxhash.Sum64String(*(*string)(q)))
		case hashBytes:
			h = fold(h, xxhash.Sum64(unsafe.Slice((*byte)(q), s.count)))
		case hashRepeat:
			for j := range s.count {
				h = s.body.run(h, unsafe.Add(q, uintptr(j)*s.size))
			}
		default:
			h = fold(h, s.word(q))
		}
	}
	return h
}

// word reads a number as 64 bits. Equal values of different widths give equal words.
func (s *hashStep) word(p unsafe.Pointer) uint64 {
	switch s.op {
	case hashInt32:
		return uint64(*(*int32)(p))
	case hashInt16:
		return uint64(*(*int16)(p))
	case hashInt8:
		return uint64(*(*int8)(p))
	case hashUint32:
		return uint64(*(*uint32)(p))
	case hashUint16:
		return uint64(*(*uint16)(p))
	case hashUint8:
		return uint64(*(*uint8)(p))
	case hashFloat32:
		return floatWord(float64(*(*float32)(p)))
	case hashFloat64:
		return floatWord(*(*float64)(p))
	default:
		return *(*uint64)(p)
	}
}

// floatWord returns 0 for both zeros and the same word for all NaN.
func floatWord(f float64) uint64 {
	switch {
	case f == 0:
		return 0
	case f != f:
		return 0x7ff8000000000001
	}
	return math.Float64bits(f)
}

// hasCustom reports whether a part of the key encodes itself.
func (g hashProgram) hasCustom() bool {
	return slices.ContainsFunc(g, func(s hashStep) bool { return s.op == hashCustom || s.body.hasCustom() })
}

// runCustom is like run for keys with parts that encode themselves. It is a separate function
// because calling their methods moves the key to the heap.
func (g hashProgram) runCustom(h uint64, p unsafe.Pointer) uint64 {
	for i := range g {
		s := &g[i]
		q := unsafe.Add(p, s.off)
		switch {
		case s.op == hashCustom:
			v := reflect.NewAt(s.t, q).Interface().(encoding.BinaryMarshaler)
			b, err := v.MarshalBinary()
			if err != nil {
				b = nil
			}
			h = fold(h, xxhash.Sum64(b))
		case s.op == hashRepeat:
			for j := range s.count {
				h = s.body.runCustom(h, unsafe.Add(q, uintptr(j)*s.size))
			}
		default:
			h = g[i:i+1].run(h, p)
		}
	}
	return h
}
