package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// TestTwoDisksLost loses the disks of two nodes at once, one of which leads the job. The third node has all state: in
// replicas of its own, or in the directory that all nodes share. It says which replicas are missing.
func TestTwoDisksLost(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	shared := t.TempDir()
	for _, c := range []struct {
		name   string
		change func(*ClusterConfig)
		says   string
	}{
		{"replicas", func(c *ClusterConfig) { c.Copies = 2 }, "has 0 of 2 replicas: there is no other node"},
		{"shared directory", func(c *ClusterConfig) { c.CopiesDir = shared }, "<nil>"},
	} {
		simulateCase(t, c.name, func(t *testing.T) {
			change := func(cfg *Config) { // only a votes, so no checkpoint completes while it is unreachable
				oneServer(cfg)
				c.change(&cfg.Cluster)
			}
			tc := startClusterWith(t, change, "a", "b", "c")
			tc.run("b", "x")
			tc.awaitReady()
			tc.savepoint("a", "x")
			before := tc.countOutput("x")
			for _, name := range tc.names {
				tc.stop(name)
			}
			tc.deleteDisk("b")
			tc.deleteDisk("c")
			tc.start("a", change)
			tc.awaitOutput("x")
			tc.savepoint("a", "x")
			tc.await("a says "+c.says, func() (bool, any) {
				err := tc.nodes["a"].Ready()
				return strings.HasSuffix(fmt.Sprint(err), c.says), err
			})
			tc.finish("a", "x")
			if after := tc.countOutput("x"); before == 0 || after <= before {
				t.Errorf("%d counts, then %d", before, after)
			}
		})
	}
}

// TestReplicasInOtherZones checks where the replicas of a job's state are, and that they are deleted with it.
func TestReplicasInOtherZones(t *testing.T) { simulate(t, testReplicasInOtherZones) }

func testReplicasInOtherZones(t *testing.T) {
	zones, shared := map[string]string{"a": "x", "b": "x", "c": "y"}, t.TempDir()
	tc := startClusterWith(t, func(c *Config) {
		c.Cluster.CopiesDir, c.Cluster.Zone = shared, zones[c.Link.Name]
	}, "a", "b", "c")
	tc.run("a", "x")
	tc.awaitReady()
	job := tc.nodes["a"].control.State().Jobs["x"].Identity
	dirs, _ := tc.nodes["a"].stores.StateDirs(t.Context(), "x")
	for owner, zone := range zones {
		var keepers []string
		for _, d := range dirs {
			if d.Store == tc.nodes[owner].job("x").currentStore().ID() && !d.Own && !d.Shared {
				keepers = append(keepers, d.Node)
			}
		}
		if len(keepers) != 1 || zones[keepers[0]] == zone {
			t.Errorf("%v have a replica of %s's state; want one node of the other zone", keepers, owner)
		}
	}
	all := slices.DeleteFunc(dirs, func(d place.StateDir) bool { return d.Node != "b" || !d.Shared })
	if len(all) != 3 {
		t.Errorf("the shared directory has %v, want a replica for each node", all)
	}

	tc.mustEnd("b", "x", forget)
	for _, dir := range []string{shared, tc.dir + "/a/copies", tc.dir + "/b/copies", tc.dir + "/c/copies"} {
		if _, err := os.Stat(filepath.Join(dir, job)); !os.IsNotExist(err) {
			t.Errorf("replicas of a forgotten job are still in %s: %v", dir, err)
		}
	}
}

// TestNotShared has each node use another directory where all should have the same.
func TestNotShared(t *testing.T) { simulate(t, testNotShared) }

func testNotShared(t *testing.T) {
	tc := newCluster(t, "a", "b")
	for _, name := range tc.names {
		tc.start(name, func(c *Config) { c.Cluster.CopiesDir = t.TempDir() })
	}
	tc.awaitNotReady("a", "does not share the directory")
}

// TestBackup puts back the directories of all nodes, and the output, as they were when all nodes had been stopped.
func TestBackup(t *testing.T) {
	long.Gate(t)
	simulate(t, testBackup)
}

func testBackup(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	tc.run("b", "x")
	backup := t.TempDir()
	for range 2 { // the first time the directories are saved, the second time they are put back
		for _, name := range tc.names {
			tc.stop(name)
		}
		for _, name := range append([]string{filepath.Base(tc.output("x"))}, tc.names...) {
			from, to := filepath.Join(tc.dir, name), filepath.Join(backup, name)
			if _, err := os.Stat(to); err == nil {
				from, to = to, from
			}
			if err := errors.Join(os.RemoveAll(to), os.CopyFS(to, os.DirFS(from))); err != nil {
				t.Fatal(err)
			}
		}
		for _, name := range tc.names {
			tc.start(name, nil)
		}
		tc.savepoint("c", "x")
	}
	tc.finish("a", "x")
}

// startFrom has a job begin from an earlier checkpoint when it is submitted next. It removes later output, as sinks
// ask.
func (tc *testCluster) startFrom(job string, checkpoint uint64) {
	tc.t.Helper()
	tc.from = checkpoint
	paths, err := filepath.Glob(filepath.Join(tc.output(job), "out", "counts-*"))
	if err != nil {
		tc.t.Fatal(err)
	}
	for _, path := range paths {
		var attempt, of uint64
		_, err := fmt.Sscanf(filepath.Base(path), "counts-%d-%d-", &attempt, &of)
		if err == nil && of > checkpoint {
			err = os.Remove(path)
		}
		if err != nil {
			tc.t.Fatal(err)
		}
	}
}

// TestStateOutlivesDisks replaces the disks of all nodes one after the other, each when all nodes are ready. The
// stopped job resumes from its latest checkpoint, and later from its first savepoint.
func TestStateOutlivesDisks(t *testing.T) {
	long.Gate(t)
	simulate(t, testStateOutlivesDisks)
}

func testStateOutlivesDisks(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	tc.submit("a", "x", -1)
	tc.awaitOutput("x")
	first := tc.savepoint("a", "x")
	tc.savepoint("b", "x")
	tc.mustEnd("b", "x", stop)
	before := tc.countOutput("x")
	for _, name := range tc.names {
		tc.awaitReady()
		tc.replaceDisk(name)
	}
	tc.awaitReady()
	tc.run("b", "x")
	tc.mustEnd("b", "x", stop)
	if after := tc.countOutput("x"); before == 0 || after <= before {
		t.Errorf("%d counts, then %d", before, after)
	}

	tc.from = 99
	err := errOf(tc.trySubmit("b", "x", "count", -1))
	checkRefused(t, err, connect.CodeFailedPrecondition, "job x has no checkpoint 99; it has [")
	tc.startFrom("x", first)
	before = tc.countOutput("x")
	tc.run("b", "x")
	tc.finish("b", "x")
	if after := tc.countOutput("x"); after <= before {
		t.Errorf("from the savepoint: %d counts, then %d", before, after)
	}
}

// TestFromOnce restarts the leader of a job that was to begin from a savepoint. It goes on from its latest checkpoint.
func TestFromOnce(t *testing.T) {
	long.Gate(t)
	simulate(t, testFromOnce)
}

func testFromOnce(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	tc.submit("a", "x", -1)
	first := tc.savepoint("a", "x")
	tc.savepoint("a", "x")
	tc.mustEnd("a", "x", stop)
	tc.startFrom("x", first)
	tc.run("a", "x")
	tc.awaitReady()
	tc.stop("a")
	tc.start("a", nil)
	tc.savepoint("b", "x")
	tc.finish("b", "x")
}

// TestSubmitWithConsent goes back and keeps the files of later checkpoints.
func TestSubmitWithConsent(t *testing.T) {
	long.Gate(t)
	simulate(t, testSubmitWithConsent)
}

func testSubmitWithConsent(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	tc.submit("a", "x", -1)
	first := tc.savepoint("a", "x")
	time.Sleep(time.Second)
	tc.mustEnd("a", "x", stop)
	tc.from = first
	err := errOf(tc.trySubmit("a", "x", "count", -1))
	checkRefused(t, err, connect.CodeFailedPrecondition, fmt.Sprintf("start with -from %d -allow-repeats", first))
	tc.consent.Repeats = true
	tc.run("a", "x")
	tc.savepoint("b", "x")
	tc.mustEnd("b", "x", stop)
}

// withoutReplicas configures a cluster in which no state has a replica.
func withoutReplicas(c *Config) { c.Cluster.Copies = 0 }

// TestLostState loses the only node with a part of a job's state. The job waits for the node, and fails when that comes
// back without the state. A stopped job is refused with the same reasons.
func TestLostState(t *testing.T) {
	long.Gate(t)
	simulate(t, testLostState)
}

func testLostState(t *testing.T) {
	tc := startClusterWith(t, withoutReplicas, "a", "b", "c")
	tc.run("a", "running")
	tc.run("a", "stopped")
	tc.mustEnd("a", "stopped", stop)
	tc.stop("b")
	tc.awaitJob("a", "running", "waits for b", func(j *nodev1.Job) bool {
		return strings.Contains(j.Reason, "start b, which may have the rest")
	})
	err := errOf(tc.trySubmit("a", "stopped", "count", -1))
	checkRefused(t, err, connect.CodeFailedPrecondition, "start b, which may have the rest")
	list := &nodev1.ListCheckpointsRequest{Name: "stopped"}
	err = errOf(tc.client("a").ListCheckpoints(t.Context(), list))
	checkRefused(t, err, connect.CodeFailedPrecondition, "start b, which may have the rest")

	tc.deleteDisk("b")
	tc.start("b", withoutReplicas)
	const lost = "is lost: no node has all of its state"
	if j := tc.awaitState("a", "running", nodev1.Job_STATE_FAILED); !strings.Contains(j.Reason, lost) {
		t.Errorf("the reason is %q", j.Reason)
	}
	err = errOf(tc.trySubmit("a", "stopped", "count", -1))
	checkRefused(t, err, connect.CodeFailedPrecondition, lost)
	tc.await("a node has said so", func() (bool, any) {
		logs := tc.logOf("a") + tc.logOf("b") + tc.logOf("c")
		return strings.Contains(logs, "job=stopped") && strings.Contains(logs, lost), logs
	})
	tc.mustEnd("b", "running", forget)
	tc.awaitDeleted("running")
}

// TestIdleReplicationEnds checks that a node sends no state after it has closed, nor for a job that was forgotten.
func TestIdleReplicationEnds(t *testing.T) {
	long.Gate(t)
	simulate(t, testIdleReplicationEnds)
}

func testIdleReplicationEnds(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	for _, job := range []string{"x", "y"} {
		tc.run("a", job)
		tc.mustEnd("a", job, stop)
	}
	b := tc.nodes["b"]
	tc.await("b has heard that the jobs are over, and sends the state of each", func() (bool, any) {
		return b.stores.Stats().Idle == 2, b.stores.Stats()
	})
	identity := b.control.State().Jobs["x"].Identity
	tc.mustEnd("c", "x", forget)
	tc.awaitDeleted("x")
	for name, n := range tc.nodes {
		if left := n.stores.Reader(identity).Stores(); len(left) > 0 {
			t.Errorf("%s has replicas of a forgotten job: %v", name, left)
		}
	}
	tc.awaitReady()
	tc.stop("b")
	if b.stores.Stats().Idle > 0 {
		t.Error("b has closed and sends state")
	}
}

// TestLostCheckpoint loses only the latest checkpoint. The error names the savepoint, and the job resumes from it.
func TestLostCheckpoint(t *testing.T) {
	long.Gate(t)
	simulate(t, testLostCheckpoint)
}

func testLostCheckpoint(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	tc.submit("a", "x", -1)
	saved := tc.savepoint("a", "x")
	tc.mustEnd("a", "x", stop)
	tc.awaitReady()
	for _, n := range tc.nodes {
		j := n.control.State().Jobs["x"]
		if err := n.stores.DeleteCheckpoint(t.Context(), n.Link.Name, "x", control.LatestCheckpoint(j).Id); err != nil {
			t.Fatal(err)
		}
	}
	tc.awaitReady()
	remedy := fmt.Sprintf("roll back to a savepoint (submit with -from %d)", saved)
	checkRefused(t, errOf(tc.trySubmit("b", "x", "count", -1)), connect.CodeFailedPrecondition, remedy)
	list, err := tc.client("b").ListCheckpoints(t.Context(), &nodev1.ListCheckpointsRequest{Name: "x"})
	if len(list.GetCheckpoints()) == 0 || !strings.Contains(fmt.Sprint(list.Warnings), remedy) {
		t.Errorf("got the list %v, %v, want the savepoint and a warning", list, err)
	}
	tc.startFrom("x", saved)
	tc.run("b", "x")
	tc.finish("b", "x")
}

// savepoints returns the savepoints of a job that a node lists, the latest first.
func (tc *testCluster) savepoints(through, job string) (ids []uint64) {
	tc.t.Helper()
	a, err := tc.client(through).ListCheckpoints(tc.t.Context(), &nodev1.ListCheckpointsRequest{Name: job})
	if err != nil {
		tc.t.Fatal(err)
	}
	for _, c := range a.Checkpoints {
		if c.Savepoint {
			ids = append(ids, c.Id)
		}
		if c.Savepoint != (c.Label == "x") || c.Bytes == 0 || c.Completed.AsTime().IsZero() {
			tc.t.Errorf("checkpoint %v", c)
		}
	}
	if !slices.IsSortedFunc(a.Checkpoints, func(a, b *nodev1.Checkpoint) int { return int(b.Id) - int(a.Id) }) {
		tc.t.Errorf("the latest is not first: %v", a.Checkpoints)
	}
	return ids
}

// TestDeletedSavepoint deletes a savepoint while the job runs, and another one after that. Neither returns with a node
// that was unreachable, or when disks are replaced.
func TestDeletedSavepoint(t *testing.T) {
	long.Gate(t)
	simulate(t, testDeletedSavepoint)
}

func testDeletedSavepoint(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	deleteSavepoint := func(job string, id uint64) error {
		q := &nodev1.DeleteCheckpointRequest{Name: job, Checkpoint: id}
		return errOf(tc.client("b").DeleteCheckpoint(t.Context(), q))
	}
	tc.submit("a", "x", -1)
	for range 4 {
		tc.savepoint("a", "x")
	}
	all := tc.savepoints("c", "x")
	if len(all) != 4 {
		t.Fatalf("got the savepoints %d, want 4", all)
	}
	if err := deleteSavepoint("x", all[3]); err != nil {
		t.Fatal(err)
	}
	tc.savepoint("b", "x")
	tc.mustEnd("b", "x", stop)
	tc.awaitReady()
	left := tc.savepoints("b", "x")
	if len(left) != 4 || slices.Contains(left, all[3]) {
		t.Errorf("got the savepoints %d without %d, want 4", left, all[3])
	}
	if err := deleteSavepoint("x", all[2]); err != nil {
		t.Fatal(err)
	}
	checkRefused(t, deleteSavepoint("x", all[2]), connect.CodeNotFound, "the job's savepoints are [")
	checkRefused(t, deleteSavepoint("x", left[0]+1), connect.CodeFailedPrecondition, "no savepoint")
	checkRefused(t, deleteSavepoint("y", 1), connect.CodeNotFound, `no job "y"`)
	left = slices.DeleteFunc(left, func(id uint64) bool { return id == all[2] })

	tc.stop("c")
	tc.await("b misses c", func() (bool, any) { all := tc.nodes["b"].reachableNodes(); return len(all) == 2, all })
	checkRefused(t, deleteSavepoint("x", all[0]), connect.CodeUnavailable, "c may have it, too")
	tc.start("c", nil)
	tc.awaitReady()
	tc.replaceDisk("a")
	tc.awaitReady()
	if got := tc.savepoints("a", "x"); !slices.Equal(got, left) {
		t.Errorf("with another disk: got the savepoints %d, want %d", got, left)
	}
	tc.run("c", "x")
	if got := tc.savepoints("a", "x"); len(got) != 1+len(left) || !slices.Equal(got[1:], left) {
		t.Errorf("in the next epoch: got the savepoints %d, want %d and another", got, left)
	}
	tc.finish("b", "x")
}
