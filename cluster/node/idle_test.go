package node

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// withCopies configures a cluster in which only node a has a vote, and state has some replicas.
func withCopies(copies int) func(*Config) {
	return func(c *Config) {
		oneServer(c)
		c.Cluster.Copies = copies
	}
}

// stopWithSavepoint runs job x on all nodes and stops it. It returns a savepoint from before.
func (tc *testCluster) stopWithSavepoint() uint64 {
	tc.submit("a", "x", -1)
	tc.awaitOutput("x")
	saved := tc.savepoint("a", "x")
	tc.mustEnd("a", "x", stop)
	tc.awaitReady()
	return saved
}

// resumeWithout deletes the disks of some nodes at once, and resumes job x from a savepoint on the others.
func (tc *testCluster) resumeWithout(saved uint64, gone ...string) {
	tc.t.Helper()
	for _, name := range gone {
		tc.stop(name)
		tc.deleteDisk(name)
	}
	tc.names = slices.DeleteFunc(tc.names, func(name string) bool { return slices.Contains(gone, name) })
	tc.awaitReady()
	if got := tc.savepoints("a", "x"); !slices.Contains(got, saved) {
		tc.fatal("got the savepoints %d, want %d", got, saved)
	}
	tc.startFrom("x", saved)
	tc.run("a", "x")
	tc.finish("a", "x")
}

// TestDrainMovesStoppedJobs drains a node with state of a stopped job. The job then survives the loss of that node and
// of the one that had its replica.
func TestDrainMovesStoppedJobs(t *testing.T) {
	long.Gate(t)
	simulate(t, testDrainMovesStoppedJobs)
}

func testDrainMovesStoppedJobs(t *testing.T) {
	tc := startClusterWith(t, withCopies(1), "a", "b", "c", "d")
	saved := tc.stopWithSavepoint()
	if a := tc.drain("a", "c"); len(a.Warnings) > 0 {
		t.Errorf("warnings: %q", a.Warnings)
	}

	copies := map[string]int{} // on the disks that stay, by state directory
	for _, pattern := range []string{"[abd]/jobs/x/state-*", "[abd]/copies/*/*/state"} {
		dirs, _ := filepath.Glob(filepath.Join(tc.dir, pattern))
		for _, dir := range dirs {
			owner, all, err := snapshot.ReadManifests(dir)
			if err == nil && slices.ContainsFunc(all, func(m *snapshot.Manifest) bool { return m.ID == saved }) {
				copies[owner.ID]++
			}
		}
	}
	if len(copies) != 4 || slices.Min(slices.Collect(maps.Values(copies))) < 2 {
		t.Errorf("got the replicas %v, want two of each node's state", copies)
	}
	tc.resumeWithout(saved, "c", "d")
}

// TestNodesLeaveTogether lets two nodes leave at the same moment, each with state that no other node has. The last node
// warns that it cannot hand over its state.
func TestNodesLeaveTogether(t *testing.T) {
	long.Gate(t)
	simulate(t, testNodesLeaveTogether)
}

func testNodesLeaveTogether(t *testing.T) {
	tc := startClusterWith(t, withCopies(0), "a", "b", "c")
	saved := tc.stopWithSavepoint()
	left := make(chan error)
	for _, n := range []*Node{tc.nodes["b"], tc.nodes["c"]} {
		go func() { left <- n.Leave(t.Context()) }()
	}
	for range 2 {
		if err := <-left; err != nil {
			t.Fatal(err)
		}
	}

	const warning = "too few other nodes are left for all replicas"
	if a := tc.drain("a", "a"); !strings.Contains(fmt.Sprint(a.Warnings), warning) {
		t.Errorf("warnings: %q", a.Warnings)
	}
	tc.undrain("a")
	tc.resumeWithout(saved, "b", "c")
}
