package task

import (
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Complete barriers
//
// A barrier, and the end of the input, carry the [message.Completeness] of the records before them. Sources set it
// (load.go), a fill and bad rows lower it, and each step passes on the worst of its inputs. All steps save their state
// at any barrier. But a step that publishes sees only the complete ones, so it goes on collecting its changes.
//
// Invariant: all subtasks of a publishing step decide alike at a barrier. Otherwise a sink would commit the new rows of
// some keys with the old rows of others. The step is in a keyed vertex, so each subtask gets the barrier of each task
// before it. That leaves the bad rows which the step finds itself, and on these the subtasks vote (vote.go). A task
// that joins at a barrier has had no records, and so sends it on as complete.
//
// The changes that wait are ordinary keyed state. So they survive restarts and moves, and go to the disk. To withhold
// the commits of sinks instead would keep transactions open for as long as a bad row stays.

// stageCompleteness is a step's part in complete barriers.
type stageCompleteness struct {
	completeness message.Completeness // of the output, at the latest barrier
	hasHeld      bool                 // the step may hold the changes of several checkpoints
	mayDefer     bool                 // see deferral.go
	// isPartial says that a server or sink has an incomplete table.
	isPartial bool
	published int64 // records that it had received at the latest such barrier
}

// restoreCompleteness returns the part with which a step begins.
func (t *Task) restoreCompleteness(s *stage) stageCompleteness {
	if t.move.joins { // the owners of its key groups know
		return stageCompleteness{hasHeld: true}
	}
	r := t.env.Restored.Record(t.env.Plan.Graph, s.step.Name)
	isEnd := s.step.Served != nil || s.step.Sink != nil
	return stageCompleteness{
		hasHeld: r.IsIncomplete || t.fill.isOn, isPartial: r.IsPartial || isEnd && r.IsFilling(),
	}
}

// inputCompleteness returns the worst completeness of the inputs at their latest barrier or end.
func (t *Task) inputCompleteness() (worst message.Completeness) {
	ports := len(t.chain.head().step.DependentInputs())
	for _, in := range t.inputs {
		if in.Port < ports {
			worst = max(worst, in.completeness)
		}
	}
	return worst
}

// assessBarrier is [chain.assess] for a barrier that is about to pass.
func (t *Task) assessBarrier(b message.Barrier, input message.Completeness, bad operator.BadRows) error {
	if t.move.joins {
		return nil
	}
	t.fill.isEnding = b.EndsFill
	return t.chain.assess(input, bad)
}

// assess sets the completeness of all steps from that of the input and the bad rows of the first step. Those fail the
// task if no later record can correct them.
func (c *chain) assess(input message.Completeness, bad operator.BadRows) error {
	head := c.head()
	head.setCompleteness(input)
	c.task.regulator.isLoading = head.completeness == message.Loading
	c.badRows = nil
	if head.completeness != message.Complete {
		return nil
	}
	if auditor, ok := head.op.(operator.Auditor); ok {
		err := head.call(func() error {
			bad = auditor.Audit()
			return nil
		})
		if err != nil {
			return err
		}
	}
	if bad.Count == 0 {
		return nil
	}
	if c.hasEnded || !head.step.MayBeIncomplete {
		return message.AtStep(operator.Permanent(bad.Example), head.step.Name, head.kind)
	}
	bad.Example = head.step.Conceal(bad.Example)
	c.badRows = message.HoldOf(head.step.Name, bad)
	head.setCompleteness(message.Flawed)
	return nil
}

// setCompleteness sets the completeness of the step, and of those behind it in the chain.
func (s *stage) setCompleteness(input message.Completeness) {
	switch {
	case s.awaitsFill():
		s.completeness = message.Loading
	case s.step.MayBeIncomplete:
		s.completeness = input
	default:
		s.completeness = message.Complete
	}
	for _, next := range s.next {
		next.setCompleteness(s.completeness)
	}
}

// holdsResults reports whether the step must not learn of the barrier or the end that is passing.
func (s *stage) holdsResults() bool {
	switch {
	case !s.step.Publishes || s.completeness == message.Complete:
		return false
	case s.fill.isSuspended:
		return true
	case s.fill.mustRelease && s.task.fill.isEnding:
		return false
	}
	return s.completeness == message.Flawed || !s.step.IsEarly
}

// passBarrier tells the operator of a barrier, unless it must hold its results.
func (s *stage) passBarrier() error {
	if err := s.updateDeferral(); err != nil {
		return err
	}
	if s.holdsResults() {
		s.hasHeld = true
		s.isPartial = s.isPartial || s.step.Served != nil && s.received > s.published
		return nil
	}
	if s.step.Publishes || s.completeness == message.Complete {
		s.isPartial, s.published, s.isSealed = false, s.received, true
	}
	return s.releaseHeld(s.outboxOfResults())
}

// outboxOfResults returns the outbox for all records that the operator holds.
func (s *stage) outboxOfResults() operator.Outbox {
	if !s.hasHeld || !s.step.Publishes {
		return s
	}
	s.hasHeld = false
	return &publisher{s, s.env.Clock.Mono()}
}

// A publisher is the outbox of a step that emits the results of a load. These may be of any size, so it keeps the
// checkpoint from timing out while they flow.
type publisher struct {
	*stage
	reported int64 // monotonic
}

const publishingPeriod = 100 * time.Millisecond

func (p *publisher) Emit(port int, b operator.Batch) error {
	p.report()
	return p.stage.Emit(port, b)
}

// report tells the leader now and then that the step makes progress.
func (p *publisher) report() {
	if now := p.env.Clock.Mono(); now-p.reported >= int64(publishingPeriod) {
		p.reported = now
		p.env.SendToLeader(message.Publishing{})
	}
}

// publication describes the steps behind a barrier.
func (c *chain) publication() message.Publication {
	p := message.Publication{BadRows: c.badRows}
	for _, s := range c.stages {
		if s.completeness != message.Complete {
			p.Incomplete = append(p.Incomplete, s.step.Name)
		}
		if s.isPartial {
			p.Partial = append(p.Partial, s.step.Name)
		}
	}
	return p
}
