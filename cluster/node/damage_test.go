package node

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/rot"
)

// padding makes segments so long that they are in the value log, which nothing reads before a restore.
var padding = strings.Repeat("0", 300)

var padded = dataflow.Define("padded", dataflow.ExactlyOnce, func(g *dataflow.Graph, p struct{ Limit int64 }) {
	numbers := gen.Sequence(g, "numbers", p.Limit, gen.Rate[int64](rate))
	byRest := dataflow.KeyBy(numbers, "by-rest", func(n int64) string { return padding + strconv.Itoa(int(n%30)) })
	counts := dataflow.Rolling(byRest, "count", agg.Count[int64]())
	file.WriteJSON(dataflow.Map(counts, "trim", func(e dataflow.Entry[string, int64]) dataflow.Entry[int, int64] {
		key, _ := strconv.Atoi(e.Key)
		return dataflow.Entry[int, int64]{Key: key, Value: e.Value}
	}), "counts", "out/counts")
})

// damages change a volume, and report whether they did.
var damages = map[string]func(volume string) (bool, error){
	"missing": func(volume string) (bool, error) { return true, os.RemoveAll(volume) },
	"changed": func(volume string) (bool, error) {
		path := filepath.Join(volume, "000001.vlog")
		b, err := os.ReadFile(path)
		if err != nil {
			return false, err
		}
		changed := bytes.ReplaceAll(b, []byte(padding), []byte("1"+padding[1:]))
		return !bytes.Equal(b, changed), os.WriteFile(path, changed, 0o600)
	},
}

// damage damages all volumes of the state directories that match a pattern.
func (tc *testCluster) damage(how, pattern string) {
	tc.t.Helper()
	volumes, _ := filepath.Glob(filepath.Join(tc.dir, pattern, "volume-*"))
	some := false
	for _, path := range volumes {
		did, err := damages[how](path)
		if err != nil {
			tc.t.Fatal(err)
		}
		some = some || did
	}
	if !some {
		tc.t.Fatalf("nothing in %s is damaged", pattern)
	}
}

// runPadded runs job x until all its keys are in a savepoint, and all state has its replicas.
func (tc *testCluster) runPadded() {
	tc.t.Helper()
	tc.awaitReady()
	if _, err := tc.trySubmit("a", "x", "padded", -1); err != nil {
		tc.t.Fatal(err)
	}
	for range 5 {
		tc.awaitOutput("x")
	}
	tc.savepoint("a", "x")
	tc.awaitReady()
}

// TestDamagedState damages the state of a job's leader or of another node while all nodes are off. The job must go on
// with the bytes of the replicas.
func TestDamagedState(t *testing.T) {
	for name, position := range map[string]int{"leader": 0, "member": 1} {
		for how := range damages {
			t.Run(name+"/"+how, func(t *testing.T) {
				simulateOnly(t, func(t *testing.T) { testDamagedState(t, position, how) })
			})
		}
	}
}

func testDamagedState(t *testing.T, position int, how string) {
	tc := newCluster(t, "a", "b", "c")
	start := func() {
		for _, name := range tc.names {
			tc.start(name, tc.apart(func(c *Config) { c.retryPeriod = time.Second }))
		}
	}
	start()
	tc.runPadded()
	victim := tc.awaitState("a", "x", nodev1.Job_STATE_RUNNING).Nodes[position]
	tc.silence(tc.names...) // so that the job stays on its nodes
	for _, name := range tc.names {
		tc.stop(name)
	}
	tc.cables.Heal()

	tc.damage(how, victim+"/jobs/x/state-*")
	start()
	tc.await("the damage is repaired", func() (bool, any) {
		return strings.Contains(tc.logOf("a")+tc.logOf("b")+tc.logOf("c"), "repaired a checkpoint from a replica"), nil
	})
	tc.awaitOutput("x")
	tc.awaitNodes("a", "a", "b", "c")
	tc.awaitReady()
	tc.finish("a", "x")
	if log := tc.logOf("a") + tc.logOf("b") + tc.logOf("c"); strings.Contains(log, "to start over") {
		t.Errorf("a node advises to give up the state:\n%s", log)
	}
}

// stopPadded returns a cluster with a stopped job, in which node b is off.
func stopPadded(t *testing.T, copies int) *testCluster {
	tc := startClusterWith(t, withCopies(copies), "a", "b", "c")
	tc.runPadded()
	tc.mustEnd("a", "x", stop)
	tc.awaitReady()
	tc.stop("b")
	return tc
}

// TestDamagedIdleState damages the state of a stopped job. Its node must not pass that on to the replicas.
func TestDamagedIdleState(t *testing.T) {
	long.Gate(t)
	for how := range damages {
		t.Run(how, func(t *testing.T) {
			simulateOnly(t, func(t *testing.T) {
				tc := stopPadded(t, 1)
				tc.damage(how, "b/jobs/x/state-*")
				tc.start("b", withCopies(1))
				tc.runPadded()
				tc.finish("a", "x")
				tc.awaitLog("b", "repaired a checkpoint from a replica", 1)
			})
		})
	}
}

// TestDamagedDirectory damages the files that describe a closed state directory, on the next leader and on a member.
func TestDamagedDirectory(t *testing.T) {
	for how, damage := range map[string]func(t *testing.T, dir string){
		"changed identity":  func(t *testing.T, dir string) { rot.Flip(t, dir+"/FLYBALL", 20) },
		"missing identity":  func(t *testing.T, dir string) { rot.Remove(t, dir+"/FLYBALL") },
		"changed catalogue": func(t *testing.T, dir string) { rot.Flip(t, dir+"/CATALOGUE", 20) },
		"missing catalogue": func(t *testing.T, dir string) { rot.Remove(t, dir+"/CATALOGUE") },
	} {
		for _, victim := range []string{"a", "b"} {
			t.Run(how+"/"+victim, func(t *testing.T) {
				long.Sample(t, 3)
				simulateOnly(t, func(t *testing.T) {
					tc := stopPadded(t, 1)
					dirs, _ := filepath.Glob(filepath.Join(tc.dir, victim, "jobs/x/state-*"))
					damage(t, dirs[0])
					tc.start("b", withCopies(1))
					tc.runPadded()
					tc.awaitNodes("a", "a", "b", "c")
					tc.finish("a", "x")
				})
			})
		}
	}
}

// TestDamagedLastCopy drains a node whose damaged state has no replica. Other checkpoints in it may be of use, so it is
// handed over anyway.
func TestDamagedLastCopy(t *testing.T) {
	long.Gate(t)
	simulateOnly(t, func(t *testing.T) {
		tc := stopPadded(t, 0)
		tc.damage("changed", "b/jobs/x/state-*")
		tc.start("b", withCopies(0))
		tc.awaitReady()
		tc.drain("a", "b")
		tc.awaitLog("b", "no node has another copy", 1)
	})
}

// TestDamagedIdleReplica damages one of two replicas whose owner is gone. The other one repairs it.
func TestDamagedIdleReplica(t *testing.T) {
	long.Gate(t)
	simulateOnly(t, func(t *testing.T) {
		tc := stopPadded(t, 2)
		tc.await("node a sends the replica", func() (bool, any) {
			s := tc.nodes["a"].stores.Stats()
			return s.Idle == 2 && s.Missing == 2, s
		})
		tc.deleteDisk("b")
		tc.damage("changed", "a/copies/*/*/state")
		tc.start("b", withCopies(2))

		tc.awaitLog("a", "repaired a checkpoint from a replica", 1)
		tc.runPadded()
		tc.finish("a", "x")
	})
}

// TestSubmitRepairs damages the state of a stopped job on all nodes, unnoticed. Each restore must get the bytes from a
// replica.
func TestSubmitRepairs(t *testing.T) {
	long.Gate(t)
	simulateOnly(t, func(t *testing.T) {
		tc := startClusterWith(t, withCopies(1), "a", "b", "c")
		tc.runPadded()
		tc.mustEnd("a", "x", stop)
		tc.awaitReady()
		tc.damage("changed", "*/jobs/x/state-*")
		tc.runPadded()
		tc.finish("a", "x")
	})
}

// TestDamagedLastIdentity damages the identity of a directory whose replica is gone, too. The job must not go on
// without that state, and the files must stay for a rescue.
func TestDamagedLastIdentity(t *testing.T) {
	long.Gate(t)
	simulateOnly(t, func(t *testing.T) {
		tc := stopPadded(t, 1)
		tc.stop("a")
		tc.stop("c")
		dirs, _ := filepath.Glob(filepath.Join(tc.dir, "b/jobs/x/state-*"))
		rot.Flip(t, dirs[0]+"/FLYBALL", 20)
		rot.Remove(t, filepath.Join(tc.dir, "[ac]/copies/*"))
		for _, name := range tc.names {
			tc.start(name, withCopies(1))
		}

		tc.await("the loss is reported", func() (bool, any) {
			return strings.Contains(tc.logOf("a")+tc.logOf("b")+tc.logOf("c"), "no node has all of its state"), nil
		})
		if _, err := tc.trySubmit("a", "x", "padded", -1); err == nil {
			t.Error("the job resumes without a part of its state")
		}
		if kept, _ := filepath.Glob(filepath.Join(tc.dir, "b/jobs/x/*/volume-*")); len(kept) == 0 {
			t.Error("the volumes are gone")
		}
	})
}
