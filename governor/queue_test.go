package governor

import (
	"testing"
	"time"
)

// TestQueueGrowsOnlyIfThatHelps has a task that may queue 20 ms of work, and is dry in each period of 100 ms.
func TestQueueGrowsOnlyIfThatHelps(t *testing.T) {
	for _, test := range []struct {
		name         string
		dry, longest time.Duration
		want         float64
	}{
		{"many short spells", 30 * ms, ms, 20e-3},
		{"one pause of another task", 30 * ms, 30 * ms, minQueue},
		{"both", 40 * ms, 30 * ms, 20e-3},
		{"a distant sender", 95 * ms, 95 * ms, 20e-3},
	} {
		q := queue{seconds: initialQueue}
		obs := Observation{Period: 100 * ms, Dry: test.dry, LongestDry: test.longest}
		obs.Channels = []Channel{{Starved: true}}
		for range 100 {
			q.learn(&obs, 20e-3)
		}
		if got := q.minWork(); got != test.want {
			t.Errorf("%s: the queue has %v s of work, want %v", test.name, got, test.want)
		}
	}
}
