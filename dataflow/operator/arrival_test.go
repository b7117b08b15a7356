package operator

import (
	"testing"
	"time"
)

// TestArrivalIsDrawnByRecords has batches with one old record, eight later ones and one without an arrival. A fair draw
// misses the bounds by nine standard deviations.
func TestArrivalIsDrawnByRecords(t *testing.T) {
	pool, in := NewPool[int](), NewIntake(EventClock[int]{}, nil)
	drawn := map[Timestamp]int{}
	for range 100_000 {
		f := Fetch{Batch: pool.Get()}
		in.Begin(&f)
		for _, group := range []struct {
			records int
			at      time.Time
		}{{0, time.Unix(0, 9)}, {1, time.Unix(0, 1)}, {8, time.Unix(0, 2)}, {0, time.Unix(0, 9)}, {1, time.Time{}}} {
			for range group.records {
				in.Append(0, MinTimestamp)
			}
			in.Arrived(group.at)
		}
		drawn[f.Arrival]++
		f.Release()
	}
	if len(drawn) != 3 || min(drawn[0], drawn[1]) < 9100 || max(drawn[0], drawn[1]) > 10_900 {
		t.Errorf("got %v, want 10, 10 and 80 %%", drawn)
	}
}
