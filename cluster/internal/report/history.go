package report

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// WriteHistory writes the figures of a history as small charts, and then its verdicts, gaps and events in the order of
// time.
func WriteHistory(w io.Writer, h *nodev1.ReadHistoryResponse, events []*nodev1.JobEvent, zone *time.Location) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	step := time.Duration(h.StepNanos)
	first := slices.IndexFunc(h.Samples, func(n uint32) bool { return n > 0 })
	switch {
	case h.First == nil:
		fmt.Fprintln(t, "there are no samples yet")
	case first < 0:
		fmt.Fprintf(t, "the period has no samples; the history lasts from %s to %s\n",
			h.First.AsTime().In(zone).Format(time.RFC3339), h.Last.AsTime().In(zone).Format(time.RFC3339))
	default:
		start := h.Start.AsTime().In(zone)
		fmt.Fprintf(t, "from %s to %s, in steps of %s\n\nFIGURE\tMIN\tMEAN\tMAX\tCHART\n",
			start.Add(time.Duration(first)*step).Format(time.DateTime),
			start.Add(time.Duration(len(h.Samples))*step).Format(time.DateTime+" MST"), ExactDuration(step))
		for _, s := range h.Series {
			fmt.Fprintln(t, figureRow(s, h.Samples, first))
		}
	}

	if lines := timeline(h, events); len(lines) > 0 {
		fmt.Fprintln(t)
		for _, l := range lines {
			fmt.Fprintf(t, "%s\t%s\t%s\n", l.at.In(zone).Format(time.DateTime), l.what, oneCell(l.texts[0]))
			for _, text := range l.texts[1:] {
				if text != "" {
					fmt.Fprintf(t, "\t\t  %s\n", oneCell(text))
				}
			}
		}
	}
	return t.Flush()
}

// oneCell replaces line breaks, tabs and the control characters of terminals.
func oneCell(text string) string {
	return strings.Join(strings.FieldsFunc(text, unicode.IsControl), " ")
}

// figureRow describes a series from one of its points on. The chart begins at 0, and is blank in gaps.
func figureRow(s *nodev1.HistorySeries, samples []uint32, first int) string {
	low, high, top, sum, weight := math.Inf(1), math.Inf(-1), 0.0, 0.0, 0.0
	for i, mean := range s.Mean {
		if mean == mean {
			low, high, top = min(low, float64(s.Min[i])), max(high, float64(s.Max[i])), max(top, float64(mean))
			sum, weight = sum+float64(mean)*float64(samples[i]), weight+float64(samples[i])
		}
	}
	var chart []rune
	bars := []rune("▁▂▃▄▅▆▇█")
	for _, mean := range s.Mean[first:] {
		switch {
		case mean != mean:
			chart = append(chart, ' ')
		case mean <= 0:
			chart = append(chart, bars[0])
		default:
			chart = append(chart, bars[int(math.Round(float64(mean)/top*float64(len(bars)-1)))])
		}
	}
	name := s.Key.GetName()
	return fmt.Sprintf("%s\t%s\t%s\t%s\t%s", oneCell(strings.TrimPrefix(s.Key.GetStep()+"/"+name, "/")),
		figure(name, low), figure(name, sum/weight), figure(name, high), string(chart))
}

// figure formats a value with the unit of its series.
func figure(name string, v float64) string {
	number := Number(v)
	if math.Abs(v) < 100 {
		number = strconv.FormatFloat(math.Round(v*100)/100, 'f', -1, 64)
	}
	switch name {
	case "memory", "memory_bound", "state", "state_disk":
		return Bytes(int64(v))
	case "busy", "blocked", "mean_busy":
		return fmt.Sprintf("%.0f%%", 100*v)
	case "lag", "checkpoint_age", "checkpoint_duration":
		return Duration(time.Duration(v * float64(time.Second)))
	case "read", "written", "dropped", "in", "out":
		return number + "/s"
	}
	if strings.HasPrefix(name, "counter:") {
		return number + "/s"
	}
	return number
}

// An entry is a verdict, a gap or an event.
type entry struct {
	at    time.Time
	what  string
	texts []string // at least one
}

func timeline(h *nodev1.ReadHistoryResponse, events []*nodev1.JobEvent) (all []entry) {
	for _, e := range slices.Backward(events) {
		what := strings.ReplaceAll(strings.ToLower(strings.TrimPrefix(e.Kind.String(), "KIND_")), "_", " ")
		text := e.Summary
		if e.Caller != "" {
			text += ", by " + e.Caller
		}
		if e.Kind == nodev1.JobEvent_KIND_LOST && e.Node != "" {
			text = fmt.Sprintf("node %s: %s", e.Node, text)
		}
		all = append(all, entry{e.Time.AsTime(), what, []string{text, e.Detail}})
	}
	for _, g := range h.Gaps {
		lasted := Duration(g.To.AsTime().Sub(g.From.AsTime()))
		all = append(all, entry{g.From.AsTime(), "gap", []string{"no samples for " + lasted}})
	}
	for _, v := range h.Verdicts {
		texts := []string{fmt.Sprintf("for %s: %s", Duration(v.To.AsTime().Sub(v.From.AsTime())), v.Sentence), v.Why}
		if v.Help != "" {
			texts = append(texts, "→ what would help: "+v.Help)
		}
		if v.Verdict != "starting" { // the events say that
			all = append(all, entry{v.From.AsTime(), v.Verdict, texts})
		}
	}
	slices.SortStableFunc(all, func(a, b entry) int { return a.at.Compare(b.at) })
	return all
}

// WriteCheckpointRuns writes a table of checkpoints that are listed latest first, with the latest last.
func WriteCheckpointRuns(w io.Writer, runs []*nodev1.CheckpointRun, zone *time.Location) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "ID\tSTARTED\tOUTCOME\tALIGN\tPERSIST\tCOMMIT\tWRITTEN\tSLOWEST")
	for _, r := range slices.Backward(runs) {
		outcome := strings.ToLower(strings.TrimPrefix(r.Outcome.String(), "OUTCOME_"))
		if r.Savepoint {
			outcome += " savepoint"
		}
		p, part := r.Slowest, "the manifest"
		if p.GetVertex() != "" {
			part = fmt.Sprintf("%s[%d]", cmp.Or(p.Step, p.Vertex), p.Subtask)
		}
		part += ", " + p.GetPhase()
		if r.Failure != "" {
			part += ": " + r.Failure
		}
		fmt.Fprintf(t, "%d\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", r.Id, r.Started.AsTime().In(zone).Format(time.DateTime),
			outcome, Duration(time.Duration(r.AlignNanos)), Duration(time.Duration(r.PersistNanos)),
			Duration(time.Duration(r.CommitNanos)), Bytes(r.Bytes), oneCell(part))
	}
	return t.Flush()
}
