package measure

import "testing"

func TestRatioWithinTheRivalsSpreadIsNoise(t *testing.T) {
	for _, c := range []struct {
		name        string
		runs, rival []float64
		want        string
	}{
		{"gain", []float64{5, 6, 5}, []float64{10, 12, 10}, "0.50"},
		{"loss", []float64{20, 24, 20}, []float64{10, 12, 10}, "2.00"},
		{"gain within the spread", []float64{9, 10.8, 9}, []float64{10, 12, 10}, "0.90 †"},
		{"loss within the spread", []float64{11, 13.2, 11}, []float64{10, 12, 10}, "1.10 †"},
		{"gain of an erratic rival", []float64{5, 15, 5}, []float64{10, 30, 10}, "0.50 †"},
		{"the rival itself", []float64{10, 12}, []float64{10, 12}, "1.00"},
		{"no runs", nil, []float64{10, 12}, "–"},
	} {
		r := RatioOf(c.runs, c.rival)
		r.Least, r.Most = r.Mid, r.Mid // they differ by rounding
		if got := r.Cell(2); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
