package task

import (
	"cmp"
	"time"

	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// recordProgress publishes how far the steps and splits of the task have come.
func (t *Task) recordProgress() {
	n := len(t.chain.stages)
	p := &meter.Progress{Received: make([]int64, n), Due: make([]operator.Timestamp, n)}
	for i, s := range t.chain.stages {
		p.Received[i], p.Due[i] = s.received, s.due()
		if s.holder != nil && s.announced < s.watermark {
			p.Held = append(p.Held, s.describeHold())
		}
		if s.caller != nil {
			s.service.SetLoad(s.caller.Load())
		}
	}
	if t.source != nil {
		p.Splits = t.source.surveySplits()
	}
	t.Meter.Progress.Store(p)
}

// due returns the watermark for which the step waits, or MaxTimestamp.
func (s *stage) due() operator.Timestamp {
	switch w, knows := s.op.(operator.Waiter); {
	case s.step.ReadsWatermarks && s.received > 0: // a sink that marks periods, which are seldom shorter
		return s.watermark.Add(time.Hour)
	case !s.step.ByEventTime:
	case knows:
		return w.Due()
	case s.state != nil && s.state.Entries() > 0:
		return s.watermark.Add(1)
	}
	return operator.MaxTimestamp
}

// describeHold describes a step that has passed on a lower watermark than it has received. Its operator may give the
// reason with a method ExplainHold.
func (s *stage) describeHold() stats.Held {
	h := stats.Held{Step: s.step.Name, In: s.watermark, Out: s.announced, Alarm: operator.MaxTimestamp}
	if s.alarm != nil {
		h.Alarm = s.alarm.Next()
	}
	if e, ok := s.op.(interface{ ExplainHold() (by, remedy string) }); ok {
		h.By, h.Remedy = e.ExplainHold()
	}
	return h
}

// quietRemedy returns [stats.Splits.Remedy]. A source may have its own, with a method AdviseOnQuiet.
func (s *source) quietRemedy() string {
	if p, ok := operator.As[operator.Poller](s.spec.Source); ok && p.Polls() {
		return ""
	}
	if a, ok := operator.As[interface{ AdviseOnQuiet() string }](s.spec.Source); ok {
		return a.AdviseOnQuiet()
	}
	return "heartbeat records with the present time, because the clock cannot advance this source"
}

// A namedSplit keeps the name of a split, which is needed in each control period and seldom changes.
type namedSplit struct {
	split operator.Split
	name  string // "" until it is needed
}

func (n *namedSplit) set(split operator.Split) {
	if split.ID != n.split.ID {
		*n = namedSplit{split: split}
	}
}

// maxSplitName is the length in characters at which the name of a split is cut.
const maxSplitName = 200

func (s *source) nameOf(n *namedSplit) string {
	if n.name == "" && n.split.ID != "" {
		name, _ := operator.DescribeSplit(s.spec.Source, n.split, nil)
		runes := []rune(cmp.Or(name, n.split.ID))
		n.name = string(runes[:min(len(runes), maxSplitName)])
	}
	return n.name
}

// extremes are the splits of a source that are furthest behind and ahead in event time.
type extremes struct {
	lowest, highest namedSplit
	peak            operator.Timestamp // watermark of highest, which may have ended
}

func (e *extremes) raise(split *openSplit) {
	if at := split.time.watermark(); at > e.peak {
		e.peak = at
		e.highest.set(split.Split.Split)
	}
}

// surveySplits looks for a reader that hangs, and returns the event times of the splits. These are nil if the source
// has none.
func (s *source) surveySplits() *stats.Splits {
	all := &stats.Splits{Lowest: stats.Split{Watermark: operator.MaxTimestamp}, Idle: s.spec.Idle}
	var lowest *openSplit
	var hang *stats.Hang
	for _, split := range s.splits {
		silence := s.silence(split)
		hang = cmp.Or(hang, s.findHungReader(split, silence))
		s.extremes.raise(split)
		if split.isIdle {
			continue
		}
		if silence > 0 || split.wasEmpty { // neither a pause of the process nor an empty batch is a record
			silence = time.Duration(s.env.Conditions.Up.Load() - split.lastActive)
		}
		if silence >= stats.MinStand {
			all.Silent++
		}
		at := split.time.watermark()
		if at < all.Lowest.Watermark || at == all.Lowest.Watermark && silence > all.Lowest.Silence {
			lowest, all.Lowest = split, stats.Split{Watermark: at, Silence: silence}
		}
	}
	s.meter.HungReader.Store(hang)
	if !s.spec.EventTime {
		return nil
	}

	all.Remedy = s.quietRemedy()
	if lowest != nil {
		s.extremes.lowest.set(lowest.Split.Split)
		all.Lowest.Name = s.nameOf(&s.extremes.lowest)
	}
	all.Highest = stats.Split{Name: s.nameOf(&s.extremes.highest), Watermark: s.extremes.peak}
	if at := s.time.lastTime.Add(-s.spec.Disorder); at > s.extremes.peak { // of a split that ended before this attempt
		all.Highest = stats.Split{Watermark: at}
	}
	return all
}
