package stats

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Splits tells how far the splits of a source task have come in event time.
type Splits struct {
	Lowest  Split         // of the active ones; its watermark is MaxTimestamp if there is none
	Highest Split         // of all, including ended ones
	Silent  int           // splits that are not idle, and have had no record for [MinStand]
	Idle    time.Duration // the option of the source
	// Remedy says how to advance the watermark of a quiet source. If it is "", the remedy is the option Advance.
	Remedy string
}

// A Split is a split of a source.
type Split struct {
	Name      string // as the source describes it; "" if it is unknown
	Watermark operator.Timestamp
	Silence   time.Duration // for which its reader has waited for a record
}

const (
	// MinStand is the time from which on a watermark stands still.
	MinStand = 20 * time.Second
	// A watermark is ahead of the clock from minAhead on if records are late. Otherwise it must be FarAhead, and have
	// stopped there, because a simulation may run ahead of the clock.
	minAhead = time.Minute
	// FarAhead is how far event time may be ahead of the clock without a warning.
	FarAhead = time.Hour
	// minGap is the distance in event time at which splits are apart, although all are silent.
	minGap = 30 * time.Second
)

// A front has the splits before a [Waiter] that are furthest behind and ahead, and their tasks or -1.
type front struct {
	lowest, highest Split
	low, high       int
	silent          int  // splits
	isRead          bool // records have lately come
}

func (s *Job) frontOf(w Waiter) front {
	f := front{low: -1, high: -1}
	f.lowest.Watermark, f.highest.Watermark = operator.MaxTimestamp, operator.MinTimestamp
	for i := range s.Tasks {
		t := &s.Tasks[i]
		if t.Splits == nil || !slices.Contains(w.Sources, t.Steps[0]) {
			continue
		}
		if low := t.Splits.Lowest; !t.Ended && (low.Watermark < f.lowest.Watermark ||
			low.Watermark == f.lowest.Watermark && low.Silence > f.lowest.Silence) {
			f.lowest, f.low = low, i
		}
		if t.Splits.Highest.Watermark > f.highest.Watermark {
			f.highest, f.high = t.Splits.Highest, i
		}
		f.silent, f.isRead = f.silent+t.Splits.Silent, f.isRead || t.Lately.Records > 0
	}
	return f
}

// dueOf returns the lowest watermark for which a step waits, or MaxTimestamp.
func (s *Job) dueOf(step string) operator.Timestamp {
	due := operator.MaxTimestamp
	for i := range s.Tasks {
		if at := slices.Index(s.Tasks[i].Steps, step); at >= 0 && at < len(s.Tasks[i].Due) {
			due = min(due, s.Tasks[i].Due[at])
		}
	}
	return due
}

// between returns the time from one event time to another. It is the longest duration if that does not fit.
func between(from, to operator.Timestamp) time.Duration { return to.Time().Sub(from.Time()) }

// ahead returns how far a watermark is ahead of the clock.
func (s *Job) ahead(at operator.Timestamp) time.Duration { return at.Time().Sub(s.Past.Time) }

// findLeaps finds the sources whose event time is ahead of the clock. They explain the late records behind them.
func (j *judge) findLeaps() {
	for i, w := range j.Past.Waiters {
		front := j.frontOf(w)
		if front.high < 0 {
			continue
		}
		hasLate := slices.ContainsFunc(j.Past.Drops, func(d Drop) bool {
			return d.Step == w.Step && d.Name == "late" && d.Ago < lossTime
		})
		ahead := j.ahead(front.highest.Watermark)
		if !(hasLate && ahead >= minAhead || ahead >= FarAhead && w.Peaked >= MinStand/2) {
			continue
		}

		f := j.about(WatermarkAhead, front.high, j.Tasks[front.high].Steps[0])
		f.Other, j.leapt = i, append(j.leapt, w.Step)
		isLost := slices.ContainsFunc(j.Past.Losses, func(l Loss) bool { return l.Step == w.Step && l.Name == "late" })
		if isLost || j.Tasks[f.Task].Lately.PausedByDrift > notable {
			j.addOnce(VerdictBehind, Grave, f)
		} else {
			j.addOnce(noVerdict, Warning, f)
		}
	}
}

// findStands finds the watermarks that stand still while a step waits for them.
func (j *judge) findStands() {
	if j.Filling || len(j.Holds) > 0 || slices.ContainsFunc(j.Tasks, func(t Task) bool { return t.AwaitsPreload }) {
		return
	}
	for i, w := range j.Past.Waiters {
		front, due := j.frontOf(w), j.dueOf(w.Step)
		if w.Stood < MinStand || due == operator.MaxTimestamp || front.high < 0 || slices.Contains(j.leapt, w.Step) {
			continue
		}
		task := front.low
		if task < 0 { // all splits are idle
			task = front.high
		}
		kind, severity := front.judge(w, due, j.Tasks[task].Splits.Idle)
		f := j.about(kind, task, j.Tasks[task].Steps[0])
		f.Other = i
		switch {
		case kind == 0 || j.Tasks[task].Ended || j.isExplained(f.Step):
		case kind != SilentSplit && j.Verdict != noVerdict: // a flow that is behind reads its input slowly
		case severity == Grave:
			j.addOnce(VerdictWaiting, Grave, f)
		default:
			j.addOnce(noVerdict, severity, f)
		}
	}
}

// judge tells why the watermark of a step stands still, and whether that withholds results. The step waits for the
// watermark due, and the source of the lowest split has the option idle.
func (f *front) judge(w Waiter, due operator.Timestamp, idle time.Duration) (Kind, Severity) {
	lowest, highest := f.lowest.Watermark, f.highest.Watermark
	switch {
	case f.low >= 0 && f.lowest.Silence < MinStand:
		// Other splits have reached the watermark that is due, or it would have come at the speed of the clock.
		switch gap := between(lowest, due); {
		case !f.isRead || f.lowest.Silence >= MinStand/2:
		case due <= highest || gap < w.Stood/2:
			return FrozenTime, Grave
		case gap < w.Stood: // event times may be as coarse as the windows
			return FrozenTime, Warning
		}
		return 0, 0
	case f.low < 0 || !f.isRead && between(lowest, highest) < minGap:
		if f.isRead {
			return 0, 0
		}
		return QuietInput, Note
	case due > highest || idle > 0 && idle <= Span: // nothing would fire yet, or the flow has asked for this wait
		return SilentSplit, Note
	}
	return SilentSplit, Grave
}

// isExplained reports whether a source is silent because it waits for a service, or hangs.
func (j *judge) isExplained(source string) bool {
	return slices.ContainsFunc(j.Findings, func(f Finding) bool { return f.Step == source && f.Severity == Grave })
}

// splitOf names a split of the finding's source at the beginning of a sentence.
func (v view) splitOf(s Split) string {
	if s.Name == "" {
		return fmt.Sprintf("A split of %q", v.Step)
	}
	return fmt.Sprintf("The split %q of %q", s.Name, v.Step)
}

// standing describes the watermark of the finding's waiter, and the waiting state.
func (v view) standing() string {
	w := v.Past.Waiters[v.Other]
	f := v.frontOf(w)
	text := "There is no watermark yet."
	if at := min(f.lowest.Watermark, f.highest.Watermark); at > operator.MinTimestamp {
		text = fmt.Sprintf("The watermark has stood at %s for %s.", timeOf(at), lasting(w.Stood))
	}
	for _, s := range v.StateBySteps() {
		if s.Step == w.Step {
			return fmt.Sprintf("%s %q waits for it with %s of state.", text, w.Step,
				counted(s.entries(), "entry", "entries"))
		}
	}
	return fmt.Sprintf("%s %q waits for it.", text, w.Step)
}

func silentSplitText(v view) (evidence, remedy string) {
	f := v.frontOf(v.Past.Waiters[v.Other])
	evidence = fmt.Sprintf("%s has had no record for %s. %s", v.splitOf(f.lowest), lasting(f.lowest.Silence),
		v.standing())
	if low := f.lowest.Watermark; low > operator.MinTimestamp && low < f.highest.Watermark {
		evidence += fmt.Sprintf(" Other input is %s ahead.", lasting(between(low, f.highest.Watermark)))
	}
	if f.silent > 1 {
		evidence += fmt.Sprintf(" %d splits are silent.", f.silent)
	}
	if idle := v.task.Splits.Idle; idle > 0 {
		return evidence, fmt.Sprintf("a shorter "+say("dataflow.Idle")+
			" for %q; after its %s the watermark goes on by itself",
			v.Step, lasting(idle))
	}
	option := say("dataflow.Idle or dataflow.Advance")
	if v.task.Splits.Remedy != "" {
		option = say("dataflow.Idle")
	}
	return evidence, fmt.Sprintf("if the split may be silent, the option %s for %q; otherwise a look at what writes "+
		"to it", option, v.Step)
}

func quietInputText(v view) (evidence, remedy string) {
	remedy = cmp.Or(v.task.Splits.Remedy, fmt.Sprintf("the option %s for %q", say("dataflow.Advance"), v.Step))
	return "No records come. " + v.standing(), "nothing if results may wait for the next records; otherwise " + remedy
}

func frozenTimeText(v view) (evidence, remedy string) {
	return fmt.Sprintf("%s brings records, but hardly any later event time. %s",
			v.splitOf(v.frontOf(v.Past.Waiters[v.Other]).lowest), v.standing()),
		fmt.Sprintf("a look at "+
			say("the field and the unit that dataflow.EventTime or dataflow.Retime reads for %q, and at steps that "+
				"drop its records before a Retime"), v.Step)
}

func aheadTitle(v view) string {
	return fmt.Sprintf("the event time of %q is %s ahead of the clock", v.Step,
		lasting(v.ahead(v.task.Splits.Highest.Watermark)))
}

func aheadText(v view) (evidence, remedy string) {
	w, split := v.Past.Waiters[v.Other], v.task.Splits.Highest
	evidence = fmt.Sprintf("%s has had a record from the future. Its watermark is %s.", v.splitOf(split),
		timeOf(split.Watermark))
	if i := slices.IndexFunc(v.Past.Drops, func(d Drop) bool { return d.Step == w.Step && d.Name == "late" }); i >= 0 {
		evidence += fmt.Sprintf(" %q has had %s.", w.Step,
			counted(v.Past.Drops[i].Count, "late record", "late records"))
	} else if v.task.Lately.PausedByDrift > notable {
		evidence += " It is not read until the others have come as far."
	}
	return evidence, fmt.Sprintf("the option "+say("dataflow.MaxAhead for %q, with an OnError")+
		"; then one start that lowers the watermarks to the event time that the input has really reached "+
		"(-lower-watermarks)", v.Step)
}
