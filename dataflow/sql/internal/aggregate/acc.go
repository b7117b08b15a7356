package aggregate

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"math/big"
	"math/bits"
	"slices"
	"sort"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// An Acc is the state of a linear aggregate. The zero value stands for no rows. It is a stored format.
//
// Count is the number of values. For booleans, N counts the true ones. A sum of integers or numerics is short while all
// have one scale and an int64 holds it: N is the sum, and S a byte with the scale, or empty for 0. In all other cases S
// has [terms].
type Acc struct {
	Count, N int64
	S        string
}

// Terms are counters of 128 bits, sorted by their keys; zeros are omitted. A key has a class (1 byte), a
// group and a place (2 bytes each). All are big-endian.
//
// A value adds each of its digits in base 2^64, times its weight, to the counter of the digit's place. Nothing carries
// from one counter to the next, so the order of values does not matter, and 2^63 values cannot overflow them.
type terms []byte

const keySize, termSize = 5, 5 + 16

// The classes. The group is the scale of a numeric, the index of a part of an interval, or 0.
const (
	sums    = iota
	squares // only for variances
	scales  // counts the values, since the greatest scale among them is the result's
	nans
	infinities // group 0 is the negative one
)

// floatShift makes an integer of each float: it is counted in units of 2^-floatShift.
const floatShift = 1152

// add adds digit * weight to a counter.
func (t terms) add(class byte, group, place int, digit uint64, weight int64) terms {
	hi, lo := bits.Mul64(digit, uint64(weight))
	term := [termSize]byte{class, byte(group >> 8), byte(group), byte(place >> 8), byte(place)}
	setCounter(term[:], hi-uint64(weight>>63)&digit, lo)
	return t.merge(term[:])
}

func counter(term []byte) (hi, lo uint64) {
	return binary.BigEndian.Uint64(term[keySize:]), binary.BigEndian.Uint64(term[keySize+8:])
}

func setCounter(term []byte, hi, lo uint64) {
	binary.BigEndian.PutUint64(term[keySize:], hi)
	binary.BigEndian.PutUint64(term[keySize+8:], lo)
}

// merge adds one term.
func (t terms) merge(term []byte) terms {
	hi, lo := counter(term)
	if hi|lo == 0 {
		return t
	}
	i, found := sort.Find(len(t)/termSize, func(i int) int {
		return bytes.Compare(term[:keySize], t[i*termSize:][:keySize])
	})
	i *= termSize
	if !found {
		return slices.Insert(t, i, term...)
	}
	oldHi, oldLo := counter(t[i:])
	lo, carry := bits.Add64(lo, oldLo, 0)
	if hi += oldHi + carry; hi|lo == 0 {
		return slices.Delete(t, i, i+termSize)
	}
	setCounter(t[i:], hi, lo)
	return t
}

func (t terms) addInt(class byte, group int, n, weight int64) terms {
	return t.add(class, group, 0, uint64(max(n, -n)), weight*(n>>63|1))
}

func (t terms) addBig(class byte, group int, n *big.Int, weight int64) terms {
	b := n.FillBytes(make([]byte, (n.BitLen()+63)/64*8))
	for place := range len(b) / 8 {
		t = t.add(class, group, place, binary.BigEndian.Uint64(b[len(b)-8*place-8:]), weight*int64(n.Sign()))
	}
	return t
}

// addShifted adds n * 2^shift.
func (t terms) addShifted(class byte, n uint64, shift int, weight int64) terms {
	return t.add(class, 0, shift/64, n<<(shift%64), weight).add(class, 0, shift/64+1, n>>(64-shift%64), weight)
}

func (t terms) addFloat(f float64, weight int64, hasSquares bool) terms {
	switch {
	case math.IsNaN(f):
		return t.addInt(nans, 0, 1, weight)
	case math.IsInf(f, 0):
		return t.addInt(infinities, int(row.BoolOf(f > 0).N), 1, weight)
	}
	fraction, exponent := math.Frexp(math.Abs(f))
	n, shift := uint64(fraction*(1<<53)), exponent-53+floatShift
	if hasSquares {
		hi, lo := bits.Mul64(n, n)
		t = t.addShifted(squares, lo, 2*shift, weight).addShifted(squares, hi, 2*shift+64, weight)
	}
	return t.addShifted(sums, n, shift, weight*int64(cmp.Compare(f, 0)))
}

func (t terms) addValue(v row.Value, weight int64, hasSquares bool) terms {
	switch {
	case v.Kind.IsFloat():
		return t.addFloat(v.Float(), weight, hasSquares)
	case v.Kind == row.Interval && v.Infinity() != 0:
		return t.addFloat(math.Inf(v.Infinity()), weight, false)
	case v.Kind == row.Interval:
		months, days, micros := v.Interval()
		t = t.addInt(sums, 0, int64(months), weight).addInt(sums, 1, int64(days), weight)
		return t.addInt(sums, 2, micros, weight)
	case v.IsSpecial():
		return t.addFloat(v.Sign(), weight, false)
	case v.S == "" && !hasSquares:
		return t.addInt(sums, int(v.Scale), v.N, weight).addInt(scales, int(v.Scale), 1, weight)
	}
	n, scale := v.Decimal()
	t = t.addBig(sums, scale, n, weight).addInt(scales, scale, 1, weight)
	if hasSquares {
		t = t.addBig(squares, 2*scale, n.Mul(n, n), weight)
	}
	return t
}

// each calls f for the counters of a class, each at its place.
func (t terms) each(class byte, f func(group int, n *big.Int)) {
	for term := range slices.Chunk(t, termSize) {
		if hi, lo := counter(term); term[0] == class {
			n := big.NewInt(int64(hi))
			n.Lsh(n, 64).Add(n, new(big.Int).SetUint64(lo))
			f(int(binary.BigEndian.Uint16(term[1:])), n.Lsh(n, 64*uint(binary.BigEndian.Uint16(term[3:]))))
		}
	}
}

// total returns the sum of a class as n / 10^scale.
func (t terms) total(class byte) (n *big.Int, scale int) {
	n = new(big.Int)
	for _, c := range []byte{scales, class} {
		t.each(c, func(group int, _ *big.Int) { scale = max(scale, group) })
	}
	t.each(class, func(group int, part *big.Int) { n.Add(n, row.Shift(part, scale-group)) })
	return n, scale
}

// special returns the sum of the values that are not finite, or 0.
func (t terms) special() (f float64) {
	t.each(infinities, func(group int, _ *big.Int) { f += math.Inf(group - 1) })
	t.each(nans, func(int, *big.Int) { f = math.NaN() })
	if math.IsNaN(f) {
		return math.NaN() // with the same bits on all processors
	}
	return f
}

// A layout describes the contents of an aggregate's Acc.
type layout struct{ mayBeShort, hasSquares bool }

func (l layout) isShort(a Acc) bool { return l.mayBeShort && len(a.S) <= 1 }

func (a Acc) shortScale() uint8 {
	if a.S == "" {
		return 0
	}
	return a.S[0]
}

// mergeShort adds a short sum to a, and reports whether it could.
func (l layout) mergeShort(a *Acc, count, n int64, scale uint8) bool {
	n, ok := row.Add(a.N, n)
	if !ok || !l.isShort(*a) {
		return false
	}
	if a.shortScale() != scale {
		if *a != (Acc{}) {
			return false
		}
		a.S = string([]byte{scale})
	}
	if a.Count, a.N = a.Count+count, n; a.Count == 0 && n == 0 {
		a.S = ""
	}
	return true
}

// terms returns the terms of a in an empty buffer.
func (l layout) terms(buffer terms, a Acc) terms {
	if scale := int(a.shortScale()); l.isShort(a) {
		return buffer.addInt(sums, scale, a.N, 1).addInt(scales, scale, a.Count, 1)
	}
	return append(buffer, a.S...)
}

func (l layout) add(a *Acc, v row.Value, weight int64) {
	if n, ok := row.Mul(v.N, weight); !ok || v.S != "" || !l.mergeShort(a, weight, n, v.Scale) {
		t := l.terms(make(terms, 0, 8*termSize), *a).addValue(v, weight, l.hasSquares)
		*a = Acc{Count: a.Count + weight, S: string(t)}
	}
}

func (l layout) merge(a *Acc, b Acc) {
	if b == (Acc{}) || l.isShort(b) && l.mergeShort(a, b.Count, b.N, b.shortScale()) {
		return
	}
	t := l.terms(nil, *a)
	for term := range slices.Chunk(l.terms(nil, b), termSize) {
		t = t.merge(term)
	}
	*a = Acc{Count: a.Count + b.Count, S: string(t)}
}
