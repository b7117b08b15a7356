package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow/plan"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// TestJobLife follows a job from its submission until its state is deleted. Any node answers.
func TestJobLife(t *testing.T) { simulate(t, testJobLife) }

func testJobLife(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	ctx := t.Context()
	for _, through := range tc.names {
		checkRefused(t, errOf(tc.end(through, "x.y", stop)), connect.CodeNotFound, `no job "x.y"`, "there are none")
	}
	if j := tc.submit("b", "x.y", -1); j.Lead != "b" || len(j.Nodes) != 3 {
		t.Errorf("got %v, want b to lead it on three nodes", j)
	}
	tc.awaitOutput("x.y")
	for _, through := range tc.names {
		tc.savepoint(through, "x.y")
		r, err := tc.client(through).ListJobs(ctx, &nodev1.ListJobsRequest{})
		if err != nil || len(r.Jobs) != 1 || r.Jobs[0].State != nodev1.Job_STATE_RUNNING {
			t.Errorf("%s lists %v, %v", through, r, err)
		}
		why, err := tc.client(through).ExplainJob(ctx, &nodev1.ExplainJobRequest{Name: "x.y"})
		if err != nil || why.Text == "" || !strings.Contains(why.Json, `"flow":"count"`) {
			t.Errorf("%s explains %v, %v", through, why, err)
		}
		err = errOf(tc.trySubmit(through, "x.y", "count", -1))
		checkRefused(t, err, connect.CodeAlreadyExists, "x.y has been running for")
	}

	j := tc.mustEnd("a", "x.y", stop)
	if j.State != nodev1.Job_STATE_STOPPED || !strings.Contains(j.Summary, "stopped") {
		t.Errorf("stopped it is %v", j)
	}
	checkRefused(t, errOf(tc.end("a", "x.y", drain)), connect.CodeFailedPrecondition, "its state is stopped")
	checkRefused(t, errOf(tc.trySubmit("c", "x.y", "tally", -1)), connect.CodeAlreadyExists, "state of flow count")
	before := tc.countOutput("x.y")
	if j := tc.run("a", "x.y"); j.Lead != "b" {
		t.Errorf("got %v, want b to lead it as before", j)
	}
	if j := tc.mustEnd("c", "x.y", drain); j.State != nodev1.Job_STATE_ENDED {
		t.Errorf("drained it is %v", j)
	}
	if after := tc.countOutput("x.y"); before == 0 || after <= before {
		t.Errorf("%d counts, and %d after it resumed", before, after)
	}

	tc.submit("c", "z", -1) // x.y has no more input
	if j := tc.mustEnd("a", "z", cancel); j.State != nodev1.Job_STATE_CANCELED {
		t.Errorf("canceled it is %v", j)
	}
	for _, name := range []string{"x.y", "z"} {
		tc.mustEnd("a", name, forget)
		tc.awaitDeleted(name)
	}
	if err := os.RemoveAll(tc.output("x.y")); err != nil { // it belongs to the first flow
		t.Fatal(err)
	}
	if _, err := tc.trySubmit("c", "x.y", "tally", 100); err != nil {
		t.Errorf("submit another flow under the name of a forgotten job: %v", err)
	}
	tc.awaitState("a", "x.y", nodev1.Job_STATE_ENDED)
}

// TestNodesBuildOnce counts how often nodes build the flow of a job, from its submission until it runs.
func TestNodesBuildOnce(t *testing.T) { simulate(t, testNodesBuildOnce) }

func testNodesBuildOnce(t *testing.T) {
	built := map[string]*atomic.Int32{"a": {}, "b": {}, "c": {}}
	tc := startClusterWith(t, func(c *Config) {
		prepare, times := c.BuildFlow, built[c.Link.Name]
		c.BuildFlow = func(j *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error) {
			times.Add(1)
			return prepare(j, log)
		}
	}, "a", "b", "c")
	tc.run("b", "x")
	for name, times := range built {
		if got := times.Load(); got != 1 {
			t.Errorf("node %s has built the flow %d times", name, got)
		}
	}
}

// TestRefusedByAnother has one of two nodes refuse a job. Nothing is left of the job, and its name is free.
func TestRefusedByAnother(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, want string
		change     func(*Config)
	}{
		{"another plan", "node b builds another plan", func(c *Config) {
			c.BuildFlow = changed(c.BuildFlow, func(j *nodev1.Job) { j.Flow = "tally" })
		}},
		{"no room", "node b has 1.0 MiB for jobs, and with job x", func(c *Config) { c.Memory = 1 << 20 }},
		{"an unknown flow", `node b: no flow "none"`, func(c *Config) {
			c.BuildFlow = changed(c.BuildFlow, func(j *nodev1.Job) { j.Flow = "none" })
		}},
		{"other files", `step "copies": host "a" has`, func(c *Config) {
			c.BuildFlow = changed(c.BuildFlow, func(j *nodev1.Job) {
				j.Directory = strings.ReplaceAll(j.Directory, "of x", "of y")
			})
		}},
	} {
		simulateCase(t, c.name, func(t *testing.T) {
			tc := newCluster(t, "a", "b")
			tc.writeInput("x", "one\n")
			tc.writeInput("y", "one\ntwo\n")
			tc.start("a", nil)
			tc.start("b", c.change)
			tc.awaitReady()
			checkRefused(t, errOf(tc.trySubmit("a", "x", "copy", -1)), connect.CodeFailedPrecondition, c.want)
			tc.awaitDeleted("x")
		})
	}
}

// changed changes a job before its flow is built.
func changed(prepare buildFunc, change func(*nodev1.Job)) buildFunc {
	return func(j *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error) {
		j = proto.CloneOf(j)
		change(j)
		return prepare(j, log)
	}
}

// TestJobNames submits jobs with good and bad names, and an unknown flow.
func TestJobNames(t *testing.T) { simulate(t, testJobNames) }

func testJobNames(t *testing.T) {
	tc := startCluster(t, "a")
	for name, code := range map[string]connect.Code{
		"": 0, ".hidden": connect.CodeInvalidArgument, "a\nb": connect.CodeInvalidArgument,
		"a\u0085b": connect.CodeInvalidArgument, strings.Repeat("n", maxName+1): connect.CodeInvalidArgument,
		"../up": connect.CodeInvalidArgument, strings.Repeat("n", maxName): 0, "a/b": connect.CodeInvalidArgument,
		"a b": connect.CodeInvalidArgument, "-x": connect.CodeInvalidArgument, "Größe_1.a-b@c": 0,
		`a"b`: connect.CodeInvalidArgument,
	} {
		_, err := tc.trySubmit("a", name, "count", 10)
		if code != 0 {
			checkRefused(t, err, code, "invalid job name")
		} else if err != nil {
			t.Errorf("submit %q: %v", name, err)
		} else {
			tc.awaitState("a", cmp.Or(name, "count"), nodev1.Job_STATE_ENDED)
		}
	}
	checkRefused(t, errOf(tc.trySubmit("a", "x", "none", 10)), connect.CodeFailedPrecondition, `no flow "none"`)
	tc.awaitDeleted("x")
}

// TestMemoryIsShared submits more jobs at once than there is memory for.
func TestMemoryIsShared(t *testing.T) { simulate(t, testMemoryIsShared) }

func testMemoryIsShared(t *testing.T) {
	tc := startCluster(t, "a")
	a := tc.nodes["a"]
	tc.submit("a", "first", -1)
	a.Memory = a.Uses()[0].Bound.Total * 7 / 2
	var all sync.WaitGroup
	results := make(chan error, 6)
	for i := range cap(results) {
		all.Go(func() { results <- errOf(tc.trySubmit("a", fmt.Sprint("job-", i), "count", -1)) })
	}
	all.Wait()
	accepted := 0
	for range cap(results) {
		if err := <-results; err != nil {
			checkRefused(t, err, connect.CodeFailedPrecondition, "node a has", "they may use", "-memory")
		} else {
			accepted++
		}
	}
	if accepted != 2 {
		t.Errorf("%d jobs were accepted, there is room for 2 besides the first", accepted)
	}
	tc.mustEnd("a", "first", stop)
	tc.submit("a", "last", -1)
}

// TestSubmittedTwice submits jobs at two nodes at once. One of the two requests succeeds.
func TestSubmittedTwice(t *testing.T) {
	t.Parallel() // in real time: the cluster tells submissions apart by their times, which virtual time makes equal
	tc := startCluster(t, "a", "b")
	for i := range 5 {
		name := fmt.Sprint("job-", i)
		results := make(chan error, len(tc.names))
		for _, through := range tc.names {
			go func() { results <- errOf(tc.trySubmit(through, name, "count", -1)) }()
		}
		if one, other := <-results, <-results; (one == nil) == (other == nil) {
			t.Errorf("%s: got %v and %v, want one to be accepted", name, one, other)
		}
		a, b := tc.awaitState("a", name, nodev1.Job_STATE_RUNNING), tc.awaitState("b", name, nodev1.Job_STATE_RUNNING)
		if a.Lead != b.Lead {
			t.Errorf("%s: a says that %s leads it, b says %s", name, a.Lead, b.Lead)
		}
		tc.mustEnd("a", name, forget)
	}
}

// slowly has a node report that it builds a flow, and wait until release is closed. Later builds pass at once.
func slowly(prepare buildFunc, asked chan<- bool, release <-chan bool) buildFunc {
	return func(j *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error) {
		select {
		case asked <- true:
		case <-release:
		}
		<-release
		return prepare(j, log)
	}
}

// TestLostDuringSubmission has the client, the leader and the other node go away while that node still builds the flow.
func TestLostDuringSubmission(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	for _, c := range []struct {
		name string
		code connect.Code
		lose func(tc *testCluster, leave func())
	}{
		{"client", connect.CodeCanceled, func(_ *testCluster, leave func()) {
			leave()
			time.Sleep(100 * time.Millisecond) // of virtual time; the client has its error before the node notices
		}},
		{"other node", connect.CodeUnavailable, func(tc *testCluster, _ func()) {
			tc.nodes["a"].network.Lose("b", errors.New("it is silent"))
		}},
	} {
		simulateCase(t, c.name, func(t *testing.T) {
			tc := newCluster(t, "a", "b")
			asked, release := make(chan bool), make(chan bool)
			tc.start("a", nil)
			tc.start("b", func(c *Config) { c.BuildFlow = slowly(c.BuildFlow, asked, release) })
			tc.awaitReady()
			ctx, leave := context.WithCancel(t.Context())
			defer leave()
			result := make(chan error)
			go func() { result <- errOf(tc.client("a").SubmitJob(ctx, tc.request("x", "count", -1))) }()
			<-asked
			c.lose(tc, leave)
			checkRefused(t, <-result, c.code)
			close(release)
			tc.awaitDeleted("x")

			tc.awaitReady()
			tc.submit("a", "x", 100)
			tc.awaitState("b", "x", nodev1.Job_STATE_ENDED)
		})
	}
}

// TestRefusedAgain submits a stopped job again, and a node refuses it. The job is as it was before.
func TestRefusedAgain(t *testing.T) {
	long.Gate(t)
	simulate(t, testRefusedAgain)
}

func testRefusedAgain(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	tc.run("a", "x")
	tc.mustEnd("a", "x", stop)
	tc.nodes["c"].Memory = 1
	checkRefused(t, errOf(tc.trySubmit("a", "x", "count", 7)), connect.CodeFailedPrecondition, "node c has")
	j := tc.awaitState("b", "x", nodev1.Job_STATE_STOPPED)
	if j.Reason != "" || j.Summary == "" || j.Arguments[0] != "-1" {
		t.Errorf("got %v, want the job as it was", j)
	}
	tc.nodes["c"].Memory = 0
	tc.run("b", "x")
	tc.finish("a", "x")
}

// runAlone runs a job in one process, with its state in a directory, and stops it. The caller closes it.
func (tc *testCluster) runAlone(job *nodev1.Job, dir string) *actors.Job {
	tc.t.Helper()
	g, cfg, err := tc.buildFlow(job, slog.New(slog.DiscardHandler))
	if err != nil {
		tc.t.Fatal(err)
	}
	cfg.Dir = dir
	alone, err := actors.New(g, cfg)
	if err != nil {
		tc.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(tc.t.Context())
	defer cancel()
	ended := make(chan error)
	go func() { ended <- alone.Run(ctx) }()
	tc.awaitOutput(job.Name)
	cancel()
	if err := <-ended; err != nil {
		tc.t.Fatal(err)
	}
	return alone
}

// TestStateComesToCluster takes the state of a flow that ran alone to a cluster. The state stays where it is if the job
// is refused, and outlives the node that had it.
func TestStateComesToCluster(t *testing.T) {
	long.Gate(t)
	simulate(t, testStateComesToCluster)
}

func testStateComesToCluster(t *testing.T) {
	tc := newCluster(t, "a", "b", "c")
	tc.parallelism = 3
	q := tc.request("x", "count", -1)
	q.FromState = "state" // in the job's directory
	dir := filepath.Join(q.Job.Directory, q.FromState)
	alone := tc.runAlone(q.Job, dir)
	for _, name := range tc.names {
		tc.start(name, nil)
	}
	tc.awaitReady()
	submit := func() (*nodev1.Job, error) {
		r, err := tc.client("b").SubmitJob(t.Context(), q)
		return r.GetJob(), err
	}
	checkRefused(t, errOf(submit()), connect.CodeFailedPrecondition, dir, "another process") // it is not closed yet
	if err := alone.Close(); err != nil {
		t.Fatal(err)
	}

	tc.nodes["c"].Memory = 1
	checkRefused(t, errOf(submit()), connect.CodeFailedPrecondition, "node c has")
	if _, err := os.Stat(dir); err != nil {
		t.Errorf("the job was refused and has kept the state: %v", err)
	}
	tc.awaitDeleted("x")
	tc.nodes["c"].Memory = 0

	before := tc.countOutput("x")
	if j, err := submit(); err != nil || j.Lead != "b" || len(j.Nodes) != 3 {
		t.Fatalf("got %v, %v; want b to lead three nodes", j, err)
	}
	tc.awaitOutput("x")
	tc.savepoint("a", "x")
	if after := tc.countOutput("x"); before == 0 || after <= before {
		t.Errorf("%d counts, then %d", before, after)
	}
	checkRefused(t, errOf(submit()), connect.CodeAlreadyExists, "has been running")
	tc.awaitReady()
	tc.stop("b")
	tc.deleteDisk("b")
	tc.savepoint("a", "x")
	tc.finish("c", "x")
	_, err := tc.client("a").SubmitJob(t.Context(), q)
	checkRefused(t, err, connect.CodeFailedPrecondition, "has state already")
}

// TestOtherProgramSubmits submits jobs from programs other than the nodes'.
func TestOtherProgramSubmits(t *testing.T) { simulate(t, testOtherProgramSubmits) }

func testOtherProgramSubmits(t *testing.T) {
	tc := startCluster(t, "a")
	g, _, err := tc.buildFlow(tc.request("x", "count", 10).Job, nil)
	if err != nil {
		t.Fatal(err)
	}
	submit := func(flow, build, fingerprint string) (*nodev1.SubmitJobResponse, error) {
		q := tc.request("x", flow, 10)
		q.Job.Directory += build // the output of an earlier job stays
		q.Build, q.Fingerprint = build, fingerprint
		return tc.client("a").SubmitJob(t.Context(), q)
	}
	own := tc.nodes["a"].build
	for _, c := range []struct{ flow, build, fingerprint, want string }{
		{"count", "new", "other", "node a runs build " + own + ", and build new has submitted the job"},
		{"count", "new", "other", g.Fingerprint()},
		{"count", "new", "other", "start the new program on all nodes"},
		{"none", "new", "other", `node a: no flow "none"`},
	} {
		_, err := submit(c.flow, c.build, c.fingerprint)
		checkRefused(t, err, connect.CodeFailedPrecondition, c.want)
	}
	tc.awaitDeleted("x")
	for build, warnings := range map[string]int{own: 0, "": 0, "new": 1} {
		r, err := submit("count", build, g.Fingerprint())
		if err != nil {
			t.Fatal(err)
		}
		tc.awaitState("a", "x", nodev1.Job_STATE_ENDED)
		if len(r.Warnings) != warnings {
			t.Errorf("build %q: got warnings %q", build, r.Warnings)
		}
		tc.mustEnd("a", "x", forget)
	}
}

// TestCompareFiles has a file look shorter than on the leader at first. That is no reason to refuse a job, unless it
// lasts.
func TestCompareFiles(t *testing.T) { simulate(t, testCompareFiles) }

func testCompareFiles(t *testing.T) {
	tc := startCluster(t, "a")
	q := &nodev1.OpenJobRequest{Job: &nodev1.Job{Lead: "b"}, Connectors: map[string]string{"lines": "2 bytes"}}
	looks := 0
	if err := tc.nodes["a"].compareFiles(q, func() (map[string]string, error) {
		looks++
		return map[string]string{"lines": fmt.Sprintf("%d bytes", looks-1)}, nil
	}); err != nil || looks != 3 {
		t.Errorf("got %v after %d looks, want none after 3", err, looks)
	}
	err := tc.nodes["a"].compareFiles(q, func() (map[string]string, error) {
		return map[string]string{"lines": "none"}, nil
	})
	if err == nil || !strings.Contains(err.Error(), `host "b" has "2 bytes"`) {
		t.Errorf("got %v, want the difference", err)
	}
}

// TestReplacedEpoch has the leader of an earlier epoch come back. It would resume that epoch and delete later output.
func TestReplacedEpoch(t *testing.T) { simulate(t, testReplacedEpoch) }

func testReplacedEpoch(t *testing.T) {
	tc := startCluster(t, "a")
	tc.run("a", "x")
	tc.finish("a", "x")
	j := tc.nodes["a"].job("x")
	earlier := proto.CloneOf(j.currentRecord())
	earlier.Run--
	err := j.joinEpoch(&nodev1.OpenJobRequest{Job: earlier, Build: tc.nodes["a"].build})
	if err == nil || !strings.Contains(err.Error(), "has been replaced") {
		t.Errorf("got %v, want a refusal", err)
	}
}

// TestAwaitEpoch has a node wait until it has heard of an epoch. Only then does it know which state belongs to the job.
func TestAwaitEpoch(t *testing.T) { simulate(t, testAwaitEpoch) }

func testAwaitEpoch(t *testing.T) {
	tc := startCluster(t, "a")
	n, impatient := tc.nodes["a"], make(chan error)
	ctx, cancel := context.WithCancel(t.Context())
	go func() { impatient <- n.awaitEpoch(ctx, "x", 1) }()
	cancel()
	if err := <-impatient; err == nil {
		t.Error("a node takes part in an epoch that has not been committed")
	}
	patient := make(chan error)
	go func() { patient <- n.awaitEpoch(t.Context(), "x", 1) }()
	tc.submit("a", "x", 10)
	if err := <-patient; err != nil {
		t.Error(err)
	}
}

// leaveNode proposes that job x runs without its last node.
func (tc *testCluster) leaveNode() *nodev1.Job {
	tc.t.Helper()
	x := tc.awaitState("a", "x", nodev1.Job_STATE_RUNNING)
	next := &controlv1.StartRun{Name: "x", ExpectRun: x.Run, Lead: x.Nodes[0], Nodes: x.Nodes[:len(x.Nodes)-1]}
	err := tc.nodes["a"].propose(&controlv1.Command{Decision: &controlv1.Command_StartRun{StartRun: next}})
	if err != nil {
		tc.t.Fatal(err)
	}
	return x
}
