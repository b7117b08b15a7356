package governor

import (
	"cmp"
	"math"
	"time"

	"github.com/flyball-stream/flyball/governor/estimate"
)

// YoungDaly returns the time between checkpoints that loses the least work, if each
// checkpoint costs the given time and failures are exponentially distributed with the
// mean time mtbf. The exact optimum is
//
//	T = (λC + 1 + W₀(−e^(−λC−1))) / λ,  λ = 1/mtbf,
//
// where C is the cost and W₀ the principal branch of Lambert's function. Its
// first-order approximation is √(2C/λ) (Young 1974; Daly 2006). T is the root of 1 −
// e^(−λT) = λ(T − C), which Newton's method finds. If there is no cost or no failure,
// the result is 0.
func YoungDaly(cost, mtbf time.Duration) time.Duration {
	if cost <= 0 || mtbf <= 0 {
		return 0
	}
	c := cost.Seconds() / mtbf.Seconds() // λC
	// With x = λT, the function f(x) = x − c + e^(−x) − 1 is convex. The start value is above its root.
	x := math.Sqrt(2*c) + c
	for range 8 {
		x -= (x - c + math.Expm1(-x)) / -math.Expm1(-x)
	}
	return estimate.FromSeconds(x * mtbf.Seconds())
}

// Schedule determines the time between the checkpoints of one job. The leader of the
// job calls Step in every control period, so the interval follows the load while the job
// waits for the next checkpoint.
type Schedule struct {
	cfg        ScheduleConfig
	interval   time.Duration // latest result of Step, unless the user has requested an interval
	lastBehind time.Duration // last time at which records waited at the source; 0: never
}

// ScheduleConfig configures a [Schedule]. Zero fields have defaults.
type ScheduleConfig struct {
	// Fixed, if above 0, is the interval requested by the user. It is exceeded only if
	// records wait and a checkpoint takes more than half of the interval.
	Fixed time.Duration
	// Recovery is the recovery goal, or 0 for none.
	Recovery time.Duration
	// MTBF is the mean time between failures. The default is a day.
	MTBF time.Duration
	// First is the interval until a checkpoint has been measured. The default is 10 s.
	First time.Duration
	// Expiry, if above 0, is the longest interval at which the transactions of the
	// sinks are committed before they expire. It takes precedence over all other limits.
	Expiry time.Duration
}

// JobObservation describes a job at the time of a call of [Schedule.Step].
type JobObservation struct {
	Now time.Duration // monotonic time since a fixed origin
	// Cost is the working time that the next checkpoint is predicted to cost: the
	// highest [Decision.CheckpointCost] of all tasks. It is 0 before the first
	// checkpoint.
	Cost time.Duration
	// Duration is the time until a checkpoint is durable: that of the last one, unless that
	// has stalled (see [estimate.Usual]).
	Duration time.Duration
	// Paused is the part of Duration in which the checkpoint does no work: it waits for a
	// sink, a bucket or a quorum, or a [Pace] holds the writing back. Records have that time.
	// If the pace counted, a longer interval would slow it, and so lengthen the interval again.
	Paused  time.Duration
	Restart time.Duration // measured or predicted time to restart and restore
	// Load is the share of its time in which the busiest task is busy, from 0 to 1.
	Load float64
	// Behind says that records wait at the source or that the source replays old input.
	// The job then always runs at full speed.
	Behind bool
}

// IntervalBound is the limit or rule that determined an interval.
type IntervalBound uint8

// The rules for an interval.
const (
	IntervalFirst    IntervalBound = iota // no checkpoint has been measured yet
	IntervalOptimum                       // the interval that loses the least work
	IntervalRecovery                      // the recovery goal
	IntervalMinimum                       // a second: the shortest interval that is not requested
	IntervalMaximum                       // ten minutes: the longest interval that is not requested
	IntervalFixed                         // the requested interval
	IntervalShare                         // half of the time is reserved for records
	IntervalExpiry                        // ScheduleConfig.Expiry
)

// String returns the rule as one word.
func (b IntervalBound) String() string {
	return nameOf(b, "bound", "first", "optimum", "recovery", "least", "most", "fixed", "share", "expiry")
}

// Proposal is the time from the beginning of the last checkpoint to the beginning of
// the next one.
type Proposal struct {
	Interval time.Duration
	Bound    IntervalBound
	Conflict Conflict
}

// NewSchedule returns the schedule of one job.
func NewSchedule(cfg ScheduleConfig) *Schedule {
	cfg.MTBF = cmp.Or(cfg.MTBF, 24*time.Hour)
	cfg.First = cmp.Or(cfg.First, 10*time.Second)
	return &Schedule{cfg: cfg, interval: cfg.First}
}

// SetFixed changes the requested interval, if the schedule has one.
func (s *Schedule) SetFixed(interval time.Duration) {
	if s.cfg.Fixed > 0 {
		s.cfg.Fixed = interval
	}
}

// Step returns the interval that applies from now on, also to the checkpoint that the
// job is waiting for.
//
// An interval that the user has not requested stays the same until the best one differs
// by more than 5 %. So it may be about 5 % outside every limit except Expiry.
func (s *Schedule) Step(o JobObservation) Proposal {
	var p Proposal
	if s.cfg.Fixed > 0 {
		p = s.fixedInterval(o)
	} else {
		p = s.bestInterval(o)
		p.Interval = withHysteresis(s.interval, p.Interval)
		s.interval = p.Interval
	}

	if s.cfg.Expiry > 0 && p.Interval > s.cfg.Expiry {
		p.Interval, p.Bound = s.cfg.Expiry, IntervalExpiry
	}
	return p
}

// fixedInterval returns the requested interval, or a longer one if records wait: they
// get at least half of the time. Without this, a job with much state could spend most
// of its time on checkpoints, because few entries change more than once in an interval
// and each change is encoded.
//
// Records count as waiting if they waited within the last two durations of a
// checkpoint.
func (s *Schedule) fixedInterval(o JobObservation) Proposal {
	if o.Behind {
		s.lastBehind = max(o.Now, 1)
	}
	p := Proposal{Interval: s.cfg.Fixed, Bound: IntervalFixed}
	if s.lastBehind > 0 && o.Now-s.lastBehind < 2*o.Duration {
		p.leaveHalfToRecords(o.Duration - o.Paused)
	}
	return p
}

// leaveHalfToRecords extends the interval so that checkpoints with the duration took
// use at most half of the time.
func (p *Proposal) leaveHalfToRecords(took time.Duration) {
	if p.Interval < 2*took {
		p.Interval, p.Bound = 2*took, IntervalShare
	}
}

// An interval that was not requested is between minInterval and maxInterval.
const minInterval, maxInterval = time.Second, 10 * time.Minute

// bestInterval returns the interval that loses the least work, within the limits. A later
// limit overrides an earlier one: records get half of the time even if the recovery goal is
// missed for it.
func (s *Schedule) bestInterval(o JobObservation) Proposal {
	p := Proposal{Interval: s.cfg.First, Bound: IntervalFirst}
	if o.Cost > 0 {
		p.Interval, p.Bound = YoungDaly(o.Cost, s.cfg.MTBF), IntervalOptimum
	}
	if p.Interval > maxInterval {
		p.Interval, p.Bound = maxInterval, IntervalMaximum
	}

	limit := s.recoveryLimit(o)
	if p.Interval > limit {
		p.Interval, p.Bound = limit, IntervalRecovery
	}
	if p.Interval < minInterval {
		p.Interval, p.Bound = minInterval, IntervalMinimum
	}

	p.leaveHalfToRecords(o.Duration - o.Paused)
	if p.Interval > limit {
		p.Conflict = RecoveryBelowCost
	}

	if s.cfg.Recovery > 0 && o.Restart >= s.cfg.Recovery {
		p.Conflict = RecoveryBelowRestore
	}
	return p
}

// recoveryLimit returns the longest interval that meets the recovery goal. In the worst
// case, a failure loses the work of an interval and of the checkpoint in progress. The
// job redoes this work at full speed. With live input, new records arrive at the same
// time.
func (s *Schedule) recoveryLimit(o JobObservation) time.Duration {
	if s.cfg.Recovery <= 0 {
		return math.MaxInt64
	}
	load := min(max(o.Load, 0.01), 0.95)
	redoTime := load / (1 - load) // seconds to redo a second of normal operation
	if o.Behind {
		redoTime = 1
	}
	available := (s.cfg.Recovery - o.Restart).Seconds()
	return max(1, estimate.FromSeconds(available/redoTime)-o.Duration)
}
