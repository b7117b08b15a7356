package node

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow/plan"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// restartingLater has a job that fails wait for an hour before it restarts.
func restartingLater(prepare buildFunc) buildFunc {
	return func(j *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error) {
		g, cfg, err := prepare(j, log)
		cfg.Restart = actors.RestartPolicy{Backoff: time.Hour, MaxBackoff: time.Hour}
		return g, cfg, err
	}
}

// TestNodeRestarts restarts the only node of a cluster again and again. An epoch cannot begin twice, so the job has
// another one after each restart.
func TestNodeRestarts(t *testing.T) { simulate(t, testNodeRestarts) }

func testNodeRestarts(t *testing.T) {
	tc := startCluster(t, "a")
	before := tc.run("a", "x")
	for range 3 {
		tc.stop("a")
		tc.start("a", nil)
		tc.savepoint("a", "x")
		after := tc.awaitState("a", "x", nodev1.Job_STATE_RUNNING)
		if after.Run <= before.Run {
			t.Errorf("epoch %d follows epoch %d", after.Run, before.Run)
		}
		before = after
	}
	tc.finish("a", "x")
}

// TestInputGrows restarts a node after the files of a job have grown.
func TestInputGrows(t *testing.T) { simulate(t, testInputGrows) }

func testInputGrows(t *testing.T) {
	tc := startCluster(t, "a", "b")
	tc.writeInput("x", "one\n")
	if _, err := tc.trySubmit("a", "x", "copy", -1); err != nil {
		t.Fatal(err)
	}
	tc.savepoint("a", "x")
	tc.awaitReady()
	tc.stop("b")
	tc.writeInput("x", "one\ntwo\n")
	tc.start("b", nil)
	tc.awaitNodes("b", "a", "b")
}

// TestCloseDuringSubmission closes a node while another one builds the flow of a job.
func TestCloseDuringSubmission(t *testing.T) { simulate(t, testCloseDuringSubmission) }

func testCloseDuringSubmission(t *testing.T) {
	tc := newCluster(t, "a", "b")
	asked, release := make(chan bool), make(chan bool)
	tc.start("a", nil)
	tc.start("b", func(c *Config) { c.BuildFlow = slowly(c.BuildFlow, asked, release) })
	tc.awaitReady()
	result := make(chan error)
	go func() { result <- errOf(tc.trySubmit("a", "x", "count", -1)) }()
	<-asked
	tc.stop("a")
	if err := <-result; err == nil {
		t.Error("the job was accepted")
	}
	close(release)
	tc.stop("b")
}

// TestNothingOutlivesClose counts goroutines before nodes start and after they have closed.
func TestNothingOutlivesClose(t *testing.T) { virtual.TestOrLive(t, testNothingOutlivesClose) }

func testNothingOutlivesClose(t *testing.T) {
	tc := startCluster(t, "warm up")
	tc.submit("warm up", "x", 10)
	tc.stop("warm up")
	tc.http.CloseIdleConnections()
	before := runtime.NumGoroutine()
	tc.names = []string{"a", "b"}
	tc.start("a", nil)
	tc.start("b", nil)
	tc.awaitReady()
	tc.run("a", "y")
	tc.stop("b")
	tc.stop("a")
	tc.http.CloseIdleConnections()
	tc.await("all goroutines have ended", func() (bool, any) {
		stacks := make([]byte, 1<<20)
		return runtime.NumGoroutine() <= before, string(stacks[:runtime.Stack(stacks, true)])
	})
}

// TestNodeNames runs a job on nodes whose names mean something to libraries: a local address of protoactor, and a path
// in a URL.
func TestNodeNames(t *testing.T) {
	long.Gate(t)
	simulate(t, testNodeNames)
}

func testNodeNames(t *testing.T) {
	tc := startCluster(t, "nonhost", "rack 1/b")
	tc.submit("nonhost", "x", 200)
	tc.awaitState("rack 1/b", "x", nodev1.Job_STATE_ENDED)
	if n := tc.countOutput("x"); n != 200 {
		t.Errorf("got %d counts, want 200", n)
	}
}

// TestForeignDirectory checks that a node refuses a directory with files of other programs, unless it has used the
// directory before.
func TestForeignDirectory(t *testing.T) { simulate(t, testForeignDirectory) }

func testForeignDirectory(t *testing.T) {
	tc := newCluster(t, "a")
	if err := tc.runAlone(tc.request("x", "count", -1).Job, filepath.Join(tc.dir, "state")).Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Join(tc.dir, "a"), 0o777); err != nil {
		t.Fatal(err)
	}
	source := filepath.Join(tc.dir, "a", "main.go")
	if err := os.WriteFile(source, nil, 0o666); err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]string{"a": "it holds main.go", "state": "the state of a flow that ran alone"} {
		c := tc.config("a")
		c.Dir = filepath.Join(tc.dir, dir)
		before, _ := os.ReadDir(c.Dir)
		if n, err := New(c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, %v, want %q", dir, n, err, want)
		}
		if after, _ := os.ReadDir(c.Dir); len(after) != len(before) {
			t.Errorf("%s: there were %v, and now there are %v", dir, before, after)
		}
	}

	if err := os.Remove(source); err != nil {
		t.Fatal(err)
	}
	tc.start("a", nil)
	tc.stop("a")
	if err := os.WriteFile(source, nil, 0o666); err != nil {
		t.Fatal(err)
	}
	tc.start("a", nil)
}

// TestWaitsForOthers checks that a node that needs others to begin a cluster says so to clients and in its log.
func TestWaitsForOthers(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*Config){"fixed list": nil, "joining": joining} {
		simulateCase(t, name, func(t *testing.T) {
			tc := newCluster(t, "a", "b", "c")
			tc.start("a", change)
			tc.awaitNotReady("a", "waiting for 2 more")
			tc.awaitNotReady("a", "b:1 does not answer")
			_, err := tc.client("a").ListJobs(t.Context(), &nodev1.ListJobsRequest{})
			checkRefused(t, err, connect.CodeUnavailable, "the cluster has no leader", "waiting for 2 more")
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			defer cancel()
			err = tc.nodes["a"].awaitEpoch(ctx, "x", 0)
			if !strings.Contains(fmt.Sprint(err), "waiting for 2 more") {
				t.Errorf("got %v, want what it waits for", err)
			}
			tc.awaitLog("a", "nothing can be committed", 1)
		})
	}
}

// TestAnotherCluster starts a node with the directory of its own cluster, to join three others. It refuses to start,
// and joins with an empty directory.
func TestAnotherCluster(t *testing.T) { simulate(t, testAnotherCluster) }

func testAnotherCluster(t *testing.T) {
	tc := newCluster(t, "a", "b", "c")
	tc.start("z", func(c *Config) { c.Cluster = ClusterConfig{Address: "z:1", Server: true, Expect: 1} })
	tc.await("z has begun a cluster", func() (bool, any) {
		err := tc.nodes["z"].Ready()
		return err == nil, err
	})
	tc.stop("z")
	for _, name := range tc.names {
		tc.start(name, joining)
	}
	tc.awaitReady()
	c := tc.config("z")
	joining(&c)
	n, err := New(c)
	if err == nil {
		n.Close()
	}
	for _, want := range []string{"belongs to another cluster (begun on ", "servers z)", "with an empty directory"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q in it", err, want)
		}
	}
	tc.awaitReady()

	tc.deleteDisk("z")
	tc.start("z", joining)
	tc.names = append(tc.names, "z")
	tc.awaitReady()
}

// TestListBecomesOpen restarts the nodes of a fixed list one after the other, as nodes of a cluster that others may
// join. Then another one joins.
func TestListBecomesOpen(t *testing.T) {
	long.Only(t)
	simulate(t, testListBecomesOpen)
}

func testListBecomesOpen(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	tc.parallelism = 3
	tc.run("a", "x")
	for _, name := range tc.names {
		tc.awaitReady()
		tc.stop(name)
		tc.start(name, joining)
	}
	tc.names = append(tc.names, "d")
	tc.start("d", joining)
	tc.awaitReady()
	tc.savepoint("d", "x")
	tc.finish("d", "x")
}

// TestRemoveNode removes nodes that are gone for good: one that has a vote, and one that has none. A node that is there
// is refused, and so is an unknown one.
func TestRemoveNode(t *testing.T) { simulate(t, testRemoveNode) }

func testRemoveNode(t *testing.T) {
	tc := startClusterWith(t, joining, "a", "b", "c", "d")
	remove := func(name string) error {
		return errOf(tc.client("a").RemoveNode(t.Context(), &nodev1.RemoveNodeRequest{Name: name}))
	}
	listed := func(through string) (names []string) {
		r, err := tc.client(through).ListNodes(t.Context(), &nodev1.ListNodesRequest{})
		if err != nil {
			t.Fatal(err)
		}
		for _, n := range r.Nodes {
			names = append(names, n.Name)
		}
		return names
	}
	checkRefused(t, remove("d"), connect.CodeFailedPrecondition, "it is there; stop it first")
	checkRefused(t, remove("e"), connect.CodeNotFound, `no node "e"; there are`)
	tc.names = []string{"a", "b"}
	for _, gone := range []string{"d", "c"} {
		tc.stop(gone)
		tc.await(gone+" can be removed", func() (bool, any) { err := remove(gone); return err == nil, err })
		for _, name := range tc.names {
			tc.await(name+" has forgotten "+gone, func() (bool, any) {
				all := listed(name)
				return !slices.Contains(all, gone), all
			})
		}
	}
	tc.awaitReady()
}

// startEncrypted starts a node that exchanges encrypted datagrams with the others about which nodes there are.
func (tc *testCluster) startEncrypted(name string, keys ...string) {
	tc.t.Helper()
	tc.writeKeys(name, keys...)
	tc.start(name, func(c *Config) {
		joining(c)
		c.Cluster.Network, c.Cluster.UDP, c.Cluster.Keys = "lan", true, filepath.Join(tc.dir, name+".keys")
	})
}

// writeKeys replaces a node's file of keys.
func (tc *testCluster) writeKeys(name string, keys ...string) {
	tc.t.Helper()
	path := filepath.Join(tc.dir, name+".keys")
	if err := os.WriteFile(path, []byte(strings.Join(keys, "\n")), 0o600); err != nil {
		tc.t.Fatal(err)
	}
}

// TestGossipKeys changes the key with which the nodes of a cluster encrypt their datagrams. A node with another key
// does not get in, and says why.
func TestGossipKeys(t *testing.T) { simulate(t, testGossipKeys) }

func testGossipKeys(t *testing.T) {
	const older, newer = "MDEyMzQ1Njc4OWFiY2RlZg==", "ZmVkY2JhOTg3NjU0MzIxMA=="
	tc := newCluster(t, "a", "b", "c")
	for _, name := range tc.names {
		tc.startEncrypted(name, older)
	}
	tc.awaitReady()
	for _, m := range tc.nodes["a"].members.Nodes() {
		if !m.Datagrams {
			t.Errorf("node %s takes no datagrams", m.Name)
		}
	}
	tc.startEncrypted("d", newer)
	tc.awaitLog("d", "it has other gossip keys; give all nodes the same", 1)
	for i, keys := range [][]string{{older, newer}, {newer, older}, {newer}} {
		for _, name := range tc.names {
			tc.writeKeys(name, keys...)
		}
		for _, name := range tc.names {
			tc.awaitLog(name, "there are new gossip keys", i+1)
		}
	}
	tc.await("d gets in", func() (bool, any) {
		all := tc.nodes["a"].usableNodes()
		return len(all) == 4, all
	})
}
