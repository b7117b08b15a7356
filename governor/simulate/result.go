package simulate

import (
	"math"
	"slices"
	"time"
)

// Result is the result of a simulation.
type Result struct {
	// Throughput is the number of records per second that the sources read after the
	// warm-up.
	Throughput float64
	// Latency is the time from the arrival of a record until it leaves the flow,
	// including the time that it waits at the source. Inside is the time since it was
	// read. Both use the oldest record of a batch for all its records.
	Latency, Inside Quantiles
	// Within is the share of the samples whose 99th percentile of Inside is within the
	// goal.
	Within float64
	// InFlightPeak is the highest number of bytes in flight.
	InFlightPeak int64
	// Checkpoints are the durations of the checkpoints after the warm-up.
	Checkpoints []time.Duration
	// PredictionError is the median of |predicted − actual|/actual for the own time of
	// tasks, from each task's sixth checkpoint on.
	PredictionError float64
	Series          []Sample
	Remaining       int64 // records that have not left the flow; 0 unless it is stuck
	Read, Gone      int64 // records read by sources, and records that arrived at sinks
}

// Duration returns the median duration of the checkpoints after the warm-up.
func (r Result) Duration() time.Duration {
	if len(r.Checkpoints) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(r.Checkpoints))[len(r.Checkpoints)/2]
}

// Sample is a point of the series.
type Sample struct {
	At      time.Duration
	P99     time.Duration // 99th percentile of Inside; 0 if no record left the flow
	Credits int64         // batches granted, over all channels
}

// collector gathers the measurements for the result.
type collector struct {
	peak            int64
	read, gone      int64 // since the start
	measured        int64 // records read after the warm-up
	latency, inside histogram
	recent          histogram
	series          []Sample
	checkpoints     []time.Duration
	errors          []float64
}

func (s *simulation) measuring() bool {
	return s.now >= s.spec.Warmup && s.now <= s.spec.Duration
}

// countRead counts records that a source has read.
func (c *collector) countRead(s *simulation, n int64) {
	c.read += n
	if s.measuring() {
		c.measured += n
	}
}

// countGone counts records that have left the flow.
func (c *collector) countGone(s *simulation, i item) {
	c.gone += i.records
	if !s.measuring() {
		return
	}
	c.latency.add(s.now-i.born, i.records)
	c.inside.add(s.now-i.admitted, i.records)
	c.recent.add(s.now-i.admitted, i.records)
}

// addPredictionError compares the expected cost of a checkpoint with the actual one.
func (c *collector) addPredictionError(t *task) {
	own := (t.checkpoint.cost.Capture + t.checkpoint.cost.Encode).Seconds()
	if t.checkpoint.expected.Samples >= 5 && own > 1e-6 {
		c.errors = append(c.errors, math.Abs(t.checkpoint.expected.Own().Seconds()-own)/own)
	}
}

// sample adds a point to the series.
func (s *simulation) sample() {
	c := &s.results
	credits := int64(0)
	s.memory = 2 * s.bytesInFlight
	for _, t := range s.tasks {
		s.memory += t.bytes()
		for _, ch := range t.inputs {
			credits += int64(ch.account.Window().Batches)
		}
	}
	c.series = append(c.series, Sample{At: s.now, P99: c.recent.quantile(0.99), Credits: credits})
	c.recent = histogram{}
	if s.now < s.spec.Duration {
		s.push(event{at: s.now + s.spec.Sample, kind: sampleDue})
	}
}

func (s *simulation) result() Result {
	c := &s.results
	slices.Sort(c.errors)
	r := Result{
		Throughput: float64(c.measured) / (s.spec.Duration - s.spec.Warmup).Seconds(),
		Latency:    c.latency.quantiles(), Inside: c.inside.quantiles(), InFlightPeak: c.peak,
		Checkpoints: c.checkpoints, Series: c.series, Remaining: s.recordsInFlight(), Read: c.read, Gone: c.gone,
	}
	if n := len(c.errors); n > 0 {
		r.PredictionError = c.errors[n/2]
	}
	r.Within = s.shareWithinGoal()
	return r
}

// shareWithinGoal returns the share of the samples after the warm-up that are within
// the goal.
func (s *simulation) shareWithinGoal() float64 {
	good, all := 0, 0
	for _, p := range s.results.series {
		if p.At > s.spec.Warmup && p.At <= s.spec.Duration {
			all++
			if p.P99 <= s.spec.Goal {
				good++
			}
		}
	}
	if s.results.inside.total == 0 {
		return 0
	}
	return float64(good) / float64(max(1, all))
}

// recordsInFlight returns the number of records in the flow.
func (s *simulation) recordsInFlight() (records int64) {
	for _, t := range s.tasks {
		records += t.item.records
		queues := append([]queue[item]{t.inbox, t.outbox}, t.blockedItems...)
		for _, q := range queues {
			for _, i := range q.all() {
				records += i.records
			}
		}
		for _, ch := range t.channels {
			records += ch.buffer.records
		}
	}
	return records
}
