package node

import (
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/cluster/internal/member"
	"github.com/flyball-stream/flyball/cluster/link"
	"github.com/flyball-stream/flyball/dataflow/plan"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A footprint is what the process holds. Connections are in memory, and each open one has a goroutine.
type footprint struct{ HeapKiB, Descriptors, Goroutines int }

func measureFootprint() footprint {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // frees the memory of pools
	runtime.ReadMemStats(&m)
	open, _ := os.ReadDir("/dev/fd") // none on Windows
	return footprint{int(m.HeapAlloc >> 10), len(open), runtime.NumGoroutine()}
}

// TestForgottenJobsFreeMemory compares the process after ten jobs that were forgotten and ten that were refused with
// the process after many.
func TestForgottenJobsFreeMemory(t *testing.T) {
	long.Gate(t)
	virtual.Test(t, testForgottenJobsFreeMemory)
}

func testForgottenJobsFreeMemory(t *testing.T) {
	tc := startClusterWith(t, func(c *Config) { c.Log = nil }, "a", "b")
	jobs := 0
	after := func(total int) footprint {
		for ; jobs < total; jobs++ {
			name := fmt.Sprint("job-", jobs)
			tc.submit("a", name, 10)
			tc.awaitState("a", name, nodev1.Job_STATE_ENDED)
			tc.mustEnd("a", name, forget)
			if _, err := tc.trySubmit("b", "no-"+name, "unknown", 10); err == nil {
				t.Fatal("a job without a flow was accepted")
			}
		}
		for name, n := range tc.nodes {
			tc.await(name+" has nothing of the jobs", func() (bool, any) {
				dirs, err := os.ReadDir(n.jobsDir())
				return len(n.allJobs())+len(dirs) == 0 && err == nil, []any{len(n.allJobs()), dirs, err}
			})
		}
		time.Sleep(time.Minute) // timeouts that were canceled may hold memory until they are due
		return measureFootprint()
	}
	few, many := after(10), after(long.Cases(15, 15, 1000))
	t.Logf("after 10 jobs: %+v; after %d: %+v", few, jobs, many)
	if 5*many.HeapKiB > 6*few.HeapKiB || 5*many.Descriptors > 6*few.Descriptors ||
		5*many.Goroutines > 6*few.Goroutines {
		t.Error("the process has grown by more than a fifth")
	}
}

// TestStoppedJobIsOnlyFiles checks that nodes free the flow and the history of a job that is over, and keep its log.
func TestStoppedJobIsOnlyFiles(t *testing.T) {
	long.Gate(t)
	virtual.Test(t, testStoppedJobIsOnlyFiles)
}

func testStoppedJobIsOnlyFiles(t *testing.T) {
	var graphs atomic.Int64
	tc := startClusterWith(t, func(c *Config) {
		build := c.BuildFlow
		c.BuildFlow = func(j *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error) {
			g, cfg, err := build(j, log)
			graphs.Add(1)
			runtime.AddCleanup(g.Steps[0], func(n *atomic.Int64) { n.Add(-1) }, &graphs)
			return g, cfg, err
		}
	}, "a", "b")
	tc.run("a", "x")
	tc.mustEnd("a", "x", stop)
	time.Sleep(restTime)
	for name, n := range tc.nodes {
		tc.await("the job rests on "+name, func() (bool, any) {
			_, err := os.Stat(n.jobDir("x") + "/" + logPrefix + n.control.State().Jobs["x"].Identity)
			return err == nil, err
		})
	}
	tc.await("all graphs are freed", func() (bool, any) {
		runtime.GC()
		return graphs.Load() == 0, graphs.Load()
	})

	tc.run("a", "x")
	logs, err := tc.client("b").ReadLogs(t.Context(), &nodev1.ReadLogsRequest{Name: "x"})
	if strings.Count(logs.String(), "taking part") != 2 {
		t.Errorf("got %v, %v, want the entries of both submissions", logs, err)
	}
	tc.mustEnd("a", "x", forget)
	tc.awaitDeleted("x")
}

// TestNodesThatAreGone checks which nodes are forgotten after a day, and that such a node may come back.
func TestNodesThatAreGone(t *testing.T) {
	long.Gate(t)
	simulate(t, func(t *testing.T) {
		tc := startClusterWith(t, joining, "a", "b", "c", "d")
		tc.run("a", "x")
		tc.mustEnd("a", "x", stop)
		a := tc.nodes["a"]
		tc.start("e", joining)
		tc.await("a has met e", func() (bool, any) { return a.network.Session("e") != nil, nil })
		for _, name := range []string{"c", "d", "e"} {
			tc.stop(name)
		}
		tc.await("they have left", func() (bool, any) { return len(a.members.Nodes()) == 2 && a.hasEnded("e"), nil })
		s := sweeper{a}
		for _, name := range []string{"b", "c", "d", "e"} { // it is there, it votes, it has state, and none of these
			if s.isGone(link.State{Name: name, Away: time.Hour}, a.control.State()) {
				t.Errorf("%s is gone after an hour", name)
			}
			if s.isGone(link.State{Name: name, Away: member.SearchTime}, a.control.State()) {
				s.forgetNode(name)
			}
		}
		if got := a.peerNames(); !slices.Equal(got, []string{"b", "c", "d"}) {
			t.Errorf("a still knows %v", got)
		}
		tc.start("e", joining)
		tc.await("a has met e again", func() (bool, any) { return a.network.Session("e") != nil, nil })
	})
}

// TestLinkOutlastsRemoval removes a node that has left the member list, and whose link ends later.
func TestLinkOutlastsRemoval(t *testing.T) { simulateOnly(t, testLinkOutlastsRemoval) }

func testLinkOutlastsRemoval(t *testing.T) {
	tc := startClusterWith(t, oneServer, "a", "b")
	a := tc.nodes["a"]
	if err := tc.nodes["b"].members.Leave(t.Context()); err != nil {
		t.Fatal(err)
	}
	tc.await("b can be removed", func() (bool, any) {
		_, err := a.RemoveNode(t.Context(), &nodev1.RemoveNodeRequest{Name: "b"})
		return err == nil, err
	})
	synctest.Wait()
	if s, _ := a.network.State("b"); !s.Connected {
		t.Fatalf("the link has ended before the removal: %+v", s)
	}

	tc.stop("b")
	tc.await("a has forgotten b", func() (bool, any) { return len(a.peerNames()) == 0, a.peerNames() })
}
