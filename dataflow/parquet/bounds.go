package parquet

import (
	"bytes"
	"math"

	pq "github.com/parquet-go/parquet-go"
)

// maxBound is the size of the longest value in statistics.
const maxBound = 256

// bounds returns the least and the greatest value of a vector, with which readers skip row groups. It returns nil if
// they might mislead a reader.
func (v *vector) bounds(m meaning) (least, greatest []byte) {
	if len(v.numbers) == 0 {
		return nil, nil
	}
	if v.hasBytes() {
		return v.boundsOfBytes(m == isDecimal)
	}

	low, high := uint64(math.MaxUint64), uint64(0)
	if m == isFloat {
		var ok bool
		if low, high, ok = v.boundsOfFloats(); !ok {
			return nil, nil
		}
	} else {
		sign := uint64(1 << 63) // flipping it orders signed numbers like unsigned ones
		if m == isUnsigned {
			sign = 0
		}
		for _, n := range v.numbers {
			low, high = min(low, n^sign), max(high, n^sign)
		}
		low, high = low^sign, high^sign
	}
	plain := func(n uint64) []byte { return (&vector{column: v.column, numbers: []uint64{n}}).appendPlain(nil) }
	return plain(low), plain(high)
}

// boundsOfFloats returns false if there is a NaN, which readers order in different ways. A bound of zero includes both
// zeros, as the specification asks.
func (v *vector) boundsOfFloats() (least, greatest uint64, ok bool) {
	low, high := math.Inf(1), math.Inf(-1)
	for _, n := range v.numbers {
		f := math.Float64frombits(n)
		if v.kind == pq.Float {
			f = float64(math.Float32frombits(uint32(n)))
		}
		if math.IsNaN(f) {
			return 0, 0, false
		}
		if f < low {
			low = f
		}
		if f > high {
			high = f
		}
	}
	if low == 0 {
		low = math.Copysign(0, -1)
	}
	if high == 0 {
		high = 0
	}
	if v.kind == pq.Float {
		return uint64(math.Float32bits(float32(low))), uint64(math.Float32bits(float32(high))), true
	}
	return math.Float64bits(low), math.Float64bits(high), true
}

// boundsOfBytes compares numbers in two's complement if isSigned is set. They have the same length.
func (v *vector) boundsOfBytes(isSigned bool) (least, greatest []byte) {
	less := func(a, b []byte) bool {
		if isSigned && a[0] != b[0] {
			return int8(a[0]) < int8(b[0])
		}
		return bytes.Compare(a, b) < 0
	}
	rest := v.bytes
	least, greatest = rest[:v.numbers[0]], rest[:v.numbers[0]]
	for _, size := range v.numbers {
		if value := rest[:size]; less(value, least) {
			least = value
		} else if less(greatest, value) {
			greatest = value
		}
		rest = rest[size:]
	}
	if len(least) == 0 || max(len(least), len(greatest)) > maxBound { // an empty bound would read as a missing one
		return nil, nil
	}
	return bytes.Clone(least), bytes.Clone(greatest)
}
