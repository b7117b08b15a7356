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
	v, end := r.valueAt(0)
	return v, r[end:]
}

// valueAt returns the value at an offset, and the offset behind it.
func (r Row) valueAt(at int) (v Value, end int) {
	tag := r[at]
	v.Kind, at = Kind(tag&kindMask), at+1
	if v.Kind == Null {
		return v, at
	}
	if v.Kind < Text || v.Kind > Array {
		size := int(tag>>5) + 1
		unused := uint(64-8*size) & 63
		switch at += size; {
		case at >= 8:
			v.N = int64(word(string(r[at-8:at]))) >> unused
		case len(r) >= at-size+8:
			v.N = int64(word(string(r[at-size:]))<<unused) >> unused
		default:
			for i := at - size; i < at; i++ {
				v.N = int64(uint64(v.N)>>8 | uint64(r[i])<<56)
			}
			v.N >>= unused
		}
		if v.Kind < Text {
			return v, at
		}
		v.Scale, at = r[at], at+1
	}
	n := int(r[at] & 0x7f)
	for shift := 7; r[at] >= 0x80; shift += 7 {
		at++
		n |= int(r[at]&0x7f) << shift
	}
	v.S = string(r[at+1 : at+1+n])
	return v, at + 1 + n
}

// Decode sets values to the first values of the row, and returns the others.
func (r Row) Decode(values []Value) (rest Row) {
	at := 0
	for i := range values {
		values[i], at = r.valueAt(at)
	}
	return r[at:]
}

// Locate sets offsets[i+1] to the offset behind value i, for as many values as there are flags in isWanted. It decodes
// only the wanted ones, each to its place in values.
func (r Row) Locate(offsets []int, isWanted []bool, values []Value) {
	at := 0
	for i, wanted := range isWanted {
		switch k := Kind(r[at] & kindMask); {
		case wanted:
			values[i], at = r.valueAt(at)
		case k == Null:
			at++
		case k < Text:
			at += int(r[at]>>5) + 2
		case k <= Array && r[at+1] < 0x80:
			at += int(r[at+1]) + 2
		default:
			_, at = r.valueAt(at)
		}
		offsets[i+1] = at
	}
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
	for at := 0; i >= 0; i-- {
		v, at = r.valueAt(at)
	}
	return v
}

func word(s string) uint64 {
	return binary.LittleEndian.Uint64(unsafe.Slice(unsafe.StringData(s), len(s)))
}

// A Builder makes rows in blocks of memory that they share, which saves an allocation for each. Clone a row before
// keeping it for long. The zero value is ready for use.
type Builder struct {
	free []byte
	room int // the length of the longest recent row, up to maxRoom
}

const (
	blockSize = 16 << 10
	maxRoom   = blockSize / 4
	// spareRoom is for a row that is a little longer than the recent ones, and for the whole word that Append writes.
	spareRoom = 64
)

// Begin returns an empty buffer, to which the caller appends values. It has room for a row like the recent ones.
func (b *Builder) Begin() []byte {
	if cap(b.free) < b.room+spareRoom {
		b.free = make([]byte, 0, blockSize)
	}
	return b.free
}

// End returns the buffer of the last call of Begin as a row. The caller must no longer use the buffer.
func (b *Builder) End(buf []byte) Row {
	if len(buf) == 0 {
		return ""
	}
	b.free, b.room = buf[len(buf):], min(max(len(buf), b.room-b.room/64), maxRoom)
	return Row(unsafe.String(&buf[0], len(buf)))
}

// Concat returns the concatenation of two rows.
func (b *Builder) Concat(left, right Row) Row {
	if left == "" || right == "" {
		return left + right
	}
	return b.End(append(append(b.Begin(), left...), right...))
}
