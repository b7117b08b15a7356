package simulate

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/dustin/go-humanize"
)

// Flow is a simulated flow, a graph of stages.
type Flow struct {
	Stages []Stage
}

// Stage is a step or a chain of steps. It is run by a number of tasks.
type Stage struct {
	Parallelism int `json:"parallelism"` // default 1
	// Inputs are the indexes of the stages that the stage reads from, which must be
	// lower. A source has none.
	Inputs []int `json:"-"`
	// Forward connects each task only with the task of the input that has the same
	// index, instead of with all.
	Forward bool `json:"-"`
	Load    Load `json:"-"` // load of a source, divided among its tasks

	Record Duration `json:"record"` // service time of a record
	Batch  Duration `json:"batch"`  // additional service time of a batch
	Noise  float64  `json:"-"`      // standard deviation of a batch's service time, relative to the time
	// Selectivity is the number of records emitted on each output for each record read.
	// The default is 1; below 0 means none.
	Selectivity float64 `json:"-"`
	// Hot is the share of the input that goes to the first task, in addition to an
	// equal share of the rest. If HotAt is set, it changes to HotThen at that time.
	Hot     float64       `json:"hot"`
	HotThen float64       `json:"-"`
	HotAt   time.Duration `json:"-"`
	State   State         `json:"state"`
	Pauses  []Pause       `json:"pauses"`
}

// State describes the state of a task.
type State struct {
	Touched Size `json:"touched"` // bytes changed by each record
	Working Size `json:"working"` // working set: bytes that can change
	Size    Size `json:"size"`    // bytes at the start
	Growth  Size `json:"growth"`  // bytes added by each record
	// Misses is the number of entries that each record reads from the [Tier].
	Misses float64 `json:"misses"`
}

// Pause is a time in which a stage does not work, for example because a sink does not
// respond.
type Pause struct {
	At  Duration `json:"at"`
	For Duration `json:"for"`
}

// Load is the input of a source, in records per second.
type Load struct {
	Saturated bool    `json:"-"`    // the source always has records
	Rate      float64 `json:"rate"` // mean rate
	// Burst is the share of each Cycle in which records arrive. With 0.25, the rate is
	// four times as high for a quarter of the cycle.
	Burst float64 `json:"burst"`
	// Swing is the amplitude of a sine with the period Cycle, relative to the rate.
	Swing float64  `json:"swing"`
	Cycle Duration `json:"cycle"`
	// Step multiplies the rate from StepAt on.
	StepAt time.Duration `json:"-"`
	Step   float64       `json:"-"`
}

// at returns the rate at a time.
func (l Load) at(now time.Duration) float64 {
	rate := l.Rate
	if l.StepAt > 0 && now >= l.StepAt {
		rate *= l.Step
	}

	cycle := time.Duration(l.Cycle)
	if cycle <= 0 {
		return rate
	}

	phase := float64(now%cycle) / float64(cycle)
	if l.Burst > 0 {
		if phase >= l.Burst {
			return 0
		}
		rate /= l.Burst
	}
	return rate * (1 + l.Swing*math.Sin(2*math.Pi*phase))
}

// Checkpointing determines when checkpoints are taken and what they cost. Without an
// interval, there are none.
type Checkpointing struct {
	Interval Duration `json:"interval"`
	Capture  Duration `json:"capture"` // time for which a task is paused
	Encode   Size     `json:"encode"`  // bytes that a task encodes per second; 0: encoding takes no time
	Disk     Size     `json:"disk"`    // bytes that the shared disk writes per second; 0: writing takes no time
	Sync     Duration `json:"sync"`    // additional time for each task
	// Full writes all state instead of only the changes.
	Full bool `json:"full"`
	// Slowdown is the factor by which tasks are slower while the disk writes. The
	// default is 1.
	Slowdown float64 `json:"slowdown"`
	// Burst is the probability that writing takes BurstBy times as long.
	Burst   float64 `json:"-"`
	BurstBy float64 `json:"-"`
}

func (f Flow) validate() error {
	if len(f.Stages) == 0 {
		return errors.New("simulate: the flow has no stages")
	}
	for i, s := range f.Stages {
		for _, in := range s.Inputs {
			if in < 0 || in >= i {
				return fmt.Errorf("simulate: stage %d reads from %d, which is not before it", i, in)
			}
			if s.Forward && max(1, f.Stages[in].Parallelism) != max(1, s.Parallelism) {
				return fmt.Errorf("simulate: stage %d is connected forward with stage %d "+
					"of another parallelism", i, in)
			}
		}
		if len(s.Inputs) == 0 && !s.Load.Saturated && s.Load.Rate < 0 {
			return fmt.Errorf("simulate: the load of stage %d is negative", i)
		}
	}
	return nil
}

// Cost is the time of a checkpoint.
type Cost struct {
	Mean time.Duration
	// Deviation is the standard deviation of a normal distribution, relative to the
	// mean.
	Deviation float64
	// Burst is the probability that a checkpoint takes BurstBy times as long, for
	// example because the store compacts.
	Burst, BurstBy float64
	// Grows adds this share of the mean for each second of the run.
	Grows float64
	// StepAt is the time from which on the cost is multiplied by StepBy; 0 means never.
	StepAt time.Duration
	StepBy float64
}

// bytes returns the changed bytes and all bytes at a time: 100 MB for each second of
// the mean cost, and ten times as many in total. They are proportional to the mean,
// so a model can learn it.
func (c Cost) bytes(now time.Duration) (dirty, state int64) {
	mean := c.Mean.Seconds() * (1 + c.Grows*now.Seconds())
	if c.StepAt > 0 && now >= c.StepAt {
		mean *= c.StepBy
	}
	dirty = int64(mean * 100e6)
	return dirty, 10 * dirty
}

// sample returns a random cost of a checkpoint with the given number of changed bytes.
func (c Cost) sample(r *rand.Rand, dirty int64) time.Duration {
	mean := float64(dirty) / 100e6
	s := mean * (1 + c.Deviation*r.NormFloat64())
	if c.Burst > 0 && r.Float64() < c.Burst {
		s *= c.BurstBy
	}
	return time.Duration(max(s, min(0.05, mean)) * float64(time.Second))
}

// Duration is a time. In JSON it is a string such as "10ms".
type Duration time.Duration

// UnmarshalJSON parses a Go duration.
func (d *Duration) UnmarshalJSON(b []byte) error {
	var s string
	if err := json.Unmarshal(b, &s); err != nil {
		return fmt.Errorf("got %s, want a duration in quotes, such as \"10ms\"", b)
	}
	v, err := time.ParseDuration(s)
	if err != nil || v < 0 {
		return fmt.Errorf("got %q, want a duration, such as \"10ms\"", s)
	}
	*d = Duration(v)
	return nil
}

// Size is a number of bytes. In JSON it is a number, or a string with a unit such as
// "2GB".
type Size int64

// UnmarshalJSON parses a number, or a string with a unit.
func (z *Size) UnmarshalJSON(b []byte) error {
	var n int64
	if json.Unmarshal(b, &n) == nil && n >= 0 {
		*z = Size(n)
		return nil
	}
	var s string
	if err := json.Unmarshal(b, &s); err != nil {
		return fmt.Errorf("got %s, want a size, such as 1000 or \"2GB\"", b)
	}
	v, err := humanize.ParseBytes(s)
	if err != nil || v > math.MaxInt64 {
		return fmt.Errorf("got %q, want a size, such as \"2GB\"", s)
	}
	*z = Size(v)
	return nil
}
