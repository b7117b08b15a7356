package node

import (
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// pinned configures a node whose jobs do not move for an even layout, which would hide a bad choice.
func pinned(c *Config) {
	oneServer(c)
	c.Cluster.Copies, c.Cluster.PinJobs = 1, true
}

// TestJobsOfOneNodeSpread takes a node away from six jobs, while three nodes are empty.
func TestJobsOfOneNodeSpread(t *testing.T) {
	long.Gate(t)
	for how, takeAway := range map[string]func(*testCluster){
		"lost":     func(tc *testCluster) { tc.stop("b") },
		"draining": func(tc *testCluster) { tc.nodes["b"].setDraining(true) },
	} {
		t.Run(how, func(t *testing.T) {
			simulateOnly(t, func(t *testing.T) {
				tc := startClusterWith(t, pinned, "a", "b")
				tc.parallelism = 1
				for i := range 6 {
					tc.submit("a", fmt.Sprint("j", i), -1)
				}
				for _, name := range []string{"c", "d", "e"} {
					tc.names = append(tc.names, name)
					tc.start(name, pinned)
				}
				tc.awaitReady()
				tc.await("all nodes are stable", func() (bool, any) {
					f, _ := tc.nodes["a"].placement()
					return !slices.ContainsFunc(f.Nodes, func(n place.Node) bool { return !n.Stable }), f.Nodes
				})

				takeAway(tc)
				tc.await("all jobs have replaced node b", func() (bool, any) {
					parts, _ := tc.shares()
					return parts[1] == 0 && parts[2]+parts[3]+parts[4] == 6, parts
				})
				if parts, _ := tc.shares(); slices.Min(parts[2:]) == 0 {
					t.Errorf("the empty nodes have got %v jobs", parts[2:])
				}
			})
		})
	}
}

func TestSubmissionsAtOnceSpread(t *testing.T) {
	long.Gate(t)
	simulateOnly(t, func(t *testing.T) {
		tc := startClusterWith(t, pinned, "a", "b", "c", "d", "e", "f")
		tc.parallelism = 1
		var submitting sync.WaitGroup
		for i := range 6 {
			submitting.Go(func() {
				if _, err := tc.trySubmit("a", fmt.Sprint("j", i), "count", -1); err != nil {
					t.Error(err)
				}
			})
		}
		submitting.Wait()
		if parts, _ := tc.shares(); slices.Min(parts) == 0 {
			t.Errorf("the nodes take part in %v jobs", parts)
		}
	})
}
