package overview

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// Plain returns a text as one line without control characters, which a terminal would obey.
func Plain(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, strings.TrimSpace(text))
}

// A table writes rows with aligned columns.
type table struct{ *tabwriter.Writer }

func newTable(b *strings.Builder) table { return table{tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)} }

func (t table) row(cells ...string) {
	for i := range cells {
		cells[i] = Plain(cells[i])
	}
	fmt.Fprintln(t, strings.TrimRight(strings.Join(cells, "\t"), "\t"))
}

func (t table) end() { _ = t.Flush() } // a Builder returns no errors

// Text returns an overview for a terminal: the sentence, the first cause with its remedy, the titles of other findings,
// the main figures, and a row for each vertex. If the plan, which may be nil, shows that the job only serves tables,
// these take the place of the written records.
func Text(o *nodev1.Overview, p *nodev1.Plan) string {
	var b strings.Builder
	fmt.Fprintln(&b, Plain(o.Sentence))
	var path []string
	for i, f := range o.Findings {
		if i > 0 || f.Severity == note {
			fmt.Fprintf(&b, "  also: %s\n", Plain(f.Title))
			continue
		}
		path = f.Path
		if f.Evidence != "" {
			fmt.Fprintf(&b, "  %s\n", Plain(f.Evidence))
		}
		if f.Remedy != "" {
			fmt.Fprintf(&b, "  → what would help: %s\n", Plain(f.Remedy))
		}
	}
	b.WriteString("\n")
	writeTiles(&b, o, onlyServed(p))
	if len(o.Vertices) > 0 {
		b.WriteString("\n")
		writeVertices(&b, o.Vertices, path)
	}
	return b.String()
}

// onlyServed returns the served tables of a plan without sinks.
func onlyServed(p *nodev1.Plan) (tables []string) {
	for _, s := range p.GetSteps() {
		if s.Sink {
			return nil
		}
		if s.Served {
			tables = append(tables, s.Name)
		}
	}
	return tables
}

func writeTiles(b *strings.Builder, o *nodev1.Overview, served []string) {
	t, rows := o.Tiles, newTable(b)
	defer rows.end()
	records, rates := report.Number(t.RecordsRead)+" read", perSecond(t.ReadPerSecond)+" read"
	if served == nil {
		records += ", " + report.Number(t.RecordsWritten) + " written"
		rates += ", " + perSecond(t.WrittenPerSecond) + " written"
		if t.CommittedPerSecond != nil {
			rates += ", " + perSecond(*t.CommittedPerSecond) + " committed"
		}
	}
	if o.MeasuredSeconds > 0 {
		rows.row("a second", rates)
	}
	if o.PlanVersion != "" || t.Dropped > 0 { // the record of a job that is over does not count them
		records += ", " + report.Number(t.Dropped) + " dropped"
	}
	rows.row("in all", records+", "+report.Count(o.Restarts, "restart"))
	if served != nil {
		rows.row("serves", strings.Join(served, ", "))
	}
	if lag := lagOf(t); lag != "" {
		rows.row("lag", lag)
	}
	if l := t.Latency; l.GetVertex() != "" {
		rows.row("latency", fmt.Sprintf("p50 %s, p99 %s from arrival to %s", duration(l.P50Seconds),
			duration(l.P99Seconds), l.Vertex))
	}
	if o.Commits != "" {
		rows.row("commits", o.Commits)
	}
	if t.CheckpointAgeSeconds != nil {
		rows.row("checkpoint", fmt.Sprintf("%d, %s ago, took %s", t.Checkpoint, duration(*t.CheckpointAgeSeconds),
			duration(t.CheckpointDurationSeconds)))
	}
	if t.MemoryBytes > 0 {
		rows.row("memory", fmt.Sprintf("%s of %s, state %s", report.Bytes(t.MemoryBytes),
			report.Bytes(t.MemoryBoundBytes), report.StateSize(t.StateBytes, t.SpilledBytes)))
	}
	if r := t.Room; r != nil {
		rows.row("state limit",
			fmt.Sprintf("%s of %s (%s)", report.Bytes(r.Used), report.Bytes(r.Used+r.Free), r.Limit))
	}
}

func writeVertices(b *strings.Builder, vertices []*nodev1.VertexFigures, path []string) {
	rows := newTable(b)
	defer rows.end()
	rows.row("STEPS", "TASKS", "IN/S", "OUT/S", "BUSY", "BLOCKED", "STATE")
	for _, v := range vertices {
		remark := ""
		switch at := slices.Index(path, v.Name); {
		case at >= 0 && at == len(path)-1:
			remark = "← the cause"
		case v.Ended:
			remark = "ended"
		}
		rows.row(v.Name, fmt.Sprint(v.Parallelism), perSecond(v.InPerSecond), perSecond(v.OutPerSecond),
			stats.Percent(v.Busy), stats.Percent(v.Blocked),
			strings.TrimSpace(report.StateSize(v.StateBytes, v.SpilledBytes)+"  "+remark))
	}
}

// ClusterText returns a row for each job, for a terminal.
func ClusterText(c *nodev1.GetClusterResponse) string {
	var b strings.Builder
	if c.Trouble != "" {
		fmt.Fprintf(&b, "not ready: %s\n\n", Plain(c.Trouble))
	}
	rows := newTable(&b)
	rows.row("JOB", "VERDICT", "READ/S", "LAG", "CHECKPOINT", "DROPPED", "CAUSE")
	for _, j := range c.Jobs {
		o, t := j.Overview, j.Overview.GetTiles()
		age, cause := "", ""
		if t.CheckpointAgeSeconds != nil {
			age = duration(*t.CheckpointAgeSeconds) + " ago"
		}
		if len(o.Findings) > 0 {
			cause = o.Findings[0].Title
		}
		rows.row(j.Job.Name, Word(o.Verdict), perSecond(t.ReadPerSecond), cmp.Or(lagOf(t), none), cmp.Or(age, none),
			report.Number(t.Dropped), cmp.Or(cause, none))
	}
	rows.end()
	return b.String()
}

// none fills a cell without a value.
const none = "–"

func lagOf(t *nodev1.Tiles) string {
	var parts []string
	if t.LagRecords != nil {
		parts = append(parts, report.ShortCount(int64(math.Round(*t.LagRecords)), "record"))
	}
	if t.SourceLagSeconds != nil {
		parts = append(parts, duration(*t.SourceLagSeconds)+" behind its source")
	}
	if t.AheadSeconds > 0 {
		parts = append(parts, duration(t.AheadSeconds)+" ahead in event time")
	} else if t.LagSeconds != nil {
		parts = append(parts, duration(*t.LagSeconds)+" in event time")
	}
	return strings.Join(parts, ", ")
}

func perSecond(rate float64) string {
	if rate < 10 {
		return report.Number(math.Round(10*rate) / 10)
	}
	return report.Number(math.Round(rate))
}

func duration(seconds float64) string {
	const longest = 9e9 // a Duration has no more
	return report.Duration(time.Duration(min(seconds, longest) * float64(time.Second)))
}
