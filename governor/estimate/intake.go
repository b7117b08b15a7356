package estimate

import (
	"cmp"
	"time"
)

// A barrier waits behind the records in flight to a task, so there are no more than keep it busy: two calls, and
// spareRecords for the times in which keys happen to favor other subtasks. That is at least minFlight of work, to cover
// the network and the scheduler. The spare records are at most FlightTime of work.
const (
	FlightTime   = time.Second
	minFlight    = 400 * time.Millisecond
	spareRecords = 48
)

// An Intake chooses the records that may be in flight to a task, from the time that its latest records have taken. That
// includes waiting for credit, so a slow step also limits the records that wait further upstream. The zero value is
// ready to use.
type Intake struct {
	records, seconds, blocked float64 // sums in which a batch counts for less after each FlightTime
	most                      int     // see SetLimit
}

// SetLimit sets the most records in flight; see [Funnel]. A batch then has at most half of them. 0 is no limit.
func (in *Intake) SetLimit(records int) { in.most = records }

// Limit returns the most records in flight, or a huge number if SetLimit has set no limit.
func (in *Intake) Limit() int { return cmp.Or(in.most, 1<<29) }

// Observe adds a batch, or work without records. Blocked is the part of its time in which the task waited for credit.
func (in *Intake) Observe(records int, took, blocked time.Duration) {
	keep := 1 / (1 + took.Seconds()/FlightTime.Seconds())
	in.records = keep*in.records + float64(records)
	in.seconds = keep*in.seconds + took.Seconds()
	in.blocked = keep*in.blocked + blocked.Seconds()
}

// Size returns the records that the task should take at a time: a call of its first step, or fewer if later tasks need
// much longer for them.
func (in *Intake) Size(first *Calls) int { return in.limit(first.Size(), first) }

func (in *Intake) limit(size int, first *Calls) int {
	if in.most > 0 {
		size = min(size, max(1, in.most/2))
	}
	allowed := max(CallTime.Seconds(), first.fixed)
	if in.records > 0 && float64(size)*in.blocked > allowed*in.records {
		return max(1, int(allowed*in.records/in.blocked))
	}
	return size
}

// Window divides the records in flight among some channels. It returns the batches and the records in a batch for each
// channel, within the given limits.
func (in *Intake) Window(first *Calls, channels, maxBatches, maxRecords int) (batches, records int) {
	size := in.limit(cmp.Or(first.size, first.Size()), first) // a probe changes no window
	all := 2 * float64(size)
	if in.records > 0 && !first.isGrowing { // many small batches would delay the large ones
		rate := in.records / in.seconds
		want := min(max(all+spareRecords, minFlight.Seconds()*rate), FlightTime.Seconds()*rate)
		all = max(all, min(want, float64(size*maxBatches*channels)))
	}
	if in.most > 0 {
		all = min(all, float64(in.most))
	}
	each := all / float64(channels)
	records = max(1, min(size, maxRecords, int(each/2+0.5)))
	if maxBatches == 1 { // then a call has one batch, which must be large enough for a probe
		records = max(1, min(max(size, in.Size(first)), maxRecords, int(each+0.5)))
	}
	return max(1, min(maxBatches, int(each/float64(records)+0.5))), records
}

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
