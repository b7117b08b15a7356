package governor

import (
	"fmt"
	"time"
)

// Bound is the limit that determined a decision.
type Bound uint8

// The limits of a rate or of the data in flight.
const (
	BoundNone       Bound = iota // no limit but the widest window
	BoundFixed                   // the policy is fixed
	BoundPID                     // the rate of the PID controller
	BoundLearning                // the model has too few samples
	BoundService                 // the task's own speed
	BoundDownstream              // the rate granted by a downstream task
	BoundQueue                   // the window keeps the task busy
	BoundLatency                 // the latency goal
	BoundCheckpoint              // the latency goal minus the time for a checkpoint
	BoundMemory                  // the memory goal
	BoundFloor                   // the smallest window, although the goal requires less
)

// String returns the limit as one word.
func (b Bound) String() string {
	return nameOf(b, "bound", "nothing", "fixed", "pid", "learning", "service", "downstream", "queue", "latency",
		"checkpoint", "memory", "floor")
}

// nameOf returns the name of a value, or its kind and number if it has no name.
func nameOf[E ~uint8](e E, kind string, words ...string) string {
	if int(e) >= len(words) {
		return fmt.Sprintf("%s %d", kind, e)
	}
	return words[e]
}

// Conflict says which goal cannot be met, and why.
type Conflict uint8

// The conflicts.
const (
	NoConflict           Conflict = iota
	LatencyBelowStall             // a checkpoint takes longer than the latency goal
	LatencyBelowBatch             // one batch on each channel takes longer than the latency goal
	RecoveryBelowRestore          // restoring the state takes longer than the recovery goal
	RecoveryBelowCost             // the recovery goal requires checkpoints without a pause
	MemoryBelowState              // memory outside the windows exceeds the memory goal
	LatencyBelowFiring            // the work for one watermark takes longer than the latency goal
)

// String returns the conflict as a sentence, or an empty string if there is none.
func (c Conflict) String() string {
	return nameOf(c, "conflict", "",
		"the stall of a checkpoint exceeds the latency goal",
		"one batch a channel exceeds the latency goal",
		"restoring the state exceeds the recovery goal",
		"the recovery goal needs checkpoints without a pause in between",
		"memory outside the windows exceeds the memory goal",
		"the firing of windows or timers exceeds the latency goal")
}

// Reason explains a decision: its limits and the measurements behind them.
type Reason struct {
	// RateBound is the limit of the rate at which the task takes in records. Limit is that
	// rate in records per second.
	RateBound Bound
	Limit     float64
	// Output and Receiver identify the channel that limits the rate, if Rate is
	// BoundDownstream. Share is the channel's share of the records of its output. If it
	// is much higher than the shares of the other channels, there is a hot key.
	Output, Receiver int
	Share            float64
	// WindowBound is the limit of the records in flight or, for micro-batches, in a batch.
	WindowBound Bound
	// Stall is the expected time for which the due checkpoint holds records up,
	// including the error of the prediction. It is 0 if no checkpoint is due.
	Stall time.Duration
	// Firing is the time that the task has lately worked for one watermark or alarm.
	Firing   time.Duration
	Conflict Conflict
}

// String returns the reason as one line.
func (r Reason) String() string {
	s := fmt.Sprintf("rate bound by %v", r.RateBound)
	if r.Limit > 0 {
		s += fmt.Sprintf(" at %.0f records/s", r.Limit)
	}
	if r.RateBound == BoundDownstream {
		s += fmt.Sprintf(" (output %d, channel %d with %.0f%% of it)", r.Output, r.Receiver, 100*r.Share)
	}
	s += fmt.Sprintf(", window by %v", r.WindowBound)
	if r.Stall > 0 {
		s += fmt.Sprintf(", a checkpoint holds %v", r.Stall.Round(time.Microsecond))
	}
	if r.Conflict == LatencyBelowFiring {
		s += fmt.Sprintf(", a firing takes %v", r.Firing.Round(time.Microsecond))
	}
	if r.Conflict != NoConflict {
		s += "; " + r.Conflict.String()
	}
	return s
}
