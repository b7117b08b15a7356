package node

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/cluster/internal/member"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

func init() {
	flows["follow"] = dataflow.Define("follow", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{ Limit int64 }) {
		file.WriteLines(file.ReadLines(g, "lines", "in-*.txt", file.Follow[string]()), "copies", "out/copies")
	})
	flows["local"] = dataflow.Define("local", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{ Limit int64 }) {
		lines := file.ReadLines(g, "lines", "in-*.txt", file.Follow[string](), file.ReadLocal[string]())
		file.WriteLines(lines, "copies", "out/copies")
	})
}

func (tc *testCluster) rescale(through string, parallelism uint32) *nodev1.RescaleJobResponse {
	tc.t.Helper()
	q := &nodev1.RescaleJobRequest{Name: "x", Parallelism: parallelism}
	a, err := tc.client(through).RescaleJob(tc.t.Context(), q)
	if err != nil {
		tc.fatal("rescale to %d: %v", parallelism, err)
	}
	return a
}

func (tc *testCluster) tryDrain(through, name string) (*nodev1.DrainNodeResponse, error) {
	return tc.client(through).DrainNode(tc.t.Context(), &nodev1.DrainNodeRequest{Name: name})
}

func (tc *testCluster) drain(through, name string) *nodev1.DrainNodeResponse {
	tc.t.Helper()
	var a *nodev1.DrainNodeResponse
	done := make(chan error, 1)
	go func() {
		var err error
		a, err = tc.tryDrain(through, name)
		done <- err
	}()
	tc.await("node "+name+" is drained", func() (bool, any) { return len(done) > 0, tc.nodes[name].drainProgress() })
	if err := <-done; err != nil {
		tc.fatal("drain %s: %v", name, err)
	}
	return a
}

func (tc *testCluster) undrain(name string) {
	tc.t.Helper()
	q := &nodev1.DrainNodeRequest{Name: name, Undo: true}
	if _, err := tc.client(name).DrainNode(tc.t.Context(), q); err != nil {
		tc.t.Fatal(err)
	}
}

// fatal fails the test with the logs of all nodes.
func (tc *testCluster) fatal(format string, args ...any) {
	tc.t.Helper()
	for _, name := range tc.names {
		tc.t.Logf("node %s:\n%s", name, tc.logOf(name))
	}
	tc.t.Fatalf(format, args...)
}

// jobX returns job x as its leader describes it.
func (tc *testCluster) jobX(through string) *nodev1.Job {
	return tc.awaitJob(through, "x", "runs", func(j *nodev1.Job) bool { return j.State == nodev1.Job_STATE_RUNNING })
}

// finishAfter drains job x. It must have restarted some number of times, and read and written each record once.
func (tc *testCluster) finishAfter(through string, restarts uint64) {
	tc.t.Helper()
	f := tc.mustEnd(through, "x", drain).Figures
	n := uint64(tc.countOutput("x"))
	if n == 0 || f.RecordsRead != n || f.RecordsWritten != n || f.Restarts != restarts {
		tc.fatal("the output has %d records, and the stats are %v; want %d restarts", n, f, restarts)
	}
}

// tasksOn returns the number of tasks that job x has on each node.
func (tc *testCluster) tasksOn(leader string) map[string]int {
	tasks := map[string]int{}
	if e := tc.nodes[leader].job("x").ledEpoch(); e != nil {
		a, hosts := e.flow.Assignment()
		for _, m := range a.Vertices {
			for _, t := range m.Tasks {
				tasks[hosts[t.Host]]++
			}
		}
	}
	return tasks
}

// withConfig returns a change of a node's configuration that changes the configuration of its jobs.
func (tc *testCluster) withConfig(change func(*actors.Config)) func(*Config) {
	return func(c *Config) {
		c.BuildFlow = func(j *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error) {
			g, cfg, err := tc.buildFlow(j, log)
			change(&cfg)
			return g, cfg, err
		}
	}
}

// TestRescale changes the parallelism of a running job, which takes and releases nodes for it. The next epoch keeps the
// parallelism.
func TestRescale(t *testing.T) { simulate(t, testRescale) }

func testRescale(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	tc.parallelism = 1
	first := tc.run("a", "x")
	for _, c := range []struct{ from, to, nodes uint32 }{{1, 6, 3}, {6, 2, 2}, {2, 3, 3}} {
		a := tc.rescale("c", c.to)
		tasks := tc.tasksOn(first.Lead)
		if a.Previous != c.from || len(a.Nodes) != int(c.nodes) || a.RestartReason != "" || len(tasks) != len(a.Nodes) {
			t.Fatalf("rescale to %d: %v; tasks %v", c.to, a, tasks)
		}
	}
	tc.awaitReady()
	if j := tc.jobX("b"); j.Run != first.Run || j.Figures.Restarts != 0 {
		t.Fatalf("the job has restarted: %v", j)
	}

	_, err := tc.client("a").RescaleJob(t.Context(), &nodev1.RescaleJobRequest{Name: "x", Parallelism: 129})
	checkRefused(t, err, connect.CodeFailedPrecondition, "129")

	others := slices.DeleteFunc(slices.Clone(tc.names), func(name string) bool { return name == first.Lead })
	tc.stop(first.Lead)
	tc.awaitNodes(others[0], others...)
	if tasks := tc.tasksOn(tc.jobX(others[0]).Lead); tasks[others[0]]+tasks[others[1]] != 6 {
		t.Errorf("the next epoch has the tasks %v, want 3 of each vertex", tasks)
	}
	tc.finish(others[0], "x")
}

// TestDrain drains the leader of a job and then another node, and lets both return, while records flow. The savepoint
// from before needs neither of their disks.
func TestDrain(t *testing.T) {
	long.Gate(t)
	simulate(t, testDrain)
}

func testDrain(t *testing.T) {
	tc := startClusterWith(t, withoutReplicas, "a", "b", "c")
	first := tc.submit("a", "x", -1)
	savepoint := tc.savepoint("a", "x")
	for round := range 2 {
		j := tc.jobX("b")
		gone := []string{j.Lead, j.Nodes[2]}
		for _, name := range gone {
			if a := tc.drain("c", name); !slices.Equal(a.Jobs, []string{"x"}) {
				t.Fatalf("drain %s: %v", name, a)
			}
			if now := tc.jobX(name); slices.Contains(now.Nodes, name) || tc.nodes[name].job("x").currentStore() != nil {
				t.Fatalf("after the drain of %s: %v", name, now)
			}
		}

		last := tc.jobX("a").Lead
		m, err := tc.nodes[last].job("x").currentStore().Load(savepoint)
		if err != nil || len(m.Stores()) != 1 || m.Stores()[0] != tc.nodes[last].job("x").currentStore().ID() {
			t.Fatalf("round %d: the savepoint needs other disks than that of %s: %v", round, last, err)
		}
		checkRefused(t, errOf(tc.tryDrain("a", last)), connect.CodeFailedPrecondition, "no other node can run job x")

		for _, name := range gone {
			tc.undrain(name)
		}
		tc.await("all nodes have tasks", func() (bool, any) { return len(tc.tasksOn(last)) == 3, tc.tasksOn(last) })
		tc.awaitReady()
	}
	if j := tc.jobX("a"); j.Run != first.Run {
		t.Errorf("the job has had another epoch: %v", j)
	}
	tc.finishAfter("a", 0)
}

// TestDrainMovesReplicasAndVote drains the leader of the cluster and deletes its disk. The cluster then survives the
// loss of another node with its disk.
func TestDrainMovesReplicasAndVote(t *testing.T) {
	long.Gate(t)
	simulate(t, testDrainMovesReplicasAndVote)
}

func testDrainMovesReplicasAndVote(t *testing.T) {
	allServers := func(c *Config) {
		joining(c)
		c.Cluster.Server = true
		if c.Link.Name == "d" {
			c.Cluster.Expect = 0
		}
	}
	tc := startClusterWith(t, allServers, "a", "b", "c", "d")
	tc.run("a", "x")
	tc.awaitReady()
	drained := tc.leader("")
	tc.await("the leader knows that d is a server of the cluster", func() (bool, any) {
		all := tc.nodes[drained].members.Nodes()
		return slices.ContainsFunc(all, func(m member.Node) bool { return m.Name == "d" && m.Cluster != "" }), all
	})
	if a := tc.drain("a", drained); len(a.Warnings) > 0 {
		t.Errorf("warnings: %q", a.Warnings)
	}

	rest := slices.DeleteFunc(slices.Clone(tc.names), func(name string) bool { return name == drained })
	for _, name := range []string{drained, rest[0]} {
		tc.stop(name)
		tc.deleteDisk(name)
	}
	tc.awaitNodes(rest[1], rest[1:]...)
	tc.finish(rest[1], "x")
}

// TestOnlyVoterLeaves lets the voter of two nodes leave. The other one goes on with the job alone.
func TestOnlyVoterLeaves(t *testing.T) { simulate(t, testOnlyVoterLeaves) }

func testOnlyVoterLeaves(t *testing.T) {
	tc := startCluster(t, "a", "b")
	tc.run("a", "x")
	voter := tc.leader("")
	if err := tc.nodes[voter].Leave(t.Context()); err != nil {
		t.Fatal(err)
	}
	tc.stop(voter)
	other := map[string]string{"a": "b", "b": "a"}[voter]
	tc.savepoint(other, "x")
	tc.finishAfter(other, 0)
}

// TestListingGoesOn drains the leader of a job that follows files. The next leader finds further files, and no file
// twice.
func TestListingGoesOn(t *testing.T) {
	long.Gate(t)
	t.Parallel() // in real time: virtual time stands still while files are watched
	tc := startCluster(t, "a", "b", "c")
	var want []string
	addFile := func() {
		name := fmt.Sprint("in-", len(want), ".txt")
		want = append(want, "a line of "+name)
		if err := os.WriteFile(filepath.Join(tc.output("x"), name), []byte("a line of "+name+"\n"), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	awaitLines := func() {
		tc.await("all lines are copied once", func() (bool, any) {
			var got []string
			paths, _ := filepath.Glob(filepath.Join(tc.output("x"), "out", "copies-*"))
			for _, path := range paths {
				b, _ := os.ReadFile(path)
				got = append(got, strings.Split(strings.TrimSpace(string(b)), "\n")...)
			}
			return slices.Equal(sorted(got), want), got
		})
	}
	if err := os.MkdirAll(tc.output("x"), 0o777); err != nil {
		t.Fatal(err)
	}
	addFile()
	if _, err := tc.trySubmit("a", "x", "follow", -1); err != nil {
		t.Fatal(err)
	}

	for range 2 {
		awaitLines()
		addFile()
		tc.drain("a", tc.jobX("a").Lead)
		addFile()
	}
	awaitLines()
	if f := tc.mustEnd("a", "x", stop).Figures; f.Restarts != 0 || f.RecordsRead != uint64(len(want)) {
		t.Errorf("stats: %v", f)
	}
}

func TestDrainIsRefusedForLocalInput(t *testing.T) {
	t.Parallel() // in real time, as TestListingGoesOn
	tc := startCluster(t, "a", "b")
	if _, err := tc.trySubmit("a", "x", "local", -1); err != nil {
		t.Fatal(err)
	}
	checkRefused(t, errOf(tc.tryDrain("a", "b")), connect.CodeFailedPrecondition, `step "lines"`, "only this machine")
	checkRefused(t, errOf(tc.tryDrain("a", "z")), connect.CodeNotFound, `no node "z"`)
	if tc.nodes["b"].draining.Load() {
		t.Error("the node is draining although that was refused")
	}
}

// TestMicroBatchesStopAndStart rescales and drains a job that cannot move while records flow. The answers say why.
func TestMicroBatchesStopAndStart(t *testing.T) {
	long.Gate(t)
	simulate(t, testMicroBatchesStopAndStart)
}

func testMicroBatchesStopAndStart(t *testing.T) {
	tc := newCluster(t, "a", "b", "c")
	batches := tc.withConfig(func(cfg *actors.Config) {
		cfg.CheckpointInterval, cfg.MicroBatch = 0, &actors.MicroBatch{
			Interval: 20 * time.Millisecond, Every: 3,
			Policy: func() governor.BatchPolicy { return governor.FixedBatch(1000) },
		}
	})
	for _, name := range tc.names {
		tc.start(name, batches)
	}
	tc.awaitReady()
	tc.run("a", "x")

	if a := tc.rescale("b", 4); !strings.Contains(a.RestartReason, "micro-batches") {
		t.Errorf("rescale: %v", a)
	}
	a := tc.drain("b", tc.jobX("a").Lead)
	if !slices.ContainsFunc(a.Warnings, func(w string) bool { return strings.Contains(w, "micro-batches") }) {
		t.Errorf("drain: %v", a)
	}
	tc.savepoint("a", "x")
	tc.finishAfter("a", 3)
}

// roll replaces the program of a node, which first hands over its work.
func (tc *testCluster) roll(name string, change func(*Config)) {
	tc.t.Helper()
	tc.drain(name, name)
	tc.stop(name)
	tc.start(name, withAnotherProgram(change))
	tc.awaitReady()
}

// TestRollingBuild gives one node after the other a new program, the job's leader first. The job stops once.
func TestRollingBuild(t *testing.T) {
	long.Only(t)
	simulate(t, testRollingBuild)
}

func testRollingBuild(t *testing.T) {
	names := []string{"a", "b", "c"}
	if !testing.Short() {
		names = append(names, "d", "e") // then the job stops while it still has two nodes
	}
	tc := startCluster(t, names...)
	first := tc.submit("a", "x", -1)
	savepoint := tc.savepoint("a", "x")
	for _, name := range first.Nodes {
		tc.roll(name, nil)
	}
	if j := tc.jobX("a"); j.Run != first.Run+1 || j.Build != "another" || len(j.Nodes) != len(names) {
		tc.fatal("after the roll: %v", j)
	}
	tc.finishAfter("a", 1)

	// The parts of the savepoint have moved with each drain, while some nodes were unreachable.
	tc.startFrom("x", savepoint)
	tc.run("a", "x")
	tc.finish("a", "x")
}

// TestUnfitBuild rolls a program that cannot resume the job. The job stays on the last old node, and says why.
func TestUnfitBuild(t *testing.T) {
	long.Gate(t)
	simulate(t, testUnfitBuild)
}

func testUnfitBuild(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	tc.run("a", "x")
	otherSteps := func(c *Config) {
		c.BuildFlow = func(j *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error) {
			g, cfg, err := tc.buildFlow(j, log)
			g.Step("count").Name = "tally"
			return g, cfg, err
		}
	}
	tc.roll("a", otherSteps)
	tc.drain("b", "b")
	tc.stop("b")
	tc.start("b", withAnotherProgram(otherSteps))
	tc.awaitNotReady("c", "is refused; keep c running")

	checkRefused(t, errOf(tc.tryDrain("a", "c")), connect.CodeFailedPrecondition, "cannot go on", `"count"`)
	tc.finishAfter("c", 0)
}
