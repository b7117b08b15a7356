package node

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor/tune"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

const (
	unchanged = nodev1.ApplyJobResponse_OUTCOME_UNCHANGED
	started   = nodev1.ApplyJobResponse_OUTCOME_STARTED
	updated   = nodev1.ApplyJobResponse_OUTCOME_UPDATED
	finished  = nodev1.ApplyJobResponse_OUTCOME_FINISHED
)

// withFlags gives the jobs of a node arguments: from=N, limit=N, tune=MODE, refuse=NODE, and flow=NAME, which builds
// another flow.
func withFlags(c *Config) {
	build, self := c.BuildFlow, c.Link.Name
	c.BuildFlow = func(j *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error) {
		env.Wait(context.Background(), 10*time.Millisecond) // so that requests overlap in virtual time
		flags := map[string]string{"flow": j.Flow, "limit": "-1"}
		for _, a := range j.Arguments {
			name, value, _ := strings.Cut(a, "=")
			flags[name] = value
		}
		limit := []string{flags["limit"]}
		g, cfg, err := build(&nodev1.Job{Flow: flags["flow"], Directory: j.Directory, Arguments: limit}, log)
		cfg.Tune.Mode = tune.Mode(flags["tune"])
		cfg.From, _ = strconv.ParseUint(flags["from"], 10, 64)
		if flags["refuse"] == self {
			err = errors.New("not here")
		}
		return g, cfg, err
	}
}

// tryApply applies the job x with some arguments through a node.
func (tc *testCluster) tryApply(through string, arguments ...string) (*nodev1.ApplyJobResponse, error) {
	q := tc.request("x", "count", 0)
	q.Job.Arguments = arguments
	return tc.client(through).ApplyJob(tc.t.Context(), &nodev1.ApplyJobRequest{Submission: q})
}

func (tc *testCluster) apply(want nodev1.ApplyJobResponse_Outcome, through string, arguments ...string) *nodev1.Job {
	tc.t.Helper()
	r, err := tc.tryApply(through, arguments...)
	if err != nil || r.Outcome != want {
		tc.t.Fatalf("apply %v: got %v, %v, want %v", arguments, r, err, want)
	}
	return r.Job
}

// applyTwice applies the same arguments through a and b at once.
func (tc *testCluster) applyTwice(arguments ...string) (outcomes []nodev1.ApplyJobResponse_Outcome, errs []error) {
	outcomes, errs = make([]nodev1.ApplyJobResponse_Outcome, 2), make([]error, 2)
	var both sync.WaitGroup
	for i, name := range []string{"a", "b"} {
		both.Go(func() {
			env.Wait(tc.t.Context(), time.Duration(i)*time.Millisecond) // their times tell submissions apart
			r, err := tc.tryApply(name, arguments...)
			outcomes[i], errs[i] = r.GetOutcome(), err
		})
	}
	both.Wait()
	slices.Sort(outcomes)
	return outcomes, errs
}

// TestApply takes a job through its life with repeated and concurrent requests. Its output stays exact.
func TestApply(t *testing.T) {
	long.Gate(t)
	simulate(t, testApply)
}

func testApply(t *testing.T) {
	tc := startClusterWith(t, withFlags, "a", "b")
	const first, second = "db=postgres://u:one@h/d", "db=postgres://u:two@h/d" // clients see no difference
	if got, errs := tc.applyTwice(first); got[0] != unchanged || got[1] != started {
		t.Fatalf("a new job: got %v, %v", got, errs)
	}
	tc.awaitOutput("x")
	rescale := &nodev1.RescaleJobRequest{Name: "x", Parallelism: 3}
	if _, err := tc.client("b").RescaleJob(t.Context(), rescale); err != nil {
		t.Fatal(err)
	}
	if j := tc.apply(unchanged, "b", first); j.Parallelism != 3 {
		t.Errorf("the rescale is lost: %v", j)
	}
	if got, errs := tc.applyTwice(second); got[0] != unchanged || got[1] != updated {
		t.Fatalf("another password: got %v, %v", got, errs)
	}

	before := tc.apply(unchanged, "a", second)
	_, err := tc.tryApply("b", "refuse="+before.Lead)
	checkRefused(t, err, connect.CodeFailedPrecondition, "not here")
	if j := tc.apply(unchanged, "a", second); j.Run != before.Run {
		t.Errorf("a flow that its leader cannot build has stopped the job: %v", j)
	}
	for _, refused := range []string{"refuse=" + before.Nodes[1], "flow=panic"} { // the state does not fit the latter
		_, errs := tc.applyTwice(refused)
		for _, err := range errs {
			checkRefused(t, err, connect.CodeFailedPrecondition, "job x goes on with its old arguments")
		}
		if j := tc.apply(unchanged, "b", second); j.Parallelism != 3 {
			t.Errorf("after %s the rescale is lost: %v", refused, j)
		}
	}

	tc.mustEnd("a", "x", stop)
	tc.apply(started, "b", second)
	tc.finish("a", "x")
	tc.apply(finished, "b", second)
	if r, err := tc.tryApply("a", first); err != nil || r.Outcome != finished || len(r.Warnings) != 1 {
		t.Errorf("other arguments for a finished job: got %v, %v", r, err)
	}
}

func TestApplyWithoutTuner(t *testing.T) { simulate(t, testApplyWithoutTuner) }

func testApplyWithoutTuner(t *testing.T) {
	tc := startClusterWith(t, withFlags, "a")
	tc.apply(started, "a", "tune=advise")
	if err := tc.nodes["a"].job("x").ledEpoch().flow.Move(t.Context(), actors.Change{Parallelism: 3}); err != nil {
		t.Fatal(err)
	}
	if j := tc.apply(updated, "a"); j.Parallelism != 0 {
		t.Errorf("the job keeps the parallelism %d, want that of its flags", j.Parallelism)
	}
}

// TestApplyWarnsOfUnfinishedStop updates a job whose sink takes longer for a call than a stop may take.
func TestApplyWarnsOfUnfinishedStop(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		tc := startClusterWith(t, withFlags, "a")
		tc.apply(started, "a", "flow=slow", "limit=60000")
		env.Wait(t.Context(), time.Second)
		r, err := tc.tryApply("a", "flow=slow", "limit=100")
		if err != nil || r.Outcome != updated || !strings.Contains(strings.Join(r.Warnings, ""), `step "service"`) {
			t.Errorf("got %v, %v; want a warning that names the step", r, err)
		}
	})
}

// TestApplyOutlastsCaller cancels a request before the job is stopped for it.
func TestApplyOutlastsCaller(t *testing.T) { simulate(t, testApplyOutlastsCaller) }

func testApplyOutlastsCaller(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	tc := startClusterWith(t, func(c *Config) {
		withFlags(c)
		build := c.BuildFlow
		c.BuildFlow = func(j *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error) {
			if len(j.Arguments) > 0 {
				interrupt()
			}
			return build(j, log)
		}
	}, "a")
	tc.apply(started, "a")
	_, _ = tc.client("a").ApplyJob(ctx, &nodev1.ApplyJobRequest{Submission: tc.request("x", "count", -1)})
	tc.awaitJob("a", "x", "runs with the new arguments", func(j *nodev1.Job) bool {
		return len(j.Arguments) > 0 && j.Opened != nil
	})
}

// TestApplyGoesBackOnce checks that a checkpoint among the arguments does not rewind the job at each start.
func TestApplyGoesBackOnce(t *testing.T) { simulate(t, testApplyGoesBackOnce) }

func testApplyGoesBackOnce(t *testing.T) {
	tc := startClusterWith(t, withFlags, "a")
	restored := func() uint64 {
		e := tc.nodes["a"].job("x").ledEpoch()
		e.mu.Lock()
		defer e.mu.Unlock()
		return e.restored
	}
	tc.apply(started, "a")
	savepoint := tc.savepoint("a", "x")
	from := "from=" + strconv.FormatUint(savepoint, 10)
	tc.mustEnd("a", "x", stop)
	for _, path := range tc.outputFiles("x") { // the sink would refuse to repeat later output
		checkpoint, _ := strconv.ParseUint(strings.Split(filepath.Base(path), "-")[2], 10, 64)
		if checkpoint <= savepoint {
			continue
		}
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
	tc.apply(started, "a", from)
	if got := restored(); got != savepoint {
		t.Fatalf("restored checkpoint %d, want %d", got, savepoint)
	}
	later := tc.savepoint("a", "x")
	tc.apply(updated, "a", from, "other=1")
	if got := restored(); got < later {
		t.Errorf("restored checkpoint %d, want %d or a later one", got, later)
	}
}
