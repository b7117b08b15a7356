package task

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// TestArrivalsKeepTheirOrder compares the queue with one that has an entry for each record.
func TestArrivalsKeepTheirOrder(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var queue arrivals
	var all []operator.Timestamp
	for i := range 2000 {
		at, n := operator.Timestamp(i/2), r.IntN(6)
		queue.add(at, n)
		all = append(all, slices.Repeat([]operator.Timestamp{at}, n)...)
		if n = min(len(all), r.IntN(7)); n > 0 {
			if got := queue.take(n); !slices.Contains(all[:n], got) {
				t.Fatalf("got %d, want one of %v", got, all[:n])
			}
		}
		if all = all[n:]; len(queue.runs) > len(all) {
			t.Fatalf("%d runs are left for %d records", len(queue.runs), len(all))
		}
	}
}

// TestArrivalsAreDrawnByRecords takes one old record, eight later ones and one new one. A fair draw misses the bounds
// by nine standard deviations.
func TestArrivalsAreDrawnByRecords(t *testing.T) {
	var queue arrivals
	var drawn [3]int
	for range 100_000 {
		queue.add(0, 1)
		queue.add(1, 8)
		queue.add(2, 1)
		drawn[queue.take(10)]++
	}
	if min(drawn[0], drawn[2]) < 9100 || max(drawn[0], drawn[2]) > 10_900 {
		t.Errorf("got %v, want 10, 80 and 10 %%", drawn)
	}
}
