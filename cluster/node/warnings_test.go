package node

import (
	"fmt"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

func init() {
	flows["unused"] = dataflow.Define("unused", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{ Limit int64 }) {
		numbers := gen.Sequence(g, "numbers", 10)
		dataflow.Map(numbers, "twice", func(n int64) int64 { return 2 * n })
		file.WriteJSON(numbers, "out", "out/numbers")
	})
}

func TestWarningsOfPlanReachTheUser(t *testing.T) {
	simulate(t, func(t *testing.T) {
		const want = "no step consumes its records"
		tc := startCluster(t, "a", "b")
		submitted, err := tc.client("b").SubmitJob(t.Context(), tc.request("x", "unused", 0))
		if err != nil || strings.Count(fmt.Sprint(submitted.Warnings), want) != 1 {
			t.Errorf("submit: got %v, %v; want %q once", submitted, err, want)
		}
		logs, err := tc.client("a").ReadLogs(t.Context(), &nodev1.ReadLogsRequest{Name: "x"})
		if err != nil || strings.Count(logs.String(), want) != 1 {
			t.Errorf("logs: got %v, %v; want %q once", logs, err, want)
		}
	})
}

// TestSubmissionNamesFlagAgainstCommits relies on the interval that jobs have in tests.
func TestSubmissionNamesFlagAgainstCommits(t *testing.T) {
	simulate(t, func(t *testing.T) {
		const want = "output is committed only at checkpoints, every 1s, because -interval is set"
		tc := startCluster(t, "a", "b")
		for flow, times := range map[string]int{"serve": 1, "count": 0} { // files wait for checkpoints anyway
			submitted, err := tc.client("b").SubmitJob(t.Context(), tc.request(flow, flow, -1))
			if err != nil || strings.Count(fmt.Sprint(submitted.GetWarnings()), want) != times {
				t.Errorf("%s: got %v, %v; want %q %d times", flow, submitted, err, want, times)
			}
		}
	})
}
