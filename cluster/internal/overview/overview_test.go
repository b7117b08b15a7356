package overview

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/internal/status"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor/workload"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

var now = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// A sample is a job that keeps up: a chain of vertices of one step each, from the source "s0" to a sink.
type sample struct {
	stats.Job
	record *nodev1.Job
	plan   *nodev1.Plan
}

func newSample(vertices, parallelism int) *sample {
	s := &sample{
		Job:    stats.Job{Flow: "j", Phase: stats.Running, Attempt: 1, Measured: 10 * time.Second},
		record: &nodev1.Job{Name: "j", State: nodev1.Job_STATE_RUNNING}, plan: &nodev1.Plan{},
	}
	s.Checkpoints.Interval = 10 * time.Second
	for v := range vertices {
		name, isLast := fmt.Sprint("s", v), v == vertices-1
		s.plan.Steps = append(s.plan.Steps, &nodev1.Plan_Step{Name: name, Source: v == 0, Sink: isLast})
		s.plan.Vertices = append(s.plan.Vertices,
			&nodev1.Plan_Vertex{Name: name, Parallelism: int64(parallelism), Steps: []int64{int64(v)}})
		if !isLast {
			s.plan.Edges = append(s.plan.Edges, &nodev1.Plan_Edge{From: int64(v), To: int64(v + 1)})
		}
		for i := range parallelism {
			working := float64(i*7%parallelism) / float64(3*parallelism)
			s.Tasks = append(s.Tasks, stats.Task{
				Vertex: name, Steps: []string{name}, Sinks: []bool{isLast}, Subtask: i, Source: v == 0, Sink: isLast,
				Watermark: operator.Timestamp(now.UnixNano()), Entries: 1e6, StateBytes: 1e9,
				Lately: stats.Lately{Working: working, Steps: []float64{working}, Records: 1001},
			})
		}
	}
	return s
}

func (s *sample) status() *nodev1.Status {
	s.record.Figures = status.AddFigures(&nodev1.Figures{}, &s.Job)
	m := status.New(s.record, &s.Job, &plan.Plan{Graph: &plan.Graph{}}, actors.Bound{}, now)
	m.Plan = s.plan
	return m
}

// slowSink makes the source of a sample with two tasks wait for the sink.
func (s *sample) slowSink() {
	s.Tasks[0].Outputs, s.Tasks[0].Lately.Blocked = [][]int{{1}}, 0.9
	s.Tasks[0].Lately.BlockedByOutput, s.Tasks[1].Lately.Working = [][]float64{{0.9}}, 0.95
}

// secret stands for keys, flags and errors. A terminal would obey its end.
const secret = "s3cret <b>\x1b[2J"

func (s *sample) bucketAway() {
	s.Checkpoints.Bucket = stats.Bucket{Address: "s3://" + secret, Failure: secret, Waiting: time.Minute}
}

func (s *sample) late() {
	s.Counters = map[stats.CounterKey]int64{{Step: "s1", Name: "late"}: 1735, {Step: "s1", Name: "files"}: 9999}
}

func (s *sample) silentSplit() {
	s.Past = stats.Past{Time: now, Waiters: []stats.Waiter{{Step: "s1", Sources: []string{"s0"}, Stood: time.Minute}}}
	s.Tasks[0].Splits = &stats.Splits{
		Lowest: stats.Split{Name: secret, Silence: time.Minute}, Highest: stats.Split{Name: secret, Watermark: 9},
	}
	s.Tasks[1].Due = []operator.Timestamp{5}
}

var situations = []struct {
	change   func(s *sample)
	sentence string
	causes   string // of the findings, in their order
}{
	{func(s *sample) {}, "Job j keeps up.", ""},
	{func(s *sample) { s.Failure, s.Attempt = secret, 2 }, "Job j keeps up.", ""},
	{func(s *sample) { s.Measured = 0 }, "Job j is starting.", ""},
	{(*sample).late, `Job j keeps up, but records have come too late for "s1".`, "dropped"},
	{(*sample).bucketAway, "Job j is waiting: the bucket is unavailable.", "outside"},
	{func(s *sample) { s.slowSink(); s.late(); s.Checkpoints.Failure = secret },
		`Job j is behind: the sink "s1" is slow.`, "sink, checkpoint failure, dropped"},
	{func(s *sample) { s.slowSink(); s.bucketAway() }, "Job j is waiting: the bucket is unavailable.", "outside, sink"},
	{func(s *sample) { s.Waits = []stats.Wait{{Step: "s1", For: secret, Lasted: time.Minute}} },
		`Job j is waiting: the destination of "s1" is unavailable.`, "outside"},
	{func(s *sample) { s.Measured, s.Waits = 0, []stats.Wait{{Step: "s0", For: secret, Lasted: time.Minute}} },
		`Job j is waiting: the input of "s0" is unavailable.`, "outside"},
	{func(s *sample) { s.Waits = []stats.Wait{{Step: "s0", For: secret, Lasted: time.Minute}} },
		`Job j is waiting: the input of "s0" is unavailable.`, "outside"},
	{func(s *sample) { s.late(); s.Waits = []stats.Wait{{Step: "s0", Lasted: time.Minute, Normal: true}} },
		`Job j keeps up, but records have come too late for "s1".`, "dropped, outside"},
	{func(s *sample) { s.Gauges = map[stats.CounterKey]float64{{Step: "s0", Name: "lag"}: 900} },
		"Job j keeps up.", ""},
	{func(s *sample) { s.Gauges = map[stats.CounterKey]float64{{Step: "s0", Name: "lag"}: math.NaN()} },
		"Job j keeps up.", ""},
	{func(s *sample) { s.Gauges = map[stats.CounterKey]float64{{Step: "s0", Name: "lag"}: 1e6} },
		`Job j is behind: the source "s0" gets its input slowly.`, "input"},
	{func(s *sample) { s.Tasks[0].Ended, s.Tasks[1].Lately.Working = true, 0.95 },
		`Job j is behind: the sink "s1" is slow.`, "sink"},
	{func(s *sample) { s.Phase, s.Failure = stats.Waiting, secret },
		"Job j is waiting: its nodes or their state are not ready.", "outside"},
	{func(s *sample) { s.Phase, s.Failure = stats.Restarting, secret+strings.Repeat("é", 1<<20) },
		"Job j is restarting: its latest attempt has failed.", "failure"},
	{func(s *sample) { s.Failure, s.Trouble = secret, "it had to restart: "+secret }, // from an earlier release
		"Job j keeps up, but it has no checkpoint since its restart.", "failure"},
	{func(s *sample) {
		s.Measured, s.Recovering, s.LastFailure = 0, true, &stats.Failure{Step: "s1", Cause: secret}
	},
		`Job j is restarting: the step "s1" had an error.`, "failure"},
	{func(s *sample) { s.Phase, s.Failure, s.IsAlone = stats.Waiting, secret, true },
		"Job j is waiting: it cannot start yet.", "outside"},
	{func(s *sample) { s.Troubles = []stats.Trouble{{Step: "s0", What: secret, Remedy: secret}} },
		`Job j keeps up, but the source "s0" needs attention.`, "trouble"},
	{func(s *sample) {
		s.Waits = []stats.Wait{{Step: "s1", For: secret, Remedy: secret, Lasted: time.Minute}}
	},
		`Job j is waiting: the sink "s1" is blocked.`, "outside"},
	{func(s *sample) { s.Job = stats.Job{Phase: stats.StandingBy, Failure: secret} },
		"Job j is standing by.", "standby"},
	{func(s *sample) { s.Job = stats.Job{Phase: stats.StandingBy, Trouble: secret} },
		"Job j is standing by, but it cannot take over.", "standby, standby"},
	{(*sample).silentSplit, `Job j is waiting: a silent split of "s0" holds the watermark back.`, "watermark"},
	{func(s *sample) { s.Phase = stats.Stopping }, "Job j is stopping.", ""},
	{func(s *sample) { s.record.State, s.record.Reason = nodev1.Job_STATE_FAILED, secret },
		"Job j has failed.", "failure"},
	{func(s *sample) { s.slowSink(); s.record.State = nodev1.Job_STATE_STOPPED }, "Job j is stopped.", ""},
	{func(s *sample) {
		s.record.State, s.record.Reason = nodev1.Job_STATE_FAILED, secret
		s.record.Failure = &nodev1.Failure{Step: "s1", Cause: secret, Values: []string{secret}}
	},
		`Job j has failed: the step "s1" had an error.`, "failure"},
	{func(s *sample) { s.record.State = nodev1.Job_STATE_ENDED }, "Job j has ended.", ""},
}

func TestVerdicts(t *testing.T) {
	for i, c := range situations {
		s := newSample(2, 1)
		c.change(s)
		m := s.status()
		ofViewer := strings.ReplaceAll(c.sentence, "the bucket", "the checkpoint store") // viewers do not get the URL
		for o, sentence := range map[*nodev1.Overview]string{Of(m): c.sentence, Of(Public(m)): ofViewer} {
			var causes []string
			for _, f := range o.Findings {
				causes = append(causes, f.Cause)
			}
			if got := strings.Join(causes, ", "); o.Sentence != sentence || got != c.causes {
				t.Errorf("%d: got %q with %q, want %q with %q", i, o.Sentence, got, sentence, c.causes)
			}
			if b, err := protojson.Marshal(o); err != nil || len(b) > 3000 {
				t.Errorf("%d: got %d bytes, %v", i, len(b), err)
			}
			text := Text(o, nil)
			if strings.ContainsFunc(text, func(r rune) bool { return r != '\n' && unicode.IsControl(r) }) {
				t.Errorf("%d: a terminal gets %q", i, text)
			}
		}
		if public := Public(m).String(); strings.Contains(public, "s3cret") {
			t.Errorf("%d: a viewer gets %.2000s", i, public)
		}
	}
}

// TestWhyOfBucketThatIsAway wants the bucket first, and no word that all is well.
func TestWhyOfBucketThatIsAway(t *testing.T) {
	s := newSample(2, 1)
	if why, _ := report.Explain(s.Job); !strings.Contains(why, "all is well") {
		t.Errorf("without trouble: got %s", why)
	}
	s.bucketAway()
	why, _ := report.Explain(s.Job)
	if !strings.HasPrefix(why, "output has waited for the bucket") || strings.Contains(why, "all is well") {
		t.Errorf("got %s", why)
	}
}

func TestWithoutStats(t *testing.T) {
	o := Of(&nodev1.Status{Job: &nodev1.Job{Name: "j", State: nodev1.Job_STATE_RUNNING}, Unavailable: "a is away"})
	if o.Sentence != "Job j cannot be reached: its leader does not answer." || o.Findings[0].Evidence != "a is away" {
		t.Errorf("got %v", o)
	}
}

// TestSize has 2,000 subtasks with a hot key each.
func TestSize(t *testing.T) {
	s := newSample(10, 200)
	for i := range s.Tasks {
		s.Tasks[i].Workload = &stats.Workload{Rate: 1, HotKeys: []workload.HotKey{{Key: fmt.Sprint(i), Share: 0.9}}}
	}
	m := s.status()
	size := len(protojson.MarshalOptions{}.Format(Of(m)))
	vertex := Vertex(m, m.Plan.Vertices[1])
	details := len(protojson.MarshalOptions{}.Format(vertex))
	t.Logf("the overview has %d bytes, and a vertex %d", size, details)
	if size > 20_000 || details > 20_000 {
		t.Error("want at most 20 KB")
	}
	if l := vertex.Loads; len(l) != maxLoads || l[0] != 0.332 || l[len(l)-1] != 0 {
		t.Errorf("got the loads %v, want from 0.332 to 0", l)
	}
}

// TestSubtasks reads all pages.
func TestSubtasks(t *testing.T) {
	m := newSample(2, 120).status()
	var indexes []int64
	last := math.Inf(1)
	for _, offset := range []uint32{0, 50, 100, 150, math.MaxUint32} {
		a := Subtasks(m, m.Plan.Vertices[1], &nodev1.ListSubtasksRequest{Offset: offset})
		for _, s := range a.Subtasks {
			if s.Busy > last || s.InPerSecond != 100.1 || a.Total != 120 {
				t.Fatalf("got %v of %d, behind one with a load of %v", s, a.Total, last)
			}
			last, indexes = s.Busy, append(indexes, s.Index)
		}
	}
	slices.Sort(indexes)
	if len(indexes) != 120 || len(slices.Compact(indexes)) != 120 {
		t.Errorf("got the subtasks %v, want each once", indexes)
	}
}

func TestSplits(t *testing.T) {
	ago := func(d time.Duration) int64 { return now.Add(-d).UnixNano() }
	a := Splits(nil, []snapshot.SplitOffset{
		{ID: "done", Done: true, Offset: []byte{'a'}, Watermark: ago(time.Hour)},
		{ID: "waits\xff", Watermark: ago(2 * time.Second)},
		{ID: "ahead", Offset: []byte("17@0"), Watermark: ago(time.Second)},
		{ID: "behind", Offset: []byte{1, 2, 3}, Watermark: ago(time.Minute)},
	}, &nodev1.CheckpointStats_Completed{Id: 3, At: timestamppb.New(now)}, &nodev1.ListSplitsRequest{})
	var got []string
	for _, s := range a.Splits {
		got = append(got, fmt.Sprint(s.Id, " ", s.Offset, " ", s.GetLagSeconds(), s.HoldsWatermark))
	}
	want := []string{"behind 0x010203 60 true", "ahead 17@0 1 false", `"waits\xff"  2 false`, "done 0x61 0 false"}
	if !slices.Equal(got, want) || a.Total != 4 || a.Finished != 1 {
		t.Errorf("got %q, %d of %d finished; want %q", got, a.Finished, a.Total, want)
	}
}

func TestCluster(t *testing.T) {
	var jobs []*nodev1.Status
	for i, change := range []func(*sample){
		func(s *sample) { s.record.State = nodev1.Job_STATE_STOPPED }, func(*sample) {}, (*sample).late,
		(*sample).slowSink, func(s *sample) { s.record.State = nodev1.Job_STATE_FAILED },
	} {
		s := newSample(2, 1)
		s.record.Name, s.record.Lead, s.record.Nodes = fmt.Sprint(i), "a", []string{"a", "b"}
		s.Tasks[1].Host = "b"
		change(s)
		jobs = append(jobs, s.status())
	}
	c, order := Cluster(jobs, []*nodev1.Node{{Name: "a"}, {Name: "b"}}), ""
	for _, j := range c.Jobs {
		order += j.Job.Name
	}
	a, b := c.Nodes[0], c.Nodes[1]
	if order != "43210" || a.Tasks != 3 || len(a.Leads) != 3 || b.Tasks != 3 || b.Leads != nil {
		t.Errorf("got the jobs %s and the nodes %v", order, c.Nodes)
	}
}

// TestHotKeyOfHealthyJob wants no word of a hot key that limits nothing.
func TestHotKeyOfHealthyJob(t *testing.T) {
	s := newSample(2, 1)
	s.Tasks[1].Workload = &stats.Workload{Rate: 1, HotKeys: []workload.HotKey{{Key: "k", Share: 0.9}}}
	if why, json := report.Explain(s.Job); strings.Contains(why, "hot:") || !strings.Contains(json, `the key \"k\"`) {
		t.Errorf("got %s\n%s", why, json)
	}
	s.slowSink()
	if why, _ := report.Explain(s.Job); !strings.Contains(why, `hot: the key "k"`) {
		t.Errorf("with a bottleneck: got %s", why)
	}
}

// TestLatencyTile shows the vertex with the highest recent latency, and no figure once the input is quiet.
func TestLatencyTile(t *testing.T) {
	s := newSample(3, 2)
	if l := Of(s.status()).Tiles.Latency; l != nil {
		t.Errorf("got %v without arrivals", l)
	}
	for task, d := range map[int]time.Duration{2: 3 * time.Millisecond, 3: 1100 * time.Millisecond, 4: time.Second / 2} {
		s.Tasks[task].Latency.Add(d, 10)
		s.Tasks[task].Lately.Latency.Add(d, 10)
	}
	if text := Text(Of(s.status()), nil); !strings.Contains(text, " p50 3ms, p99 1.12s from arrival to s1\n") {
		t.Errorf("got\n%s", text)
	}
	for i := range s.Tasks {
		s.Tasks[i].Lately.Latency = stats.Latencies{}
	}
	if o := Of(s.status()); o.Tiles.Latency == nil || strings.Contains(Text(o, nil), "latency") {
		t.Errorf("got %v on a quiet input, and\n%s", o.Tiles.Latency, Text(o, nil))
	}
}

func TestCommits(t *testing.T) {
	s := newSample(2, 1)
	s.Commits.Least = 50 * time.Millisecond
	s.Commits.Recent.Add(time.Second, 10)
	o := Of(Public(s.status()))
	if !strings.HasPrefix(o.Commits, "at most every 50ms") || o.Tiles.CommitLatency.GetP99Seconds() < 0.9 {
		t.Errorf("got %q and %v", o.Commits, o.Tiles.CommitLatency)
	}
}
