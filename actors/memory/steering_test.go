package memory

import (
	"math"
	"testing"
	"time"
)

// TestSteering runs models of flows whose entries take all that they may, within a heap of 200 MiB.
func TestSteering(t *testing.T) {
	const mib, budget, limit = 1 << 20, 100 << 20, 200 << 20
	for _, c := range []struct {
		name        string
		pins        int64   // bytes of the heap for each byte of entries
		scan        float64 // the collector's share of the time if the heap is half full
		needed      int64   // bytes of entries below which records miss
		limit       int64
		least, most int64
	}{
		{"no pointers", 1, 0.01, 0, limit, budget, budget},
		{"no memory limit", 4, 0.01, 0, math.MaxInt64, budget, budget},
		{"parts of large strings", 4, 0.01, 0, limit, 25 * mib, 35 * mib},
		{"short parts of large strings", 100, 0.01, 0, limit, 1 * mib, limit * 4 / 5 / 100},
		{"fragments", 1, 0.01, 0, limit, 50 * mib, 80 * mib},
		{"pointers that no record needs", 1, 0.5, 0, limit, 12 * mib, 35 * mib},
		{"pointers that records need", 1, 0.5, 70 * mib, limit, 50 * mib, 80 * mib},
	} {
		var s steering
		r := reading{Limit: c.limit, Entries: budget}
		if c.name == "fragments" {
			r.Unused = 60 * mib
		}
		for i := range 100 {
			r.Live = c.pins * r.Entries
			share := c.scan * float64(r.Entries) / float64(limit-r.Entries)
			misses := max(0, c.needed-r.Entries) / 1000
			r.Worked, r.Collected = r.Worked+time.Second, r.Collected+time.Duration(share*1e9)
			r.Misses, r.Evictions = r.Misses+misses, r.Evictions+misses+1000
			r.Waited += time.Duration(misses+1000) * 20 * time.Microsecond
			r.Entries = s.step(r, budget)
			if again := s.step(r, budget); again != r.Entries {
				t.Fatalf("%s: %d bytes, and %d without another collection", c.name, r.Entries, again)
			}
			if i > 20 && (r.Entries < c.least || r.Entries > c.most) {
				t.Fatalf("%s: %d MiB in step %d, want %d to %d", c.name, r.Entries/mib, i, c.least/mib, c.most/mib)
			}
		}
	}
}
