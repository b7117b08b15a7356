package stats

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A LeftOut is a counter that its step has declared as one of input that contributes to no result.
type LeftOut struct{ Step, Name, Remedy string }

// Declare adds counters to [Job.LeftOut]. It does not change the list that copies of the stats have.
func (s *Job) Declare(all []LeftOut) {
	for _, l := range all {
		if s.declared(CounterKey{l.Step, l.Name}) == nil {
			s.LeftOut = append(slices.Clip(s.LeftOut), l)
		}
	}
}

// declared returns the declaration of a counter, or nil.
func (s *Job) declared(k CounterKey) *LeftOut {
	if i := slices.IndexFunc(s.LeftOut, func(l LeftOut) bool { return l.Step == k.Step && l.Name == k.Name }); i >= 0 {
		return &s.LeftOut[i]
	}
	return nil
}

// PolicyCounters count the records that the flow's policies for late and bad records leave out, in any step. The
// engine keeps the latest of these.
var PolicyCounters = []string{"late", "dropped", "refused"}

// Unlisted is the counter of a source's [operator.Unlisted] errors. Such input may be left out, or read twice.
const Unlisted = "unlisted"

// IsLeftOut reports whether a counter is one of input that contributes to no result.
func (s *Job) IsLeftOut(k CounterKey) bool {
	return slices.Contains(PolicyCounters, k.Name) || s.declared(k) != nil
}

// countsRecords reports whether a counter of left-out input can be compared with the records that its step has
// received. Connectors' counters may count files, or records that were never read.
func (s *Job) countsRecords(k CounterKey) bool {
	if slices.Contains(PolicyCounters, k.Name) || k.Name == failedCalls {
		return true
	}
	sources, sinks := s.connectors()
	return !slices.Contains(sources, k.Step) && !slices.Contains(sinks, k.Step)
}

// isLeapt reports whether a watermark from the future explains a counter.
func (j *judge) isLeapt(step, name string) bool {
	return name == "late" && slices.Contains(j.leapt, step)
}

// findLosses finds the steps that leave out nearly all their input.
func (j *judge) findLosses() {
	for _, l := range j.Past.Losses {
		if !j.isLeapt(l.Step, l.Name) {
			j.addOnce(VerdictBehind, Grave,
				Finding{Kind: AllDropped, Task: -1, Step: l.Step, Name: l.Name, Count: l.Count, Total: l.Received})
		}
	}
}

// findDrops finds the largest count of records that were lately left out, unless another finding has it.
func (j *judge) findDrops() {
	f := Finding{Kind: Dropped, Task: -1}
	for _, d := range j.recentDrops() {
		isSame := func(k Finding) bool { return k.Kind == AllDropped && k.Step == d.Step && k.Name == d.Name }
		if j.isLeapt(d.Step, d.Name) || slices.ContainsFunc(j.Findings, isSame) {
			continue
		}
		f.Total += d.Count
		if d.Count > f.Count {
			f.Step, f.Name, f.Count, f.Lasted = d.Step, d.Name, d.Count, d.Ago
		}
	}
	if f.Total > 0 {
		j.add(noVerdict, Warning, f)
	}
}

// recentDrops returns the drops of the last [Span], or all of them if the past is unknown.
func (s *Job) recentDrops() (all []Drop) {
	if !s.Past.Time.IsZero() {
		return s.Past.Drops
	}
	for _, k := range slices.SortedFunc(maps.Keys(s.Counters), CounterKey.compare) {
		if n := s.Counters[k]; n > 0 && s.IsLeftOut(k) {
			all = append(all, Drop{Step: k.Step, Name: k.Name, Count: n})
		}
	}
	return all
}

func (k CounterKey) compare(other CounterKey) int {
	return cmp.Or(cmp.Compare(k.Step, other.Step), cmp.Compare(k.Name, other.Name))
}

func droppedTitle(v view) string {
	switch v.Name {
	case "late":
		return fmt.Sprintf("records have come too late for %q", v.Step)
	case Unlisted:
		return fmt.Sprintf("%q has input that needs attention", v.Step)
	}
	return fmt.Sprintf("%q has left records out", v.Step)
}

func droppedText(v view) (evidence, remedy string) {
	evidence = fmt.Sprintf("%q has counted %s as %q", v.Step, humanize.Comma(v.Count), v.Name)
	if !v.Past.Time.IsZero() {
		evidence += fmt.Sprintf(" within %s. The last was %s", lasting(Span), v.ago(v.Lasted))
	}
	if others := v.Finding.Total - v.Count; others > 0 {
		evidence += ". Other counts add up to " + Number(float64(others))
	}
	return evidence + ".", v.dropRemedy()
}

func allDroppedTitle(v view) string {
	switch v.Name {
	case "late":
		return fmt.Sprintf("all records come too late for %q", v.Step)
	case failedCalls:
		return fmt.Sprintf("all calls of %q fail", v.Step)
	}
	return fmt.Sprintf("%q leaves all its input out", v.Step)
}

func allDroppedText(v view) (evidence, remedy string) {
	evidence = fmt.Sprintf("%q has counted %s of its latest %s records as %q.", v.Step,
		humanize.Comma(min(v.Count, v.Finding.Total)), humanize.Comma(v.Finding.Total), v.Name)
	for _, t := range v.Tasks {
		if v.Name == "late" && slices.Contains(t.Steps, v.Step) && t.Watermark > operator.MinTimestamp {
			return fmt.Sprintf("%s Its watermark is %s.", evidence, timeOf(t.Watermark)),
				"if a record with a wrong time has moved the watermark there, one start that lowers it " +
					"(-lower-watermarks); otherwise " + v.dropRemedy()
		}
	}
	return evidence, v.dropRemedy()
}

// dropRemedy returns the step's remedy for a counter, or says where its records can be seen.
func (v view) dropRemedy() string {
	const kept = "the console shows the latest under Records, and so does the command tap -dropped"
	if l := v.declared(CounterKey{v.Step, v.Name}); l != nil {
		return l.Remedy
	}
	if v.Name == "late" {
		return say("a larger disorder in dataflow.EventTime") + "; " + kept
	}
	return "a look at the reasons: " + kept
}

// minRestarts is the number of restarts within [Span] from which on they recur.
const minRestarts = 3

func (j *judge) findRestarts() {
	if j.Past.Restarts >= minRestarts {
		j.add(noVerdict, Warning, j.failure(RecurringRestarts))
	}
}

func restartsTitle(v view) string {
	return fmt.Sprintf("it has restarted %d times within %s", v.Past.Restarts, lasting(Span))
}

func restartsText(v view) (evidence, remedy string) {
	return fmt.Sprintf("The last restart was %s. %s", v.ago(v.Past.Restarted), v.failed()),
		"remove the cause of the errors, which the command history lists; each restart repeats the work since the " +
			"last commit"
}

// ago describes a time in the past.
func (v view) ago(d time.Duration) string {
	return fmt.Sprintf("%s ago, at %s UTC", lasting(d), v.Past.Time.Add(-d).UTC().Format(time.TimeOnly))
}
