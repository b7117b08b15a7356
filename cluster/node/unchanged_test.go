package node

import (
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// rare counts one record at the start of each attempt, and then has no input for days.
var rare = dataflow.Define("rare", dataflow.ExactlyOnce, func(g *dataflow.Graph, p struct{ Limit int64 }) {
	numbers := gen.Sequence(g, "numbers", p.Limit, gen.Rate[int64](1e-6), gen.Splits[int64](1))
	all := dataflow.KeyBy(numbers, "all", func(int64) int64 { return 0 })
	file.WriteJSON(dataflow.Rolling(all, "count", agg.Count[int64]()), "counts", "out/counts")
})

// TestJobWithoutInput checks that a job without input adds nothing to the log. It must still replace a lost replica,
// survive the loss of its disk, and leave a node that drains.
func TestJobWithoutInput(t *testing.T) {
	long.Gate(t)
	simulateOnly(t, testJobWithoutInput)
}

func testJobWithoutInput(t *testing.T) {
	tc := startClusterWith(t, joining, "a", "b", "c")
	tc.parallelism = 1
	if _, err := tc.trySubmit("a", "x", "rare", -1); err != nil {
		t.Fatal(err)
	}
	settle := func() (leader string) {
		t.Helper()
		tc.awaitReady()
		time.Sleep(10 * tc.interval)
		before := tc.nodes["a"].control.State()
		time.Sleep(5 * tc.interval)
		if n := tc.nodes["a"].control.State().Index - before.Index; n > 0 {
			t.Errorf("the log has got %d entries, want none", n)
		}
		return before.Jobs["x"].Job.Lead
	}
	replaceDisk := func(name string) {
		tc.stop(name)
		tc.deleteDisk(name)
		tc.start(name, joining)
	}

	replaceDisk(tc.nodes[settle()].stores.ReplicaNodes("x")[0])
	leader := settle()
	dirs, _ := tc.nodes[leader].stores.StateDirs(t.Context(), "x")
	store := tc.nodes[leader].job("x").currentStore().ID()
	if !slices.ContainsFunc(dirs, func(d place.StateDir) bool { return d.Store == store && !d.Own }) {
		t.Fatalf("got the directories %v, want a new replica of %s", dirs, store)
	}
	before := tc.countOutput("x")
	replaceDisk(leader)
	tc.drain("a", settle())
	tc.finish("a", "x")
	if n := tc.countOutput("x"); n <= before {
		t.Errorf("got %d counts, want more than %d", n, before)
	}
}

// TestCheckpointsBeginNoRounds checks that a node does not look at all jobs for each checkpoint.
func TestCheckpointsBeginNoRounds(t *testing.T) { simulateOnly(t, testCheckpointsBeginNoRounds) }

func testCheckpointsBeginNoRounds(t *testing.T) {
	tc := startCluster(t, "a")
	tc.interval = 100 * time.Millisecond
	tc.run("a", "x")
	n, rounds := tc.nodes["a"], 0
	for end := n.control.State().Index + 30; n.control.State().Index < end; rounds++ {
		_, next := n.placement()
		<-next
	}
	if rounds > 5 {
		t.Errorf("got %d rounds for 30 checkpoints in 3 s, want one a second", rounds)
	}
}
