package task

import (
	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/actors/stats"
)

// A census decides in which control periods the keyed state is counted. That visits each key group of each table, which
// would be most of the work of a flow with many steps and few records.
type census struct {
	isStill    bool // the task has only had ticks without alarms since the last period
	skipped    int
	dirty, all int64 // see chain.stateBytes
}

// maxSkipped limits the periods without a count, since each count also improves the estimate of memory.
const maxSkipped = 10

func (c *census) isDue() bool {
	if c.skipped++; !c.isStill || c.skipped > maxSkipped {
		c.skipped = 0
	}
	return c.skipped == 0
}

// stateBytes returns the encoded size of the keyed state: of the part that the next checkpoint writes, and of all.
func (c *chain) stateBytes() (dirty, all int64) {
	for _, s := range c.stages {
		if s.state != nil {
			next, size := s.state.Sizes()
			dirty, all = dirty+next, all+size
		}
	}
	return dirty, all
}

// copyTime returns the total time for copying captured entries before they changed, in nanoseconds. This time
// is also part of the time of the records that changed them.
func (c *chain) copyTime() (sum int64) {
	for _, s := range c.stages {
		if s.state != nil {
			sum += s.copiedBefore + s.state.Copying()
		}
	}
	return sum
}

// recordState publishes the size of the task's keyed state, and obeys the verdict on that of all tasks of the host.
func (t *Task) recordState() {
	var now memory.Size
	var entries int64
	t.withoutDisk = 0
	states := &meter.States{Derived: make([]int64, len(t.chain.stages))}
	for i, s := range t.chain.stages {
		if s.state == nil {
			continue
		}
		tables, derived := s.state.Memory(), s.state.Derived()
		withoutDisk := tables
		if s.account != nil {
			s.account.Limit(tables + derived)
			withoutDisk = s.state.MemoryWithoutDisk()
		}
		step := stats.StepState{Derived: derived, States: s.usage()}
		states.Derived[i], states.All = derived, append(states.All, step.States...)
		entries += int64(s.state.Entries())
		t.withoutDisk += withoutDisk
		now.Memory += tables + derived
		now.Tables += tables
		now.Pinned += step.Pinned()
		now.Index += step.Pinned() - derived
		if s.step.SharesTable { // a copy grows with its input as a table does, and has the same limit
			now.Tables += derived
		}
	}
	t.Meter.Entries.Store(entries)
	t.Meter.State.Store(now.Memory)
	if states.All != nil {
		t.Meter.States.Store(states)
	}

	e := t.env
	v := e.Memory.Report(t.size, now, t.chain.writeError())
	t.size = now
	if v.Warning != "" {
		e.WarnOnce(v.Warning, v.Attrs...)
	}
	if v.Over != nil && !e.Conditions.Outgrown.Swap(true) {
		v.Over.Host = e.Host
		e.SendToLeader(*v.Over)
	}
}

// mustMeasure reports whether an exact measurement of the keyed state is due.
func (t *Task) mustMeasure(received int64) bool {
	return t.env.Memory.IsLimited() && t.gauge.IsDue(received, t.chain.writeError() != nil)
}

// measureState measures all entries of the keyed state, and schedules the next measurement. It returns an error if the
// state exceeds its limit so far that there is no time for a final checkpoint.
func (t *Task) measureState(received int64) error {
	hasState, estimated := false, int64(0)
	for _, s := range t.chain.stages {
		if s.state != nil {
			estimated += s.state.Memory()
			s.state.Measure()
			hasState = true
		}
	}
	if !hasState {
		t.gauge.Stop()
		return nil
	}

	t.recordState()
	t.env.Memory.Schedule(&t.gauge, memory.Measurement{
		Received: received, Estimated: estimated, Tables: t.size.Tables, IsRefused: t.chain.writeError() != nil,
	}, t.allTasks())
	if t.env.Spill != nil {
		if err := t.trimState(); err != nil {
			return err
		}
		t.recordState()
	}
	return t.env.Memory.CheckFarOver(t.size, t.chain.writeError())
}
