package memory

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// This file decides the settings of the garbage collector, and when a process has exceeded its goal. It is pure.

const (
	// gcPercent lets the heap grow to five times its live size between collections if there is memory for that. A
	// greater value would save little, because the time for collections is inversely proportional to it. With less
	// memory, the limit makes the GC run earlier. That costs less than a lower percentage with the same peak,
	// because the limit leaves all memory that the live heap does not need to garbage.
	gcPercent = 400

	// machineShare and groupShare are the shares of the available memory that garbage may fill if the user sets no
	// limit. Other processes share the machine's memory, but a control group belongs to this process.
	machineShare, groupShare = 0.25, 0.75

	// hardShare is the share of a control group's limit that the process must not exceed. At the limit itself the
	// kernel kills the process.
	hardShare = 0.9

	// reserveShare is the share of the machine's memory that garbage leaves free for other processes.
	reserveShare = 0.125

	// minSpare is the least memory that Go's runtime needs in addition to the heap.
	minSpare = 8 << 20
)

// A Machine describes the memory that is available to the process, in bytes. Zero means unknown, or no limit.
type Machine struct {
	Total      int64 // memory of the machine
	GroupLimit int64 // limit of the process's control group; at most Total
	ForJobs    int64 // memory that the user leaves to the jobs of a node
}

// Available returns the greatest amount of memory that the process can have.
func (m Machine) Available() int64 { return cmp.Or(m.GroupLimit, m.Total) }

// CheckGoal returns an error if a memory goal is greater than the available memory.
func (m Machine) CheckGoal(goal int64) error {
	if most := m.Available(); goal > 0 && most > 0 && goal > most {
		return fmt.Errorf("-memory %s: want at most %s, the memory of the machine or of the process's control group",
			size(goal), size(most))
	}
	return nil
}

// Use is the memory that one job may use in this process, and the size of its keyed state here.
type Use struct {
	Bound Bound
	State int64 // bytes
}

// gcSettings are the settings of Go's garbage collector. A field with the value 0 is not set.
type gcSettings struct {
	percent int64 // growth of the heap between two collections, as in GOGC; negative for any
	limit   int64 // soft limit of the runtime's memory in bytes, as in GOMEMLIMIT; [math.MaxInt64] for none
}

// A gcPolicy decides how much memory the garbage collector may use. It follows from the memory of the machine and from
// the settings of the user.
type gcPolicy struct {
	garbage   Garbage    // how much garbage there may be
	user      gcSettings // settings of the user, which take precedence
	percent   int64      // percentage to set; 0 to leave it unchanged
	hardLimit int64      // greatest memory of the process; 0 for none
}

// newGCPolicy returns the policy on a machine.
func newGCPolicy(user gcSettings, m Machine) gcPolicy {
	b := gcPolicy{user: user, percent: gcPercent, hardLimit: int64(hardShare * float64(m.GroupLimit))}
	b.garbage.Factor = 1 + gcPercent/100
	switch {
	case m.GroupLimit > 0:
		b.garbage.Share = int64(groupShare * float64(m.GroupLimit))
		b.garbage.Of = "three quarters of the control group's limit"
	case m.Total > 0:
		b.garbage.Share = int64(machineShare * float64(m.Total))
		b.garbage.Of = "a quarter of the machine's memory"
	default:
		b.percent, b.garbage = 0, Garbage{}
	}
	if 0 < m.ForJobs && m.ForJobs < b.garbage.Share {
		b.garbage.Share, b.garbage.Of = m.ForJobs, "the memory of the node"
	}

	switch {
	case user.percent < 0:
		b.percent, b.garbage.Factor = 0, math.Inf(1)
	case user.percent > 0:
		b.percent, b.garbage = 0, Garbage{Factor: 1 + float64(user.percent)/100}
	}

	switch user.limit {
	case 0:
	case math.MaxInt64: // without a limit, a higher percentage could take all memory
		b.percent, b.hardLimit, b.garbage = 0, 0, Garbage{}
	default:
		b.hardLimit = 0
		b.garbage = Garbage{Factor: math.Inf(1), Share: user.limit, Of: "GOMEMLIMIT"}
	}
	return b
}

// memoryStats are the sizes in bytes that the limit of the GC depends on.
type memoryStats struct {
	Use        // bound of all jobs, and the keyed state that counts in addition to it
	live int64 // heap that was live at the last collection, and stacks
	// room is the memory that Go's runtime can have while enough is left for other processes; 0 if it is unknown.
	room int64
}

// settings returns the settings for the current sizes.
func (b gcPolicy) settings(f memoryStats) gcSettings {
	goal := f.Bound.Goal
	if b.user.limit > 0 && (goal == 0 || b.user.limit < goal) {
		return gcSettings{percent: b.percent}
	}

	// The bound does not include memory of the flow's own functions. If the limit were too close to the live heap, the
	// collector would run all the time.
	outside := f.Bound.Store + OutsideHeap
	limit := max(f.Bound.Allowed(f.State)-outside, 2*f.live+minSpare)
	if f.room > 0 {
		limit = min(limit, max(f.room, f.live+f.live/2+minSpare))
	}

	hardLimit := b.hardLimit
	if goal > 0 && (hardLimit == 0 || goal < hardLimit) {
		hardLimit = goal
	}
	if hardLimit > 0 {
		limit = min(limit, max(hardLimit-outside, withSpare(f.live)))
	}
	return gcSettings{percent: b.percent, limit: limit}
}

// roomFor returns the memory that Go's runtime can have if it has used bytes now, and others can get available bytes.
func (m Machine) roomFor(used, available int64) int64 {
	if m.Total <= 0 || available <= 0 {
		return 0
	}
	return max(1, used+available-int64(reserveShare*float64(m.Total)))
}

// minMemory returns the least memory in which a process with the given number of live bytes can run.
func minMemory(live int64) int64 { return withSpare(live) + OutsideHeap }

// withSpare returns the live bytes and the least memory that the GC needs for them.
func withSpare(live int64) int64 { return live + live/8 + minSpare }

// sumOfUses returns the memory bound of several jobs in one process, and the keyed state that counts in addition to it,
// which is the state of jobs without a goal.
func sumOfUses(uses []Use) (sum Use) {
	goals := len(uses) > 0
	for _, u := range uses {
		goals = goals && u.Bound.Goal > 0
		sum.Bound.Total += u.Bound.Total
		sum.Bound.Store += u.Bound.Store
		sum.Bound.Garbage = u.Bound.Garbage // the same for all
		if u.Bound.Goal == 0 {
			sum.State += u.State
		}
	}
	if goals {
		sum.Bound.Goal = sum.Bound.Total
	}
	return sum
}

// isOverGoal reports whether a process with some live bytes needs more memory than the goals of its jobs allow.
func isOverGoal(live int64, uses []Use) bool {
	goal := sumOfUses(uses).Bound.Goal
	return goal > 0 && minMemory(live) > goal
}

// evictionRounds is the number of reports for which a job with a disk may exceed its goal. Its tables learn
// only from garbage collections that they keep more alive than they count, and give up at most half after each.
const evictionRounds = 20

// An overrun decides when a process that exceeds its goal must stop. The zero value is within the goal.
type overrun struct {
	rounds int   // reports in a row that found the goal exceeded
	needed int64 // bytes that the process needed at the latest of them
}

// step takes the live bytes at a report. It returns an error if the process cannot keep to the goals of its jobs.
func (o *overrun) step(live int64, uses []Use) error {
	if !isOverGoal(live, uses) {
		*o = overrun{}
		return nil
	}
	goal, least := sumOfUses(uses).Bound.Goal, minMemory(live)
	// If memory keeps growing far above the goal, evictions do not help.
	runsAway := o.rounds > 0 && least > max(o.needed, goal+goal/2)+max(goal/16, minSpare)
	*o = overrun{rounds: o.rounds + 1, needed: least}
	hasDisk := slices.ContainsFunc(uses, func(u Use) bool { return u.Bound.Disk > 0 })
	if hasDisk && o.rounds <= evictionRounds && !runsAway {
		return nil
	}
	return goalExceeded(least, goal, uses)
}

// goalExceeded returns the error of a process that needs more memory than the goal of its jobs.
func goalExceeded(least, goal int64, uses []Use) error {
	state, disk := int64(0), ""
	for _, u := range uses {
		state += u.State
		if u.Bound.Disk == 0 {
			disk = "; state that does not fit can use a disk (-disk)"
		}
	}
	return fmt.Errorf("stopped because the process needs %s so far, of which %s are keyed state, and the memory "+
		"goal is %s; "+
		remedy.Say("the rest includes caches of the flow's functions, and strings of which state keeps a substring: "+
			"limit caches, store strings.Clone of substrings, or set")+" a higher goal (-memory), and run again%s",
		size(least), size(state), size(goal), disk)
}
