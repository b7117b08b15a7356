package node

import (
	"os"
	"os/exec"
	"slices"
	"testing"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// TestOlderJobs starts two nodes with directories that release 93adae4 has written, whose nodes had a fixed list and
// had no Raft log. Node b led two jobs: one that was running, and one that had been stopped. Both have two
// savepoints, and each node has a part of their state. The jobs go on, and nothing is lost or doubled.
func TestOlderJobs(t *testing.T) {
	long.Gate(t)
	virtual.TestOrLive(t, testOlderJobs)
}

func testOlderJobs(t *testing.T) {
	tc := newCluster(t, "a", "b")
	archive := "../../test/released/testdata/peers-93adae4.tar.gz"
	if _, err := os.Stat(archive); err != nil {
		t.Skipf("only a clone has the stored releases: %v", err)
	}
	if out, err := exec.CommandContext(t.Context(), "tar", "xzf", archive, "-C", tc.dir).CombinedOutput(); err != nil {
		t.Fatalf("unpack %s: %v: %s", archive, err, out)
	}
	t.Chdir(tc.dir) // the jobs have relative directories
	before := map[string]int{}
	for _, name := range []string{"running", "stopped"} {
		before[name] = tc.countOutput(name)
	}

	tc.start("a", nil)
	tc.start("b", nil)
	tc.savepoint("a", "running")
	tc.awaitState("a", "stopped", nodev1.Job_STATE_STOPPED)
	tc.awaitReady()
	if got := tc.savepoints("a", "stopped"); !slices.Equal(got, []uint64{2, 1}) {
		t.Errorf("the stopped job has the savepoints %d, want 2 and 1", got)
	}
	tc.stop("a")
	tc.start("a", nil) // it takes nothing over again
	tc.awaitReady()

	r := tc.request("stopped", "count", -1)
	r.Job.Directory = "of stopped"
	if _, err := tc.client("a").SubmitJob(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	for name, n := range before {
		tc.awaitOutput(name)
		tc.savepoint("b", name)
		tc.finish("a", name)
		if after := tc.countOutput(name); n == 0 || after <= n {
			t.Errorf("job %s had written %d counts, and then %d", name, n, after)
		}
	}
	for _, n := range tc.nodes {
		if len(n.olderJobs) > 0 {
			t.Errorf("node %s still has jobs to take over: %v", n.Link.Name, n.olderJobs)
		}
	}
}
