package node

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	nodev1alpha "github.com/flyball-stream/flyball/proto/node/v1alpha"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// recoverFrom recovers the cluster from a stopped node.
func (tc *testCluster) recoverFrom(name string) *Recovery {
	tc.t.Helper()
	r, err := PlanRecovery(tc.config(name))
	if err == nil {
		err = errors.Join(r.Apply(tc.t.Context()), r.Close())
	}
	if err != nil {
		tc.t.Fatal(err)
	}
	return r
}

// TestRecover goes on from one of three nodes. A former member is refused until it rejoins, and each count is written
// once.
func TestRecover(t *testing.T) {
	long.Gate(t)
	simulate(t, testRecover)
}

func testRecover(t *testing.T) {
	everywhere := func(c *Config) { c.Cluster.Copies = 2 }
	tc := startClusterWith(t, everywhere, "a", "b", "c")
	tc.run("a", "x")
	tc.awaitReady()
	tc.awaitOutput("x")
	if _, err := PlanRecovery(tc.config("c")); !errors.Is(err, snapshot.ErrLocked) {
		t.Errorf("from a node that runs: got %v", err)
	}
	for _, name := range []string{"b", "a", "c"} {
		tc.stop(name)
	}
	tc.deleteDisk("a")
	if j := tc.recoverFrom("c").Jobs[0]; j.Taken.IsZero() || !strings.Contains(j.Outputs[0], `"counts"`) {
		t.Errorf("the plan is %+v", j)
	}
	tc.start("c", everywhere)
	tc.awaitOutput("x")

	if n, err := New(tc.config("b")); !errors.Is(err, errReplaced) {
		t.Fatalf("a former member: got %v, %v", n, err)
	}
	if err := Rejoin(tc.config("b").Dir); err != nil {
		t.Fatal(err)
	}
	tc.start("a", everywhere)
	tc.start("b", everywhere)
	tc.awaitNodes("a", "a", "b", "c")
	tc.finish("b", "x")
}

// TestRecoverFromOldLog has a survivor whose log lacks the confirmations of checkpoints with visible output.
func TestRecoverFromOldLog(t *testing.T) { simulate(t, testRecoverFromOldLog) }

func testRecoverFromOldLog(t *testing.T) {
	tc := startCluster(t, "a")
	tc.run("a", "x")
	tc.stop("a")
	log, old := filepath.Join(tc.dir, "a", "control"), filepath.Join(t.TempDir(), "control")
	if err := os.CopyFS(old, os.DirFS(log)); err != nil {
		t.Fatal(err)
	}
	tc.start("a", nil)
	tc.awaitOutput("x")
	tc.awaitOutput("x")
	confirmed := control.LatestCheckpoint(tc.nodes["a"].control.State().Jobs["x"]).Id
	tc.stop("a")
	if err := errors.Join(os.RemoveAll(log), os.Rename(old, log)); err != nil {
		t.Fatal(err)
	}

	if j := tc.recoverFrom("a").Jobs[0]; j.Checkpoint < confirmed {
		t.Errorf("the plan is %+v, and checkpoint %d has output", j, confirmed)
	}
	tc.start("a", nil)
	tc.awaitOutput("x")
	tc.finish("a", "x")
}

// TestRecoverWithSurvivors loses three of five servers. The two others together have all state of the job.
func TestRecoverWithSurvivors(t *testing.T) {
	long.Gate(t)
	simulateOnly(t, testRecoverWithSurvivors)
}

func testRecoverWithSurvivors(t *testing.T) {
	tc := newCluster(t, "a", "b", "c", "d", "e")
	t.Cleanup(tc.cables.Heal)
	thrice := tc.apart(func(c *Config) { c.Cluster.Copies = 3 })
	for _, name := range tc.names {
		tc.start(name, thrice)
	}
	tc.awaitReady()
	tc.run("a", "x")
	tc.awaitReady()
	tc.awaitOutput("x")
	tc.silence(tc.names...) // or the last nodes would commit output of which the first ones know nothing
	for _, name := range tc.names {
		tc.stop(name)
	}
	tc.cables.Heal()
	i := slices.IndexFunc(tc.names, func(name string) bool {
		r, err := PlanRecovery(tc.config(name))
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		return r.Jobs[0].Taken.IsZero()
	})
	if i < 0 {
		t.Fatal("no node needs another one")
	}
	first, second := tc.names[i], tc.names[(i+1)%len(tc.names)]
	tc.recoverFrom(first)
	if err := Rejoin(tc.config(second).Dir); err != nil {
		t.Fatal(err)
	}
	tc.start(first, thrice)
	tc.start(second, thrice)
	tc.awaitOutput("x")
	tc.finish(second, "x")
}

// TestRecoverPartlyDamaged has a log in which the submission of one of two jobs is damaged.
func TestRecoverPartlyDamaged(t *testing.T) { simulate(t, testRecoverPartlyDamaged) }

func testRecoverPartlyDamaged(t *testing.T) {
	tc := startCluster(t, "a")
	tc.run("a", "whole")
	before := tc.nodes["a"].control.State().Index
	tc.submit("a", "x", -1)
	after := tc.nodes["a"].control.State().Index
	tc.awaitOutput("x")
	tc.stop("a")
	path := filepath.Join(tc.dir, "a", "control", "control.db")
	b, err := os.ReadFile(path)
	for i := before + 1; i <= after; i++ {
		entry := fmt.Appendf(nil, `{"Index":%d,`, i)
		b = bytes.ReplaceAll(b, entry, bytes.ToUpper(entry))
	}
	if err := errors.Join(err, os.WriteFile(path, b, 0o600)); err != nil {
		t.Fatal(err)
	}

	r := tc.recoverFrom("a")
	if r.Missing == 0 || len(r.Jobs) != 1 || r.Jobs[0].Runs || len(r.Orphans) != 1 {
		t.Fatalf("%d entries are missing; the jobs are %+v, and the orphans %+v", r.Missing, r.Jobs, r.Orphans)
	}
	tc.start("a", nil)
	tc.resumeFrom("a", r.Orphans[0].To)
	tc.submit("a", "whole", -1)
	tc.awaitOutput("whole")
	tc.finish("a", "whole")
}

// TestRecoverDamagedAlone follows the remedy of the only node of a cluster, whose log has lost all entries.
func TestRecoverDamagedAlone(t *testing.T) { simulate(t, testRecoverDamagedAlone) }

func testRecoverDamagedAlone(t *testing.T) {
	tc := startCluster(t, "a")
	tc.run("a", "x")
	tc.stop("a")
	if err := os.Truncate(filepath.Join(tc.dir, "a", "control", "control.db"), 0); err != nil {
		t.Fatal(err)
	}
	if _, err := New(tc.config("a")); !errors.Is(err, control.ErrDamaged) || !strings.Contains(err.Error(), "recover") {
		t.Fatalf("got %v", err)
	}
	r := tc.recoverFrom("a")
	tc.start("a", nil)
	tc.resumeFrom("a", r.Orphans[0].To)
}

// resumeFrom submits job x with a state directory, and checks that it continues its output.
func (tc *testCluster) resumeFrom(through, state string) {
	tc.t.Helper()
	q := tc.request("x", "count", -1)
	q.FromState = state
	if _, err := tc.client(through).SubmitJob(tc.t.Context(), q); err != nil {
		tc.t.Fatal(err)
	}
	tc.awaitOutput("x")
	tc.finish(through, "x")
}

// TestExport exports a savepoint of a running job, and the last checkpoint after the loss of a node. A new cluster goes
// on from that.
func TestExport(t *testing.T) {
	long.Gate(t)
	simulate(t, testExport)
}

func testExport(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	export := func(id uint64, dir string) string {
		q, archive := &nodev1alpha.ExportCheckpointRequest{Name: "x", Checkpoint: id}, &bytes.Buffer{}
		stream, err := tc.client("b").ExportCheckpoint(t.Context(), q)
		for err == nil && stream.Receive() {
			archive.Write(stream.Msg().Data)
		}
		if err == nil {
			to := snapshot.Config{Dir: filepath.Join(tc.dir, dir), Logger: slog.New(slog.DiscardHandler)}
			_, err = snapshot.Import(t.Context(), to, archive)
			err = errors.Join(stream.Err(), err)
		}
		if err != nil {
			t.Fatal(err)
		}
		return filepath.Join(tc.dir, dir)
	}
	tc.run("a", "x")
	tc.awaitReady()
	twin := tc.request("y", "count", -1)
	twin.FromState = export(tc.savepoint("a", "x"), "running")
	if _, err := tc.client("b").SubmitJob(t.Context(), twin); err == nil || !strings.Contains(err.Error(), "of job x") {
		t.Errorf("a second job with the state of x: got %v", err)
	}

	tc.mustEnd("b", "x", stop)
	tc.awaitReady()
	tc.stop("c")
	state := export(control.LatestCheckpoint(tc.nodes["b"].control.State().Jobs["x"]).Id, "stopped")
	tc.stop("a")
	tc.stop("b")
	tc.names = []string{"d"}
	tc.start("d", nil)
	tc.resumeFrom("d", state)
}
