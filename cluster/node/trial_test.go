package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A release is a program for all jobs. Their flow passes a sequence through a function, and writes the numbers and
// their counts.
type release struct {
	name    string
	apply   func(job string, n int64) int64 // nil for none
	check   func(job string) error          // of the source; nil for none
	isQuiet *atomic.Bool                    // no record comes; may be nil
	// hasMore gives the flow another source, so that other releases cannot resume from its checkpoints.
	hasMore bool
	steps   func(numbers dataflow.Stream[int64]) // further ones; may be nil
}

func (r release) flow(job string) *dataflow.Flow {
	return dataflow.Define("count", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		sequence := gen.Sequence(g, "numbers", -1, gen.Rate[int64](20), gen.Splits[int64](1))
		numbers := dataflow.Map(sequence, "apply", func(n int64) int64 {
			if r.apply == nil {
				return n
			}
			return r.apply(job, n)
		})
		file.WriteJSON(numbers, "copies", "out/numbers")
		byDigit := dataflow.KeyBy(numbers, "by-digit", func(n int64) int64 { return n % 10 })
		file.WriteJSON(dataflow.Rolling(byDigit, "count", agg.Count[int64]()), "counts", "out/counts")
		if r.steps != nil {
			r.steps(numbers)
		}
		if r.hasMore {
			file.WriteJSON(gen.Sequence(g, "more", -1, gen.Rate[int64](1)), "others", "out/others")
		}
	})
}

// of returns the change that lets a node run the release.
func (r release) of(tc *testCluster) func(*Config) {
	return func(c *Config) {
		c.program = func() (string, error) { return r.name, nil }
		c.BuildFlow = func(j *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error) {
			_, cfg, _ := tc.buildFlow(j, log)
			g, err := r.flow(j.Name).In(j.Directory).Build(&struct{}{})
			for _, s := range g.Steps {
				if s.Source != nil {
					s.Source.Source = releaseSource{s.Source.Source, r, j.Name}
				}
			}
			return g, cfg, err
		}
	}
}

type releaseSource struct {
	operator.Source
	release release
	job     string
}

func (s releaseSource) Unwrap() any { return s.Source }

func (s releaseSource) Check(context.Context, operator.Trial) error {
	if s.release.check == nil {
		return nil
	}
	return s.release.check(s.job)
}

func (s releaseSource) Open(ctx context.Context, split operator.Split, offset []byte) (operator.Reader, error) {
	r, err := s.Source.Open(ctx, split, offset)
	return quietReader{r, s.release.isQuiet}, err
}

type quietReader struct {
	operator.Reader
	isQuiet *atomic.Bool
}

func (r quietReader) Read(ctx context.Context, f *operator.Fetch) error {
	for r.isQuiet != nil && r.isQuiet.Load() {
		env.Wait(ctx, 100*time.Millisecond)
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return r.Reader.Read(ctx, f)
}

// panicsAt returns a function that spoils some numbers, and then panics.
func panicsAt(call int64) func(string, int64) int64 {
	var calls atomic.Int64
	return func(string, int64) int64 {
		if calls.Add(1) >= call {
			panic("a bad release")
		}
		return -1
	}
}

// startRelease starts the nodes a, b and c with a release, and some jobs.
func startRelease(t *testing.T, r release, jobs ...string) *testCluster {
	tc := newCluster(t, "a", "b", "c")
	tc.parallelism = 2
	for _, name := range tc.names {
		tc.start(name, r.of(tc))
	}
	tc.awaitReady()
	for _, name := range jobs {
		tc.submit("a", name, -1)
	}
	for _, name := range jobs {
		tc.awaitOutput(name)
	}
	return tc
}

// replace stops a node as SIGTERM does, and starts it with a release. It returns the work that the node has not handed
// over.
func (tc *testCluster) replace(name string, r release) error {
	ctx, cancel := context.WithTimeout(tc.t.Context(), 2*time.Minute)
	defer cancel()
	err := tc.nodes[name].Leave(ctx)
	tc.stop(name)
	tc.start(name, r.of(tc))
	return err
}

// rollOut replaces nodes, each when the one before passes its probe, as a StatefulSet does.
func (tc *testCluster) rollOut(r release, names ...string) {
	tc.t.Helper()
	for _, name := range names {
		if err := tc.replace(name, r); err != nil {
			tc.fatal("node %s: %v", name, err)
		}
		tc.await(name+" passes its probe", func() (bool, any) {
			err := health{tc.nodes[name]}.NodeReady()
			return err == nil, err
		})
	}
}

// stateOf returns a job as node c has it.
func (tc *testCluster) stateOf(job string) *controlv1.Job {
	return tc.nodes["c"].control.State().Jobs[job]
}

// awaitTrial waits until the trial of a job is in a state. Meanwhile node b, which is new, must not pass its probe
// unless the update may go on.
func (tc *testCluster) awaitTrial(job string, state controlv1.Trial_State) {
	tc.t.Helper()
	tc.await(fmt.Sprint("the trial of job ", job, " is ", state), func() (bool, any) {
		err, now := health{tc.nodes["b"]}.NodeReady(), tc.nodes["b"].control.State().Jobs[job].GetTrial().GetState()
		if err == nil && now != controlv1.Trial_STATE_QUIET {
			tc.fatal("node b passes its probe while the trial of job %s is %v", job, now)
		}
		return now == state && tc.stateOf(job).GetTrial().GetState() == state, tc.stateOf(job)
	})
}

// awaitBuild waits until a job commits output under a program.
func (tc *testCluster) awaitBuild(job, build string) *nodev1.Job {
	tc.t.Helper()
	tc.awaitJob("c", job, "runs build "+build, func(j *nodev1.Job) bool {
		return j.State == nodev1.Job_STATE_RUNNING && j.Build == build && j.Opened != nil
	})
	tc.awaitOutput(job)
	return tc.awaitState("c", job, nodev1.Job_STATE_RUNNING)
}

// checkSequence drains a job. It must have written each number from 0 on once, with its count, and nothing else.
func (tc *testCluster) checkSequence(job string) {
	tc.t.Helper()
	tc.mustEnd("c", job, drain)
	var got []int
	files, _ := os.ReadDir(filepath.Join(tc.output(job), "out"))
	for _, f := range files {
		text, _ := os.ReadFile(filepath.Join(tc.output(job), "out", f.Name()))
		if strings.HasPrefix(f.Name(), "numbers-") {
			for line := range strings.Lines(string(text)) {
				n, _ := strconv.Atoi(strings.TrimSpace(line))
				got = append(got, n)
			}
		}
	}
	slices.Sort(got)
	for i, n := range got {
		if n != i {
			tc.fatal("job %s has written %d in the place of %d", job, n, i)
		}
	}
	if n := tc.countOutput(job); n == 0 || n != len(got) {
		tc.fatal("job %s has written %d numbers and %d counts", job, len(got), n)
	}
	_ = filepath.WalkDir(tc.output(job), func(path string, _ os.DirEntry, _ error) error {
		if text, _ := os.ReadFile(path); strings.HasPrefix(string(text), "-1\n") {
			tc.t.Errorf("%s is left of the bad release", path)
		}
		return nil
	})
}

func checkWords(t *testing.T, what string, got any, words ...string) {
	t.Helper()
	for _, word := range words {
		if !strings.Contains(fmt.Sprint(got), word) {
			t.Errorf("%s: got %q, want %q in it", what, fmt.Sprint(got), word)
		}
	}
}

// TestBadBuildGoesBack rolls out a program under which one job panics, one is refused and one is fine. The update halts
// before the last old node, and is rolled back.
func TestBadBuildGoesBack(t *testing.T) {
	long.Gate(t)
	simulate(t, testBadBuildGoesBack)
}

func testBadBuildGoesBack(t *testing.T) {
	old, spoil := release{name: "old"}, panicsAt(20)
	bad := release{name: "bad", apply: func(job string, n int64) int64 {
		if job == "panics" {
			return spoil(job, n)
		}
		return n
	}, check: func(job string) error {
		if job == "refused" {
			return errors.New("a column is missing")
		}
		return nil
	}}
	tc := startRelease(t, old, "panics", "refused", "fine")
	tc.rollOut(bad, "a")
	unmoved := tc.stateOf("refused").Job.Run
	_ = tc.replace("b", bad)
	tc.awaitTrial("panics", controlv1.Trial_STATE_FAILED)
	tc.awaitTrial("refused", controlv1.Trial_STATE_REFUSED)
	tc.awaitTrial("fine", controlv1.Trial_STATE_PASSED)

	back := tc.awaitBuild("panics", "old")
	words := []string{"build bad has failed its trial", "keep c running", "give a, b the old", "a bad release"}
	checkWords(t, "the job", back.Reason, words...)
	checkWords(t, "the log", tc.logOf("c"), words...)
	checkWords(t, "the refused job", tc.awaitBuild("refused", "old").Reason, "is refused", "a column is missing")
	for _, name := range tc.names {
		checkWords(t, "the readiness of "+name, tc.nodes[name].Ready(), "keep c running")
	}
	checkRefused(t, errOf(tc.tryDrain("a", "c")), connect.CodeFailedPrecondition, words...)

	tc.rollOut(old, "a", "b")
	tc.awaitReady()
	if now := tc.stateOf("panics").Job.Run; now != back.Run || tc.stateOf("refused").Job.Run != unmoved {
		tc.fatal("a job has stopped again: %v", tc.nodes["c"].control.State())
	}
	for _, job := range []string{"panics", "refused", "fine"} {
		tc.awaitBuild(job, "old")
		tc.checkSequence(job)
	}
}

// TestHangingBuildGoesBack drains the last old node at once, without a look at its readiness. The drain waits for the
// trial, and is refused.
func TestHangingBuildGoesBack(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	virtual.Test(t, testHangingBuildGoesBack)
}

func testHangingBuildGoesBack(t *testing.T) {
	tc := startRelease(t, release{name: "old"}, "x")
	ended, end := context.WithCancel(t.Context())
	defer end()
	hangs := release{name: "hangs", apply: func(_ string, n int64) int64 {
		<-ended.Done()
		return n
	}}
	tc.rollOut(hangs, "a")
	_ = tc.replace("b", hangs)
	for name, n := range tc.nodes { // any may lead the cluster, and would take the old b for a loss in the trial
		tc.await(name+" knows the new b", func() (bool, any) {
			all := n.reachableNodes()
			isNew := func(n place.Node) bool { return n.Name == "b" && n.Build == hangs.name && !n.Draining }
			return len(place.Connected(tc.stateOf("x"), all)) == 3 && slices.ContainsFunc(all, isNew), all
		})
	}
	checkRefused(t, errOf(tc.tryDrain("c", "c")), connect.CodeFailedPrecondition, `"apply"`, "has not returned")
	tc.awaitBuild("x", "old")
	end()
	tc.checkSequence("x")
}

// TestQuietTrial tries a program while no record comes. The update may go on, but the way back stays open, although the
// old program could not resume from a checkpoint of the new one.
func TestQuietTrial(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	virtual.Test(t, testQuietTrial)
}

func testQuietTrial(t *testing.T) {
	var isQuiet atomic.Bool
	tc := startRelease(t, release{name: "old", isQuiet: &isQuiet}, "x")
	isQuiet.Store(true)
	bad := release{name: "bad", apply: panicsAt(1), isQuiet: &isQuiet, hasMore: true}
	tc.rollOut(bad, "a")
	_ = tc.replace("b", bad)
	tc.awaitTrial("x", controlv1.Trial_STATE_QUIET)
	tc.awaitReady()
	if err := (health{tc.nodes["b"]}).NodeReady(); err != nil {
		t.Errorf("the update does not go on: %v", err)
	}

	isQuiet.Store(false)
	checkWords(t, "the job", tc.awaitBuild("x", "old").Reason, "has failed its trial")
	tc.checkSequence("x")
}

// A rowSink writes the rows of a table to a map.
type rowSink struct {
	slowService[dataflow.Update[int64, int64]]
	rows *sync.Map
}

func (s rowSink) Open(context.Context, operator.Place) (dataflow.Writer[dataflow.Update[int64, int64]], error) {
	return s, nil
}

func (s rowSink) Write(_ context.Context, b *operator.Records[dataflow.Update[int64, int64]]) error {
	for _, u := range b.Values {
		s.rows.Store(u.Key, u.After)
	}
	return nil
}

// TestBuildFailsInFill lets a program panic when its fill has checkpoints, and has spoilt rows of a sink. The job goes
// back to the checkpoint before the fill, and repairs the sink.
func TestBuildFailsInFill(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	virtual.Test(t, testBuildFailsInFill)
}

func testBuildFailsInFill(t *testing.T) {
	var rows sync.Map
	table := func(version int, f func(int64) int64) func(dataflow.Stream[int64]) {
		return func(numbers dataflow.Stream[int64]) {
			byNumber := dataflow.KeyBy(numbers, "by-number", func(n int64) int64 { return n })
			all := dataflow.Upsert(byNumber, "all", func(n int64) (int64, bool) { return n, true })
			mapped := dataflow.MapRows(all, "mapped", func(_, n int64) (int64, bool) { return f(n), true },
				dataflow.Version(version))
			dataflow.Write(mapped.Updates(), "rows", rowSink{rows: &rows}, func(s *plan.Step) { s.NeedsRows = true })
		}
	}
	tc := startRelease(t, release{name: "old", steps: table(1, func(n int64) int64 { return n })}, "x")
	cluster := tc.nodes["c"].control
	bad := release{name: "bad", steps: table(2, func(int64) int64 {
		time.Sleep(100 * time.Millisecond)
		if j := cluster.State().Jobs["x"]; j.Checkpoints[0].Id > j.Trial.GetCheckpoint() { // it is no longer listed
			panic("a bad release")
		}
		return -1
	})}
	tc.rollOut(bad, "a")
	_ = tc.replace("b", bad)
	tc.awaitTrial("x", controlv1.Trial_STATE_FAILED)
	j := tc.stateOf("x")
	if j.Trial.Undoable < j.Trial.Checkpoint+3 || j.Job.State != nodev1.Job_STATE_RUNNING {
		tc.fatal("the job has not gone back from a fill: %v", j)
	}
	tc.awaitBuild("x", "old")
	checkWords(t, "the log", tc.logOf("c"), fmt.Sprintf("msg=resuming job=x checkpoint=%d ", j.Trial.Checkpoint))
	tc.checkSequence("x")
	for n := range int64(tc.countOutput("x")) {
		if got, _ := rows.Load(n); got != n {
			tc.fatal("row %d is %v", n, got)
		}
	}
}

// TestCrashingBuildGoesBack loses a node during a trial, as if its program had ended the process.
func TestCrashingBuildGoesBack(t *testing.T) {
	long.Gate(t)
	simulate(t, testCrashingBuildGoesBack)
}

func testCrashingBuildGoesBack(t *testing.T) {
	tc := startRelease(t, release{name: "old"}, "x")
	bad := release{name: "bad", isQuiet: new(atomic.Bool)}
	bad.isQuiet.Store(true)
	tc.rollOut(bad, "a")
	_ = tc.replace("b", bad)
	tc.awaitTrial("x", controlv1.Trial_STATE_TRYING)
	lost := tc.awaitJob("c", "x", "has opened", func(j *nodev1.Job) bool {
		return j.Build == "bad" && j.Opened != nil
	}).Nodes[1]
	tc.stop(lost)
	tc.start(lost, bad.of(tc))
	checkWords(t, "the job", tc.awaitBuild("x", "old").Reason, lost+" stopped or was lost")
	tc.checkSequence("x")
}

// TestFailureAfterCheckpointOfTrial lets a job fail on trial when it has a checkpoint of the new program. The old node
// tries it again from there, and it stays with that.
func TestFailureAfterCheckpointOfTrial(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	virtual.Test(t, testFailureAfterCheckpointOfTrial)
}

func testFailureAfterCheckpointOfTrial(t *testing.T) {
	var isQuiet, fails atomic.Bool
	tc := startRelease(t, release{name: "old"}, "x")
	isQuiet.Store(true)
	bad := release{name: "bad", isQuiet: &isQuiet, apply: func(_ string, n int64) int64 {
		if fails.Load() {
			panic("a bad release")
		}
		return n
	}}
	tc.rollOut(bad, "a")
	_ = tc.replace("b", bad)
	tc.awaitTrial("x", controlv1.Trial_STATE_TRYING)
	tc.await("the replicas are complete", func() (bool, any) { return tc.nodes["c"].stores.Stats().Received == 2, nil })
	tc.savepoint("c", "x")
	fails.Store(true)
	isQuiet.Store(false)
	tc.awaitTrial("x", controlv1.Trial_STATE_FAILED)
	j := tc.awaitBuild("x", "old")
	checkWords(t, "the job", j, "has failed its trial", `failed_builds:`)
	checkWords(t, "the probe", health{tc.nodes["b"]}.NodeReady(), "keep c running")
	tc.checkSequence("x")
}

// TestFailedJobsAreTriedAgain lets jobs fail on all nodes, and rolls out a corrected program. A canceled one stays so.
func TestFailedJobsAreTriedAgain(t *testing.T) {
	long.Gate(t)
	simulate(t, testFailedJobsAreTriedAgain)
}

func testFailedJobsAreTriedAgain(t *testing.T) {
	var fails atomic.Bool
	tc := startRelease(t, release{name: "bad", apply: func(_ string, n int64) int64 {
		if fails.Load() {
			panic("a bad release")
		}
		return n
	}}, "x", "canceled")
	fails.Store(true)
	tc.awaitState("c", "x", nodev1.Job_STATE_FAILED)
	tc.awaitState("c", "canceled", nodev1.Job_STATE_FAILED)
	tc.mustEnd("c", "canceled", cancel)

	tc.rollOut(release{name: "good"}, "a", "b")
	if j := tc.awaitBuild("x", "good"); !slices.Equal(j.FailedBuilds, []string{"bad"}) {
		t.Errorf("got %v", j)
	}
	tc.checkSequence("x")
	if j := tc.stateOf("canceled").Job; j.State != nodev1.Job_STATE_CANCELED {
		t.Errorf("got %v", j)
	}
}

// TestRefusedStartChangesNothing refuses the update of a running job, and the submission of a stopped one.
func TestRefusedStartChangesNothing(t *testing.T) {
	long.Gate(t)
	simulate(t, testRefusedStartChangesNothing)
}

func testRefusedStartChangesNothing(t *testing.T) {
	var refusal atomic.Pointer[error]
	refusal.Store(new(error))
	tc := startRelease(t, release{name: "old", check: func(string) error { return *refusal.Load() }}, "x")
	refusal.Store(new(errors.New("a column is missing")))
	run := tc.stateOf("x").Job.Run
	_, err := tc.client("b").ApplyJob(t.Context(), &nodev1.ApplyJobRequest{Submission: tc.request("x", "count", 7)})
	checkRefused(t, err, connect.CodeFailedPrecondition, "a column is missing", "goes on with its old arguments")

	tc.mustEnd("c", "x", stop)
	before := tc.awaitCommitted("x")
	checkRefused(t, errOf(tc.trySubmit("b", "x", "count", 7)), connect.CodeFailedPrecondition, "a column is missing")
	if after := tc.awaitCommitted("x"); !proto.Equal(before, after) || after.Job.Run != run {
		t.Errorf("epoch %d: %v has become %v", run, before, after)
	}

	refusal.Store(new(error))
	tc.submit("b", "x", -1)
	tc.awaitBuild("x", "old")
	tc.checkSequence("x")
}

// awaitCommitted returns a job with all that the cluster has committed.
func (tc *testCluster) awaitCommitted(job string) *controlv1.Job {
	if err := tc.nodes["c"].control.ReadBarrier(tc.t.Context()); err != nil {
		tc.t.Fatal(err)
	}
	return tc.stateOf(job)
}
