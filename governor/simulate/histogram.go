package simulate

import (
	"math/bits"
	"time"
)

// Quantiles are quantiles of a latency.
type Quantiles struct{ P50, P99 time.Duration }

// histogram counts durations in buckets with a relative width of about 3 %.
type histogram struct {
	counts [64 * bucketsPerOctave]int64
	total  int64
	max    time.Duration
}

const bucketsPerOctave = 32 // buckets between a duration and its double

func (h *histogram) add(d time.Duration, n int64) {
	d = max(d, 1)
	h.counts[bucket(uint64(d))] += n
	h.total += n
	h.max = max(h.max, d)
}

func bucket(v uint64) int {
	octave := bits.Len64(v) - 1
	if octave < 5 {
		return int(v)
	}
	return (octave-4)*bucketsPerOctave + int(v>>(octave-5))&(bucketsPerOctave-1)
}

// bucketEnd returns the upper end of a bucket.
func bucketEnd(i int) time.Duration {
	if i < bucketsPerOctave {
		return time.Duration(i)
	}
	octave := i/bucketsPerOctave + 4
	return time.Duration(uint64(bucketsPerOctave+i%bucketsPerOctave+1)<<(octave-5)) - 1
}

// quantile returns the duration that a share q of all durations does not exceed, or 0
// if there are none.
func (h *histogram) quantile(q float64) time.Duration {
	if h.total == 0 {
		return 0
	}
	rank := int64(q * float64(h.total))
	for i, n := range h.counts {
		if rank -= n; rank < 0 {
			return min(bucketEnd(i), h.max)
		}
	}
	return h.max
}

func (h *histogram) quantiles() Quantiles {
	return Quantiles{P50: h.quantile(0.5), P99: h.quantile(0.99)}
}
