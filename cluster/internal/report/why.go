package report

import (
	"cmp"
	_ "embed" // why.txt
	"encoding/json"
	"slices"
	"strings"
	"text/template"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/redact"
)

// whyText is the template of the explanation. It starts with failures that have not passed, because an answer about
// processing time alone would hide them.
//
//go:embed why.txt
var whyText string

// maxHotspots is the number of hotspots in the text. The JSON has all.
const maxHotspots = 3

var whyFuncs = template.FuncMap{
	"line":    func(text string) string { return strings.SplitN(text, "\n", 2)[0] },
	"hottest": hottest,
	"commits": DescribeCommits,
	"has":     strings.Contains,
	"seconds": formatLatency,
	"exact":   func(d time.Duration) time.Duration { return d.Round(time.Millisecond) },
}

var whyTemplate = template.Must(template.New("").Funcs(whyFuncs).Parse(whyText))

// A Verdict says how a job is doing, in a word such as "behind" and in a sentence.
type Verdict struct {
	Word, Sentence string
	Record         stats.Record // by which the job was judged
	Without        []string     // the nodes that cannot run the job, each with the reason
}

// An explanation has all that the template shows.
type explanation struct {
	*stats.Job
	Sentence string
	Findings []finding // those that [stats.Job.Why] lacks
}

// A finding is a [stats.Finding] in words.
type finding struct {
	Cause  stats.Cause
	Step   string
	IsNote bool
	stats.Words
}

// otherFindings returns the findings that are about neither a bottleneck nor a slow checkpoint.
func otherFindings(s stats.Job, r stats.Record) (all []finding) {
	for _, f := range s.Judge(r).Findings {
		if !f.IsLimit() {
			all = append(all, finding{f.Kind.Cause(), f.Step, f.Severity == stats.Note, s.Words(f)})
		}
	}
	return all
}

// Explain names the bottleneck of a job and recent failures, as text for people and as a JSON object for programs. A
// verdict, if there is one, comes first.
func Explain(s stats.Job, verdict ...Verdict) (text, jsonText string) {
	why := s.Why()
	fields := map[string]any{
		"flow": s.Flow, "window": why.Measured.Seconds(), "chains": why.Paths, "checkpoint": why.Checkpoint,
		"attempt": s.Attempt, "failure": s.Failure, "checkpointFailure": s.Checkpoints.Failure,
		"hotspots": s.Hotspots(), "state": s.StateBySteps(), "firings": firings(s),
	}
	if latencies := s.RecentLatencies(); latencies != nil {
		fields["latency"] = latencies
	}
	if commits := CommitsJSON(s); commits != nil {
		fields["commits"] = commits
	}
	if t := s.Tuning; t != nil {
		fields["tuning"] = map[string]any{"mode": t.Mode, "doing": t.Doing, "advice": t.Advice, "steps": t.Steps}
	}
	var t strings.Builder
	var last Verdict
	for _, v := range verdict {
		fields["verdict"], fields["sentence"], last = v.Word, v.Sentence, v
		t.WriteString(v.Sentence + "\n")
	}
	if last.Without != nil {
		fields["without"] = last.Without
		t.WriteString("without " + strings.Join(last.Without, "\nwithout ") + "\n")
	}
	e := explanation{&s, last.Sentence, otherFindings(s, last.Record)}
	fields["findings"] = e.Findings
	b, _ := json.Marshal(fields)                  // numbers and strings cannot fail
	_ = whyTemplate.ExecuteTemplate(&t, "why", e) // a Builder returns no errors
	return redact.Text(t.String()) + explainTuning(s.Tuning), redact.Text(string(b)) + "\n"
}

// hottest returns the largest hotspots of the vertices that limit a job.
func hottest(s stats.Job) []stats.Hotspot {
	paths := s.Why().Paths
	all := slices.DeleteFunc(s.Hotspots(), func(h stats.Hotspot) bool {
		return !slices.ContainsFunc(paths, func(p stats.WaitPath) bool {
			return p[len(p)-1].Vertex == h.Vertex && !p[len(p)-1].KeepsUp
		})
	})
	slices.SortStableFunc(all, func(a, b stats.Hotspot) int { return cmp.Compare(b.Share, a.Share) })
	return all[:min(len(all), maxHotspots)]
}

// A firing is a step whose windows or timers make the latency goal impossible.
type firing struct {
	Step    string
	Seconds float64
	stats.Words
}

func firings(s stats.Job) (all []firing) {
	for _, f := range s.Judge(stats.Record{}).Findings {
		if f.Kind == stats.LongFiring {
			all = append(all, firing{f.Step, s.Tasks[f.Task].Governed.Reason.Firing.Seconds(), s.Words(f)})
		}
	}
	return all
}

// Workload returns the estimates of all tasks with keys, and the moves so far, for encoding as JSON.
func Workload(s stats.Job) map[string]any {
	tasks := []map[string]any{}
	for _, t := range s.Tasks {
		if t.Workload == nil {
			continue
		}
		keys, partitions := []map[string]any{}, []map[string]any{}
		for _, k := range t.Workload.HotKeys {
			keys = append(keys, map[string]any{"key": k.Key, "group": k.Group, "share": k.Share})
		}
		for _, p := range t.Workload.Partitions {
			partitions = append(partitions, map[string]any{
				"column": p.Column, "row": p.Row, "columns": p.Columns, "rows": p.Rows,
				"load": p.Load, "points": p.Points, "queries": p.Queries,
			})
		}
		tasks = append(tasks, map[string]any{
			"vertex": t.Vertex, "subtask": t.Subtask, "host": t.Host, "load": t.Workload.Load,
			"predicted": t.Workload.Predicted, "rate": t.Workload.Rate, "hotKeys": keys, "partitions": partitions,
		})
	}

	b := s.Balance
	return map[string]any{
		"tasks": tasks, "continuous": b.Continuous, "moves": b.Moves, "groups": b.Groups,
		"last": b.Last, "bytes": b.Bytes,
	}
}
