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

// LeftOutCounters names the counters of input that contributes to no result.
var LeftOutCounters = []string{
	"late", "dropped", "refused", "expired", "invalid", "outside", "tied", "timers dropped", "deleted_partitions",
	"unavailable", "unlisted", "omitted", "unreadable", "vanished", "lost", "versions outdated", "overdue",
}

var (
	// recordCounters count records that their step has received.
	recordCounters = []string{"late", "dropped", "refused", "invalid", "outside", failedCalls}
	// keptCounters count records of which steps keep the latest, and loggedCounters input that the log names.
	keptCounters   = []string{"late", "dropped", "refused", failedCalls}
	loggedCounters = []string{"expired", "deleted_partitions", "unlisted", "omitted", "unreadable", "lost", "overdue"}
)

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
		if n := s.Counters[k]; n > 0 && slices.Contains(LeftOutCounters, k.Name) {
			all = append(all, Drop{Step: k.Step, Name: k.Name, Count: n})
		}
	}
	return all
}

func (k CounterKey) compare(other CounterKey) int {
	return cmp.Or(cmp.Compare(k.Step, other.Step), cmp.Compare(k.Name, other.Name))
}

func droppedTitle(v view) string {
	if v.Name == "late" {
		return fmt.Sprintf("records have come too late for %q", v.Step)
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

// dropRemedy says where the input of a counter can be seen.
func (v view) dropRemedy() string {
	const kept = "the console shows the latest under Records, and so does the command tap -dropped"
	switch {
	case v.Name == "late":
		return say("a larger disorder in dataflow.EventTime") + "; " + kept
	case slices.Contains(keptCounters, v.Name):
		return "a look at the reasons: " + kept
	case slices.Contains(loggedCounters, v.Name):
		return "a look at the log, which names this input"
	}
	return "a look at the documentation of " + say("the step's verb or connector") + ", which explains this count"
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
			"latest checkpoint"
}

// ago describes a time in the past.
func (v view) ago(d time.Duration) string {
	return fmt.Sprintf("%s ago, at %s UTC", lasting(d), v.Past.Time.Add(-d).UTC().Format(time.TimeOnly))
}
