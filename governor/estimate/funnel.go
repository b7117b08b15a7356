package estimate

import "time"

// minCallFlight is the least work that may be in flight to a step that calls a service. It covers the network and the
// scheduler.
const minCallFlight = 10 * time.Millisecond

// A Funnel chooses the records that may be in flight to a task in which a step makes concurrent calls. Earlier steps
// may drop or multiply records, so it learns how many of them reach that step. The zero value assumes that all do.
type Funnel struct {
	taken, reached float64 // records of the task and of the step; older ones count for less
}

// Observe adds records that the task has taken, and those that have reached the step meanwhile. Round is the number of
// records that fill all its calls.
func (f *Funnel) Observe(taken, reached, round int) {
	f.taken, f.reached = f.taken+float64(taken), f.reached+float64(reached)
	if f.reached > float64(4*round+MaxCall) || f.taken > float64(256*(round+MaxCall)) {
		f.taken, f.reached = f.taken/2, f.reached/2
	}
}

// Flight returns the records that may be in flight to the task: half a round, so that calls are refilled at once, and a
// barrier waits for one call before it reaches the step. Latency is the time of a call, or 0 if it is unknown.
func (f *Funnel) Flight(round int, latency time.Duration) int {
	rounds := 0.5
	if latency > 0 {
		rounds = max(rounds, minCallFlight.Seconds()/latency.Seconds())
	}
	return int(max(2, min(1<<30, rounds*float64(round)*(f.taken+1)/(f.reached+1))))
}
