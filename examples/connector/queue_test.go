package connector_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/queue"
	"github.com/flyball-stream/flyball/examples/connector"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

// TestSpool runs a flow twice. The second run gets half of the files again, as if their deletion had been lost.
func TestSpool(t *testing.T) {
	dir, state, out := t.TempDir(), t.TempDir(), dataflowtest.NewCollected[int]()
	flow := dataflow.Define("spool", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		messages := queue.ReadJSON(g, "in", connector.Spool(dir), queue.Deduplicate[int](time.Hour))
		bodies := dataflow.Map(messages, "bodies", func(m queue.Message[int]) int { return m.Body })
		dataflow.Write(bodies, "out", out.Sink())
	})
	for _, first := range []int{0, 2} {
		for n := first; n < first+4; n++ {
			if err := os.WriteFile(filepath.Join(dir, fmt.Sprint(n)), fmt.Append(nil, n), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		ctx, stop := context.WithCancel(t.Context())
		job, err := cluster.Start(ctx, flow, nil, cluster.Config{State: state, Interval: 20 * time.Millisecond})
		if err != nil {
			t.Fatal(err)
		}
		waited := wait.Until(nil, func() (bool, any) {
			left, err := os.ReadDir(dir)
			return err == nil && len(left) == 0, len(left)
		})
		stop()
		if err := job.Wait(); err != nil || waited != nil {
			t.Fatal(err, waited)
		}
	}
	if got, want := out.Values(), []int{0, 1, 2, 3, 4, 5}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
