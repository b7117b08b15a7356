package stats

import (
	"math"
	"testing"
	"time"
)

// TestLatenciesHaveNoCeiling counts many records with each latency that a Duration can have.
func TestLatenciesHaveNoCeiling(t *testing.T) {
	const many = 1 << 40
	for d := time.Duration(math.MaxInt64); d > 125*time.Microsecond; d = d / 10 * 9 {
		var before, h Latencies
		before.Add(-time.Second, many)
		h.Add(d, many)
		h = before.Plus(h).Since(before)
		if p, mean := h.Quantile(0.01), h.Seconds/many; math.Abs(p/d.Seconds()-1) > 0.091 || mean != d.Seconds() {
			t.Fatalf("%v: the quantile is %v s, and the mean %v s", d, p, mean)
		}
	}
}
