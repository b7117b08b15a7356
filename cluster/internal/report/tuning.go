package report

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/flyball-stream/flyball/cluster/internal/redact"
	"github.com/flyball-stream/flyball/governor/tune"
)

// DescribeTuning describes the knobs, steps and trials of a tuner, as text for people and as a JSON object for
// programs. The status is nil if the tuner has never been on.
func DescribeTuning(s *tune.Status) (text, jsonText string) {
	if s == nil {
		s = &tune.Status{Mode: tune.Off}
	}
	b, _ := json.Marshal(s) // all numbers are finite

	var t strings.Builder
	t.WriteString(tuningSummary(s))
	table := tabwriter.NewWriter(&t, 0, 0, 2, ' ', 0)
	if len(s.Knobs) > 0 {
		fmt.Fprintln(table, "\nKNOB\tAT THE START\tACCEPTED\tNOW\tNOT TUNED")
	}
	for _, k := range tunedKnobs(s) {
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", k.Name, k.Start, k.Accepted, k.Now, k.Fixed)
	}
	_ = table.Flush() // a Builder returns no errors
	if s.MaxParallelism > 0 {
		fmt.Fprintf(&t, "the tuner may choose a parallelism of up to %d\n", s.MaxParallelism)
	}
	if len(s.Steps) > 0 {
		t.WriteString("\n" + stepLines(s.Steps, len(s.Steps)))
	}
	if len(s.Rejections) > 0 {
		fmt.Fprintf(&t, "\n%s\nthe latest that were taken back:\n", outcomesText(s.Counts))
	}
	for _, r := range s.Rejections {
		fmt.Fprintf(&t, "%s %v\n", clockTime(r.At), r)
	}
	return redact.Text(t.String()), redact.Text(string(b)) + "\n"
}

// tunedKnobs returns the knobs that are not retired.
func tunedKnobs(s *tune.Status) []tune.KnobStatus {
	return slices.DeleteFunc(slices.Clone(s.Knobs), tune.KnobStatus.IsRetired)
}

// outcomesText describes how the trials have ended.
func outcomesText(c tune.Counts) string {
	return fmt.Sprintf("trials: %d accepted, %d rejected, %d aborted by a guard, %d discarded, %d refused",
		c.Accepted, c.Rejected, c.Aborted, c.Discarded, c.Refused)
}

// tuningSummary returns lines about the mode of a tuner, its present work and its advice.
func tuningSummary(s *tune.Status) string {
	switch {
	case s.Mode == tune.Off:
		return "tuning is off\n"
	case s.Mode == tune.On:
		return "tuning is on: " + s.Doing + "\n"
	case s.Advice == "":
		return "tuning only advises: " + s.Doing + "; no advice at present, and other settings need trials (-tune on)\n"
	}
	return "tuning only advises\n→ what would help: " + s.Advice + "\n"
}

// stepLines returns a line for each of the latest n steps.
func stepLines(steps []tune.Step, n int) string {
	var b strings.Builder
	if earlier := len(steps) - n; earlier > 0 {
		fmt.Fprintf(&b, "the command tune also lists %s\n", Count(earlier, "earlier step"))
		steps = steps[earlier:]
	}
	for _, s := range steps {
		fmt.Fprintf(&b, "%s %v\n", clockTime(s.At), s)
	}
	return b.String()
}

func clockTime(t time.Time) string { return t.UTC().Format("15:04:05Z") }

// explainTuning returns the part of an explanation that is about the tuner.
func explainTuning(s *tune.Status) string {
	const steps = 5
	if s == nil {
		return ""
	}
	return tuningSummary(s) + stepLines(s.Steps, steps)
}

// sendTuning sends the metrics of a tuner, with the prefix and the labels of its job. A tuner that has never been on
// has no status and no metrics.
func sendTuning(m metricSet, s *tune.Status) {
	if s == nil {
		return
	}
	with := func(label, value string) metricSet {
		labeled := m
		labeled.labels = maps.Clone(m.labels)
		labeled.labels[label] = value
		return labeled
	}
	for _, mode := range []tune.Mode{tune.Off, tune.Advise, tune.On} {
		send(with("mode", string(mode)), "tuner_mode", "1 for the mode that the tuner is in.", oneIf(mode == s.Mode))
	}
	send(m, "tuner_trial_in_progress", "1 while the settings of a trial are in force.", oneIf(s.InTrial))
	send(m, "tuner_max_parallelism", "Highest that the tuner may choose; 0 if it is not tuned.", s.MaxParallelism)

	for _, k := range tunedKnobs(s) {
		knob := with("knob", k.Name)
		send(knob, "tuner_knob", "Value in force; times are in seconds.", k.Value)
		send(knob, "tuner_knob_accepted", "Value outside of trials; times are in seconds.", k.AcceptedValue)
	}

	c := s.Counts
	for outcome, n := range map[tune.Outcome]int{
		tune.Accepted: c.Accepted, tune.Rejected: c.Rejected, tune.Aborted: c.Aborted, tune.Discarded: c.Discarded,
		tune.Refused: c.Refused,
	} {
		send(with("outcome", string(outcome)), "tuner_trials_total", "Trials by the way that they ended.", n)
	}
}
