package lead

import (
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
)

// endClocks ends the clocks when all other sources have ended; see [plan.SourceSpec.IsClock].
func (l *Leader) endClocks() {
	isActive := func(r *reader) bool { return l.active[r.task] }
	isReading := func(src *source) bool { return !src.step.Source.IsClock && slices.ContainsFunc(src.readers, isActive) }
	if l.phase != leading || l.mover.stage >= preparing || slices.ContainsFunc(l.splits.sources, isReading) ||
		l.cfg.Deploy.Restored.IsFilling() {
		return
	}
	for _, src := range l.splits.sources {
		for _, r := range src.readers {
			if isActive(r) && !r.isDrained {
				r.isDrained = true
				l.sendTask(r.task, message.Drain{})
			}
		}
	}
}
