package node

import (
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/cluster/link"
	"github.com/flyball-stream/flyball/dataflow/plan"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// awaitNodes waits until job x runs on some nodes, and has saved its state there.
func (tc *testCluster) awaitNodes(through string, want ...string) {
	tc.t.Helper()
	tc.awaitJob(through, "x", "runs on "+strings.Join(want, ", "), func(j *nodev1.Job) bool {
		return slices.Equal(sorted(j.Nodes), want) && j.State == nodev1.Job_STATE_RUNNING
	})
	tc.savepoint(through, "x")
}

// awaitNotReady waits until a node says that it is not ready, for some reason.
func (tc *testCluster) awaitNotReady(name, why string) {
	tc.t.Helper()
	tc.await("node "+name+" is not ready: "+why, func() (bool, any) {
		err := tc.nodes[name].Ready()
		return err != nil && strings.Contains(err.Error(), why), err
	})
}

// failing has a node fail to build flows for as long as a function returns an error.
func failing(prepare buildFunc, why func() error) buildFunc {
	return func(j *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error) {
		if err := why(); err != nil {
			return nil, actors.Config{}, err
		}
		return prepare(j, log)
	}
}

// TestRefusedByOne has a node come back with another plan. The job goes on without it, and uses it again after it has
// been started as it should be.
func TestRefusedByOne(t *testing.T) {
	long.Gate(t)
	simulate(t, testRefusedByOne)
}

func testRefusedByOne(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	tc.run("a", "x")
	tc.awaitReady()
	tc.stop("c")
	tc.start("c", func(c *Config) { c.BuildFlow = changed(c.BuildFlow, func(j *nodev1.Job) { j.Flow = "copy" }) })
	tc.awaitNotReady("b", "job x runs without c: node c builds another plan")
	tc.awaitNodes("a", "a", "b")
	tc.stop("c")
	tc.start("c", nil)
	tc.awaitNodes("a", "a", "b", "c")
	tc.awaitReady()
}

// TestRefusedForNow has a node come back before its input is there. The job goes on without it, and uses it when the
// input has come, without a restart of the node.
func TestRefusedForNow(t *testing.T) {
	long.Gate(t)
	simulate(t, testRefusedForNow)
}

func testRefusedForNow(t *testing.T) {
	var mounted atomic.Bool
	tc := startClusterWith(t, func(c *Config) { c.retryPeriod = 10 * time.Millisecond }, "a", "b", "c")
	tc.run("a", "x")
	tc.awaitReady()
	tc.stop("c")
	tc.start("c", func(c *Config) {
		c.BuildFlow = failing(c.BuildFlow, func() error {
			if mounted.Load() {
				return nil
			}
			return errors.New("the input is not there")
		})
	})
	tc.awaitNotReady("b", "the input is not there")
	tc.awaitNodes("a", "a", "b")
	mounted.Store(true)
	tc.awaitNodes("a", "a", "b", "c")
	tc.awaitReady()
}

// TestRefusedByLeader loses the leader of a job, and the next one cannot run it. The third node leads.
func TestRefusedByLeader(t *testing.T) {
	long.Gate(t)
	simulate(t, testRefusedByLeader)
}

func testRefusedByLeader(t *testing.T) {
	var full atomic.Pointer[string]
	tc := startClusterWith(t, func(c *Config) {
		c.Cluster.Copies = 2 // the last node needs all state
		name := c.Link.Name
		c.BuildFlow = failing(c.BuildFlow, func() error {
			if is := full.Load(); is != nil && *is == name {
				return errors.New("there is no memory for it")
			}
			return nil
		})
	}, "a", "b", "c")
	tc.run("a", "x")
	tc.awaitReady()
	j := tc.awaitState("a", "x", nodev1.Job_STATE_RUNNING)
	full.Store(&j.Nodes[1])
	tc.stop(j.Nodes[0])
	tc.awaitNodes(j.Nodes[2], j.Nodes[2])
}

// TestOtherJobsStay has a job leave a node that runs. Another job goes on there.
func TestOtherJobsStay(t *testing.T) {
	long.Gate(t)
	simulate(t, testOtherJobsStay)
}

func testOtherJobsStay(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	tc.run("a", "x")
	tc.run("a", "y")
	before := tc.leaveNode()
	tc.awaitJob("a", "x", "has another epoch", func(j *nodev1.Job) bool {
		return j.Run > before.Run && j.State == nodev1.Job_STATE_RUNNING
	})
	tc.savepoint("a", "x")
	tc.savepoint("a", "y")
	for _, name := range tc.names {
		if log := tc.logOf(name); strings.Contains(log, "restarting") {
			t.Errorf("node %s has restarted a job:\n%s", name, log)
		}
	}
}

// TestFullDisk has the disk of a node become full. The job goes on without the node, and all nodes name it.
func TestFullDisk(t *testing.T) {
	long.Gate(t)
	simulate(t, testFullDisk)
}

func testFullDisk(t *testing.T) {
	var full atomic.Bool
	tc := startClusterWith(t, func(c *Config) {
		name := c.Link.Name
		c.freeDisk = func(string) int64 {
			if name == "c" && full.Load() {
				return 0
			}
			return 1 << 40
		}
	}, "a", "b", "c")
	if j := tc.run("c", "x"); len(j.Nodes) != 3 || j.Lead != "c" {
		t.Fatalf("the job runs on %v", j.Nodes)
	}
	full.Store(true)
	tc.awaitJob("a", "x", "has left c", func(j *nodev1.Job) bool {
		return !slices.Contains(j.Nodes, "c") && strings.Contains(j.Reason, "disk of c")
	})
	tc.savepoint("a", "x")
	tc.awaitNotReady("b", "the disk of node c is full")
	tc.finish("c", "x")
}

// startWithProgram starts a node. Node c runs another program than the others.
func (tc *testCluster) startWithProgram(name string, change func(*Config)) {
	if name == "c" {
		change = withAnotherProgram(change)
	}
	tc.start(name, change)
}

// withAnotherProgram adds to a change, which may be nil, that the node runs another program.
func withAnotherProgram(change func(*Config)) func(*Config) {
	return func(c *Config) {
		c.program = func() (string, error) { return "another", nil }
		if change != nil {
			change(c)
		}
	}
}

// TestAnotherProgram has a node run another program. It takes part in no job of the others. All nodes name the reason,
// and are ready.
func TestAnotherProgram(t *testing.T) {
	long.Only(t)
	simulate(t, testAnotherProgram)
}

func testAnotherProgram(t *testing.T) {
	tc := newCluster(t, "a", "b", "c")
	for _, name := range tc.names {
		tc.startWithProgram(name, nil)
	}
	tc.awaitReady()
	if j := tc.run("a", "x"); len(j.Nodes) != 2 || slices.Contains(j.Nodes, "c") {
		t.Fatalf("the job runs on %v", j.Nodes)
	}
	tc.awaitReady()
	for _, name := range tc.names {
		got := tc.nodes[name].absences("x")
		const want = "runs another program (build anothe, the job's is "
		if len(got) != 1 || got[0].Node != "c" || !strings.HasPrefix(got[0].Reason, want) {
			t.Errorf("%s says %v", name, got)
		}
	}
	err := errOf(tc.trySubmit("c", "x", "count", -1))
	checkRefused(t, err, connect.CodeFailedPrecondition, "node c runs another program")
	if j := tc.run("c", "y"); len(j.Nodes) != 1 {
		t.Errorf("a job of c's program runs on %v", j.Nodes)
	}
	tc.awaitReady() // the others keep a replica of its state
	tc.finish("a", "x")
	tc.finish("a", "y")
}

// TestLastNodeOfProgram loses the only node that runs a job's program, as in the middle of an upgrade. The job goes on
// where another program has a replica of its state.
func TestLastNodeOfProgram(t *testing.T) {
	long.Gate(t)
	simulate(t, testLastNodeOfProgram)
}

func testLastNodeOfProgram(t *testing.T) {
	tc := newCluster(t, "a", "b", "c")
	for _, name := range tc.names {
		tc.startWithProgram(name, nil)
	}
	tc.awaitReady()
	tc.run("c", "x")
	tc.awaitReady()
	tc.stop("c")
	tc.savepoint("a", "x")
	tc.finish("b", "x")
}

// TestCloseWithoutQuorum stops the only node of a job after the other servers. The node logs why the job ends without
// a final checkpoint. The job resumes when all nodes are back.
func TestCloseWithoutQuorum(t *testing.T) {
	long.Gate(t)
	simulate(t, testCloseWithoutQuorum)
}

func testCloseWithoutQuorum(t *testing.T) {
	tc := newCluster(t, "a", "b", "c")
	for _, name := range tc.names {
		tc.startWithProgram(name, withoutReplicas) // the loss of a replica could fail the checkpoint first
	}
	tc.awaitReady()
	tc.run("c", "x")
	for _, name := range tc.names {
		tc.stop(name)
	}
	if log := tc.logOf("c"); !strings.Contains(log, "too few servers are left") {
		t.Errorf("c does not say why there is no final checkpoint: %s", log)
	}
	for _, name := range tc.names {
		tc.startWithProgram(name, withoutReplicas)
	}
	tc.savepoint("c", "x")
	tc.finish("b", "x")
}

// TestNameIsTaken starts a second node with the name of another one. It does not get in, and a job does not notice.
// When the first node has gone, the second gets in from another address, with an empty directory.
func TestNameIsTaken(t *testing.T) {
	long.Only(t)
	simulate(t, testNameIsTaken)
}

func testNameIsTaken(t *testing.T) {
	tc := startClusterWith(t, joining, "a", "b", "c")
	before := tc.run("a", "x")
	second := func(dir string) Config {
		c := tc.config("b")
		joining(&c)
		c.Dir, c.Cluster.Address = filepath.Join(tc.dir, dir), "elsewhere:1"
		return c
	}
	n, err := New(second("second"))
	if !errors.Is(err, link.ErrTaken) || !strings.Contains(err.Error(), "a node called b is there already, at ") {
		t.Errorf("a second b: got %v, %v", n, err)
	}
	tc.savepoint("a", "x")
	if after := tc.awaitState("a", "x", nodev1.Job_STATE_RUNNING); after.Run != before.Run {
		t.Errorf("epoch %d has been replaced by epoch %d: %s", before.Run, after.Run, after.Reason)
	}

	tc.awaitReady()
	tc.stop("b")
	tc.start("b", func(c *Config) { *c = second("third") })
	tc.mu.Lock()
	tc.addresses["elsewhere"] = tc.addresses["b"]
	delete(tc.addresses, "b")
	tc.mu.Unlock()
	tc.awaitNodes("a", "a", "b", "c")
}
