package node

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/cluster/internal/place"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// TestRequestsAfterEnd asks the leader of a job to start it again or to forget it as soon as the cluster has committed
// that the job is over. The leader has not closed its epoch by then.
func TestRequestsAfterEnd(t *testing.T) {
	long.Gate(t)
	simulate(t, testRequestsAfterEnd)
}

func testRequestsAfterEnd(t *testing.T) {
	tc := startCluster(t, "a", "b")
	proposeEnd := func() {
		a := tc.nodes["a"]
		if err := a.endWithoutLeader(a.job("x").currentRecord(), errors.New("it is slow")); err != nil {
			t.Fatal(err)
		}
	}

	tc.run("a", "x")
	proposeEnd()
	tc.run("a", "x")
	proposeEnd()
	tc.mustEnd("a", "x", forget)
	tc.awaitDeleted("x")
}

// TestMovingJobIsAsked has a job move to another leader while it is asked for a savepoint or to end. The next epoch
// does that, whichever node was asked.
func TestMovingJobIsAsked(t *testing.T) {
	long.Gate(t)
	simulate(t, testMovingJobIsAsked)
}

func testMovingJobIsAsked(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	move := func() (from string) {
		r := tc.nodes["a"].control.State().Jobs["x"].Job
		next := &controlv1.Command_StartRun{StartRun: place.ChangeLeader(r, tc.names)}
		if err := tc.nodes["a"].propose(&controlv1.Command{Decision: next}); err != nil {
			t.Fatal(err)
		}
		return r.Lead
	}
	for i, c := range []struct {
		how  nodev1.StopJobRequest_How
		want nodev1.Job_State
	}{
		{stop, nodev1.Job_STATE_STOPPED}, {cancel, nodev1.Job_STATE_CANCELED}, {drain, nodev1.Job_STATE_ENDED},
	} {
		tc.run("a", "x")
		for range 2 {
			from := move()
			_, err := tc.client(from).TakeSavepoint(t.Context(), &nodev1.TakeSavepointRequest{Name: "x"})
			if err != nil {
				t.Errorf("take a savepoint through %s, which has just led the job: %v", from, err)
			}
		}
		move()
		through := tc.names[i%3]
		j, err := tc.end(through, "x", c.how)
		if err != nil || j.State != c.want {
			t.Errorf("asked through %s to end as %v the job is %v, %v", through, c.how, j, err)
		}
	}
	if tc.countOutput("x") == 0 {
		t.Error("nothing was written")
	}
}

// TestCancelWithoutState cancels a job that waits for a part of its state, and names the node that may have it. The
// state is deleted, also on a node that comes back later.
func TestCancelWithoutState(t *testing.T) {
	long.Gate(t)
	simulate(t, testCancelWithoutState)
}

func testCancelWithoutState(t *testing.T) {
	tc := startClusterWith(t, oneServer, "a", "b", "c")
	tc.run("b", "x")
	tc.stop("b")
	tc.awaitJob("a", "x", "waits for b", func(j *nodev1.Job) bool {
		return j.State == nodev1.Job_STATE_WAITING && strings.Contains(j.Reason, "start b, which may have the rest")
	})
	tc.mustEnd("a", "x", forget)
	tc.awaitDeleted("x")
	tc.start("b", oneServer)
	tc.awaitDeleted("x")
	if err := os.RemoveAll(tc.output("x")); err != nil { // it belongs to the first job
		t.Fatal(err)
	}
	tc.submit("b", "x", 10)
	tc.awaitState("a", "x", nodev1.Job_STATE_ENDED)
}

// TestCancelWithoutLeader has the cluster end a job whose leader does not. The leader ends its epoch when it hears of
// that. The job can be submitted again after that node has been lost.
func TestCancelWithoutLeader(t *testing.T) {
	long.Gate(t)
	simulate(t, testCancelWithoutLeader)
}

func testCancelWithoutLeader(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	tc.run("b", "x")
	tc.awaitReady()
	r, err := tc.nodes["a"].committedJob(t.Context(), "x")
	if err == nil {
		err = tc.nodes["a"].endWithoutLeader(r, errors.New("it is silent"))
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range tc.names {
		tc.await("nothing runs on "+name, func() (bool, any) {
			all := tc.nodes[name].Uses()
			return len(all) == 0, all
		})
		tc.awaitState(name, "x", nodev1.Job_STATE_CANCELED)
	}

	tc.awaitReady()
	tc.stop("b")
	tc.run("a", "x")
	tc.finish("c", "x")
	r = tc.awaitState("c", "x", nodev1.Job_STATE_ENDED)
	forgets := &controlv1.Command_ForgetJob{ForgetJob: &controlv1.ForgetJob{Name: "x", Run: r.Run}}
	if err := tc.nodes["a"].propose(&controlv1.Command{Decision: forgets}); err != nil {
		t.Fatal(err)
	}
	tc.awaitDeleted("x") // no node has asked the others to delete it
}
