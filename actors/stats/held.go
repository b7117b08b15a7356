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
	// By names what holds the watermark, such as "a processing timer". It and Remedy are "" if the step does not say.
	By, Remedy string
}

// holderAmong returns the hold of some steps that keeps the watermark furthest from a due one that they have received,
// and its task or -1.
func (s *Job) holderAmong(steps []string, due operator.Timestamp) (lowest Held, task int) {
	task = -1
	for i := range s.Tasks {
		for _, h := range s.Tasks[i].Held {
			if h.Out < due && due <= h.In && slices.Contains(steps, h.Step) && (task < 0 || h.Out < lowest.Out) {
				lowest, task = h, i
			}
		}
	}
	return lowest, task
}

// observeHolder returns the step that withholds the watermark for which w waits, and for how long it has done so.
func (w *trackedWaiter) observeHolder(now time.Time, s *Job) (holder string, held time.Duration) {
	due := s.dueOf(w.Step)
	h, task := s.holderAmong(w.upstream, due)
	if task < 0 || due == operator.MaxTimestamp {
		w.held = pace{}
		return "", 0
	}
	return h.Step, w.held.add(now, h.Out, due)
}

// shortHold is the time for which a step may withhold results without a warning, if it acts by then.
const shortHold = time.Minute

// findHolders finds the steps that keep the watermark of the sources from a step that waits for it.
func (j *judge) findHolders() {
	for i, w := range j.Past.Waiters {
		h, task := j.holderAmong([]string{w.Holder}, j.dueOf(w.Step))
		if task < 0 || w.Held < MinStand || j.Filling || len(j.Holds) > 0 || j.isExplained(h.Step) {
			continue
		}
		f := j.about(HeldWatermark, task, h.Step)
		f.Other = i
		if j.ahead(h.Alarm) <= shortHold-w.Held+maxLook {
			j.addOnce(noVerdict, Note, f)
		} else {
			j.addOnce(VerdictWaiting, Grave, f)
		}
	}
}

func heldText(v view) (evidence, remedy string) {
	w := v.Past.Waiters[v.Other]
	h, _ := v.holderAmong([]string{w.Holder}, v.dueOf(w.Step))
	return fmt.Sprintf("%q has the watermark %s, but holds it back for %s. Results of %q have been due for %s.",
			v.Step, timeOf(h.In), cmp.Or(h.By, "records that it has not emitted"), w.Step, lasting(w.Held)),
		cmp.Or(h.Remedy, "a step that emits its records sooner") +
			fmt.Sprintf("; or let %q read the stream before %q", w.Step, v.Step)
}
