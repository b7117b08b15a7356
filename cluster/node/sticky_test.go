package node

import (
	"slices"
	"testing"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// ownersOf returns the node of each key group of job x.
func (tc *testCluster) ownersOf(leader string) (nodes []string) {
	a, hosts := tc.nodes[leader].job("x").ledEpoch().flow.Assignment()
	for _, m := range a.Vertices {
		for _, task := range m.Owners {
			nodes = append(nodes, hosts[m.Tasks[task].Host])
		}
	}
	return nodes
}

// TestSurvivorsKeepTheirKeys loses the last of four nodes. Only its key groups may get another node.
func TestSurvivorsKeepTheirKeys(t *testing.T) {
	long.Gate(t)
	simulateOnly(t, func(t *testing.T) {
		tc := newCluster(t, "a", "b", "c", "d")
		tc.parallelism = 4
		for _, name := range tc.names {
			tc.start(name, tc.apart(withCopies(1)))
		}
		tc.runPadded()
		j := tc.jobX("a")
		before, lost := tc.ownersOf(j.Lead), j.Nodes[len(j.Nodes)-1]
		tc.silence(lost)
		tc.stop(lost)
		tc.cables.Heal()
		j = tc.awaitJob("a", "x", "runs without "+lost, func(j *nodev1.Job) bool { return !slices.Contains(j.Nodes, lost) })
		tc.savepoint("a", "x")

		for g, node := range tc.ownersOf(j.Lead) {
			if node != before[g] && before[g] != lost {
				t.Fatalf("key group %d has moved from %s to %s", g, before[g], node)
			}
		}
		tc.finish("a", "x")
	})
}
