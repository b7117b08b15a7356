package stats

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// FutureArrivals is the counter of a source for records whose arrival is later than the time at which they were read.
// The clock of their sender or service is ahead.
const FutureArrivals = "future_arrivals"

// Latencies is a histogram of the times from the arrival of input at its source until a sink has written a result, or
// has committed it. Count i has the records up to [LatencyBound](i) that no earlier count has.
type Latencies struct {
	Counts  []int64
	Seconds float64 // sum over the records; it would overflow a Duration
}

// LatencyOctave is the number of counts of [Latencies] in which the bound doubles.
const LatencyOctave = 4

const leastLatency = 125e-6 // seconds

// LatencyBound returns the upper bound of a count of [Latencies], in seconds.
func LatencyBound(i int) float64 { return leastLatency * math.Exp2(float64(i)/LatencyOctave) }

// Add counts records with a latency. A negative one, which the clocks of two hosts may give, counts as 0. Add changes
// the counts in place.
func (h *Latencies) Add(d time.Duration, records int64) {
	seconds := max(0, d.Seconds())
	i := int(math.Ceil(LatencyOctave * math.Log2(max(1, seconds/leastLatency))))
	h.grow(i + 1)
	h.Counts[i] += records
	h.Seconds += seconds * float64(records)
}

func (h *Latencies) grow(counts int) {
	h.Counts = append(h.Counts, make([]int64, max(0, counts-len(h.Counts)))...)
}

// Plus returns a new histogram with the records of both.
func (h Latencies) Plus(other Latencies) Latencies { return h.combine(other, 1) }

// Since returns a new histogram with the records that an earlier one lacks.
func (h Latencies) Since(earlier Latencies) Latencies { return h.combine(earlier, -1) }

func (h Latencies) combine(other Latencies, sign int64) Latencies {
	h = Latencies{slices.Clone(h.Counts), h.Seconds + float64(sign)*other.Seconds}
	h.grow(len(other.Counts))
	for i, n := range other.Counts {
		h.Counts[i] += sign * n
	}
	return h
}

// Records returns the number of records.
func (h Latencies) Records() (sum int64) {
	for _, n := range h.Counts {
		sum += n
	}
	return sum
}

// Quantile returns the seconds within which a share of the records were written, or 0 if there are none. It is off by
// at most 9 %, except below the first bound.
func (h Latencies) Quantile(share float64) float64 {
	left := share * float64(h.Records())
	for i, n := range h.Counts {
		if left -= float64(n); n > 0 && left <= 0 {
			return math.Sqrt(LatencyBound(i-1) * LatencyBound(i))
		}
	}
	return 0
}

// A SinkLatency is the latency since arrival of the sinks of a vertex, in the time [Job.Measured].
type SinkLatency struct {
	Vertex   string
	Records  int64
	P50, P99 float64 // seconds
}

// RecentLatencies returns the latencies of the vertices that have lately written results of input with an arrival, the
// highest first.
func (j Job) RecentLatencies() (all []SinkLatency) {
	for vertex, h := range j.sumLatencies(func(t *Task) Latencies { return t.Lately.Latency }) {
		all = append(all, SinkLatency{vertex, h.Records(), h.Quantile(0.5), h.Quantile(0.99)})
	}
	slices.SortFunc(all, func(a, b SinkLatency) int {
		return cmp.Or(cmp.Compare(b.P99, a.P99), cmp.Compare(a.Vertex, b.Vertex))
	})
	return all
}

// Latencies returns the latencies since the start by vertex, for the vertices that have any.
func (j Job) Latencies() map[string]Latencies {
	return j.sumLatencies(func(t *Task) Latencies { return t.Latency })
}

func (j Job) sumLatencies(of func(*Task) Latencies) map[string]Latencies {
	sums := map[string]Latencies{}
	for i := range j.Tasks {
		if t := &j.Tasks[i]; of(t).Records() > 0 {
			sums[t.Vertex] = sums[t.Vertex].Plus(of(t))
		}
	}
	return sums
}
