package node

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// withBucket gives all jobs of a node the same bucket.
func (tc *testCluster) withBucket(store *blobtest.Memory, lag time.Duration) func(*Config) {
	return tc.withConfig(func(c *actors.Config) {
		c.Bucket = &actors.Bucket{Store: store, URL: "mem://bucket", Lag: lag}
	})
}

func (tc *testCluster) startAll(change func(*Config)) {
	for _, name := range tc.names {
		tc.start(name, change)
	}
	tc.awaitReady()
}

// TestBucketOutlivesCluster deletes the disks of all nodes, after the job has lost a leader and drained another one.
func TestBucketOutlivesCluster(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	for _, lag := range []time.Duration{0, time.Minute} {
		simulateCase(t, "lag "+lag.String(), func(t *testing.T) {
			tc := newCluster(t, "a", "b", "c")
			change := tc.withBucket(blobtest.NewMemory(), lag)
			tc.startAll(change)
			lost := tc.run("a", "x").Lead
			others := slices.DeleteFunc(slices.Clone(tc.names), func(name string) bool { return name == lost })
			tc.stop(lost)
			tc.awaitNodes(others[0], others...)
			tc.awaitOutput("x")
			tc.start(lost, change)
			tc.awaitReady()
			tc.drain(lost, tc.jobX(lost).Lead)
			tc.awaitOutput("x")
			tc.awaitOutput("x")
			saved := tc.savepoints(lost, "x")
			before := tc.mustEnd(lost, "x", stop)

			for _, name := range tc.names {
				tc.stop(name)
			}
			for _, name := range tc.names {
				tc.deleteDisk(name)
			}
			tc.startAll(change)
			if j := tc.submit("b", "x", -1); j.Run <= before.Run {
				t.Errorf("the job begins with epoch %d after %d", j.Run, before.Run)
			}
			tc.awaitOutput("x")
			if got := tc.savepoints("c", "x"); !slices.Equal(got, saved) || len(got) == 0 {
				t.Errorf("got the savepoints %d, want %d", got, saved)
			}
			_, err := tc.trySubmit("a", "y", "count", -1)
			checkRefused(t, err, connect.CodeFailedPrecondition, "holds the checkpoints of job x")
			_, err = tc.trySubmit("a", "y", "tally", -1)
			checkRefused(t, err, connect.CodeFailedPrecondition, `flow "count", not of "tally"`)
			tc.finish("a", "x")
		})
	}
}

// TestBucketIsTakenOver lets a single process go on with a running job. The job fails, and resumes from the bucket once
// it has been deleted. That is the remedy even if the output of the job's own checkpoint is gone.
func TestBucketIsTakenOver(t *testing.T) {
	long.Gate(t)
	simulate(t, testBucketIsTakenOver)
}

func testBucketIsTakenOver(t *testing.T) {
	tc, store := newCluster(t, "a", "b"), blobtest.NewMemory()
	tc.startAll(tc.withBucket(store, 0))
	record := tc.run("a", "x")

	g, cfg, err := tc.buildFlow(record, nil)
	if err != nil {
		t.Fatal(err)
	}
	cfg.Dir, cfg.Bucket = t.TempDir(), &actors.Bucket{Store: store, URL: "mem://bucket"}
	alone, err := actors.New(g, cfg)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error)
	go func() { ended <- alone.Run(t.Context()) }()
	tc.awaitState("b", "x", nodev1.Job_STATE_FAILED)
	tc.awaitOutput("x")
	alone.Cancel()
	<-ended
	if err := alone.Close(); err != nil {
		t.Fatal(err)
	}

	out := filepath.Join(tc.output("x"), "out")
	if err := os.Rename(out, out+".away"); err != nil {
		t.Fatal(err)
	}
	tc.submit("a", "x", -1)
	tc.awaitJob("a", "x", "is refused", func(j *nodev1.Job) bool {
		return j.State == nodev1.Job_STATE_FAILED && strings.Contains(j.Reason, "cancel -forget")
	})
	if err := errors.Join(os.RemoveAll(out), os.Rename(out+".away", out)); err != nil {
		t.Fatal(err)
	}
	tc.mustEnd("a", "x", forget)
	tc.awaitDeleted("x")
	tc.submit("a", "x", -1)
	tc.awaitOutput("x")
	tc.finish("a", "x")
}
