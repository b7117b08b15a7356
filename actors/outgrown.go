package actors

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/stats"
)

// outgrownError returns the error of a run that ended because its keyed state had no more room, nil if over is nil.
func (j *Job) outgrownError(over *message.StateOverLimit) error {
	if over == nil {
		return nil
	}
	where := ""
	if over.Host != "" {
		where = " on " + over.Host
	}

	bound := j.Bound()
	cause := fmt.Sprintf("its keyed state takes %s%s and has outgrown the %s that a memory goal of %s leaves for it",
		size(over.State), where, size(bound.State), size(bound.Goal))
	remedy := memory.Remedy(over.State)
	switch {
	case over.Refusal != "":
		cause, remedy = "the disk"+where+" takes no more of its keyed state", over.Refusal
	case over.Pinned > 0:
		cause = fmt.Sprintf("%s of its keyed state%s cannot go to the disk, more than three quarters of the %s that a "+
			"memory goal of %s leaves for it%s", size(over.Pinned), where, size(bound.State), size(bound.Goal),
			describePinned(j.Stats()))
		remedy = "set a higher goal (-memory), such as " + size(bound.Goal+max(bound.Goal/2, 2*over.Pinned))
		if bound.State < bound.Goal/8 {
			remedy += ", or a lower parallelism (-parallelism), whose buffers take most of the goal"
		}
	}

	if j.temp != "" {
		remedy += ", and keep the state in a directory (-state) to resume from there"
	} else {
		remedy = "its state is saved: " + remedy + ", and run again"
	}
	return fmt.Errorf("run flow %q: stopped because %s; %s", j.graph.Flow, cause, remedy)
}

// describePinned names the step with the most memory that cannot be evicted.
func describePinned(s stats.Job) string {
	steps := s.StateBySteps()
	if len(steps) == 0 {
		return ""
	}
	most := slices.MaxFunc(steps, func(a, b stats.StepState) int { return cmp.Compare(a.Pinned(), b.Pinned()) })
	return fmt.Sprintf(": step %q has %s in indexes of its keys, and %s in queues and lists that it derives",
		most.Step, size(most.Pinned()-most.Derived), size(most.Derived))
}
