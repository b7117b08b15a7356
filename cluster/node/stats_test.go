package node

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// awaitOpened waits until all sources and sinks of a job are open, and some records have been read.
func (tc *testCluster) awaitOpened(through, name string, more ...func(*nodev1.Job) bool) (j *nodev1.Job) {
	tc.t.Helper()
	return tc.awaitJob(through, name, "has opened its sources and sinks", func(j *nodev1.Job) bool {
		ok := j.Opened != nil && j.Figures.RecordsRead > 0 && j.Figures.Checkpoint != nil
		for _, f := range more {
			ok = ok && f(j)
		}
		return ok
	})
}

// TestFiguresGoOn checks that the counts of a job go on when its leader is lost, and when it is stopped and submitted
// again.
func TestFiguresGoOn(t *testing.T) {
	long.Gate(t)
	simulate(t, testFiguresGoOn)
}

func testFiguresGoOn(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	first := tc.submit("a", "x", -1)
	if first.Opened != nil || first.Build != tc.nodes["a"].build {
		t.Errorf("got %v, want a build, and nothing open yet", first)
	}
	before := tc.awaitOpened("b", "x")
	tc.stop("a")
	next := tc.awaitOpened("b", "x", func(j *nodev1.Job) bool {
		return j.Figures.Restarts > 0 && j.Figures.RecordsRead > before.Figures.RecordsRead
	})
	checkContinued(t, before, next)
	last := tc.mustEnd("b", "x", stop)
	checkContinued(t, next, last)
	if last.Opened != nil || last.Figures.RecordsReadPerSecond != 0 {
		t.Errorf("got %v, want nothing open and no rate of a job that is over", last)
	}
	tc.submit("b", "x", -1)
	checkContinued(t, last, tc.awaitOpened("b", "x"))
}

// checkContinued checks that stats have gone on from earlier ones. An epoch that is lost may have read a little more
// than its latest checkpoint says.
func checkContinued(t *testing.T, before, after *nodev1.Job) {
	t.Helper()
	a, b := before.Figures, after.Figures
	if b.RecordsRead < a.RecordsRead/2 || b.Checkpoints < a.Checkpoints/2 || !proto.Equal(a.Since, b.Since) {
		t.Errorf("stats were %v, and then %v", a, b)
	}
}

// TestNothingLeft drains a job, which says that it leaves input, and submits it again, which says that nothing is left
// to do.
func TestNothingLeft(t *testing.T) {
	long.Gate(t)
	simulate(t, testNothingLeft)
}

func testNothingLeft(t *testing.T) {
	tc := startCluster(t, "a", "b")
	tc.submit("a", "x", -1)
	tc.awaitOpened("b", "x")
	if j := tc.mustEnd("b", "x", drain); !strings.Contains(j.Reason, `left input unread: 2 of 2 splits of "numbers"`) {
		t.Errorf("got %v, want the input that is left", j)
	}
	const nothing = "nothing was left to do"
	r, err := tc.client("b").SubmitJob(t.Context(), tc.request("x", "count", -1))
	if err != nil || !r.NothingLeft || len(r.Warnings) != 1 || !strings.Contains(r.Warnings[0], nothing) {
		t.Errorf("got %v, %v, want a warning", r, err)
	}
	if j := tc.awaitState("b", "x", nodev1.Job_STATE_ENDED); !strings.Contains(j.Reason, nothing) {
		t.Errorf("got %v, want the reason", j)
	}
	if !strings.Contains(tc.logOf("a"), nothing) {
		t.Error("the log does not say it")
	}
	tc.submit("a", "y", 10)
	if j := tc.awaitState("b", "y", nodev1.Job_STATE_ENDED); j.Reason != "" {
		t.Errorf("got reason %q of a job that has read all", j.Reason)
	}
}

// TestFailure runs a flow that fails at once, and again under the same name.
func TestFailure(t *testing.T) { simulate(t, testFailure) }

func testFailure(t *testing.T) {
	tc := startCluster(t, "a", "b")
	for range 2 {
		if _, err := tc.trySubmit("a", "x", "panic", 0); err != nil {
			t.Fatal(err)
		}
		j := tc.awaitState("b", "x", nodev1.Job_STATE_FAILED)
		if !strings.Contains(j.Reason, `step "fail"`) || j.Ended == nil {
			t.Errorf("got %v, want the step that has failed", j)
		}
		committed := tc.nodes["a"].control.State().Jobs["x"].Job
		for _, f := range []*nodev1.Failure{j.Failure, committed.Failure} {
			if f.GetStep() != "fail" || f.Kind != "user" || f.Remedy == "" || len(f.Values) != 1 ||
				!strings.HasSuffix(f.Cause, "at record …") {
				t.Errorf("got the failure %v for %q", f, j.Reason)
			}
		}
	}
	tc.mustEnd("b", "x", forget)
	tc.awaitDeleted("x")
}

// TestTrouble has a job fail and wait for its restart. Every node says why, and its leader is not ready.
func TestTrouble(t *testing.T) { simulate(t, testTrouble) }

func testTrouble(t *testing.T) {
	tc := startClusterWith(t, func(c *Config) { c.BuildFlow = restartingLater(c.BuildFlow) }, "a", "b")
	if _, err := tc.trySubmit("a", "x", "panic", 0); err != nil {
		t.Fatal(err)
	}
	tc.awaitJob("b", "x", "says what has failed", func(j *nodev1.Job) bool {
		return j.State == nodev1.Job_STATE_RUNNING && strings.Contains(j.Reason, `step "fail"`)
	})
	err := tc.nodes["a"].job("x").checkReady()
	if err == nil || !strings.Contains(err.Error(), "job x: it had to restart: ") {
		t.Errorf("got %v, want the restart", err)
	}
	tc.mustEnd("b", "x", cancel)
}
