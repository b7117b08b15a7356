package node

import (
	"net/http"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/cluster/internal/control"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// probe asks a node for its own readiness.
func (tc *testCluster) probe(name string) (ready bool, text string) {
	request := "GET http://" + tc.address(name) + "/readyz/node"
	status, text := call(tc.t, tc.http, request, "", "Authorization", "Bearer secret")
	return status == http.StatusOK, text
}

func (tc *testCluster) awaitProbe(name string) {
	tc.t.Helper()
	tc.await("node "+name+" is ready", func() (bool, any) { return tc.probe(name) })
}

// awaitMetrics waits until a node reports some samples, each without the prefix "flyball_".
func (tc *testCluster) awaitMetrics(name string, samples ...string) {
	tc.t.Helper()
	tc.await("node "+name+" has metrics", func() (bool, any) {
		_, text := call(tc.t, tc.http, "GET http://"+tc.address(name)+"/metrics", "", "Authorization", "Bearer secret")
		for _, s := range samples {
			if !strings.Contains(text, "\nflyball_"+s+"\n") {
				return false, "no " + s + " in " + text
			}
		}
		return true, nil
	})
}

// TestReadinessOfOneNode starts servers as a StatefulSet does, each when the one before is ready, and takes them away.
func TestReadinessOfOneNode(t *testing.T) { simulate(t, testReadinessOfOneNode) }

func testReadinessOfOneNode(t *testing.T) {
	tc := newCluster(t, "a", "b", "c")
	guarded := func(c *Config) {
		joining(c)
		c.Token, c.Memory = "secret", 1<<30
	}
	for _, name := range tc.names {
		tc.start(name, guarded)
		tc.awaitProbe(name)
	}
	tc.awaitReady()
	if _, err := tc.nodes["a"].SubmitJob(t.Context(), tc.request("x", "panic", 1)); err != nil {
		t.Fatal(err)
	}
	tc.awaitMetrics("c", "cluster_has_leader 1", "cluster_voters 3", "cluster_voters_reachable 3", "node_ready 1",
		`cluster_nodes{state="active"} 3`, `cluster_jobs{state="failed"} 1`, `cluster_jobs{state="running"} 0`,
		"node_memory_reserved_bytes 0", "node_memory_free_bytes 1.073741824e+09", "node_replicas_missing 0")

	// A server that returns, even without its disk, is ready only when it knows the job and votes.
	tc.stop("c")
	tc.deleteDisk("c")
	c := tc.start("c", guarded)
	tc.awaitProbe("c")
	if c.control.State().GetJobs()["x"] == nil || c.control.Vote() == control.NoVote {
		t.Error("node c is ready, and has not applied the log or has no vote")
	}
	tc.awaitReady()

	tc.stop("b")
	tc.stop("c")
	tc.awaitMetrics("a", "cluster_has_leader 0", "cluster_voters_reachable 1", `cluster_nodes{state="unreachable"} 2`)
	if ready, text := tc.probe("a"); !ready {
		t.Errorf("without other nodes: %s", text)
	}

	tc.stop("a")
	tc.start("a", guarded)
	tc.awaitLog("a", "nothing can be committed", strings.Count(tc.logOf("a"), "nothing can be committed")+1)
	if ready, text := tc.probe("a"); ready || !strings.Contains(text, "the cluster has no leader") {
		t.Errorf("restarted without a quorum: got %v, %s", ready, text)
	}
	tc.start("b", guarded)
	tc.awaitProbe("a")

	tc.nodes["a"].setDraining(true)
	tc.awaitMetrics("a", "node_draining 1", "node_ready 0")
	if _, err := tc.nodes["a"].DrainNode(t.Context(), &nodev1.DrainNodeRequest{Name: "a", Undo: true}); err != nil {
		t.Fatal(err)
	}
	tc.awaitProbe("a")
}

// TestMissingReplicaMetric runs a job on a node that has no other one for its replica.
func TestMissingReplicaMetric(t *testing.T) { simulate(t, testMissingReplicaMetric) }

func testMissingReplicaMetric(t *testing.T) {
	tc := startClusterWith(t, func(c *Config) {
		oneServer(c)
		c.Cluster.Copies = 1
	}, "a")
	tc.submit("a", "x", -1)
	tc.awaitMetrics("a", "node_replicas_missing 1", "node_is_leader 1", `cluster_jobs{state="running"} 1`)
	tc.start("b", oneServer)
	tc.awaitMetrics("a", "node_replicas_missing 0")
}
