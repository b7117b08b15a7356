package lead

import (
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/governor/estimate"
)

// A planner decides how often checkpoints start. A [governor.Schedule] weighs their cost against the recovery goal,
// or leaves enough time for records. Without a schedule the interval is fixed. The planner is pure.
type planner struct {
	schedule *governor.Schedule // nil for a fixed interval
	interval time.Duration
	period   time.Duration // of control

	decided          time.Time // time of the latest decision
	hasCheckpoint    bool
	duration, work   time.Duration // of a checkpoint: all, and without what it waits for
	durations, works estimate.Usual
	restoreTime      time.Duration // that the slowest task has taken to restore its state
	restoredBytes    int64         // bytes of state when all had theirs
}

const (
	// restartFixed is the time that a restart takes without restoring state: noticing the failure, the backoff, and
	// opening the store.
	restartFixed = 200 * time.Millisecond
	// restoreSpeed is assumed until a restore has been measured, in bytes a second.
	restoreSpeed = 200 << 20
	// longestFirst is the duration up to which a first checkpoint is no stall. It has none to be compared with, and
	// often has the most work.
	longestFirst = 5 * time.Second
)

// recordRestore records how long the attempt took to restore its state, and the bytes of that state, once all tasks
// have restored theirs. The time since its start would include waits for hosts and for the services of sinks.
func (p *planner) recordRestore(l load, tasks int) {
	if p.restoreTime == 0 && l.open == tasks {
		p.restoreTime, p.restoredBytes = max(1, l.restoreTime), l.state
	}
}

// recordCheckpoint records the duration of a durable checkpoint, and the part in which it is known to have waited. The
// next decision is due at once: the next checkpoint may be overdue, and only a new interval can delay it.
func (p *planner) recordCheckpoint(took, waited time.Duration) {
	work := max(0, took-waited)
	p.duration, _ = p.durations.Observe(took)
	p.work, _ = p.works.Observe(work)
	if !p.hasCheckpoint && took <= longestFirst {
		p.duration, p.work = took, work
	}
	p.hasCheckpoint, p.decided = true, time.Time{}
}

// decide asks the schedule once in each control period. It reports false if no decision is due.
func (p *planner) decide(now time.Time, mono time.Duration, l load) (governor.Proposal, bool) {
	if p.schedule == nil || now.Sub(p.decided) < p.period {
		return governor.Proposal{}, false
	}
	p.decided = now
	proposal := p.schedule.Step(p.observe(mono, l))
	p.interval = proposal.Interval
	return proposal, true
}

func (p *planner) observe(mono time.Duration, l load) governor.JobObservation {
	o := governor.JobObservation{
		Now: mono, Duration: p.duration, Paused: max(0, p.duration-p.work), Load: l.busy, Behind: l.behind,
		Restart: restartFixed + time.Duration(float64(l.state)/restoreSpeed*float64(time.Second)),
	}
	if p.restoredBytes > 0 {
		o.Restart = restartFixed + time.Duration(float64(p.restoreTime)*float64(l.state)/float64(p.restoredBytes))
	}
	if p.hasCheckpoint {
		o.Cost = max(l.checkpointCost, time.Microsecond)
	}
	return o
}

// load summarizes the latest reports of all tasks.
type load struct {
	busy           float64       // share of its time that the busiest task works
	behind         bool          // a source has more records than it may send
	checkpointCost time.Duration // predicted cost of a checkpoint
	dirty, state   int64         // bytes: changed since the last checkpoint, and all
	restoreTime    time.Duration // the longest of any task
	open           int           // tasks that have restored their state
}

func loadOf(reports map[int]message.Report) (sum load) {
	for _, r := range reports {
		sum.restoreTime = max(sum.restoreTime, r.RestoreTime)
		for i := range r.Tasks {
			t := &r.Tasks[i]
			g := &t.Governed
			sum.busy = max(sum.busy, g.Busy+g.Saving)
			sum.checkpointCost = max(sum.checkpointCost, g.CheckpointCost)
			sum.behind = sum.behind || t.Source && g.Blocked > stats.MinBlocked
			sum.dirty += g.Dirty
			sum.state += g.State
			if t.Opened {
				sum.open++
			}
		}
	}
	return sum
}

// urgency says how much checkpoints go before records. Stops and drains of nodes have a deadline, and wait for several
// checkpoints in a row.
func (l *Leader) urgency() message.Haste {
	switch target := l.mover.target; {
	case l.coordinator.life == finishing:
		return message.Stopping
	case l.coordinator.life == draining, l.hold != nil && l.hold.Vacate != "",
		target != nil && vacatesHost(l.mover.current, target):
		return message.Hurrying
	}
	return message.NoHaste
}

// vacatesHost reports whether a host has tasks before a move, and none after it.
func vacatesHost(before, after *plan.Assignment) bool {
	kept := message.Tasks(after)
	return slices.ContainsFunc(message.Tasks(before), func(old message.TaskID) bool {
		return !slices.ContainsFunc(kept, func(t message.TaskID) bool { return t.Host == old.Host })
	})
}

// Tune is a message to a Leader that changes settings of the attempt. A time of 0 keeps the current one.
type Tune struct {
	Interval time.Duration // between checkpoints, without micro-batches
	Batch    time.Duration // between micro-batches
	Every    int           // micro-batches from one checkpoint to the next, if Batch is set
	Knobs    message.Knobs // the hosts get them with each [message.Schedule]
}

func (l *Leader) handleTune(m Tune) {
	l.knobs = m.Knobs
	if l.batcher != nil && m.Batch > 0 {
		l.batcher.cfg.Interval, l.batcher.cfg.Every = m.Batch, m.Every
		*l.cfg.Batches = l.batcher.cfg
	}

	switch {
	case m.Interval <= 0:
	case l.planner.schedule != nil: // it decides at the next tick
		l.planner.schedule.SetFixed(m.Interval)
	case m.Interval != l.planner.interval:
		l.planner.interval = m.Interval
		l.carryOut(l.coordinator.setInterval(m.Interval))
	}
	l.sendSchedule()
}
