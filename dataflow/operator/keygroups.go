package operator

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/state"
)

// Key groups join and leave the backend of a running operator at the barrier of a checkpoint. What the operator has
// registered as a [state.Derivation] or [state.TimeIndex] follows them. The operator that had the groups before has
// reached the same event time. If it has not, the engine opens a new operator with all groups, as after a restart.

// Clocked is an operator with an [Alarm] that cannot catch up on work that was due in the past. The engine opens a new
// one for arriving key groups if the alarm of the operator that had them is not after DoneUntil.
type Clocked interface {
	// DoneUntil returns the processing time up to which the operator has done all work.
	DoneUntil() Timestamp
}

// Derives reports whether an operator derives something from its tables, so that the time in which it takes key groups
// grows with their entries. Such an operator is [Stateful], and says so after OpenState with a method
//
//	Derives() bool
//
// The operator must be new, and must not be used afterwards.
func Derives(op Operator) bool {
	d, ok := op.(interface {
		Stateful
		Derives() bool
	})
	return ok && (d.OpenState(state.NewBackend(state.Config{Groups: 1})) != nil || d.Derives())
}

// GroupTimes holds the watermarks of key groups that were ahead of their subtask
// when it was restored.
//
// Subtasks can have different watermarks, because a silent input does not hold back
// the watermark of its subtask. After a change of parallelism, a subtask may get
// key groups from several subtasks. It resumes from the lowest of their watermarks.
// In a group with a later watermark, records before that watermark are late, and
// windows that end before it have already fired.
//
// A nil *GroupTimes means that no group is ahead.
type GroupTimes struct {
	at     []Timestamp // by key group; MinTimestamp for the groups of other subtasks
	latest Timestamp
}

// NewGroupTimes returns the watermarks of all key groups of a flow, with MinTimestamp
// for the groups of other subtasks. It returns nil if no watermark is later than low.
func NewGroupTimes(at []Timestamp, low Timestamp) *GroupTimes {
	if len(at) == 0 || slices.Max(at) <= low {
		return nil
	}
	return &GroupTimes{at: at, latest: slices.Max(at)}
}

// Watermark returns the watermark of the key with the given hash. Subtask is the
// watermark of the subtask.
func (t *GroupTimes) Watermark(hash uint64, subtask Timestamp) Timestamp {
	if t == nil {
		return subtask
	}
	return max(subtask, t.of(hash))
}

// of returns the restored watermark of a key's group. It is a separate function so that
// the compiler inlines its callers, which run for each record.
func (t *GroupTimes) of(hash uint64) Timestamp {
	return t.at[state.GroupOf(hash, uint64(len(t.at)))]
}

// Passed reports whether the restored watermark of a key's group is at or after the
// time at.
func (t *GroupTimes) Passed(hash uint64, at Timestamp) bool {
	return t != nil && at <= t.of(hash)
}

// Later returns t, or nil if the subtask's watermark has caught up with all groups.
func (t *GroupTimes) Later(subtask Timestamp) *GroupTimes {
	if t == nil || t.latest <= subtask {
		return nil
	}
	return t
}

// GroupWatermark returns the watermark of a key group. Subtask is the watermark of the
// subtask.
func (t *GroupTimes) GroupWatermark(group int, subtask Timestamp) Timestamp {
	if t == nil {
		return subtask
	}
	return max(subtask, t.at[group])
}
