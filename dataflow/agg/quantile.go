package agg

import (
	"fmt"
	"maps"
	"math"
	"slices"
)

// Sketch is the accumulator of [Quantile]: a DDSketch (Masson, Rim and Lee, VLDB 2019).
// It counts values in buckets whose bounds differ by 2 %.
type Sketch struct {
	Counts map[int32]int64 // by bucket, whose numbers are in the order of their values
}

// Stored sketches depend on these constants.
const (
	growth    = 1.01 / 0.99 // from one bound to the next
	bucketOf1 = 40000       // so that all positive floats have positive buckets
	infBucket = 2 * bucketOf1
	nanBucket = -infBucket - 1
)

var logGrowth = math.Log(growth)

// Quantile returns an aggregate that estimates the q-quantile of f of the records: of n
// sorted values, the one with the index floor(q*(n-1)). The error is at most 1 % of that
// value, and the result does not depend on the order of the records. NaN comes before all
// numbers. The result for no records is 0. The accumulator has up to 116 counters for each
// power of ten that the values span.
func Quantile[T any, N Number](f func(T) N, q float64) Aggregate[T, Sketch, float64] {
	return Of1(Quantiles(f, q), func(all []float64) float64 { return all[0] })
}

// Quantiles is like [Quantile] for several quantiles from one accumulator.
func Quantiles[T any, N Number](f func(T) N, qs ...float64) Aggregate[T, Sketch, []float64] {
	qs = slices.Clone(qs)
	return withFunction(Aggregate[T, Sketch, []float64]{
		Add:      func(s Sketch, v T) Sketch { return s.add(bucket(float64(f(v))), 1) },
		Merge:    func(a, b Sketch) Sketch { return a.merge(b, 1) },
		Subtract: func(a, b Sketch) Sketch { return a.merge(b, -1) },
		Result:   func(s Sketch) []float64 { return s.quantiles(qs) },
		Name:     "quantiles", Commutative: true, mistake: checkQuantiles(qs),
	}, f)
}

func checkQuantiles(qs []float64) error {
	if len(qs) == 0 || slices.ContainsFunc(qs, func(q float64) bool { return !(0 <= q && q <= 1) }) {
		return fmt.Errorf("the quantiles are %v; want numbers from 0 to 1, such as 0.99", qs)
	}
	return nil
}

func bucket(v float64) int32 {
	switch {
	case v != v:
		return nanBucket
	case v == 0:
		return 0
	case v < 0:
		return -bucket(-v)
	case math.IsInf(v, 1):
		return infBucket
	}
	return bucketOf1 + int32(math.Ceil(math.Log(v)/logGrowth))
}

// estimate returns the number that is within 1 % of all values of a bucket.
func estimate(b int32) float64 {
	switch {
	case b == nanBucket:
		return math.NaN()
	case b == 0:
		return 0
	case b < 0:
		return -estimate(-b)
	}
	return 1.01 * math.Exp(float64(b-bucketOf1-1)*logGrowth)
}

func (s Sketch) add(b int32, n int64) Sketch {
	if s.Counts == nil {
		s.Counts = map[int32]int64{}
	}
	if s.Counts[b] += n; n < 0 && s.Counts[b] == 0 {
		delete(s.Counts, b)
	}
	return s
}

func (s Sketch) merge(other Sketch, sign int64) Sketch {
	for b, n := range other.Counts {
		s = s.add(b, sign*n)
	}
	return s
}

func (s Sketch) quantiles(qs []float64) []float64 {
	buckets, results, total := slices.Sorted(maps.Keys(s.Counts)), make([]float64, len(qs)), int64(0)
	for _, n := range s.Counts {
		total += n
	}
	for i, q := range qs {
		before := int64(q * float64(total-1))
		for _, b := range buckets {
			if before -= s.Counts[b]; before < 0 {
				results[i] = estimate(b)
				break
			}
		}
	}
	return results
}
