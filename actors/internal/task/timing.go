package task

import (
	"time"

	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// timeStay counts records that have arrived at a time and are processed now.
func timeStay(env *Environment, m *meter.Meter, records int64, arrived operator.Timestamp) {
	if env.Conditions.Knobs.AreSet() {
		m.Timing.Stayed.Add(records * max(0, int64(env.Clock.Now()-arrived)))
		m.Timing.Records.Add(records)
	}
}

// countFull counts consecutive full batches and consecutive short ones. The last batch of a split tells nothing.
func (s *source) countFull(f *fetched) {
	switch full, short := &s.meter.Timing.FullBatches, &s.meter.Timing.ShortBatches; {
	case f.err != nil || !s.env.Conditions.Knobs.AreSet():
	case f.Batch.Len() >= f.Most || f.Batch.Bytes() >= operator.BatchBytes:
		full.Add(1)
		short.Store(0)
	default:
		full.Store(0)
		short.Add(1)
	}
}

// heldRecords are the records that an output buffer has received and not sent.
type heldRecords struct {
	n     int64
	since int64 // when n changed, monotonic; 0 if that was not timed
}

func (o *outputBuffer) timeReceived(records int) {
	if o.edge.Partitioning == plan.Broadcast {
		records *= len(o.channels)
	}
	o.hold(int64(records))
	o.arrivals.add(o.task.arrival, records)
}

func (o *outputBuffer) timeSent(records int) {
	o.hold(-int64(records))
	if o.held.since != 0 {
		o.task.Meter.Timing.Sent.Add(int64(records))
	}
}

// hold changes the number of held records. Their waits add up to the integral of that number over time.
func (o *outputBuffer) hold(more int64) {
	h, now := &o.held, int64(0)
	if o.task.env.Conditions.Knobs.AreSet() {
		now = o.task.env.Clock.Mono()
	}
	if h.since != 0 && now != 0 {
		o.task.Meter.Timing.Held.Add(h.n * (now - h.since))
	}
	h.n, h.since = h.n+more, now
}

// An idleTime measures for how long no records have waited for a task. All times are monotonic nanoseconds.
type idleTime struct {
	since   int64 // when the task ended a message without waiting records, or 0
	sum     int64 // up to since
	spell   int64 // the part of sum since records last waited
	longest int64 // spell of the control period
}

// at returns the idle time up to now.
func (i *idleTime) at(now int64) int64 {
	if i.since == 0 {
		return i.sum
	}
	return i.sum + now - i.since
}

// pause is called at the beginning of a message. A tick does not end a spell.
func (i *idleTime) pause(now int64, hasRecords bool) {
	more := i.at(now) - i.sum
	i.since, i.sum, i.spell = 0, i.sum+more, i.spell+more
	i.longest = max(i.longest, i.spell)
	if hasRecords {
		i.spell = 0
	}
}

// MaxRest is the longest time between two ticks of an idle task, unless the control period is longer.
const MaxRest = time.Second

// An Uptime measures for how long a process has run, without the pauses in which the process was stopped or
// its machine slept. Silence of a split is measured in uptime, because no record can arrive in a pause.
type Uptime struct {
	maxGap    time.Duration // a longer gap between two beats is a pause
	planned   time.Duration // for which the clock may sleep after the latest beat
	hasBegun  bool
	mono      time.Duration // at the latest beat
	wall      time.Duration // at the latest beat
	up        time.Duration
	resumedAt time.Duration // uptime at the end of the latest pause
}

// NewUptime returns an Uptime for a clock with the given interval between beats.
func NewUptime(interval time.Duration) *Uptime {
	return &Uptime{maxGap: max(time.Second, 10*interval)}
}

// Plan says that the next beat may be later by d without a pause.
func (u *Uptime) Plan(d time.Duration) { u.planned = d }

// Beat records a beat by a monotonic clock and by the wall clock, which goes on while the machine sleeps. It
// returns the uptime, and the uptime at the end of the latest pause.
func (u *Uptime) Beat(mono, wall time.Duration) (up, resumedAt time.Duration) {
	gap := mono - u.mono
	switch {
	case !u.hasBegun:
		u.hasBegun = true
	case max(gap, wall-u.wall) > u.maxGap+u.planned:
		u.resumedAt = u.up
	default:
		u.up += max(0, gap)
	}
	u.mono, u.wall, u.planned = mono, wall, 0
	return u.up, u.resumedAt
}
