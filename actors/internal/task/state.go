package task

import (
	"fmt"
	"math"

	"github.com/dustin/go-humanize"

	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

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

// stateSize has sizes of keyed state in bytes: of a task, or of all tasks of a host.
type stateSize struct {
	memory      int64 // all that it takes
	tables      int64 // the part that is in tables
	pinned      int64 // the part that cannot be evicted: indexes and what steps derive
	index       int64 // the part of pinned that finds evicted entries
	withoutDisk int64 // what the tables would take if no entry were evicted; only of a task
}

// recordState publishes the size of the task's keyed state, and checks the size that all tasks of the host have.
func (t *Task) recordState() {
	var now stateSize
	var entries int64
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
		now.memory, now.tables = now.memory+tables+derived, now.tables+tables
		now.pinned, now.withoutDisk = now.pinned+step.Pinned(), now.withoutDisk+withoutDisk
		now.index += step.Pinned() - derived
		if s.step.SharesTable { // a copy grows with its input as a table does, and has the same limit
			now.tables += derived
		}
	}
	t.Meter.Entries.Store(entries)
	t.Meter.State.Store(now.memory)
	if states.All != nil {
		t.Meter.States.Store(states)
	}

	c, before := t.env.Conditions, t.size
	t.size = now
	store := c.StoreHeap.Load()
	t.checkSize(stateSize{
		memory: c.State.Add(now.memory-before.memory) + store, tables: c.Tables.Add(now.tables - before.tables),
		pinned: c.Pinned.Add(now.pinned-before.pinned) + store, index: c.Index.Add(now.index - before.index),
	})
}

// checkSize ends the run if the state of the host's tasks has no more room. Sources stop reading at once, and the
// leader takes a final checkpoint.
func (t *Task) checkSize(all stateSize) {
	e := t.env
	over, limit := message.StateOverLimit{State: all.memory}, e.StateLimit
	if e.Spill != nil {
		limit += e.Spill.Budget.SetIndex(all.index)
	}
	switch refusal := t.chain.writeError(); {
	case refusal != nil:
		over.Refusal = refusal.Error()
	case e.Spill != nil && all.pinned > limit-limit/4:
		over.Pinned = all.pinned
	case e.Spill == nil && all.tables > e.TableLimit:
		over.State = all.tables
	case e.Spill == nil && all.memory > e.StateLimit:
		e.WarnOnce("the keyed state takes more memory than the goal leaves for it, so the process may exceed the goal",
			"state", size(all.memory), "derived", size(all.pinned), "limit", size(e.StateLimit),
			"remedy", memory.Remedy(all.memory))
		return
	default:
		return
	}
	if !e.Conditions.Outgrown.Swap(true) {
		over.Host = e.Host
		e.SendToLeader(over)
	}
}

// measuredState is the result of the latest exact measurement of the keyed state. Between two measurements
// its size is estimated from samples, and growing entries can outrun the estimate.
type measuredState struct {
	received  int64 // bytes that the task had received
	bytes     int64 // memory of the tables
	measureAt int64 // bytes received at which the next measurement is due
	trust     int   // measurements in a row that have confirmed the estimate
	isRefused bool  // the disk had refused entries
}

// mustMeasure reports whether a measurement is due. One is when the disk has just refused entries: the state then grows
// unchecked, and the sources must stop before it is too large for a final checkpoint.
func (t *Task) mustMeasure(received int64) bool {
	if !t.env.limitsState() {
		return false
	}
	return received >= t.measured.measureAt || !t.measured.isRefused && t.chain.writeError() != nil
}

// measurements is the number of measurements while the state grows up to its limit. Beyond that, the next one
// is due when the remaining space should be used up.
const measurements = 16

// maxTrust is how often the distance of two measurements may double while they confirm the estimate. State with a disk
// stays near its limit for good, where measuring it could take as long as the records.
const maxTrust = 5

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
		t.measured.measureAt = math.MaxInt64
		return nil
	}

	t.recordState()
	left := t.receivable(received-t.measured.received, estimated) / float64(t.allTasks())
	trust, isRefused := 0, t.chain.writeError() != nil
	if t.env.Spill != nil && !isRefused && t.size.tables-estimated <= t.size.tables/16 {
		trust = min(t.measured.trust+1, maxTrust)
	}
	t.measured = measuredState{received, t.size.tables, received + int64(left)<<trust, trust, isRefused}
	if t.env.Spill != nil {
		if err := t.trimState(); err != nil {
			return err
		}
		t.recordState()
	}
	return t.checkFarOver()
}

// receivable returns how many bytes all tasks may receive before their state must be measured again. The task has
// received some bytes between its last two measurements, and its estimate just before the last one was estimated.
//
// Without a disk that has room, that follows from the growth of the state. With one, tables evict as much as they know
// to have grown, and stay near the limit for good. So only the growth that the estimate has missed counts.
func (t *Task) receivable(received, estimated int64) float64 {
	e := t.env
	perByte := func(grown int64) float64 { return float64(grown) / float64(max(1, received)) }
	if e.Spill == nil || t.chain.writeError() != nil {
		room := max(e.TableLimit-e.Conditions.Tables.Load(), e.TableLimit/measurements)
		return float64(room) / max(1, perByte(t.size.tables-t.measured.bytes))
	}
	least := 0.25
	if t.measured.received == 0 { // the estimate has not been tried yet
		least = 1
	}
	return float64(e.StateLimit/8) / max(least, perByte(t.size.tables-estimated))
}

// checkFarOver returns an error if the state is half above its limit, and evictions cannot change that.
func (t *Task) checkFarOver() error {
	e := t.env
	all, limit := e.Conditions.Tables.Load(), e.TableLimit
	if all <= limit+limit/2 {
		return nil
	}
	remedy := memory.Remedy(all)
	if refusal := t.chain.writeError(); refusal != nil {
		remedy = refusal.Error()
	} else if e.Spill != nil {
		if t.size.tables <= limit { // other tasks have yet to evict
			return nil
		}
		remedy = "set a higher goal (-memory)"
	}
	return operator.Permanent(fmt.Errorf("the keyed state takes %s, and the memory goal leaves %s for it: stopped "+
		"at once; %s, and run again from the last checkpoint", size(all), size(limit), remedy))
}

func size(n int64) string { return humanize.IBytes(uint64(n)) }
