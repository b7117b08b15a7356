package node

import (
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/timeouts"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/plan"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// awaitFailure waits until a node has failed, and closes it as the command node does.
func (tc *testCluster) awaitFailure(name, why string) {
	tc.t.Helper()
	n := tc.nodes[name]
	tc.await("node "+name+" has failed", func() (bool, any) { return n.Err() != nil, nil })
	<-n.Failed()
	if text := fmt.Sprint(n.Ready()); !strings.Contains(text, why) || !strings.Contains(text, "an empty directory") {
		tc.t.Errorf("the node says %s", text)
	}
	tc.mu.Lock()
	delete(tc.nodes, name)
	delete(tc.addresses, name)
	tc.mu.Unlock()
	_ = n.Close() // with the errors of its disk
}

// failingFlow builds the flow "count" without restarts. A step fails while a function returns true.
func (tc *testCluster) failingFlow(fails func() bool) buildFunc {
	flow := dataflow.Define("count", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		numbers := gen.Sequence(g, "numbers", -1, gen.Rate[int64](rate), gen.Splits[int64](3))
		byDigit := dataflow.KeyBy(numbers, "by-digit", func(n int64) int64 {
			if fails() {
				panic("the state cannot be read")
			}
			return n % 10
		})
		file.WriteJSON(dataflow.Rolling(byDigit, "count", agg.Count[int64]()), "counts", "out/counts")
	})
	return func(j *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error) {
		_, cfg, _ := tc.buildFlow(j, log)
		cfg.Restart.Attempts = -1
		g, err := flow.In(j.Directory).Build(&struct{}{})
		return g, cfg, err
	}
}

// TestFailedDisk lets the state directory of a node have an error of its device, and the tasks there fail. The job has
// no restarts, and goes on all the same. The node takes part again with an empty directory.
func TestFailedDisk(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	for role, name := range map[string]string{"leader": "b", "other": "c"} {
		simulateCase(t, role, func(t *testing.T) {
			tc := newCluster(t, "a", "b", "c")
			var broken atomic.Bool
			change := func(c *Config) {
				withCopies(1)(c)
				c.BuildFlow = tc.failingFlow(func() bool { return c.Link.Name == name && broken.Load() })
			}
			for _, name := range tc.names {
				tc.start(name, change)
			}
			tc.awaitReady()
			j := tc.run("b", "x")
			tc.awaitReady()

			tc.nodes[name].withCluster(j, actors.Config{}).Epoch.DiskFailed(syscall.EIO)
			broken.Store(true)
			tc.awaitFailure(name, syscall.EIO.Error())
			broken.Store(false)
			tc.awaitNodes("a", slices.DeleteFunc(slices.Clone(tc.names), func(o string) bool { return o == name })...)

			tc.deleteDisk(name)
			tc.start(name, change)
			tc.awaitNodes("a", tc.names...)
			tc.finish("a", "x")
		})
	}
}

// TestDeviceError reports errors of single files to a disk on which new ones can be written. The node only fails with a
// job, and not for a disk that is full.
func TestDeviceError(t *testing.T) {
	for fault, works := range map[error]bool{syscall.EIO: false, syscall.EROFS: false, syscall.ENOSPC: true} {
		var ended atomic.Bool
		d := newDisk(t.TempDir(), timeouts.Default().Disk, env.NewClock(), func() { ended.Store(true) })
		d.observe(&os.PathError{Op: "read", Path: "volume", Err: fault})
		d.probe()
		if ended.Load() {
			t.Errorf("%v: the node has ended at once", fault)
		}
		if d.works() != works || ended.Load() == works {
			t.Errorf("%v: the node has ended: %v", fault, ended.Load())
		}
	}
}
