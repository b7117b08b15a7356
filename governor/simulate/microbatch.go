package simulate

import (
	"math"
	"math/rand/v2"
	"time"

	"github.com/flyball-stream/flyball/governor"
)

// MicroBatch is an engine that forms a batch in every interval and processes one batch
// after the other. Every K-th batch includes a checkpoint.
type MicroBatch struct {
	Interval   time.Duration
	Every      int           // K; 0 for no checkpoints
	Fixed      time.Duration // a: time of a batch without records
	Rate       float64       // µ: speed in records per second
	Checkpoint Cost
	// Noise is the standard deviation of a batch's time, relative to the time.
	Noise float64
	// Swing lowers and raises the speed by this share, alternating every hundred
	// batches.
	Swing float64
	// Wander is the standard deviation of the speed, relative to its mean. The speed
	// changes within seconds, as on a shared machine.
	Wander float64
	// Input is the number of records that arrive per second; 0 means that there are
	// always enough.
	Input   float64
	Goal    time.Duration // latency goal for the delay of a batch; 0: none
	Batches int
	Warmup  int // number of batches that are not counted
	Seed    uint64
}

// MicroResult is the result of a run of a [MicroBatch].
type MicroResult struct {
	Throughput float64 // records per second
	Ideal      float64 // throughput of a server that is never idle
	// Delay is the time from the beginning of a batch's interval to its completion.
	Delay  Quantiles
	Within float64 // share of the batches within the goal
	// InFlightPeak is the highest number of records in batches that were formed and not
	// yet processed.
	InFlightPeak int64
	Sizes        []int64 // sizes of the counted batches, in order
}

// microBatch is a batch with its completion time and the duration of its checkpoint.
type microBatch struct {
	governor.QueuedBatch
	done       time.Duration
	checkpoint time.Duration
}

// microRun is a run in progress.
type microRun struct {
	MicroBatch
	policy         governor.BatchPolicy
	rand           *rand.Rand
	queue          []microBatch  // batches that have not been reported as complete
	serverFree     time.Duration // time at which the server is free
	rateDeviation  float64       // current relative deviation of the speed
	total          int64         // records processed in the measured time
	checkpointTime time.Duration // time of checkpoints in the measured time
	delays         histogram
	withinGoal     int // number of delays within the goal
	res            MicroResult
}

// Run runs the engine with a policy.
func (m MicroBatch) Run(p governor.BatchPolicy) MicroResult {
	run := microRun{MicroBatch: m, policy: p, rand: rand.New(rand.NewPCG(m.Seed, 0x6d6963726f))}
	for i := range m.Batches {
		now := time.Duration(i) * m.Interval
		run.reportCompleted(now)
		run.count(i, run.process(i, run.form(i, now)))
	}
	counted := (time.Duration(m.Batches-m.Warmup) * m.Interval).Seconds()
	share := 1 - m.Fixed.Seconds()/m.Interval.Seconds() - run.checkpointTime.Seconds()/counted
	run.res.Throughput, run.res.Ideal = float64(run.total)/counted, m.Rate*share
	run.res.Within = float64(run.withinGoal) / float64(max(1, run.delays.total))
	run.res.Delay = run.delays.quantiles()
	return run.res
}

// reportCompleted reports the batches to the policy that are complete at the time now.
func (m *microRun) reportCompleted(now time.Duration) {
	for len(m.queue) > 0 && m.queue[0].done <= now {
		b := m.queue[0]
		m.queue = m.queue[1:]
		m.policy.Done(governor.CompletedBatch{
			Records: b.Records, Closed: b.Closes, Started: b.Started, Done: b.done,
			Checkpoint: b.checkpoint, Dirty: b.Dirty, State: b.State,
		})
	}
}

// form forms a batch with the size that the policy returns.
func (m *microRun) form(i int, now time.Duration) microBatch {
	var b microBatch
	b.Closes = now + m.Interval
	if b.Checkpoint = m.Every > 0 && i%m.Every == m.Every-1; b.Checkpoint {
		b.Dirty, b.State = m.Checkpoint.bytes(now)
	}

	u := governor.Upcoming{
		Now: now, Closes: b.Closes, Interval: m.Interval,
		Checkpoint: b.Checkpoint, Dirty: b.Dirty, State: b.State,
	}
	for _, q := range m.queue {
		if q.Started > now {
			q.Started = -1
		}
		u.Queue = append(u.Queue, q.QueuedBatch)
	}

	b.Records, _ = m.policy.Size(u)
	if m.Input > 0 {
		b.Records = min(b.Records, int64(m.Input*m.Interval.Seconds()))
	}
	b.Records = max(0, b.Records)
	return b
}

// process adds a batch to the end of the queue and computes when it is complete.
func (m *microRun) process(i int, b microBatch) microBatch {
	if b.Checkpoint {
		b.checkpoint = m.Checkpoint.sample(m.rand, b.Dirty)
	}
	b.Started = max(b.Closes, m.serverFree)
	m.changeRate()
	b.done = b.Started + m.work(i, b.Records) + b.checkpoint
	m.serverFree = b.done
	m.queue = append(m.queue, b)
	return b
}

// count adds a batch to the result if it belongs to the measured time.
func (m *microRun) count(i int, b microBatch) {
	from, until := time.Duration(m.Warmup)*m.Interval, time.Duration(m.Batches)*m.Interval
	if b.done > from && b.done <= until {
		m.total += b.Records
	}
	if i < m.Warmup {
		return
	}
	m.checkpointTime += b.checkpoint
	delay := b.done - b.Closes + m.Interval
	m.delays.add(delay, 1)
	if m.Goal <= 0 || delay <= m.Goal {
		m.withinGoal++
	}
	m.res.Sizes = append(m.res.Sizes, b.Records)
	m.res.InFlightPeak = max(m.res.InFlightPeak, inFlight(m.queue, b.Closes))
}

// changeRate changes the speed for the next interval, as an Ornstein–Uhlenbeck process.
func (m *microRun) changeRate() {
	if m.Wander > 0 {
		keep := math.Exp(-m.Interval.Seconds() / rateMemory)
		m.rateDeviation = keep*m.rateDeviation + math.Sqrt(1-keep*keep)*m.Wander*m.rand.NormFloat64()
	}
}

// rateMemory is the time constant of this process, in seconds.
const rateMemory = 3

func (m *microRun) work(i int, records int64) time.Duration {
	rate := m.Rate * max(0.2, 1+m.rateDeviation)
	if m.Swing > 0 {
		if i/100%2 == 0 {
			rate *= 1 - m.Swing
		} else {
			rate *= 1 + m.Swing
		}
	}
	s := m.Fixed.Seconds() + float64(records)/rate
	if m.Noise > 0 {
		s *= max(0.2, 1+m.Noise*m.rand.NormFloat64())
	}
	return time.Duration(s * float64(time.Second))
}

func inFlight(queue []microBatch, at time.Duration) (records int64) {
	for _, q := range queue {
		if q.done > at {
			records += q.Records
		}
	}
	return records
}
