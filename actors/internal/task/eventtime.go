package task

import (
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A watermark W says that no record with an event time before W is expected.

// inputTime is the event time of one input.
type inputTime struct {
	watermark, own operator.Timestamp // see [channel.Mark]
	final          operator.Timestamp // the last watermark before the end, once the input has ended
	isReference    bool               // it has no event times, and holds none back; see [plan.Graph.IsReference]
}

// newInputTime returns the event time of an input that has sent nothing.
func newInputTime() inputTime {
	return inputTime{watermark: operator.MinTimestamp, own: operator.MinTimestamp, final: operator.MinTimestamp}
}

// hasEnded reports whether no more records will come.
func (i *inputTime) hasEnded() bool { return i.watermark == operator.MaxTimestamp }

// advance records a watermark. A lower one than before has no effect.
func (i *inputTime) advance(at operator.Timestamp) {
	if at == operator.MaxTimestamp && !i.hasEnded() {
		i.final = i.watermark
	}
	i.watermark = max(i.watermark, at)
}

// rebase makes the input start again from the watermark of its task, behind the barrier of a new assignment. The
// sender may have got records or splits from another task that was not as far, and announces its event time again.
func (i *inputTime) rebase(watermark operator.Timestamp) {
	if !i.hasEnded() {
		i.watermark = min(i.watermark, watermark)
	}
}

// A merger merges the watermarks of inputs into the watermark of their task.
type merger struct {
	watermark operator.Timestamp // merged; it never falls
	last      int                // index of the input that has last held it back, and most likely still does
}

// merge sets the watermark to the lowest one of the inputs, and reports whether it has risen. Once all have ended, it
// takes the highest of their final watermarks, so that the order of their ends changes no result. It never ends event
// time: the task does that after its last input, even if that is reference data.
func (m *merger) merge(inputs []*input) (risen bool) {
	low := operator.MaxTimestamp
	for n := range inputs {
		i := (m.last + n) % len(inputs)
		if in := inputs[i]; !in.joins && !in.time.isReference {
			low = min(low, in.time.watermark)
		}
		if low <= m.watermark {
			m.last = i
			return false
		}
	}
	if low == operator.MaxTimestamp {
		low = m.watermark
		for _, in := range inputs {
			if !in.joins && !in.time.isReference {
				low = max(low, in.time.final)
			}
		}
	}
	risen, m.watermark = low > m.watermark, low
	return risen
}

// splitTime derives the watermark of a split whose records are out of order by a limited time. The watermark
// trails the latest event time by that limit.
type splitTime struct {
	disorder time.Duration
	latest   operator.Timestamp // MinTimestamp before the first record

	isHeld bool               // see [operator.WatermarkHolder]
	held   operator.Timestamp // the watermark meanwhile
}

// newSplitTime continues from a watermark. It is MinTimestamp for a split that has not been read.
func newSplitTime(disorder time.Duration, watermark operator.Timestamp) splitTime {
	s := splitTime{disorder: disorder, latest: operator.MinTimestamp}
	if watermark > operator.MinTimestamp {
		s.latest = watermark.Add(disorder)
	}
	return s
}

// resumeSplitTime continues from a checkpoint or a move. A hold lasts until the new reader ends it, and the watermark
// then passes the records that have come meanwhile.
func resumeSplitTime(disorder time.Duration, from message.Split) splitTime {
	s := newSplitTime(disorder, from.Watermark)
	if from.Withheld != 0 && from.Withheld > from.Watermark {
		s.hold(true)
		s.latest = from.Withheld.Add(disorder)
	}
	return s
}

// withheld returns the watermark that a hold keeps back, or 0.
func (s *splitTime) withheld() operator.Timestamp {
	if !s.isHeld || s.latest == operator.MinTimestamp || s.latest.Add(-s.disorder) <= s.held {
		return 0
	}
	return s.latest.Add(-s.disorder)
}

// observe records the event times of a batch.
func (s *splitTime) observe(times []operator.Timestamp) {
	for _, t := range times {
		s.latest = max(s.latest, t)
	}
}

// hold keeps the watermark where it is, or releases it.
func (s *splitTime) hold(isHeld bool) { s.held, s.isHeld = s.watermark(), isHeld }

// watermark returns the watermark. A record with that very time is not late.
func (s *splitTime) watermark() operator.Timestamp {
	if s.isHeld {
		return s.held
	}
	if s.latest == operator.MinTimestamp {
		return operator.MinTimestamp
	}
	return s.latest.Add(-s.disorder)
}

// removeTimes removes the times that a reader has given to reference data, such as those of a broker. A step would hold
// such a record until the watermark of its other input has passed that time.
func removeTimes(b operator.Batch) {
	times := b.Stamps()
	for i := range times {
		times[i] = operator.MinTimestamp
	}
}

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

// AheadWarning returns the message of the warning about event time that is [stats.FarAhead].
func AheadWarning() string {
	return "event time is far ahead of the clock, so records from now on may be late; refuse such records with " +
		remedy.Say("dataflow.MaxAhead") + ", and start once with -lower-watermarks TIME"
}

// warnIfAhead warns once if a record has moved the event time of a split far ahead of the clock.
func (s *source) warnIfAhead(split *openSplit) {
	if split.time.latest <= s.time.plausible {
		return
	}
	s.time.plausible = s.env.Clock.Now().Add(stats.FarAhead)
	if split.time.latest > s.time.plausible {
		s.time.plausible = operator.MaxTimestamp
		s.env.WarnOnce(AheadWarning(), "step", s.step.Name, "split", split.ID, "time", split.time.latest.Time().UTC())
	}
}
