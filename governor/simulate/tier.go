package simulate

import (
	"math"
	"time"
)

// Tier is the place of the state that does not fit into memory. The zero value costs
// nothing.
type Tier struct {
	Latency Duration // from the request of a page to its arrival
	// Bandwidth is the bytes per second of pages. The tasks that miss have equal shares
	// of it. 0 means no limit.
	Bandwidth Size
	CPU       Duration // of a miss, with the eviction that makes space for its entry
}

const (
	// PageBytes is what a miss reads.
	PageBytes = 4 << 10
	// FetchRecords is the number of records whose pages a task requests together.
	FetchRecords = 64
)

// Wait returns the seconds for which a task waits for the tier during a batch, given
// the misses of each record and the number of tasks that share the tier.
//
// The pages of a fetch travel at the same time, so a fetch with any miss waits for the
// latency once, unless its pages need longer at the task's share of the bandwidth.
// With more than one miss for each record, the fetches of several states follow each
// other.
func (t Tier) Wait(records int64, misses float64, tasks int) float64 {
	fetch := func(records int64) float64 {
		rounds := max(misses, 1) * (1 - math.Pow(1-min(misses, 1), float64(records)))
		transfer := 0.0
		if t.Bandwidth > 0 {
			transfer = float64(records) * misses * PageBytes * float64(tasks) / float64(t.Bandwidth)
		}
		return max(rounds*time.Duration(t.Latency).Seconds(), transfer)
	}
	return float64(records/FetchRecords)*fetch(FetchRecords) + fetch(records%FetchRecords)
}

// missTime returns the time that misses add to a batch of a task.
func (s *simulation) missTime(t *task) time.Duration {
	tier, misses, n := s.spec.Tier, t.stage.State.Misses, t.item.records
	if misses == 0 {
		return 0
	}
	seconds := float64(n)*misses*time.Duration(tier.CPU).Seconds() + tier.Wait(n, misses, s.missingTasks)
	return time.Duration(min(seconds, maxBatchSeconds) * float64(time.Second))
}

// maxBatchSeconds is longer than any simulation, and keeps times from overflowing.
const maxBatchSeconds = 1e8
