package lead

import (
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Preloading
//
// Invariant: a source that is not preloaded emits only after a checkpoint is durable whose barriers follow all records
// that the preloaded sources had at first. Every task has then processed these records, and no restart takes them back.
//
// A task reports a split behind its records, and the leader sends the barriers after the last report. The other sources
// get their splits as always, so that moves and micro-batches need not know of the wait. The mark in the manifest is on
// the splits, so it follows an alias, and is dropped together with the positions.

// startPreloading makes the sources wait, unless the restored checkpoint has all preloaded sources. It may be nil.
func (s *Splits) startPreloading(restored *snapshot.Manifest) {
	s.isPreloading = slices.ContainsFunc(s.sources, func(src *source) bool {
		return src.step.Source.Preload && !snapshot.IsPreloaded(restored.SplitsOf(src.step.Name))
	})
}

// await adds splits that a source has at the start of the attempt to those that must catch up.
func (src *source) await(splits ...message.Split) {
	for _, split := range splits {
		if (src.step.Source.Preload || src.step.Source.Loads) && !split.Done {
			src.loading[split.ID] = true
		}
	}
}

// haveCaughtUp reports whether the preloaded sources have emitted all that the others wait for.
func (s *Splits) haveCaughtUp() bool {
	return !s.isPreloading || !slices.ContainsFunc(s.sources, func(src *source) bool {
		return src.step.Source.Preload && (!src.announced || len(src.loading) > 0)
	})
}

// endPreloading lets all sources emit. If their readers are changing, they learn it with their new splits.
func (s *Splits) endPreloading() {
	s.isPreloading = false
	for _, src := range s.sources {
		if src.announced && !s.isFrozen {
			src.announced = false
			s.assign(src)
		}
	}
}

// continuePreload asks for the checkpoint that ends the wait, and for another one if that fails.
func (l *Leader) continuePreload() {
	c := l.coordinator
	if l.splits.isPreloading && l.phase == leading && l.pending == nil && !c.requested && l.splits.haveCaughtUp() {
		l.carryOut(c.requestCheckpoint())
	}
}

// markPreloaded marks the splits of the preloaded sources in a manifest.
func markPreloaded(m *snapshot.Manifest, g *plan.Graph) {
	for i := range m.Tasks {
		t := &m.Tasks[i]
		if len(t.Splits) == 0 || !g.Step(t.Splits[0].Step).Source.Preload { // a task reads one source
			continue
		}
		t.Splits = slices.Clone(t.Splits) // the task may still read its own slice
		for j := range t.Splits {
			t.Splits[j].Preloaded = true
		}
	}
}
