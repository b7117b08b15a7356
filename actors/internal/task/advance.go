package task

import "github.com/flyball-stream/flyball/dataflow/operator"

// With the option Advance, the clock advances the event time of a source that has nothing to read.
//
// Invariant: the clock counts only up to a moment at which the source had no unread record. So a reader says when it
// was at the end of its split, behind all records from before, and the lister says when there was no further split,
// behind all splits from before. The earlier of the two counts.

// reachedAtEnd returns the event time that a split has reached with a batch, or MinTimestamp if the reader was not at
// its end.
func (s *source) reachedAtEnd(f *operator.Fetch) operator.Timestamp {
	if f.AtEnd.IsZero() || s.supply.listed == 0 {
		return operator.MinTimestamp
	}
	return min(operator.TimestampOf(f.AtEnd), s.supply.listed).Add(-*s.spec.Advance)
}

// advanceWithoutSplits advances a task that has finished all its splits. If splits have no end, such a task knows
// nothing of the input, and only follows the others.
func (s *source) advanceWithoutSplits() {
	if s.supply.listed != 0 && len(s.splits) == 0 && !operator.IsEndless(s.spec.Source) {
		s.time.endedAt = max(s.time.endedAt, s.supply.listed.Add(-*s.spec.Advance).Add(-s.spec.Disorder))
	}
}

// upToListing keeps a watermark that records have brought at the latest listing, because a split that has appeared
// since may have records from then on. A watermark in the future would wait too long, and passes.
func (s *source) upToListing(watermark operator.Timestamp) operator.Timestamp {
	if s.supply.listed == 0 || watermark.Add(s.spec.Disorder) > s.env.Clock.Now() {
		return watermark
	}
	return min(watermark, s.supply.listed.Add(-s.spec.Disorder))
}
