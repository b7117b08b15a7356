package measure

import (
	"math"
	"strings"
	"testing"
)

func TestTicks(t *testing.T) {
	for _, test := range []struct {
		values []float64
		want   string
	}{
		{[]float64{5.6, -0.1}, "-1 0 1 2 3 4 5 6"},
		{[]float64{0.04, 0.31}, "0.0 0.1 0.2 0.3 0.4"},
		{[]float64{0, 1100}, "0 200 400 600 800 1000 1200"},
		{[]float64{3, 3}, ""},
		{[]float64{1, math.Inf(1)}, ""},
		{[]float64{1, math.NaN()}, ""},
	} {
		var labels []string
		for _, tick := range ticks(test.values) {
			labels = append(labels, tick.Label)
		}
		if got := strings.Join(labels, " "); got != test.want {
			t.Errorf("ticks(%v) = %q, want %q", test.values, got, test.want)
		}
	}
}
