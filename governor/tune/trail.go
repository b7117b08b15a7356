package tune

import (
	"math"
	"slices"
	"time"
)

// A trail has the settings that steps have left at the present rate of the input. It keeps the tuner from going in
// circles.
//
// Sound comparisons alone do not: a job that is behind is judged by its speed, and otherwise by its cost. Tight
// settings cost less until the machine slows down, a scale-up widens them, and they cost less again. So the tuner
// returns to settings only after a hold, which doubles with each such circle. A scale-up is never barred.
type trail struct {
	rate float64 // of the input
	left []departure
	hold time.Duration
}

// A departure is a step on a trail.
type departure struct {
	Step
	until time.Time
}

const (
	firstHold, longestHold = 150, 3600 // in windows
	// trailWidth is the logarithm of the factor by which the rate must change to end a trail.
	trailWidth = 0.2
)

// follow takes the rate of the input. At another rate, other settings are right.
func (t *trail) follow(rate float64) {
	if math.Abs(math.Log(rate/t.rate)) > trailWidth {
		*t = trail{rate: rate}
	}
}

// add adds a step.
func (t *trail) add(s Step, window time.Duration) {
	t.hold = max(t.hold, firstHold*window)
	if n := len(t.left); s.Reason == ByBacklog && n > 0 && t.left[n-1].Reason != ByBacklog {
		t.hold = min(2*t.hold, longestHold*window)
	}

	// After a scale-up, settings that were left for their cost may be the best again.
	t.left = slices.DeleteFunc(t.left, func(d departure) bool {
		return s.At.After(d.until) || s.Reason == ByBacklog && d.Reason != ByBacklog
	})
	t.left = append(t.left, departure{s, s.At.Add(t.hold)})
}

// bars reports whether a candidate would undo a step too soon.
func (t *trail) bars(candidate, accepted Settings, now time.Time) bool {
	return slices.ContainsFunc(t.left, func(d departure) bool {
		return now.Before(d.until) && (d.Reason == ByBacklog && d.isTooTight(candidate) ||
			distance(candidate, d.From) < distance(accepted, d.From)/3)
	})
}

// isTooTight reports whether settings lack all the room that a scale-up has added.
func (d *departure) isTooTight(s Settings) bool {
	return s[Parallelism] <= d.From[Parallelism] && (d.To[Parallelism] > d.From[Parallelism] ||
		s[Linger] <= d.From[Linger] && s[MicroBatch] <= d.From[MicroBatch])
}

// distance returns the sum of the logarithms of the factors by which the knobs differ.
func distance(a, b Settings) (sum float64) {
	for k := range Knobs {
		if a[k] != b[k] {
			sum += math.Abs(math.Log(a[k] / b[k]))
		}
	}
	return sum
}
