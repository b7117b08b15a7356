package measure

import "fmt"

// A Ratio compares the runs of one side with those of a rival, pair by pair.
type Ratio struct {
	Spread
	// IsNoise reports that the median is no further from 1 than one run of the rival is from another. Such a ratio is
	// not a result.
	IsNoise bool
}

// NoiseMark follows a ratio that is not a result.
const NoiseMark = "†"

// RatioOf returns the ratio of runs that have taken turns with those of a rival.
func RatioOf(runs, rival []float64) Ratio {
	r, own := Ratio{Spread: SpreadOf(Ratios(runs, rival))}, SpreadOf(rival)
	isItself := r.Spread == Spread{1, 1, 1} // the rival's own row of a table
	if r.Mid > 0 && own.Least < own.Most && !isItself {
		r.IsNoise = max(r.Mid, 1/r.Mid)*own.Least <= own.Most
	}
	return r
}

// Cell formats the ratio with some digits, followed by [NoiseMark] if it is noise.
func (r Ratio) Cell(digits int) string {
	if r.IsNoise {
		return r.Spread.Cell(1, digits) + " " + NoiseMark
	}
	return r.Spread.Cell(1, digits)
}

// ShowRatio returns a column with the ratio of the runs in a row to those of their rival.
func ShowRatio[Row any](title string, sides func(Row) (runs, rival []float64), digits int) Column[Row] {
	return NewColumn(title, func(r Row) string { return RatioOf(sides(r)).Cell(digits) })
}

// Sentence states the ratio of a quantity, as in "With balancing, the throughput is 2.3 times as high." If the ratio is
// noise, it says that instead.
func (r Ratio) Sentence(with, quantity string) string {
	if r.IsNoise {
		return fmt.Sprintf("With %s, %s differs no more than the runs without it differ from each other. So this "+
			"run shows neither a gain nor a loss; try again on a quiet machine.", with, quantity)
	}
	return fmt.Sprintf("With %s, %s is %s times as high, by the ratios within each pair of runs.",
		with, quantity, r.Spread.Cell(1, 2))
}
