package task

import (
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// fill is a task's part in an attempt that fills steps with stored rows; see fill.go in package restore. All records of
// such an attempt are these rows, so a step that has them already simply ignores its input.
//
// A task emits one key group at a time, between two messages. So each checkpoint has a group either whole or not at
// all, and lists those that are left.
type fill struct {
	isOn        bool
	isScheduled bool // an emitRows is in the mailbox
	isOver      bool // the leader knows that no group is left, or the final barrier has passed
	isEnding    bool // the latest barrier follows all rows
}

// fillPoint precedes each key group, so that a simulator can give it a duration.
var fillPoint = failpoint.New("task.fill")

// emitRows is a message of a task to itself.
type emitRows struct{}

// stageFill is a step's part in a fill.
type stageFill struct {
	ignoredInputs int   // the first input ports, whose records it drops
	getsRows      bool  // it is filled, or passes rows on
	unsent        []int // key groups whose rows it has yet to emit
	// isSuspended says that it may hold results from before the fill. They must wait, because the next steps would take
	// them for rows that they have.
	isSuspended bool
	// mustRelease says that it must not hold rows beyond the attempt, after which such steps would take them for new.
	mustRelease bool
}

// planFill returns the part of a step.
func (t *Task) planFill(s *stage) (f stageFill) {
	if !t.fill.isOn {
		return f
	}
	r := t.env.Restored.Manifest.Step(s.step.Name)
	f.ignoredInputs, f.getsRows = len(s.step.Inputs), r.IsFilling() || r.Passes
	if f.getsRows {
		f.ignoredInputs = s.step.StreamInputs
	}
	f.isSuspended = !f.getsRows && r.IsIncomplete
	f.mustRelease = r.Passes && s.step.Publishes && t.feedsKeptStep(s.step)
	for _, g := range r.Unsent {
		if _, isOwn := slices.BinarySearch(t.groups, g); isOwn {
			f.unsent = append(f.unsent, g)
		}
	}
	return f
}

// feedsKeptStep reports whether a step that passes rows on leads to one that has no part in the fill.
func (t *Task) feedsKeptStep(from *plan.Step) bool {
	steps := t.env.Plan.Graph.Steps
	return slices.ContainsFunc(steps, func(s *plan.Step) bool {
		if !slices.ContainsFunc(s.Inputs, func(in plan.Input) bool { return steps[in.From] == from }) {
			return false
		}
		r := t.env.Restored.Manifest.Step(s.Name)
		return !r.IsFilling() && (!r.Passes || t.feedsKeptStep(s))
	})
}

// awaitsFill reports whether the fill keeps the output of the step incomplete at the latest barrier.
func (s *stage) awaitsFill() bool {
	return s.fill.isSuspended || s.fill.getsRows && !s.task.fill.isEnding
}

// continueFill ends each message of a fill. It asks for the next key group, or tells the leader that none is left.
func (t *Task) continueFill() {
	f := &t.fill
	switch {
	case f.isOver || f.isScheduled || !t.isOpen:
	case t.nextEmitter() == nil:
		f.isOver = true
		t.env.SendToLeader(message.RowsSent{Task: t.ID})
	case t.mayEmitRows():
		f.isScheduled = true
		t.Send(emitRows{})
	}
}

// mayEmitRows reports whether nothing must come first: a barrier, for which a full sink may have asked, or the encoding
// of state, which would otherwise go on while the operator reads it.
func (t *Task) mayEmitRows() bool {
	c, conditions := &t.checkpoints, t.env.Conditions
	return conditions.Injected.Load() <= c.captured && !conditions.Outgrown.Load() &&
		(c.part == nil || c.part.isEncoded)
}

// nextEmitter returns a step that has key groups left, or nil.
func (t *Task) nextEmitter() *stage {
	for _, s := range t.chain.stages {
		if len(s.fill.unsent) > 0 {
			return s
		}
	}
	return nil
}

// emitGroup emits the rows of the next key group.
func (t *Task) emitGroup() error {
	t.fill.isScheduled = false
	if t.fill.isOver || !t.mayEmitRows() {
		return nil
	}
	if err := fillPoint.At(t.env.Host); err != nil {
		return err
	}
	s := t.nextEmitter()
	group := s.fill.unsent[0]
	s.fill.unsent = s.fill.unsent[1:]
	return s.call(func() error { return s.op.(operator.RowEmitter).EmitRows(group, rowCounter{s}) })
}

// A rowCounter counts the rows that a step emits for a fill.
type rowCounter struct{ *stage }

func (c rowCounter) Emit(port int, b operator.Batch) error {
	c.env.Counters.Add(c.step.Name, stats.RowsSent, int64(b.Len()))
	return c.stage.Emit(port, b)
}

// unsentGroups returns the key groups that are left at a barrier, by step.
func (t *Task) unsentGroups() (all []message.Unsent) {
	for _, s := range t.chain.stages {
		if len(s.fill.unsent) > 0 {
			all = append(all, message.Unsent{Step: s.step.Name, Groups: s.fill.unsent})
		}
	}
	return all
}

// releaseRows lets a step that delays updates by the clock emit the rows that it has got, so that they belong to the
// fill.
func (s *stage) releaseRows() error {
	if !s.step.PassesRows || s.fill.ignoredInputs > 0 || s.alarm == nil || s.alarm.Next() == operator.MaxTimestamp {
		return nil
	}
	return s.call(func() error { return s.alarm.Wake(s.alarm.Next(), s) })
}
