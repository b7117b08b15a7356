package governor

import (
	"slices"
	"time"
)

// A backlog tells a delay that will pass from an overload.
//
// A record waits as long in a source as in a queue, so short queues do nothing for the
// latency since a record was due. They even add to it: a sender that waits for one
// receiver starves the others, and the backlog of a pause lasts longer. So a task that
// keeps up gets long queues, also while it catches up. Under overload the wait in the
// source has no bound, whatever the governor does. Short queues then keep the goal for
// the records that are read, and checkpoints short.
//
// Only a source can tell the two apart: another task may be idle because its senders are
// slow or paused. A source keeps up while the records that it emits have arrived lately.
// Many sources do not know that, and a time of arrival may be wrong, so a source also keeps
// up while it has patience. It earns that while it has time to spare, and uses it up while
// it is held back. It begins without any, because old input is an overload, too. Any other
// task keeps up if all its senders do.
type backlog struct {
	patience time.Duration // of a source
	isFresh  bool          // the source's latest records had waited for less than maxPatience
	keepsUp  bool
}

const (
	maxPatience = 10 * time.Second
	// patienceGain is the patience for each second with time to spare. At 95 % of its
	// capacity, a job has one in twenty.
	patienceGain = 20
	// spareTime is the share of a period without work from which on a source has time to spare.
	spareTime = 0.05
	// fullShare is the share of full batches above which a source has more input than it
	// reads. Its idle time is then a wait for its readers, or for a CPU.
	fullShare = 0.75
)

// observe adds a period, in which a source had a limit in records per second, or 0. A
// period without records and without waits tells nothing.
func (b *backlog) observe(obs *Observation, limit float64) {
	if len(obs.Channels) > 0 {
		if obs.Records > 0 {
			b.keepsUp = !slices.ContainsFunc(obs.Channels, func(c Channel) bool {
				return !c.KeepsUp && (c.Records > 0 || c.InFlight.Batches > 0 || c.Starved)
			})
		}
		return
	}
	period, spare := obs.Period.Seconds(), (obs.Period - obs.Busy).Seconds()
	isLimited := limit > 0 && headroom*float64(obs.Records) > limit*period
	hasMore := float64(obs.FullBatches) > fullShare*float64(obs.Batches)
	if isLimited || hasMore || obs.Blocked.Seconds() > blockedLimit*period || spare < spareTime*period {
		b.patience = max(0, b.patience-obs.Period)
	} else if obs.Records > 0 {
		b.patience = min(maxPatience, b.patience+patienceGain*obs.Period)
	}
	if obs.Records > 0 {
		b.isFresh = obs.Lag > 0 && obs.Lag < maxPatience
	}
	b.keepsUp = b.patience > 0 || b.isFresh
}
