package node

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/cluster/link"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// copyDir copies a directory of a node that does not run.
func (tc *testCluster) copyDir(from, to string) {
	tc.t.Helper()
	if err := os.CopyFS(filepath.Join(tc.dir, to), os.DirFS(filepath.Join(tc.dir, from))); err != nil {
		tc.t.Fatal(err)
	}
}

// joiningServer is [joining] for a node that may vote whatever its name.
func joiningServer(c *Config) {
	joining(c)
	c.Cluster.Server = true
}

// checkCloneRefused checks that a node does not start, because another one has its identity.
func (tc *testCluster) checkCloneRefused(name, holder string) {
	tc.t.Helper()
	c := tc.config(name)
	joiningServer(&c)
	n, err := New(c)
	if err == nil {
		n.Close()
	}
	if !errors.Is(err, link.ErrClone) || !strings.Contains(err.Error(), "of "+holder+", which is there") {
		tc.fatal("node %s: got %v, want a refusal that names %s", name, err, holder)
	}
}

// TestCloneIsRefused starts copies of a server and of a worker beside their originals, and follows the remedy.
func TestCloneIsRefused(t *testing.T) {
	long.Gate(t)
	simulate(t, func(t *testing.T) {
		tc := startClusterWith(t, joining, "a", "b", "c", "d")
		for _, name := range []string{"c", "d"} {
			tc.stop(name)
			tc.copyDir(name, name+"2")
			tc.start(name, joining)
			tc.awaitReady()
		}
		tc.run("a", "x")
		tc.checkCloneRefused("c2", "c")
		tc.checkCloneRefused("d2", "d")
		tc.deleteDisk("d2")
		tc.start("d2", joining)
		tc.names = append(tc.names, "d2")
		tc.awaitReady()
		tc.finishAfter("a", 0)
	})
}

// TestRenamedNode starts a server's directory under another name and address. The original is then the second holder.
func TestRenamedNode(t *testing.T) {
	long.Gate(t)
	simulate(t, func(t *testing.T) {
		tc := startClusterWith(t, joining, "a", "b", "c")
		tc.parallelism = 3
		tc.run("a", "x")
		tc.stop("c")
		tc.copyDir("c", "d")
		tc.start("d", joiningServer)
		tc.names = []string{"a", "b", "d"}
		tc.awaitNodes("a", tc.names...)
		tc.awaitReady()
		tc.checkCloneRefused("c", "d")
		tc.stop("a") // the quorum needs d
		tc.awaitNodes("d", "b", "d")
		tc.finish("d", "x")
	})
}

// TestClonesStartTogether starts two copies of a server while no node is there to refuse them. Exactly one stays.
func TestClonesStartTogether(t *testing.T) {
	long.Gate(t)
	simulate(t, func(t *testing.T) {
		tc := startClusterWith(t, joining, "a", "b", "c")
		tc.parallelism = 4
		tc.run("a", "x")
		for _, name := range tc.names {
			tc.stop(name)
		}
		tc.copyDir("c", "d")
		tc.copyDir("c", "e")
		tc.names = []string{"d", "e", "a", "b"}
		for _, name := range tc.names {
			tc.start(name, joiningServer)
		}
		var ends, stays string
		tc.await("a clone ends", func() (bool, any) {
			ends, stays = "d", "e"
			if tc.nodes[ends].Err() == nil {
				ends, stays = stays, ends
			}
			return errors.Is(tc.nodes[ends].Err(), link.ErrClone), tc.nodes[ends].Err()
		})
		tc.awaitFailure(ends, link.CloneRemedy)
		tc.names = []string{"a", "b", stays}
		tc.awaitNodes("a", tc.names...)
		tc.awaitReady()
		tc.finish("a", "x")
	})
}

// TestCopiedJobDirectory gives a new node a copy of another one's jobs, and follows the remedy.
func TestCopiedJobDirectory(t *testing.T) {
	long.Gate(t)
	simulate(t, func(t *testing.T) {
		tc := startClusterWith(t, joining, "a", "b", "c")
		tc.parallelism = 4
		tc.run("a", "x")
		tc.stop("c")
		tc.copyDir("c/jobs", "d/jobs")
		tc.start("c", joining)
		tc.awaitReady()
		tc.awaitNodes("a", "a", "b", "c")
		dir := tc.start("d", joining).stateDir("x", tc.nodes["a"].control.State().Jobs["x"].Identity)
		tc.awaitNotReady("a", "the state directory on node d is a copy of that on c; move "+dir+" away")
		tc.awaitOutput("x")
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
		tc.awaitNodes("a", "a", "b", "c", "d")
		tc.finish("a", "x")
	})
}

// TestOutdatedCopy replaces a node by an earlier image of it, while its job is stopped.
func TestOutdatedCopy(t *testing.T) {
	long.Only(t)
	simulate(t, func(t *testing.T) {
		tc := startClusterWith(t, joining, "a", "b", "c")
		tc.run("a", "x")
		tc.stop("c")
		tc.copyDir("c", "image")
		tc.start("c", joining)
		tc.awaitReady()
		tc.await("c has tasks", func() (bool, any) { return tc.tasksOn("a")["c"] > 0, nil })
		tc.awaitCheckpoints("x", 2)
		tc.mustEnd("a", "x", stop)
		tc.awaitReady()
		tc.stop("c")
		tc.deleteDisk("c")
		tc.copyDir("image", "c")
		dir := tc.start("c", joining).stateDir("x", tc.nodes["a"].control.State().Jobs["x"].Identity)
		tc.awaitReady()
		checkRefused(t, errOf(tc.trySubmit("a", "x", "count", -1)), connect.CodeFailedPrecondition, "outdated copy", dir)
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
		tc.run("a", "x")
		tc.finish("a", "x")
	})
}
