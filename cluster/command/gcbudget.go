package command

import (
	"math"

	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/cluster/node"
)

const (
	// gcPercent lets the heap grow to five times its live size between collections if there is memory for that. A
	// greater value would save little, because the time for collections is inversely proportional to it. With less
	// memory, the limit makes the collector run earlier. That costs less than a lower percentage with the same peak,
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

// gcSettings are the settings of Go's garbage collector. A field with the value 0 is not set.
type gcSettings struct {
	percent int64 // growth of the heap between two collections, as in GOGC; negative for any
	limit   int64 // soft limit of the runtime's memory in bytes, as in GOMEMLIMIT; [math.MaxInt64] for none
}

// A gcBudget decides how much memory the garbage collector may use. It follows from the memory of the machine and from
// the settings of the user.
type gcBudget struct {
	garbage   memory.Garbage // how much garbage there may be
	user      gcSettings     // settings of the user, which take precedence
	percent   int64          // percentage to set; 0 to leave it unchanged
	hardLimit int64          // greatest memory of the process; 0 for none
}

// newGCBudget returns the budget on a machine.
func newGCBudget(user gcSettings, m machine) gcBudget {
	b := gcBudget{user: user, percent: gcPercent, hardLimit: int64(hardShare * float64(m.groupLimit))}
	b.garbage.Factor = 1 + gcPercent/100
	switch {
	case m.groupLimit > 0:
		b.garbage.Share = int64(groupShare * float64(m.groupLimit))
		b.garbage.Of = "three quarters of the control group's limit"
	case m.total > 0:
		b.garbage.Share = int64(machineShare * float64(m.total))
		b.garbage.Of = "a quarter of the machine's memory"
	default:
		b.percent, b.garbage = 0, memory.Garbage{}
	}
	if 0 < m.forJobs && m.forJobs < b.garbage.Share {
		b.garbage.Share, b.garbage.Of = m.forJobs, "the memory of the node"
	}

	switch {
	case user.percent < 0:
		b.percent, b.garbage.Factor = 0, math.Inf(1)
	case user.percent > 0:
		b.percent, b.garbage = 0, memory.Garbage{Factor: 1 + float64(user.percent)/100}
	}

	switch user.limit {
	case 0:
	case math.MaxInt64: // without a limit, a higher percentage could take all memory
		b.percent, b.hardLimit, b.garbage = 0, 0, memory.Garbage{}
	default:
		b.hardLimit = 0
		b.garbage = memory.Garbage{Factor: math.Inf(1), Share: user.limit, Of: "GOMEMLIMIT"}
	}
	return b
}

// memoryStats are the sizes in bytes that the limit of the collector depends on.
type memoryStats struct {
	node.Use       // bound of all jobs, and the keyed state that counts in addition to it
	live     int64 // heap that was live at the last collection, and stacks
	// room is the memory that Go's runtime can have while enough is left for other processes; 0 if it is unknown.
	room int64
}

// settings returns the settings for the current sizes.
func (b gcBudget) settings(f memoryStats) gcSettings {
	goal := f.Bound.Goal
	if b.user.limit > 0 && (goal == 0 || b.user.limit < goal) {
		return gcSettings{percent: b.percent}
	}

	// The bound does not include memory of the flow's own functions. If the limit were too close to the live heap, the
	// collector would run all the time.
	outside := f.Bound.Store + memory.OutsideHeap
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
func (m machine) roomFor(used, available int64) int64 {
	if m.total <= 0 || available <= 0 {
		return 0
	}
	return max(1, used+available-int64(reserveShare*float64(m.total)))
}

// minMemory returns the least memory in which a process with the given number of live bytes can run.
func minMemory(live int64) int64 { return withSpare(live) + memory.OutsideHeap }

// withSpare returns the live bytes and the least memory that the collector needs for them.
func withSpare(live int64) int64 { return live + live/8 + minSpare }

// sumOfUses returns the memory bound of several jobs in one process, and the keyed state that counts in addition to it,
// which is the state of jobs without a goal.
func sumOfUses(uses []node.Use) (sum node.Use) {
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
