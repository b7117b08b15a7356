package node

import (
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// replication asks a node for the copies of the job x.
func (tc *testCluster) replication(through string) *nodev1.Replication {
	tc.t.Helper()
	r, err := tc.client(through).GetJob(tc.t.Context(), &nodev1.GetJobRequest{Name: "x", Replication: true})
	if err != nil {
		tc.t.Fatal(err)
	}
	return r.Replication
}

// summarize returns a word for each copy, such as "a>b:CURRENT" for the state of a on b. The shared directory is "*".
func summarize(r *nodev1.Replication) string {
	var words []string
	for _, c := range r.Copies {
		node := c.Node
		if c.Kind == nodev1.StateCopy_KIND_SHARED {
			node = "*"
		}
		words = append(words, c.Owner+">"+node+":"+strings.TrimPrefix(c.Status.String(), "STATUS_"))
	}
	return strings.Join(words, " ")
}

// awaitCopies waits until the summary of a node's answer has some words.
func (tc *testCluster) awaitCopies(through, words string) (r *nodev1.Replication) {
	tc.t.Helper()
	tc.await("the copies are "+words, func() (bool, any) {
		r = tc.replication(through)
		return strings.Contains(summarize(r), words), summarize(r)
	})
	return r
}

// dirOf returns the directory of a copy of the job x on a node.
func (tc *testCluster) dirOf(c *nodev1.StateCopy) string {
	n := tc.nodes[c.Node]
	identity := n.control.State().Jobs["x"].Identity
	if c.Kind == nodev1.StateCopy_KIND_ORIGINAL {
		return n.stateDir("x", identity)
	}
	return filepath.Join(n.Dir, "copies", identity, c.Store, "state")
}

// checkFiles compares copies that do not change with the names and sizes of their files.
func (tc *testCluster) checkFiles(r *nodev1.Replication) {
	tc.t.Helper()
	for _, c := range r.Copies {
		var checkpoint, logBytes uint64
		if names, _ := filepath.Glob(filepath.Join(tc.dirOf(c), "checkpoint-*")); names != nil {
			_, _ = fmt.Sscanf(filepath.Base(slices.Max(names)), "checkpoint-%d", &checkpoint)
		}
		if log, err := os.Stat(filepath.Join(tc.dirOf(c), fmt.Sprintf("log-%08d", checkpoint))); err == nil {
			logBytes = uint64(log.Size())
		}
		if c.Checkpoint != checkpoint || c.LogBytes != logBytes {
			tc.t.Errorf("got %v, but its disk has checkpoint %d and a log of %d bytes", c, checkpoint, logBytes)
		}
	}
}

// A gatedConn writes nothing while its gate is shut.
type gatedConn struct {
	net.Conn
	isShut *atomic.Bool
}

func (c gatedConn) Write(b []byte) (int, error) {
	for c.isShut.Load() {
		time.Sleep(50 * time.Millisecond)
	}
	return c.Conn.Write(b)
}

const allCurrent = "a>a:CURRENT a>b:CURRENT b>b:CURRENT b>a:CURRENT"

// TestReplicaCatchesUp stops the node with the replicas of a job. It comes back with old ones, and later with none.
func TestReplicaCatchesUp(t *testing.T) {
	long.Gate(t)
	simulate(t, testReplicaCatchesUp)
}

func testReplicaCatchesUp(t *testing.T) {
	var isShut atomic.Bool
	change := func(c *Config) {
		oneServer(c)
		c.Cluster.Copies = 1
		c.Simulation = &Simulation{
			Build: "test", FreeDisk: func() int64 { return 1 << 40 },
			Replicate: func(_ string, c net.Conn) net.Conn { return gatedConn{c, &isShut} },
		}
	}
	tc := startClusterWith(t, change, "a", "b")
	defer isShut.Store(false)
	tc.run("a", "x")
	tc.awaitCopies("b", allCurrent)

	tc.stop("b")
	for range 3 {
		tc.savepoint("a", "x")
		time.Sleep(time.Second)
	}
	r := tc.awaitCopies("a", "a>a:CURRENT a>:MISSING")
	if !slices.Contains(r.Notes, "no answer from b, which may have further copies") {
		t.Errorf("got the notes %q, want one about b", r.Notes)
	}
	tc.mustEnd("a", "x", nodev1.StopJobRequest_HOW_STOP)

	for _, isWiped := range []bool{false, true} {
		tc.stop("b")
		if isWiped {
			tc.deleteDisk("b")
		}
		isShut.Store(true)
		tc.start("b", change)
		var replica *nodev1.StateCopy
		tc.await("the replica waits for its bytes", func() (bool, any) {
			r = tc.awaitCopies("a", "a>a:CURRENT a>b:REBUILDING")
			replica = r.Copies[slices.IndexFunc(r.Copies, func(c *nodev1.StateCopy) bool {
				return c.Owner == "a" && c.Node == "b"
			})]
			return replica.BehindBytes > 0, replica
		})
		tc.checkFiles(&nodev1.Replication{Copies: []*nodev1.StateCopy{replica}})
		if isOld := replica.Checkpoint > 0 && replica.BehindNanos >= int64(2*time.Second); isOld == isWiped {
			t.Errorf("wiped %t: got %v", isWiped, replica)
		}

		isShut.Store(false)
		r = tc.awaitCopies("b", "a>a:CURRENT a>b:CURRENT")
		r.Copies = slices.DeleteFunc(r.Copies, func(c *nodev1.StateCopy) bool { return c.Owner != "a" })
		tc.checkFiles(r)
	}
}

// A cheapSink lets a job commit between checkpoints.
type cheapSink struct{ dataflow.Sink[int] }

func (cheapSink) CommitCost() operator.CommitCost { return operator.Cheap }

// committing lets a node run a flow that commits between checkpoints.
func (tc *testCluster) committing(c *Config) {
	flow := dataflow.Define("count", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		numbers := gen.Sequence(g, "numbers", -1, gen.Rate[int64](rate))
		byDigit := dataflow.KeyBy(numbers, "by-digit", func(n int64) int64 { return n % 10 })
		counts := dataflow.Rolling(byDigit, "count", agg.Count[int64]())
		zeros := dataflow.Map(counts, "zero", func(operator.Entry[int64, int64]) int { return 0 })
		dataflow.Write(zeros, "out", cheapSink{dataflowtest.NewCollected[int]().Sink()})
	})
	c.BuildFlow = func(j *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error) {
		_, cfg, _ := tc.buildFlow(j, log)
		cfg.CommitGap = 20 * time.Millisecond
		g, err := flow.Build(&struct{}{})
		return g, cfg, err
	}
}

// TestReplicasOfCommitLog asks while a job commits, and then removes the log of a replica.
func TestReplicasOfCommitLog(t *testing.T) {
	long.Gate(t)
	simulateOnly(t, testReplicasOfCommitLog)
}

func testReplicasOfCommitLog(t *testing.T) {
	tc := newCluster(t, "a", "b")
	tc.interval = 2 * time.Second
	for _, name := range tc.names {
		tc.start(name, tc.committing)
	}
	tc.awaitReady()
	tc.submit("a", "x", -1)
	tc.awaitCopies("a", allCurrent)
	for i := range 40 { // across two checkpoints
		time.Sleep(110 * time.Millisecond)
		if r := tc.replication(tc.names[i%2]); summarize(r) != allCurrent {
			t.Fatalf("a healthy job has the copies %v", r)
		}
	}

	var replica *nodev1.StateCopy
	tc.await("a new log has commits", func() (bool, any) {
		replica = tc.replication("a").Copies[1]
		return replica.LogBytes > 1000 && replica.LogBytes < 5000, replica
	})
	log := filepath.Join(tc.dirOf(replica), fmt.Sprintf("log-%08d", replica.Checkpoint))
	tc.await("the answer has the size of the file", func() (bool, any) {
		replica = tc.replication("a").Copies[1]
		file, err := os.Stat(log)
		return err == nil && uint64(file.Size()) == replica.LogBytes, replica
	})
	if err := os.Remove(log); err != nil {
		t.Fatal(err)
	}
	if got := summarize(tc.replication("a")); !strings.HasPrefix(got, "a>a:CURRENT a>b:DAMAGED b>b:CURRENT") {
		t.Errorf("without the log of a replica: got %s", got)
	}
}

// TestCopiesOfSilentNode asks both sides of a partition, before the node is lost.
func TestCopiesOfSilentNode(t *testing.T) {
	long.Gate(t)
	simulateOnly(t, func(t *testing.T) {
		tc := startApart(t, "")
		tc.silence("c")
		time.Sleep(3 * time.Second)
		want := "a>a:CURRENT a>b:CURRENT b>b:CURRENT b>c:AWAY c>c:AWAY c>a:CURRENT"
		if got := summarize(tc.replication("b")); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		if got := summarize(tc.replication("c")); strings.Contains(got, "CURRENT") {
			t.Errorf("a node without a quorum says %s", got)
		}
	})
}

// TestCopiesOfSingleNode has a replica only in the shared directory, and at first no checkpoint.
func TestCopiesOfSingleNode(t *testing.T) { simulate(t, testCopiesOfSingleNode) }

func testCopiesOfSingleNode(t *testing.T) {
	shared := t.TempDir()
	tc := startClusterWith(t, func(c *Config) { c.Cluster.CopiesDir = shared }, "a")
	tc.interval = time.Hour
	tc.submit("a", "x", -1)
	tc.awaitCopies("a", "a>a:EMPTY a>*:EMPTY")
	id := tc.savepoint("a", "x")
	r := tc.replication("a")
	if summarize(r) != "a>a:CURRENT a>*:CURRENT" || r.Copies[1].Checkpoint != id {
		t.Errorf("got %v, want checkpoint %d in both directories", r, id)
	}
}
