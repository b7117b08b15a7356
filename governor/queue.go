package governor

import (
	"slices"
	"time"
)

// queue determines how much work, in seconds, must wait for the task so that it never
// runs out of input while its senders have more. It finds the value by trial. If the
// task ran dry although a sender had no credit, the queue was too short. Otherwise a
// shorter one may be enough.
//
// Some idle times are no evidence. A task may only have waited for a CPU, and a
// longer queue would wait, too. If no CPU was idle, it does not matter which task
// ran dry. During a checkpoint, tasks are idle because others are paused.
type queue struct {
	seconds           float64
	checkpointPeriods int // number of consecutive periods with a checkpoint
}

const (
	// minQueue is a hundred times the time until a sender that was given credit runs
	// again, which is tens of microseconds.
	minQueue = 2e-3

	initialQueue         = 4e-3
	queueGrowth          = 1.25 // factor after a period in which the task ran dry
	queueDecay           = 0.97 // factor after any other period
	dryLimit             = 0.02 // share of a period from which on the task counts as dry
	busyCPUs             = 0.95 // share of CPU time from which on no CPU counts as idle
	maxCheckpointPeriods = 50   // number of periods for which a checkpoint excuses idle time
)

// learn updates the queue after a period in which the task was saturated, or a sender
// had no credit. The queue never exceeds most, in seconds, because it would miss the
// latency goal.
func (q *queue) learn(obs *Observation, most float64) {
	c := obs.Checkpoint
	q.checkpointPeriods++
	if (c.Pending || c.Writing) && q.checkpointPeriods < maxCheckpointPeriods {
		return
	}
	q.checkpointPeriods = 0
	idle := obs.CPUShare < busyCPUs
	if q.avoidable(obs, most).Seconds() > dryLimit*obs.Period.Seconds() && idle && starved(obs) {
		q.seconds = min(most, max(initialQueue, q.seconds)*queueGrowth)
	} else {
		q.seconds *= queueDecay
	}
}

// avoidable returns the dry time that a longer queue might have saved. When all windows
// of another task fire, the senders wait for that task for longer than any queue within
// the goal would last. A task that is mostly dry has a distant sender instead, and gains
// from each record in flight.
func (q *queue) avoidable(obs *Observation, most float64) time.Duration {
	if obs.Dry < obs.Period*3/4 && q.minWork()+obs.LongestDry.Seconds() > most {
		return obs.Dry - obs.LongestDry
	}
	return obs.Dry
}

// minWork returns the work that should wait for the task, in seconds.
func (q *queue) minWork() float64 { return max(minQueue, q.seconds) }

func starved(obs *Observation) bool {
	return slices.ContainsFunc(obs.Channels, func(c Channel) bool { return c.Starved })
}
