package node

import (
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// runWithExcerpts runs job x on five nodes. It returns the nodes that get excerpts, and the configuration.
func runWithExcerpts(t *testing.T, copies int) (tc *testCluster, others []string, change func(*Config)) {
	tc = newCluster(t, "a", "b", "c", "d", "e")
	t.Cleanup(tc.cables.Heal)
	change = tc.apart(func(c *Config) {
		c.Cluster.Copies = copies
		tc.withConfig(func(c *actors.Config) { c.ExcerptBytes = 1 })(c)
	})
	tc.startAll(change)
	tc.run("a", "x")
	tc.awaitReady()
	tc.awaitOutput("x")
	tc.await("two nodes have excerpts", func() (bool, any) {
		others = nil
		for _, name := range tc.names {
			s := tc.nodes[name].job("x").currentStore()
			kept := s.List()
			if _, err := s.Load(kept[len(kept)-1].ID); errors.Is(err, snapshot.ErrExcerpt) {
				others = append(others, name)
			}
		}
		return len(others) == 2, others
	})
	return tc, others, change
}

// TestRecoverFromExcerpts loses the quorum together with all nodes that have whole manifests. With four replicas one
// survivor has all state, and with three it may need the other.
func TestRecoverFromExcerpts(t *testing.T) {
	long.Gate(t)
	for name, copies := range map[string]int{"alone": 4, "together": 3} {
		t.Run(name, func(t *testing.T) { simulateOnly(t, func(t *testing.T) { testRecoverFromExcerpts(t, copies) }) })
	}
}

func testRecoverFromExcerpts(t *testing.T, copies int) {
	tc, survivors, change := runWithExcerpts(t, copies)
	tc.silence(tc.names...)
	for _, name := range tc.names {
		tc.stop(name)
	}
	tc.cables.Heal()
	if j := tc.recoverFrom(survivors[0]).Jobs[0]; copies == 4 && j.Taken.IsZero() {
		t.Errorf("the plan is %+v, though the node has all state", j)
	}
	tc.start(survivors[0], change)
	if copies < 4 {
		if err := Rejoin(tc.config(survivors[1]).Dir); err != nil {
			t.Fatal(err)
		}
		tc.start(survivors[1], change)
	}
	tc.awaitOutput("x")
	tc.finish(survivors[0], "x")
}

// TestHandOverToExcerpt lets a node with excerpts take the lead of a running job.
func TestHandOverToExcerpt(t *testing.T) {
	long.Gate(t)
	simulateOnly(t, testHandOverToExcerpt)
}

func testHandOverToExcerpt(t *testing.T) {
	tc, others, _ := runWithExcerpts(t, 1)
	e := tc.nodes[tc.jobX("a").Lead].job("x").ledEpoch()
	handOver := func(ch *actors.Changer) error { return e.handOver(t.Context(), ch, others[0]) }
	if err := e.flow.ChangeHosts(t.Context(), handOver); err != nil {
		t.Fatal(err)
	}
	tc.awaitOutput("x")
	tc.awaitOutput("x")
	tc.finishAfter(others[0], 0)
}

// TestStoppedWithExcerpts reads the last checkpoint of a stopped job through each node, and resumes it.
func TestStoppedWithExcerpts(t *testing.T) {
	long.Gate(t)
	simulateOnly(t, testStoppedWithExcerpts)
}

func testStoppedWithExcerpts(t *testing.T) {
	tc, others, _ := runWithExcerpts(t, 0)
	tc.mustEnd("a", "x", stop)
	tc.awaitReady()
	n := tc.nodes["a"]
	j := n.control.State().Jobs["x"]
	latest := control.LatestCheckpoint(j).Id
	for _, name := range tc.names {
		if m, err := n.stores.Manifest(t.Context(), name, "x", latest); err != nil || m.Excerpt != nil {
			t.Errorf("through %s: got %+v, %v", name, m, err)
		}
	}
	if err := n.stores.Export(t.Context(), j, latest, io.Discard); err != nil {
		t.Error(err)
	}
	tc.run(others[0], "x")
	tc.finish("a", "x")
}

// TestKeepersShareRecovery loses a node with two tasks and two replicas. Each keeper gets a task.
func TestKeepersShareRecovery(t *testing.T) {
	long.Gate(t)
	simulateOnly(t, testKeepersShareRecovery)
}

func testKeepersShareRecovery(t *testing.T) {
	tc := newCluster(t, "a", "b", "c", "d", "e")
	t.Cleanup(tc.cables.Heal)
	tc.parallelism = 10
	tc.startAll(tc.apart(func(c *Config) { c.Cluster.Copies = 2 }))
	leader := tc.run("a", "x").Lead
	tc.awaitReady()
	tc.awaitOutput("x")

	e := tc.nodes[leader].job("x").ledEpoch()
	m, _, err := e.flow.Store().Latest(nil)
	if err != nil {
		t.Fatal(err)
	}
	before, groups := tc.ownersOf(leader), map[string][]uint16{} // one with state for each task of a node
	for _, task := range m.Tasks {
		if len(task.States) > 0 && len(task.States[0].Segments) > 0 {
			g := task.States[0].Segments[0].KeyGroup
			groups[before[g]] = append(groups[before[g]], g)
		}
	}
	i := slices.IndexFunc(tc.names, func(name string) bool { return name != leader && len(groups[name]) == 2 })
	if i < 0 {
		t.Fatalf("no node has state in two tasks: %v", groups)
	}
	lost := tc.names[i]
	keepers := tc.nodes[lost].stores.ReplicaNodes("x")
	tc.stop(lost)
	tc.awaitNodes(leader, place.Without(tc.names, []string{lost})...)
	after := tc.ownersOf(leader)
	if got := []string{after[groups[lost][0]], after[groups[lost][1]]}; !slices.Equal(sorted(got), sorted(keepers)) {
		t.Errorf("the tasks of %s are on %v, and its replicas on %v", lost, got, keepers)
	}
	tc.finish(leader, "x")
}
