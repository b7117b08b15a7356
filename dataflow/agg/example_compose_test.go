package agg_test

import (
	"fmt"
	"math"

	"github.com/flyball-stream/flyball/dataflow/agg"
)

func ExampleOf1() {
	fmt.Println(inHalves(agg.Of1(agg.Variance(asIs), math.Sqrt), 2, 4, 6))
	// Output: 2
}

func ExampleOf2() {
	fmt.Println(inHalves(agg.Of2(agg.Max(asIs), agg.Min(asIs), math.Dim), 2, 9, 6))
	// Output: 7
}

func ExampleWhere() {
	fmt.Println(inHalves(agg.Where(math.Signbit, agg.Count[float64]()), -2, 4, -6))
	// Output: 2
}

func ExampleOn() {
	fmt.Println(inHalves(agg.On(math.Abs, agg.List[float64]()), -2, 4))
	// Output: [2 4]
}

func ExampleOfLatest() {
	fmt.Println(inHalves(agg.OfLatest(math.Floor, agg.List[float64]()), 1.1, 2.1, 1.2))
	// Output: [1.2 2.1]
}

func ExampleList() {
	fmt.Println(inHalves(agg.List[string](), "b", "a", "b"))
	// Output: [b a b]
}

func ExampleVariance() {
	fmt.Println(inHalves(agg.Variance(asIs), 1e9+2, 1e9+4, 1e9+6))
	// Output: 4
}

func ExampleApproxDistinct() {
	fmt.Println(inHalves(agg.ApproxDistinct(asIs), 2, 4, 2))
	// Output: 2
}

func ExampleQuantile() {
	fmt.Printf("%.0f\n", inHalves(agg.Quantile(asIs, 0.5), 10, 900, 20))
	// Output: 20
}

func ExampleQuantiles() {
	fmt.Printf("%.0f\n", inHalves(agg.Quantiles(asIs, 0, 0.5), 10, 900, 20))
	// Output: [10 20]
}

func ExampleOf3() {
	type stats struct{ Min, Max, Sum float64 }
	a := agg.Of3(agg.Min(asIs), agg.Max(asIs), agg.Sum(asIs), func(least, most, sum float64) stats {
		return stats{least, most, sum}
	})
	fmt.Printf("%+v\n", inHalves(a, 2, 9, 6))
	// Output: {Min:2 Max:9 Sum:17}
}

func ExampleOf4() {
	a := agg.Of4(agg.First[float64](), agg.Max(asIs), agg.Min(asIs), agg.Last[float64](),
		func(open, high, low, last float64) string { return fmt.Sprint(open, high, low, last) })
	fmt.Println(inHalves(a, 5, 9, 2, 6))
	// Output: 5 9 2 6
}

func ExampleOf5() {
	a := agg.Of5(agg.First[float64](), agg.Max(asIs), agg.Min(asIs), agg.Last[float64](), agg.Sum(asIs),
		func(open, high, low, last, sum float64) string { return fmt.Sprint(open, high, low, last, sum) })
	fmt.Println(inHalves(a, 5, 9, 2, 6))
	// Output: 5 9 2 6 22
}

func ExampleOf6() {
	at := func(q float64) agg.Aggregate[float64, agg.Sketch, float64] { return agg.Quantile(asIs, q) }
	a := agg.Of6(agg.Count[float64](), agg.Min(asIs), at(0.25), at(0.5), at(0.75), agg.Max(asIs),
		func(n int64, least, low, median, high, most float64) string {
			return fmt.Sprintf("%d values: %.0f", n, []float64{least, low, median, high, most})
		})
	fmt.Println(inHalves(a, 7, 9, 2, 6, 3))
	// Output: 5 values: [2 3 6 7 9]
}

func ExampleIsOfLatest() {
	count := agg.Count[float64]()
	fmt.Println(agg.IsOfLatest(count.Name), agg.IsOfLatest(agg.OfLatest(asIs, count).Name))
	// Output: false true
}
