package agg_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/agg"
)

// inHalves aggregates the halves of some values, and merges them.
func inHalves[T, A, R any](a agg.Aggregate[T, A, R], values ...T) R {
	halves := [2]A{a.Zero(), a.Zero()}
	for i, v := range values {
		h := &halves[2*i/len(values)]
		*h = a.Add(*h, v)
	}
	return a.Result(a.Merge(halves[0], halves[1]))
}

func asIs(v float64) float64 { return v }

func TestEstimatesAgainstSortedValues(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, n := range []int{2, 1000, 1500, 3000, 40_000, 200_000} {
		values, mean, variance := make([]float64, n), 0.0, 0.0
		for i := range values {
			values[i] = math.Exp(3*r.NormFloat64()) - 1
			mean += values[i] / float64(n)
		}
		for _, v := range values {
			variance += (v - mean) * (v - mean) / float64(n-1)
		}
		near := func(what any, got, want, tolerance float64) {
			if !(math.Abs(got-want) <= tolerance*math.Abs(want)) {
				t.Errorf("%v of %d values: got %v, want %v", what, n, got, want)
			}
		}
		near("variance", inHalves(agg.Variance(asIs), values...), variance, 1e-9)
		near("distinct", float64(inHalves(agg.ApproxDistinct(asIs), append(values, values[:n/2]...)...)),
			float64(n), 0.025)
		qs, sorted := []float64{0, 0.25, 0.5, 0.99, 1}, slices.Sorted(slices.Values(values))
		for i, got := range inHalves(agg.Quantiles(asIs, qs...), values...) {
			near(qs[i], got, sorted[int(qs[i]*float64(n-1))], 0.010001)
		}
	}
	if agg.Quantile(asIs, 99).Validate() == nil {
		t.Error("the quantile 99 is accepted")
	}
}
