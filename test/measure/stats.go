package measure

import (
	"fmt"
	"math"
	"slices"
)

// Spread has the median, the least and the most of some values.
type Spread struct{ Mid, Least, Most float64 }

// SpreadOf returns the spread of values. It is zero if there are none.
func SpreadOf(v []float64) Spread {
	if len(v) == 0 {
		return Spread{}
	}
	return Spread{Median(v), slices.Min(v), slices.Max(v)}
}

// Cell formats the spread, multiplied by a factor and with some digits. It has the median, and the least and the most
// if they differ. The cell of a zero spread is a dash.
func (s Spread) Cell(by float64, digits int) string {
	switch {
	case s == Spread{}:
		return "–"
	case s.Least == s.Most:
		return fmt.Sprintf("%.*f", digits, s.Mid*by)
	}
	return fmt.Sprintf("%.*f (%.*f – %.*f)", digits, s.Mid*by, digits, s.Least*by, digits, s.Most*by)
}

// Median returns the middle of the values, or the mean of the two in the middle. It returns 0 if there are none.
func Median(v []float64) float64 {
	if len(v) == 0 {
		return 0
	}
	v = slices.Sorted(slices.Values(v))
	return (v[(len(v)-1)/2] + v[len(v)/2]) / 2
}

// Quantile returns the smallest value that a part q of all values does not exceed, or 0 if there are none.
func Quantile(v []float64, q float64) float64 {
	if len(v) == 0 {
		return 0
	}
	v = slices.Sorted(slices.Values(v))
	return v[min(len(v)-1, max(0, int(math.Ceil(q*float64(len(v))))-1))]
}

// Ratios divides the results of trials that ran one after the other. It leaves out pairs whose divisor is 0.
func Ratios(over, under []float64) (v []float64) {
	for i := range min(len(over), len(under)) {
		if under[i] > 0 {
			v = append(v, over[i]/under[i])
		}
	}
	return v
}

// Each returns one metric of each result.
func Each[R any](results []R, metric func(R) float64) (v []float64) {
	for _, r := range results {
		v = append(v, metric(r))
	}
	return v
}

// GeometricMeans returns a mean for each round, of the rows that have values.
func GeometricMeans[Row any](rows []Row, values func(Row) []float64) (means []float64) {
	for round := 0; ; round++ {
		product, n := 1.0, 0.0
		for _, r := range rows {
			if v := values(r); round < len(v) {
				product, n = product*v[round], n+1
			}
		}
		if n == 0 {
			return means
		}
		means = append(means, math.Pow(product, 1/n))
	}
}
