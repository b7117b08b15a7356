package memory

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/spill"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// This file decides when keyed state has outgrown the part of the goal that its [Bound] leaves. It is pure.

// A Size has sizes of keyed state in bytes: of a task, or of all tasks of a host.
type Size struct {
	Memory int64 // all that it takes
	Tables int64 // the part that is in tables
	Pinned int64 // the part that cannot be evicted: indexes and what steps derive
	Index  int64 // the part of Pinned that finds evicted entries
}

// A Verdict says what follows from the size of a host's keyed state. The zero value says that it has room.
type Verdict struct {
	// Over is not nil if the state has no more room. Sources then stop reading at once, and the leader takes a final
	// checkpoint.
	Over *message.StateOverLimit
	// Warning is a message for the log if it is not "", and Attrs are its attributes.
	Warning string
	Attrs   []any
}

// judge returns the verdict on the state of a host. Refusal is the error with which the disk has refused entries.
func (b *Bound) judge(all Size, refusal error) Verdict {
	switch {
	case b.Goal == 0:
	case refusal != nil:
		return Verdict{Over: &message.StateOverLimit{State: all.Memory, Refusal: refusal.Error()}}
	case b.Disk > 0 && all.Pinned > b.maxPinned(all.Index):
		return Verdict{Over: &message.StateOverLimit{State: all.Memory, Pinned: all.Pinned}}
	case b.Disk > 0: // tables evict the rest
	case all.Tables > b.Tables:
		return Verdict{Over: &message.StateOverLimit{State: all.Tables}}
	case all.Memory > b.State:
		return Verdict{
			Warning: "the keyed state takes more memory than the goal leaves for it, so the process may exceed " +
				"the goal",
			Attrs: []any{
				"state", size(all.Memory), "derived", size(all.Pinned), "limit", size(b.State),
				"remedy", remedyFor(all.Memory),
			},
		}
	}
	return Verdict{}
}

// checkFarOver returns an error if all tables of a host are half above their limit, and evictions cannot change that.
// Own are the bytes in the tables of the task that asks. The run then ends without a final checkpoint. Sources have
// stopped at the limit itself, and the further half is room for the records that were still in flight.
func (b *Bound) checkFarOver(all, own int64, refusal error) error {
	if all <= b.Tables+b.Tables/2 {
		return nil
	}
	remedy := remedyFor(all)
	if refusal != nil {
		remedy = refusal.Error()
	} else if b.Disk > 0 {
		if own <= b.Tables { // other tasks have yet to evict
			return nil
		}
		remedy = "set a higher goal (-memory)"
	}
	return operator.Permanent(fmt.Errorf("the keyed state takes %s, and the memory goal leaves %s for it: stopped "+
		"at once; %s, and run again from the last commit", size(all), size(b.Tables), remedy))
}

// checkMove returns an error if a host that has some bytes of state, in tables and on the disk, has no room for more.
func (b *Bound) checkMove(host string, has, more int64) error {
	switch {
	case more == 0 || b.Goal == 0:
	case b.Disk == 0 && has+more > b.Tables:
		return fmt.Errorf("%s has %s of keyed state and would get about %s more, and its memory goal leaves %s for "+
			"that; move fewer key groups there, or %s", host, size(has), size(more), size(b.Tables),
			remedyFor(has+more))
	case b.Disk > 0 && has+more-b.State > b.Disk:
		return fmt.Errorf("%s has %s of keyed state and would get about %s more, and may use %s of its disk for "+
			"that; move fewer key groups there, or set a higher limit, such as %s", host, size(has), size(more),
			size(b.Disk), spill.Example(has+more))
	}
	return nil
}

// Explain returns the cause and the remedy of a [Verdict] that has ended a job with the given stats.
func (b *Bound) Explain(over *message.StateOverLimit, s stats.Job) (cause, remedy string) {
	where := ""
	if over.Host != "" {
		where = " on " + over.Host
	}
	switch {
	case over.Refusal != "":
		return "the disk" + where + " takes no more of its keyed state", over.Refusal
	case over.Pinned > 0:
		cause = fmt.Sprintf("%s of its keyed state%s cannot go to the disk, more than three quarters of the %s that a "+
			"memory goal of %s leaves for it%s", size(over.Pinned), where, size(b.State), size(b.Goal),
			describePinned(s, over.Pinned))
		remedy = "set a higher goal (-memory), such as " + size(b.Goal+max(b.Goal/2, 2*over.Pinned))
		if b.State < b.Goal/8 {
			remedy += ", or a lower parallelism (-parallelism), whose buffers take most of the goal"
		}
		return cause, remedy
	}
	return fmt.Sprintf("its keyed state takes %s%s and has outgrown the %s that a memory goal of %s leaves for it",
		size(over.State), where, size(b.State), size(b.Goal)), remedyFor(over.State)
}

// describePinned names the largest part of the bytes that cannot be evicted.
func describePinned(s stats.Job, pinned int64) string {
	steps := s.StateBySteps()
	if len(steps) == 0 {
		return ""
	}
	most := slices.MaxFunc(steps, func(a, b stats.StepState) int { return cmp.Compare(a.Pinned(), b.Pinned()) })
	var all int64
	for i := range steps {
		all += steps[i].Pinned()
	}
	if all < pinned/2 {
		return ": most of it lists the segments of the latest checkpoint, whose number depends on steps and key groups"
	} else if most.Pinned() < all/4 {
		return fmt.Sprintf(": it is spread over the indexes, queues and lists of %d steps", len(steps))
	}
	return fmt.Sprintf(": step %q has %s in indexes of its keys, and %s in queues and lists that it derives",
		most.Step, size(most.Pinned()-most.Derived), size(most.Derived))
}

// remedyFor returns the remedy for some bytes of state that do not fit a memory goal, in a job without a disk.
func remedyFor(state int64) string {
	return "set a higher goal (-memory), or let the state use a disk, for example with " + spill.Example(state)
}

// A Gauge schedules the exact measurements of a task's keyed state. Between two of them its size is estimated from
// samples, and growing entries can outrun the estimate. The zero value is due at once.
type Gauge struct {
	latest Measurement
	dueAt  int64 // bytes received at which the next measurement is due
	trust  int   // measurements in a row that have confirmed the estimate
}

// A Measurement is an exact measurement of a task's keyed state.
type Measurement struct {
	Received          int64 // bytes that the task has received
	Estimated, Tables int64 // memory of its tables, before and after they were measured
	IsRefused         bool  // the disk has refused entries
}

const (
	// measurements is the number of measurements while the state grows up to its limit. Beyond that, the next one
	// is due when the remaining space should be used up.
	measurements = 16
	// maxTrust is how often the distance of two measurements may double while they confirm the estimate. State with a
	// disk stays near its limit for good, where measuring it could take as long as the records.
	maxTrust = 5
)

// IsDue reports whether a measurement is due. One is when the disk has just refused entries: the state then grows
// unchecked, and the sources must stop before it is too large for a final checkpoint.
func (g *Gauge) IsDue(received int64, isRefused bool) bool {
	return received >= g.dueAt || isRefused && !g.latest.IsRefused
}

// Stop says that the task has no state to measure.
func (g *Gauge) Stop() { g.dueAt = math.MaxInt64 }

// schedule takes a measurement of one of some tasks, whose host has all bytes in tables.
//
// Without a disk that has room, the next one follows from the growth of the state. With one, tables evict as much as
// they know to have grown, and stay near the limit for good. So only the growth that the estimate has missed counts.
func (g *Gauge) schedule(b *Bound, m Measurement, all int64, tasks int) {
	perByte := func(grown int64) float64 { return float64(grown) / float64(max(1, m.Received-g.latest.Received)) }
	receivable, trust := 0.0, 0 // bytes for all tasks
	if b.Disk == 0 || m.IsRefused {
		receivable = float64(max(b.Tables-all, b.Tables/measurements)) / max(1, perByte(m.Tables-g.latest.Tables))
	} else {
		missed, least := m.Tables-m.Estimated, 0.25
		if g.latest.Received == 0 { // the estimate has not been tried yet
			least = 1
		}
		receivable = float64(b.State/8) / max(least, perByte(missed))
		if missed <= m.Tables/16 {
			trust = min(g.trust+1, maxTrust)
		}
	}
	*g = Gauge{latest: m, dueAt: m.Received + int64(receivable/float64(tasks))<<trust, trust: trust}
}
