package report

import (
	"encoding/json"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/status"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/golden"
)

// fakeJob has the stats of sampleStats.
type fakeJob struct{ stats stats.Job }

func newJob() *fakeJob { return &fakeJob{stats: sampleStats()} }

func (f *fakeJob) status(t *testing.T) *nodev1.Status {
	return status.New(&nodev1.Job{}, &f.stats, samplePlan(t), actors.Bound{Total: 1 << 20}, noon)
}

// samplePlan returns a plan with two vertices.
func samplePlan(t *testing.T) *plan.Plan {
	t.Helper()
	f := dataflow.Define("copy", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		lines := dataflowtest.FromSlice(g, "lines", []string{"hello"})
		dataflowtest.Collect(dataflow.Map(lines, "shout", strings.ToUpper), "<out>", dataflow.Parallelism(1))
	})
	g, err := f.Build(f.Params())
	if err != nil {
		t.Fatal(err)
	}
	p, err := plan.Compile(g, plan.Config{Parallelism: 2})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// show renders the status of a job as the server does for a path.
func show(t *testing.T, j *fakeJob, path string) (text string) {
	t.Helper()
	m, err := j.status(t), error(nil)
	switch path {
	case "/why":
		text, _ = Explain(status.Stats(m))
	case "/workload":
		var b []byte
		b, err = json.Marshal(Workload(status.Stats(m)))
		text = string(b)
	case "/metrics":
		registry, w := prometheus.NewRegistry(), httptest.NewRecorder()
		err = registry.Register(JobCollector(m))
		promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(w, httptest.NewRequest("GET", path, nil))
		text = w.Body.String()
	}
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// newSpillingJob returns a job with a state that is mostly on disk.
func newSpillingJob() *fakeJob {
	j := newJob()
	t := &j.stats.Tasks[0]
	t.Steps, t.Derived = []string{"count"}, []int64{3 << 10}
	t.States = []stats.State{{
		Step: "count", Name: "n", Entries: 900, Evicted: 800, Memory: 1 << 20, Index: 6 << 10, Disk: 8 << 20,
		DiskCounts: stats.DiskCounts{
			Misses: t.RecordsIn / 4, Reads: 5, Evictions: 1000, Written: 9 << 20, Waited: 2 * time.Second,
		},
	}}
	j.stats.Spill = stats.Spill{Used: 8 << 20, Size: 9 << 20}
	return j
}

func TestStateOnDiskIsShown(t *testing.T) {
	s := newSpillingJob().stats
	why, _ := Explain(s)
	text := why + Summary(s, "ended", time.Second)
	for _, want := range []string{
		`state: "n" of count: 1.0 MiB in memory, index 6.0 KiB, 8.0 MiB on disk, 0.25 misses a record, waited 2s`,
		"count derives 3.0 KiB", " and 8.0 MiB on disk",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("there is no %q in:\n%s", want, text)
		}
	}
}

func TestMetrics(t *testing.T) {
	golden.Compare(t, "metrics.txt", show(t, newSpillingJob(), "/metrics"))
}

func TestCommitsAreShown(t *testing.T) {
	j := newJob()
	if text, object := Explain(j.stats); strings.Contains(text+object, "commits") {
		t.Errorf("no output waits for commits, but why says:\n%s%s", text, object)
	}
	c := &j.stats.Commits
	*c = stats.Commits{Least: time.Millisecond, Gap: time.Second / 4, Limit: "lag", Completed: 7, LogBytes: 99}
	c.Latency.Add(time.Second, 30)
	c.Recent.Add(30*time.Millisecond, 10)
	text, object := Explain(j.stats)
	text += object + show(t, j, "/metrics")
	for _, want := range []string{
		`\ncommits: every 250ms, while the sources are behind; p50 29.*, p99 29.* from arrival to commit\n`,
		`"gap":0.25,"limit":"lag","p50":0.029`, `flyball_commits_total{.*} 7\n`, `flyball_commit_log_bytes{.*} 99\n`,
		`flyball_commit_gap_seconds{.*} 0.25\n`, `flyball_commit_latency_seconds_count{.*} 30\n`,
	} {
		if !regexp.MustCompile(want).MatchString(text) {
			t.Errorf("there is no %s in:\n%s", want, text)
		}
	}
}

func TestLatencyIsShown(t *testing.T) {
	j := newJob()
	task := &j.stats.Tasks[0]
	task.Lately.Latency.Add(3*time.Millisecond, 90)
	task.Lately.Latency.Add(1100*time.Millisecond, 10)
	task.Latency.Add(100*time.Hour, 1)
	task.Latency.Add(4*time.Millisecond, 2)
	task.Latency = task.Latency.Plus(task.Lately.Latency)

	_, whyJSON := Explain(j.stats)
	text, labels := show(t, j, "/why")+whyJSON+show(t, j, "/metrics"), `{flow="`+j.stats.Flow+`",step="`+task.Vertex+`"`
	for _, want := range []string{
		"\nlatency: p50 3ms, p99 1.12s from arrival to " + task.Vertex + "\n", `"Records":100,"P50":0.003`,
		"\nflyball_arrival_latency_seconds_bucket" + labels + `,le="0.002"} 0` + "\n", `,le="0.004"} 92` + "\n",
		`,le="134217.728"} 102` + "\n", "_sum" + labels + "} 360011.278\n", "_count" + labels + "} 103\n",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("there is no %q in:\n%s", want, text)
		}
	}
}

func TestLongFiringIsShown(t *testing.T) {
	s := newSpillingJob().stats
	s.Phase = stats.Running
	s.Tasks[0].Governed.Reason = governor.Reason{Conflict: governor.LatencyBelowFiring, Firing: 80 * time.Millisecond}
	text, jsonText := Explain(s)
	for _, want := range []string{
		" works for 80ms when its windows or timers fire, which is longer than the goal\n→ what would help: more",
		`"firings":[{"Step":"count","Seconds":0.08,`,
	} {
		if !strings.Contains(text+jsonText, want) {
			t.Errorf("there is no %q in:\n%s%s", want, text, jsonText)
		}
	}
}
