package task

import (
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A cut is a barrier, a drain or the end of a micro-batch. It waits while the emitted records of a split end within a
// unit; see [operator.Continuer].
//
// Meanwhile the source emits only the batches of such splits, whatever event time, micro-batches or a stop demand. So
// their number only falls, and the cut waits for one unit of each at most.
type cut struct {
	openUnits int              // splits whose emitted records end within a unit
	injected  []message.Inject // checkpoints that wait
	drains    bool             // a drain waits behind them
	// deadline is when the open units are divided. It is MaxTimestamp unless a cut waits.
	deadline operator.Timestamp
}

// setContinues records for how long a cut may wait for the next batches of a split.
func (s *source) setContinues(split *openSplit, limit time.Duration) {
	if split.continues > 0 {
		s.cut.openUnits--
	}
	split.continues = limit
	if limit > 0 {
		s.cut.openUnits++
	}
}

// awaitsUnits reports whether a cut waits for open units.
func (s *source) awaitsUnits() bool {
	c, b := &s.cut, &s.microBatch
	return c.openUnits > 0 && (len(c.injected) > 0 || c.drains || b.isOpen && b.left <= 0)
}

// chooseRest returns the next action while a cut waits.
func (s *source) chooseRest() action {
	for _, split := range s.splits {
		if split.continues > 0 && split.ready != nil {
			return action{kind: emitBatch, split: split}
		}
	}
	return action{}
}

// mayCut reports whether no unit is open. It divides the open ones if the cut has waited too long for them, or if the
// state has no room for more records.
func (s *source) mayCut() bool {
	c := &s.cut
	if c.openUnits > 0 {
		now := s.env.Clock.Now()
		if c.deadline == operator.MaxTimestamp {
			c.deadline = now.Add(s.longestUnitWait())
		}
		if now < c.deadline && !s.env.Conditions.Outgrown.Load() {
			return false
		}
		s.env.Counters.Add(s.step.Name, "divided", int64(c.openUnits))
		s.env.WarnOnce("a checkpoint could not wait for the end of a transaction, and sinks of streams may show a "+
			"part of it", "step", s.step.Name)
		for _, split := range s.splits {
			s.setContinues(split, 0)
		}
	}
	c.deadline = operator.MaxTimestamp
	return true
}

func (s *source) longestUnitWait() (limit time.Duration) {
	for _, split := range s.splits {
		limit = max(limit, split.continues)
	}
	return limit
}

// makeCut starts the checkpoints and the drain that wait, if no unit is open. It reports whether it has done so.
func (s *source) makeCut() (made bool, err error) {
	c := &s.cut
	if len(c.injected) == 0 && !c.drains || !s.mayCut() {
		return false, nil
	}
	injected, drains := c.injected, c.drains
	c.injected, c.drains = nil, false
	for _, m := range injected {
		if err := s.startCheckpoint(m); err != nil {
			return false, err
		}
	}
	if drains {
		s.endSplits()
	}
	return true, nil
}
