package estimate

import (
	"math"
	"slices"
	"time"
)

// Checkpoint holds the cost of one checkpoint for one task.
type Checkpoint struct {
	Dirty   int64         // bytes changed since the previous checkpoint
	State   int64         // bytes of all state
	Align   time.Duration // time from the first barrier to the last
	Capture time.Duration // time for which the task was paused
	Encode  time.Duration // time that the task spent encoding, between records
	Persist time.Duration // time from the capture until all state was durable
}

// Prediction is the expected cost of the next checkpoint for one task.
type Prediction struct {
	Align   time.Duration
	Capture time.Duration
	Encode  time.Duration
	Persist time.Duration
	// Margin is the mean error of Align + Capture + Encode. Before the first
	// checkpoint, it equals the sum.
	Margin time.Duration
	// HoldMargin is the mean error of Align + Capture, the time for which records are held
	// up. Encoding is not included, because it takes turns with records.
	HoldMargin time.Duration
	// Samples is the number of checkpoints that the prediction is based on.
	Samples int
}

// Own returns the task's own time for the checkpoint: the capture and the encoding.
func (p Prediction) Own() time.Duration { return p.Capture + p.Encode }

// Checkpoints learns the cost of checkpoints for a task. Each cost has a fixed part, a
// part for each changed byte and a part for each byte of state. The zero value is ready
// to use.
type Checkpoints struct {
	capture, encode, persist Linear
	own, hold                errorEstimate
	align                    recentMedian
	durations                Usual
}

// recentMedian is the median of recent durations, in seconds. It is used for the
// alignment of barriers, which is short unless a barrier waits behind an unpredictable
// event, such as a window that fires. A single long wait says nothing about the next
// one, but it would raise a mean for ten checkpoints.
type recentMedian struct {
	values [9]float64
	count  int
}

func (l *recentMedian) learn(x float64) {
	l.values[l.count%len(l.values)] = x
	l.count++
}

func (l *recentMedian) median() float64 {
	n := min(l.count, len(l.values))
	if n == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(l.values[:n]))[n/2]
}

// assumedEncodeSpeed is the encoding speed that is assumed before the first checkpoint,
// in bytes per second. Only its order of magnitude matters.
const assumedEncodeSpeed = 256 << 20

// checkpointForget gives weight to about the last twelve checkpoints.
const checkpointForget = 0.92

// priorCosts attributes a cost to changed bytes if the fixed part or all bytes would
// explain it equally well, because changed bytes show changes of the load.
var priorCosts = Vector{0.1, 0.4, 0.1}

// Observe learns from a durable checkpoint, unless that has stalled. The first one is better than none.
func (c *Checkpoints) Observe(k Checkpoint) {
	if k.Dirty < 0 || k.State < 0 || k.Capture < 0 || k.Encode < 0 || k.Persist < 0 || k.Align < 0 {
		return
	}
	_, isStall := c.durations.Observe(k.Align + k.Capture + max(k.Encode, k.Persist))
	if isStall && c.capture.samples > 0 {
		return
	}
	for _, l := range []*Linear{&c.capture, &c.encode, &c.persist} {
		l.Forget, l.Expect = checkpointForget, priorCosts
	}

	predicted := c.Predict(k.Dirty, k.State)
	actual := (k.Align + k.Capture + k.Encode).Seconds()
	if predicted.Samples == 0 {
		c.own.mean, c.own.dev = actual, actual/2
	} else {
		c.own.learn(actual, actual-(predicted.Align+predicted.Own()).Seconds())
	}
	held := (k.Align + k.Capture).Seconds()
	c.hold.learn(held, held-(predicted.Align+predicted.Capture).Seconds())
	c.align.learn(k.Align.Seconds())

	x := features(k.Dirty, k.State)
	learn(&c.capture, x, k.Capture.Seconds())
	learn(&c.encode, x, k.Encode.Seconds())
	learn(&c.persist, x, k.Persist.Seconds())
}

// learn updates a model with weights that are relative to the expected value.
//
// The time for the same bytes varies by a factor of two or more in both directions,
// depending on free CPUs. A plain least-squares fit would follow the slow
// samples. Dividing each sample by the square root of the actual value as well makes
// the fit converge to E(√y) / E(1/√y). That is the median of a distribution in which a
// factor k is as likely as 1/k.
func learn(l *Linear, x Vector, y float64) {
	expected := dot(l.theta, x)
	unit := math.Sqrt(expected * math.Sqrt(expected*y))
	if unit = min(unit, 2*y); unit <= 0 { // otherwise a sample after a much too high expectation has too little weight
		unit = max(expected, y)
	}
	if unit > 0 {
		for i := range x {
			x[i] /= unit
		}
		y /= unit
	}
	l.Update(x, y)
}

// Predict returns the expected cost of a checkpoint with the given numbers of changed
// bytes and bytes of state.
func (c *Checkpoints) Predict(dirty, state int64) Prediction {
	dirty, state = max(0, dirty), max(0, state)
	if c.capture.samples == 0 {
		e := FromSeconds(float64(dirty) / assumedEncodeSpeed)
		return Prediction{Encode: e, Persist: e, Margin: e}
	}

	x := features(dirty, state)
	at := func(l *Linear) time.Duration {
		y, _ := l.Predict(x)
		return FromSeconds(y)
	}
	p := Prediction{
		Align: FromSeconds(c.align.median()), Capture: at(&c.capture), Encode: at(&c.encode),
		Persist: at(&c.persist), Samples: c.capture.samples,
	}
	p.Margin = FromSeconds(c.own.margin((p.Align + p.Own()).Seconds()))
	p.HoldMargin = FromSeconds(c.hold.margin((p.Align + p.Capture).Seconds()))
	return p
}

// features returns the inputs of a model. Bytes are in MiB, so that their squares keep
// enough precision.
func features(dirty, state int64) Vector {
	return Vector{1, float64(dirty) / (1 << 20), float64(state) / (1 << 20)}
}

// FromSeconds converts seconds to a duration, without overflow. Negative values and NaN
// become 0.
func FromSeconds(s float64) time.Duration {
	const most = 1 << 30 // 34 years
	if !(s > 0) {
		return 0
	}
	return time.Duration(min(s, most) * float64(time.Second))
}
