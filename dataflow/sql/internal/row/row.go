// Package row has the types and values of SQL, and their encodings.
package row

import (
	"encoding/binary"
	"math/bits"
	"unsafe"
)

// A Row is a sequence of values. The concatenation of two rows is a row.
//
// The encoding is a stored format. A value begins with a tag, which has its [Kind] in the low five bits. Then follow:
//
//	NULL                    nothing
//	Bool to Float8          N
//	Text to Array           S
//	all others              N, a byte with Scale, and S
//
// N is little-endian two's complement in as few bytes as possible; the high bits of the tag have their number less
// one. S is a uvarint with its length, and its bytes.
type Row string

const kindMask = 31

// Append appends the encoding of a value.
func Append(b []byte, v Value) []byte {
	switch {
	case v.Kind == Null:
		return append(b, 0)
	case v.Kind >= Text && v.Kind <= Array:
		b = append(b, byte(v.Kind))
	default:
		more := bits.Len64(uint64(v.N^v.N>>63)) / 8
		b = binary.LittleEndian.AppendUint64(append(b, byte(v.Kind)|byte(more<<5)), uint64(v.N))
		b = b[:len(b)-7+more]
		if v.Kind < Text {
			return b
		}
		b = append(b, v.Scale)
	}
	return append(binary.AppendUvarint(b, uint64(len(v.S))), v.S...)
}

// Of returns the row of some values.
func Of(values ...Value) Row {
	b := make([]byte, 0, 64)
	for _, v := range values {
		b = Append(b, v)
	}
	return Row(b)
}

// Nulls returns a row of n NULLs.
func Nulls(n int) Row { return Row(make([]byte, n)) }

// Next returns the first value of a row that is not empty, and the others.
func (r Row) Next() (v Value, rest Row) {
	tag := r[0]
	v.Kind, r = Kind(tag&kindMask), r[1:]
	if v.Kind == Null {
		return v, r
	}
	if v.Kind < Text || v.Kind > Array {
		size, u := int(tag>>5)+1, uint64(0)
		if len(r) >= 8 {
			u = word(string(r))
		} else {
			for i := size - 1; i >= 0; i-- {
				u = u<<8 | uint64(r[i])
			}
		}
		unused := uint(64-8*size) & 63
		v.N, r = int64(u<<unused)>>unused, r[size:]
		if v.Kind < Text {
			return v, r
		}
		v.Scale, r = r[0], r[1:]
	}
	n, i := int(r[0]&0x7f), 1
	for ; r[i-1] >= 0x80; i++ {
		n |= int(r[i]&0x7f) << (7 * i)
	}
	v.S = string(r[i : i+n])
	return v, r[i+n:]
}

// Decode sets values to the first values of the row, and returns the others.
func (r Row) Decode(values []Value) (rest Row) {
	for i := range values {
		values[i], r = r.Next()
	}
	return r
}

// Values returns all values of the row.
func (r Row) Values() (values []Value) {
	for r != "" {
		var v Value
		v, r = r.Next()
		values = append(values, v)
	}
	return values
}

// At returns the value with an index.
func (r Row) At(i int) (v Value) {
	for ; i >= 0; i-- {
		v, r = r.Next()
	}
	return v
}

func word(s string) uint64 {
	return binary.LittleEndian.Uint64(unsafe.Slice(unsafe.StringData(s), len(s)))
}

// A Builder makes rows in blocks of memory that they share, which saves an allocation for each. Clone a row before
// keeping it for long. The zero value is ready for use.
type Builder struct{ free []byte }

const (
	blockSize = 4096
	minFree   = 320
)

// Begin returns an empty buffer, to which the caller appends values.
func (b *Builder) Begin() []byte {
	if cap(b.free) < minFree {
		b.free = make([]byte, 0, blockSize)
	}
	return b.free
}

// End returns the buffer of the last call of Begin as a row. The caller must no longer use the buffer.
func (b *Builder) End(buf []byte) Row {
	if len(buf) == 0 {
		return ""
	}
	b.free = buf[len(buf):]
	return Row(unsafe.String(&buf[0], len(buf)))
}

// Concat returns the concatenation of two rows.
func (b *Builder) Concat(left, right Row) Row {
	if left == "" || right == "" {
		return left + right
	}
	return b.End(append(append(b.Begin(), left...), right...))
}
