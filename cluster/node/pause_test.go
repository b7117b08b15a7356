package node

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster/timeouts"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// apart gives each node a machine with its name, so that tests can cut the ways between them.
func (tc *testCluster) apart(change func(*Config)) func(*Config) {
	return func(c *Config) {
		machine := tc.cables.Host(c.Link.Name)
		c.Link.Listen = machine.Listen
		c.Link.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			name, _, _ := net.SplitHostPort(address)
			if to := tc.address(name); to != "" {
				return machine.Dial(ctx, network, to)
			}
			return nil, syscall.ECONNREFUSED
		}
		change(c)
	}
}

// startApart starts three nodes on machines of their own, and the job x on all of them.
func startApart(t *testing.T, profile string) *testCluster {
	tc := newCluster(t, "a", "b", "c")
	t.Cleanup(tc.cables.Heal)
	for _, name := range tc.names {
		tc.start(name, tc.apart(func(c *Config) { c.Cluster.Network = profile }))
	}
	tc.awaitReady()
	tc.run("a", "x")
	tc.awaitReady()
	return tc
}

// silence cuts all ways from and to some nodes.
func (tc *testCluster) silence(names ...string) {
	for _, name := range names {
		for _, other := range tc.names {
			tc.cables.Cut(name, other)
			tc.cables.Cut(other, name)
		}
	}
}

// checkUndisturbed waits for more output of the job x, which must still be in the first attempt of an epoch.
func (tc *testCluster) checkUndisturbed(before *nodev1.Job, after string) {
	tc.t.Helper()
	tc.awaitOutput("x")
	tc.awaitOutput("x")
	tc.awaitReady()
	j := tc.awaitState("a", "x", nodev1.Job_STATE_RUNNING)
	if j.Run != before.Run || j.Figures.GetRestarts() != before.Figures.GetRestarts() {
		tc.t.Fatalf("after %s the job is in epoch %d with %d restarts: %s\n%s", after, j.Run, j.Figures.GetRestarts(),
			j.Reason, tc.logOf(j.Lead))
	}
}

// TestPauseRestartsNothing silences each node and then all of them for the whole tolerance, and resets connections.
// Each node has tasks and keeps a replica, one leads the job, and the leader of the cluster is silenced first.
func TestPauseRestartsNothing(t *testing.T) {
	long.Gate(t)
	for _, profile := range []string{"", "wan"} {
		t.Run(profile, func(t *testing.T) {
			t.Parallel()
			virtual.Test(t, func(t *testing.T) {
				times, _ := timeouts.For(profile)
				t.Cleanup(func() { time.Sleep(4 * times.Probe) }) // memberlist ends its last probe after the close
				tc := startApart(t, profile)
				before := tc.awaitState("a", "x", nodev1.Job_STATE_RUNNING)
				leader, _ := tc.nodes["a"].control.Leader()
				pauses := [][]string{{leader}, {"a"}, {"b"}, {"c"}, tc.names}
				if profile != "" {
					pauses = pauses[:1]
				}
				for _, silent := range pauses {
					tc.silence(silent...)
					time.Sleep(times.Tolerance)
					tc.cables.Heal()
					tc.checkUndisturbed(before, fmt.Sprint("a pause of ", silent))
				}
				for _, name := range tc.names {
					if log := tc.logOf(name); strings.Contains(log, "a replica is replaced") {
						t.Errorf("a pause has cost a replica:\n%s", log)
					}
				}

				tc.cables.Reset("a", "b")
				tc.cables.Reset("a", "c")
				tc.cables.Reset("b", "c")
				tc.checkUndisturbed(before, "a reset")
				tc.finish("a", "x")
			})
		})
	}
}

// TestSilentForGood silences the leader of the job, or parts it from one other node. The nodes must say so meanwhile,
// and the job must commit again within 30 s.
func TestSilentForGood(t *testing.T) {
	long.Gate(t)
	for name, cut := range map[string]func(tc *testCluster, lead, next string){
		"from all": func(tc *testCluster, lead, _ string) { tc.silence(lead) },
		"one way":  func(tc *testCluster, lead, next string) { tc.cables.Cut(lead, next) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			virtual.Test(t, func(t *testing.T) {
				tc := startApart(t, "")
				nodes := tc.awaitState("a", "x", nodev1.Job_STATE_RUNNING).Nodes
				lead, next := nodes[0], nodes[1]
				cut(tc, lead, next)
				began := time.Now()

				want := "node " + lead + " has been silent"
				tc.awaitNotReady(next, want)
				if j, err := tc.getJob(next, "x"); err != nil || !strings.Contains(j.Reason, want) {
					t.Errorf("got the job %v, %v, want %q", j, err, want)
				}
				why, err := tc.client(next).ExplainJob(t.Context(), &nodev1.ExplainJobRequest{Name: "x"})
				if !strings.Contains(why.GetText(), "Nothing has come from "+lead) {
					t.Errorf("why says %q, %v, want that %s is silent", why.GetText(), err, lead)
				}
				if took := time.Since(began); took > timeouts.Default().Tolerance {
					t.Errorf("the silence was reported after %v", took)
				}

				tc.awaitOutput("x")
				if took := time.Since(began); took > 30*time.Second || took < timeouts.Default().Tolerance {
					t.Errorf("the job has committed again after %v", took)
				}
				tc.cables.Heal()
				tc.awaitReady()
				tc.finish(next, "x")
			})
		})
	}
}

// TestNewLeaderWaitsForPausedNode starts the only server again while it cannot reach a node of a job. It has never met
// that node, and must not take it for lost within the tolerance.
func TestNewLeaderWaitsForPausedNode(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		tc := newCluster(t, "a", "b", "c")
		t.Cleanup(tc.cables.Heal)
		tc.parallelism = 2
		server := tc.apart(func(c *Config) {
			oneServer(c)
			c.Cluster.Join = []string{"a:1", "b:1", "c:1"}
		})
		for _, name := range tc.names {
			tc.start(name, server)
		}
		tc.awaitReady()
		if _, err := tc.client("a").DrainNode(t.Context(), &nodev1.DrainNodeRequest{Name: "a"}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second) // for gossip
		tc.run("b", "x")
		before := tc.awaitState("b", "x", nodev1.Job_STATE_RUNNING)
		if slices.Contains(before.Nodes, "a") {
			t.Fatalf("the job runs on %v", before.Nodes)
		}

		tc.stop("a")
		tc.silence("c")
		paused := time.Now()
		time.Sleep(2 * time.Second) // b's gossip gives c up
		tc.start("a", server)
		time.Sleep(timeouts.Default().Tolerance - time.Since(paused))
		if _, leads := tc.nodes["a"].control.Leader(); !leads {
			t.Error("a does not lead the cluster")
		}
		tc.cables.Heal()
		tc.checkUndisturbed(before, "the pause")
	})
}

func TestUnknownNetwork(t *testing.T) {
	c := newCluster(t, "a").config("a")
	c.Cluster.Network = "fast"
	if n, err := New(c); err == nil || !strings.Contains(err.Error(), "use lan or wan") {
		t.Errorf("got %v, %v, want the profiles that there are", n, err)
	}
}
