package tune

import (
	"math"
	"time"
)

// A Sample has the measurements of a job in one control period or, with micro-batches, in one or more whole batches.
type Sample struct {
	At      time.Time // end of the period
	Period  time.Duration
	Records float64       // read by the sources
	Latency time.Duration // mean time from reading a record to its last result
	P99     time.Duration // an estimate of the 99th percentile of that time
	// Committed is the mean time from reading a record until its last result is committed. It is 0 if no output waits
	// for a commit. The cost counts it instead of Latency; guards and the detection of queues do not.
	Committed time.Duration
	Work      time.Duration // of all tasks together, in operators and for checkpoints
	Tasks     int
	// Load is the mean share of their time that the subtasks of a vertex worked. Of the vertices that follow the knob
	// Parallelism, it describes the busiest.
	Load       float64
	Processors float64 // mean number of CPUs that the job used
	Behind     bool    // input waited at a source all the time
	Conflict   bool    // the recovery goal or the memory goal is not met

	Interval      time.Duration // between checkpoints; 0 if there are none
	Checkpointing bool          // a checkpoint was under way
	Checkpointed  bool          // a checkpoint has become durable

	Moving bool // the parallelism that the tuner has asked for is not yet in force
	// Disturbed says that something else acts on the job, such as a restart, a stall, or a move that the tuner has not
	// asked for.
	Disturbed bool
}

// Goals limit the tuner. 0 means no goal. Package governor keeps the goals for recovery and memory, and
// [Sample.Conflict] tells the tuner of them.
type Goals struct {
	Latency    time.Duration
	Processors float64
}

// A Measurement describes a job with the same settings for some time.
type Measurement struct {
	Rate     float64 // records a second
	Latency  float64 // in seconds
	P99      float64 // the highest [Sample.P99], in seconds; 0 in steps of earlier releases
	Work     float64 // seconds of work in a second
	Tasks    float64
	Interval float64 // between checkpoints, in seconds
	Load     float64 // as in Sample
	Behind   bool
}

const (
	// taskWork is the work that a task counts for by being there: its memory, channels and part of each checkpoint.
	taskWork = 0.1
	// intervalScale is the time between checkpoints that doubles the cost, in seconds. A recovery repeats the work
	// of that time, or reads its commits.
	intervalScale = 60
	// minLatency is added to the latency, in seconds. Smaller differences are worth nothing.
	minLatency = 0.001
)

// Cost returns what the tuner minimizes for a job that keeps up with its input: the product of the latency, the work
// for a record, and a factor for the time between checkpoints. So one percent of latency is worth one percent of work.
// A latency below half of the goal counts as half of the goal, which lets the tuner save work instead.
func (m Measurement) Cost(g Goals) float64 {
	latency := max(m.Latency+minLatency, g.Latency.Seconds()/2)
	return latency * (m.Work + taskWork*m.Tasks) / m.Rate * (1 + m.Interval/intervalScale)
}

// delayed returns the measurement with latencies that are longer by some seconds.
func (m Measurement) delayed(wait float64) Measurement {
	m.Latency, m.P99 = m.Latency+wait, m.P99+wait
	return m
}

// tailCost is like Cost, for the slowest records.
func (m Measurement) tailCost(g Goals) float64 {
	m.Latency = m.P99
	return m.Cost(g)
}

// score returns the logarithm of the cost. Of a job that is behind only the speed counts, and more tasks must add to
// it.
func (m Measurement) score(g Goals) float64 {
	if m.Behind {
		return math.Log(math.Pow(m.Tasks, 0.05) / m.Rate)
	}
	return math.Log(m.Cost(g))
}
