package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/failpoint"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A slowDisk delays the steps below a directory.
type slowDisk struct {
	dir    atomic.Pointer[string] // nil for none
	thawed chan struct{}
}

// delayDisk delays each step on the disk that the caller chooses later, for some time or until the test ends.
func delayDisk(t *testing.T, delay time.Duration) *slowDisk {
	d := &slowDisk{thawed: make(chan struct{})}
	remove := failpoint.Handle(func(point, where string) error {
		if dir := d.dir.Load(); dir != nil && strings.HasPrefix(where, *dir) && point != "control.synced" {
			select {
			case <-time.After(delay):
			case <-d.thawed:
			}
		}
		return nil
	})
	t.Cleanup(func() {
		close(d.thawed)
		remove()
	})
	return d
}

// answerOf returns the status and the text of a route of a node.
func (tc *testCluster) answerOf(name, path string) string {
	r, err := tc.http.Get("http://" + tc.address(name) + path)
	if err != nil {
		return err.Error()
	}
	defer r.Body.Close()
	text, _ := io.ReadAll(r.Body)
	return fmt.Sprint(r.StatusCode, " ", string(text))
}

// TestHangingDisk lets a disk of one node hang. The node says so and ends without waiting for it, and the job commits
// on the others within 30 seconds.
func TestHangingDisk(t *testing.T) {
	long.Gate(t)
	for _, role := range []string{"leader", "follower", "spill"} {
		t.Run(role, func(t *testing.T) { virtual.Test(t, func(t *testing.T) { testHangingDisk(t, role) }) })
	}
}

func testHangingDisk(t *testing.T, role string) {
	spill := map[string]string{"a": t.TempDir(), "b": t.TempDir(), "c": t.TempDir()}
	tc := startClusterWith(t, func(c *Config) { c.SpillDir = spill[c.Link.Name] }, "a", "b", "c")
	disk := delayDisk(t, 24*time.Hour)
	sick, _ := tc.nodes["a"].control.Leader()
	if role != "leader" {
		sick = map[string]string{"a": "b", "b": "c", "c": "a"}[sick]
	}
	others := slices.DeleteFunc(slices.Clone(tc.names), func(name string) bool { return name == sick })
	if role == "follower" { // it leads the job
		tc.run(sick, "x")
	} else {
		tc.run(others[0], "x")
	}
	tc.awaitReady()
	dir, began := filepath.Join(tc.dir, sick), time.Now()
	if role == "spill" {
		dir = spill[sick]
	}
	disk.dir.Store(&dir)

	for _, path := range []string{"/healthz", "/readyz/node", "/readyz"} {
		tc.await(path+" names the disk", func() (bool, any) {
			a := tc.answerOf(sick, path)
			return strings.HasPrefix(a, fmt.Sprint(http.StatusServiceUnavailable, " the disk of node ", sick)), a
		})
	}
	tc.awaitLog(sick, "the disk does not answer", 1)
	tc.await("why names the disk", func() (bool, any) {
		a, err := tc.client(others[1]).ExplainJob(t.Context(), &nodev1.ExplainJobRequest{Name: "x"})
		return strings.Contains(a.GetText(), "check the disk of "+sick), []any{a.GetText(), err}
	})

	n := tc.nodes[sick]
	<-n.Failed()
	tc.mu.Lock()
	delete(tc.nodes, sick)
	delete(tc.addresses, sick)
	tc.mu.Unlock()
	closed := make(chan error, 1)
	go func() { closed <- n.Close() }()
	tc.awaitNodes(others[0], others...)
	tc.awaitOutput("x")
	if took := time.Since(began); took > 30*time.Second {
		t.Errorf("the job has committed again after %v", took)
	}
	if err := <-closed; !errors.Is(err, errHangs) {
		t.Errorf("the node has closed with %v", err)
	}
	tc.finish(others[0], "x")
}

// TestSlowDisk lets each write of one node take most of the deadline of its setting. The node stays.
func TestSlowDisk(t *testing.T) {
	for network, delay := range map[string]time.Duration{"": 14 * time.Second, "wan": 55 * time.Second} {
		virtual.Test(t, func(t *testing.T) {
			tc := startClusterWith(t, func(c *Config) { c.Cluster.Network = network }, "a")
			disk := delayDisk(t, delay)
			disk.dir.Store(&tc.dir)
			for range 3 {
				if err := tc.nodes["a"].control.ReadBarrier(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			disk.dir.Store(nil)
			tc.awaitLog("a", "the disk answers again", 1)
			tc.awaitReady()
		})
	}
}

// TestPauseIsNoHang holds up the watchdog during a write, as a pause of the process does.
func TestPauseIsNoHang(t *testing.T) {
	w := &watchdog{tick: time.Millisecond}
	done := w.watch("a write")
	time.Sleep(3 * deadlineTicks * w.tick) // the pause
	if err := w.stall(); err != nil {
		t.Errorf("after a pause: %v", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := w.run(ctx, nil); !errors.Is(err, errHangs) || w.now <= deadlineTicks {
		t.Errorf("got %v after %d ticks, want a hang after the whole deadline", err, w.now)
	}
	done()
	if w.stall() != nil {
		t.Error("the write has returned, and still stalls the node")
	}
}
