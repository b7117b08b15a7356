package agg

import "math"

// Integer is the constraint for types whose underlying type is an integer.
type Integer interface {
	~int | ~int8 | ~int16 | ~int32 | ~int64 | ~uint | ~uint8 | ~uint16 | ~uint32 | ~uint64
}

// Number is the constraint for types whose underlying type is an integer or a
// float.
type Number interface {
	Integer | ~float32 | ~float64
}

// fractional reports whether N is a float type.
func fractional[N Number]() bool {
	one, two := N(1), N(2)
	return one/two != 0
}

// Count returns an aggregate that counts records.
func Count[T any]() Aggregate[T, int64, int64] {
	return Aggregate[T, int64, int64]{
		Add:      func(n int64, _ T) int64 { return n + 1 },
		Merge:    func(a, b int64) int64 { return a + b },
		Subtract: func(a, b int64) int64 { return a - b },
		Result:   func(n int64) int64 { return n },
		Name:     "count", Commutative: true,
	}
}

// Sum returns an aggregate that adds up f of the records, in the type of f.
//
// An integer sum that exceeds the range of N wraps around, like Go's +. So let f
// return an int64 even if the field is narrower. A float sum is rounded with each
// addition, so its last digits depend on the order of the records. If that matters,
// add up cents instead of dollars.
func Sum[T any, N Number](f func(T) N) Aggregate[T, N, N] {
	a := Aggregate[T, N, N]{
		Add:    func(sum N, v T) N { return sum + f(v) },
		Merge:  func(a, b N) N { return a + b },
		Result: func(sum N) N { return sum },
		Name:   "sum", Commutative: true,
	}
	if !fractional[N]() {
		a.Subtract = func(a, b N) N { return a - b }
	}
	return withFunction(a, f)
}

// Average is the accumulator of [Mean]: the number of records and their sum. The
// sum is High+Low, which has a precision of about 106 bits.
type Average struct {
	N         int64
	High, Low float64
}

// Mean returns an aggregate for the arithmetic mean of f of the records. The mean
// of no records is 0. The sum is exact for integers with a total of up to 2^106. A
// sum of floats is rounded only once, at the end, except in rare cases.
func Mean[T any, N Number](f func(T) N) Aggregate[T, Average, float64] {
	a := Aggregate[T, Average, float64]{
		Add: func(a Average, v T) Average {
			high, low := split(f(v))
			return a.add(1, high).add(0, low)
		},
		Merge: func(a, b Average) Average { return a.add(b.N, b.High).add(0, b.Low) },
		Result: func(a Average) float64 {
			if a.N == 0 {
				return 0
			}
			return (a.High + a.Low) / float64(a.N)
		},
		Name: "mean", Commutative: true,
	}

	if !fractional[N]() {
		a.Subtract = func(a, b Average) Average { return a.add(-b.N, -b.High).add(0, -b.Low) }
	}
	return withFunction(a, f)
}

// split returns two floats whose exact sum is v.
func split[N Number](v N) (high, low float64) {
	if fractional[N]() {
		return float64(v), 0
	}
	if v < 0 {
		i := int64(v)
		return float64(i >> 32 << 32), float64(i & math.MaxUint32)
	}
	u := uint64(v)
	return float64(u >> 32 << 32), float64(u & math.MaxUint32)
}

// add adds n records with the sum x. It uses the algorithm 2Sum (Knuth, TAOCP 2,
// 4.2.2, theorem B): High gets the rounded sum and Low the rounding error. The
// result is normalized, so that High is the float nearest to the total.
func (a Average) add(n int64, x float64) Average {
	s := a.High + x
	if s-s != 0 {
		return Average{a.N + n, s, 0} // infinite or NaN, so there is no rounding error
	}
	added := s - a.High
	rounding := (a.High - (s - added)) + (x - added) + a.Low
	high := s + rounding
	return Average{a.N + n, high, rounding - (high - s)}
}

// Moments is the accumulator of [Variance].
type Moments struct {
	N       int64
	Mean    float64
	Squares float64 // sum of the squared distances from the mean
}

// Variance returns an aggregate for the sample variance of f of the records, as SQL's
// VAR_SAMP. It is 0 for fewer than two records. It keeps distances from the mean, so it
// stays accurate for large values. Its last digits depend on the order of the records.
func Variance[T any, N Number](f func(T) N) Aggregate[T, Moments, float64] {
	return withFunction(Aggregate[T, Moments, float64]{
		Add:    func(m Moments, v T) Moments { return m.merge(Moments{N: 1, Mean: float64(f(v))}) },
		Merge:  Moments.merge,
		Result: func(m Moments) float64 { return m.Squares / float64(max(m.N-1, 1)) },
		Name:   "variance", Commutative: true,
	}, f)
}

// merge uses the pairwise update of Chan, Golub and LeVeque.
func (a Moments) merge(b Moments) Moments {
	if a.N == 0 {
		return b
	} else if b.N == 0 {
		return a
	}
	d, share := b.Mean-a.Mean, float64(b.N)/float64(a.N+b.N)
	// The conversions round the products. Otherwise arm64 would fuse them with the sums, and get other last bits.
	return Moments{a.N + b.N, a.Mean + float64(d*share), a.Squares + b.Squares + float64(d*d*float64(a.N)*share)}
}
