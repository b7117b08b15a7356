package node

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/lossy"
)

// TestSubmitFromCommit lets a target lose the commits of several checkpoints, and submits the job with the remedy.
func TestSubmitFromCommit(t *testing.T) {
	long.Gate(t)
	simulateOnly(t, testSubmitFromCommit)
}

func testSubmitFromCommit(t *testing.T) {
	var target lossy.Target
	var from atomic.Uint64
	flow := dataflow.Define("count", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		numbers := gen.Sequence(g, "numbers", -1, gen.Rate[int64](20), gen.Splits[int64](1))
		byDigit := dataflow.KeyBy(numbers, "by-digit", func(n int64) int64 { return n % 10 })
		counts := dataflow.Rolling(byDigit, "count", agg.Count[int64]())
		again := dataflow.Map(counts, "number", func(e operator.Entry[int64, int64]) int64 {
			return 10*(e.Value-1) + e.Key
		})
		dataflow.Write(again, "out", target.Sink())
	})
	tc := newCluster(t, "a", "b")
	tc.interval = time.Second
	for _, name := range tc.names {
		tc.start(name, func(c *Config) {
			c.BuildFlow = func(j *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error) {
				_, cfg, _ := tc.buildFlow(j, log)
				cfg.CommitGap, cfg.From = 20*time.Millisecond, from.Load()
				g, err := flow.Build(&struct{}{})
				return g, cfg, err
			}
		})
	}
	awaitRows := func(n int) {
		tc.await("the target has rows", func() (bool, any) { return len(target.Rows()) >= n, len(target.Rows()) })
	}
	tc.awaitReady()
	tc.submit("a", "x", -1)
	awaitRows(150)
	target.Lose(time.Now().Add(-5300 * time.Millisecond))
	failed := tc.awaitState("a", "x", nodev1.Job_STATE_FAILED)
	commit, consent := lossy.Remedy(t, errors.New(failed.Reason), lossy.Rewrite)

	tc.trySubmit("b", "x", "count", -1) // it fails in the same way, before or after the answer
	again := tc.awaitState("a", "x", nodev1.Job_STATE_FAILED)
	if n, _ := lossy.Remedy(t, errors.New(again.Reason), lossy.Rewrite); n != commit || consent.Repeats {
		t.Errorf("got %q and then %q, want the same commit without consent", failed.Reason, again.Reason)
	}

	if taken, _ := filepath.Glob(filepath.Join(tc.dir, "*", "jobs", "*", "state-*", "checkpoint-*")); len(taken) == 0 ||
		strings.Contains(fmt.Sprint(taken), fmt.Sprintf("checkpoint-%08d", commit)) {
		t.Fatalf("got -from %d beside %v, want a commit between checkpoints", commit, taken)
	}
	from.Store(commit)
	tc.submit("b", "x", -1)
	awaitRows(200)
	tc.mustEnd("a", "x", nodev1.StopJobRequest_HOW_STOP)
	for i, n := range target.Rows() {
		if n != int64(i) {
			t.Fatalf("got %v, want each number once", target.Rows())
		}
	}
}
