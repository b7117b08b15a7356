package stats

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Held describes a step that holds the watermark back.
type Held struct {
	Step    string
	In, Out operator.Timestamp // the watermarks that it has received and passed on
	Alarm   operator.Timestamp // the processing time at which it next acts; MaxTimestamp for none
	// By is the cause of the hold, such as "a processing timer". By and Remedy are "" if the step reports none.
	By, Remedy string
}

// holderAmong returns the hold of some steps that keeps the watermark furthest from one that they have received, and
// for which a waiter waits. It also returns its task, or -1. A waiter that has had no record waits for any watermark,
// because its records may be the ones that are held.
func (s *Job) holderAmong(steps []string, waiter string) (lowest Held, task int) {
	due, task := s.dueOf(waiter), -1
	isStarved := due == operator.MaxTimestamp && s.inputOf(waiter) == 0
	for i := range s.Tasks {
		for _, h := range s.Tasks[i].Held {
			withholds := isStarved || h.Out < due && due <= h.In
			if withholds && slices.Contains(steps, h.Step) && (task < 0 || h.Out < lowest.Out) {
				lowest, task = h, i
			}
		}
	}
	return lowest, task
}

// observeHolder returns the step that withholds the watermark for which w waits, and for how long it has done so.
func (w *trackedWaiter) observeHolder(now time.Time, s *Job) (holder string, held time.Duration) {
	h, task := s.holderAmong(w.upstream, w.Step)
	if task < 0 {
		w.held = pace{}
		return "", 0
	}
	return h.Step, w.held.add(now, h.Out, s.dueOf(w.Step))
}

// shortHold is the time for which a step may withhold results without a warning, if it acts by then.
const shortHold = time.Minute

// findHolders finds the steps that keep the watermark of the sources from a step that waits for it.
func (j *judge) findHolders() {
	for i, w := range j.Past.Waiters {
		h, task := j.holderAmong([]string{w.Holder}, w.Step)
		if task < 0 || w.Held < MinStand || j.Filling || len(j.Holds) > 0 || j.isExplained(h.Step) {
			continue
		}
		f := j.about(HeldWatermark, task, h.Step)
		f.Other = i
		switch {
		case j.Verdict == VerdictBehind: // a backlog may end before anyone needs results
			j.addOnce(noVerdict, Note, f)
		case j.ahead(h.Alarm) <= shortHold-w.Held+maxLook:
			j.addOnce(noVerdict, Note, f)
		case j.dueOf(w.Step) == operator.MaxTimestamp: // it is unknown whether results would be due
			j.addOnce(noVerdict, Warning, f)
		default:
			j.addOnce(VerdictWaiting, Grave, f)
		}
	}
}

func heldText(v view) (evidence, remedy string) {
	w := v.Past.Waiters[v.Other]
	h, _ := v.holderAmong([]string{w.Holder}, w.Step)
	return fmt.Sprintf("%q has the watermark %s, but holds it back for %s. %q has waited for it for %s.",
			v.Step, timeOf(h.In), cmp.Or(h.By, "records that it has not emitted"), w.Step, lasting(w.Held)),
		cmp.Or(h.Remedy, "a step that emits its records sooner") +
			fmt.Sprintf("; or let %q read the stream before %q", w.Step, v.Step)
}
