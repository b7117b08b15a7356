package node

import (
	"slices"
	"testing"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// awaitReserved waits until some nodes have reserved their parts of job x.
func (tc *testCluster) awaitReserved(parallelism int, nodes ...string) {
	tc.t.Helper()
	want := tc.boundOf(parallelism, len(nodes))
	for _, name := range nodes {
		tc.await(name+" reserves its part", func() (bool, any) {
			got := tc.nodes[name].job("x").reservedPart().bound.Total
			return got == want, []int64{got, want}
		})
	}
}

// TestNodesReserveTheirParts has nodes with the memory for a quarter of a job. It follows the remedies of the refusal,
// and of the warning after a loss.
func TestNodesReserveTheirParts(t *testing.T) {
	long.Only(t)
	simulateOnly(t, func(t *testing.T) {
		tc := newCluster(t, "a", "b", "c", "d")
		tc.parallelism = 12
		small := tc.apart(func(c *Config) {
			withCopies(1)(c)
			c.Memory = tc.boundOf(12, 4)
		})
		tc.startAll(small)
		awaitUsable := func(want int) {
			for _, n := range tc.nodes {
				tc.await("the drain is known", func() (bool, any) {
					nodes := slices.DeleteFunc(n.usableNodes(), func(n place.Node) bool { return n.Draining })
					return len(nodes) == want, nodes
				})
			}
		}
		tc.drain("a", "d")
		awaitUsable(3)
		_, err := tc.trySubmit("a", "x", "count", -1)
		checkRefused(t, err, connect.CodeFailedPrecondition, "run 4 such nodes")
		tc.undrain("d")
		awaitUsable(4)
		tc.run("a", "x")
		tc.awaitNodes("a", tc.names...)
		tc.awaitReserved(12, tc.names...)
		tc.savepoint("a", "x")

		tc.silence("d")
		tc.stop("d")
		tc.cables.Heal()
		tc.awaitNodes("a", "a", "b", "c")
		tc.awaitLog("b", overcommitted, 1)
		tc.awaitReserved(12, "a", "b", "c")
		_, err = tc.tryApply("b", "-2")
		checkRefused(t, err, connect.CodeFailedPrecondition, "run 4 such nodes", "goes on with its old arguments")

		tc.start("d", small)
		tc.awaitNodes("a", tc.names...)
		tc.awaitReserved(12, tc.names...)

		tc.rescale("a", 2)
		tc.rescale("a", 12) // it fits only with the nodes that it has yet to get
		tc.checkParallelism(12)
		tc.finish("a", "x")
	})
}

// TestGoalIsForAPart runs a job whose memory goal is too low for the buffers of all its tasks.
func TestGoalIsForAPart(t *testing.T) {
	long.Gate(t)
	simulateOnly(t, func(t *testing.T) {
		tc := newCluster(t, "a", "b", "c")
		tc.parallelism = 12
		g, cfg, _ := tc.buildFlow(tc.request("x", "count", -1).Job, nil)
		fits := func(nodes int) bool {
			_, _, err := actors.BoundOn(g, cfg, nodes)
			return err == nil
		}
		for cfg.Goals.Memory = 64 << 20; !fits(3); {
			cfg.Goals.Memory += 1 << 20
		}
		cfg.Goals.Memory += 8 << 20
		if fits(2) {
			t.Fatal("the goal is enough for two nodes")
		}
		tc.startAll(tc.withConfig(func(c *actors.Config) { c.Goals.Memory = cfg.Goals.Memory }))
		tc.run("a", "x")
		tc.drain("a", "c")
		tc.stop("b")
		tc.start("b", tc.withConfig(func(c *actors.Config) { c.Goals.Memory = cfg.Goals.Memory }))
		tc.awaitNodes("a", "a", "b")
		tc.finish("a", "x")
	})
}
