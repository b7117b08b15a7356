package task

import (
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A step that calls a service in the background takes records at once until its calls are all open, and then none for
// the time of a call. No model of the time of Process fits that. So the models leave out the waits, and the load of
// such steps limits the records in flight to the task.

// limitIntake limits the records in flight by the steps that call services. The task has just processed some records.
func (t *Task) limitIntake(records int) {
	limit := 0
	for _, s := range t.chain.stages {
		if s.caller == nil {
			continue
		}
		load := s.caller.Load()
		round := load.Concurrency * load.Size
		s.funnel.Observe(records, int(reset(&s.received)), round)
		if n := s.funnel.Flight(round, load.Latency); limit == 0 || n < limit {
			limit = n
		}
	}
	t.intake.SetLimit(limit)
}

// finishCalls waits for the open calls of all steps, and passes their results on.
func (c *chain) finishCalls() error {
	for _, s := range c.stages {
		if s.caller == nil {
			continue
		}
		if err := s.releaseHeld(); err != nil {
			return err
		}
	}
	return nil
}

// copyWhole copies the records of a borrowed batch for an operator that keeps them outside of state. Records that
// cannot be encoded stay borrowed, which costs only memory.
func (s *stage) copyWhole(port int, b operator.Batch) error {
	if s.copiers == nil {
		s.copiers = make([]operator.Link, len(s.shapes))
	}
	if s.copiers[port] == nil && !s.cannotCopy {
		var err error
		s.copiers[port], err = s.shapes[port].Link()
		s.cannotCopy = err != nil
	}
	if s.cannotCopy {
		return nil
	}
	return s.copiers[port].Own(b, true)
}
