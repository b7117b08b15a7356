package http_test

import (
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/http"
	"github.com/flyball-stream/flyball/test/kit/port"
)

// TestLatency sends two requests. The second waits in the source until the time to gather has passed, which counts.
func TestLatency(t *testing.T) {
	l := http.Listener{Address: port.Reserve(t), Timeout: 3 * time.Minute, Gather: 300 * time.Millisecond}
	var least time.Duration // until the step before the sink
	j := start(t, actors.Config{Dir: t.TempDir()}, func(g *dataflow.Graph) {
		dataflowtest.Collect(dataflow.Map(http.ReadJSON[event](g, "in", l), "clock", func(h hook) int64 {
			least += time.Since(h.Received)
			return h.Body.N
		}), "out")
	})
	awaitReady(t, l.Address)
	began := time.Now()
	wantStatus(t, "the first", post(l.Address, `{}`), 202)
	wantStatus(t, "the second", post(l.Address, `{}`), 202)
	most := time.Since(began)
	must(t, j.stop())

	got := j.Stats().Latencies()["in-once → out"]
	if got.Records() != 2 || got.Seconds < least.Seconds() || got.Seconds > most.Seconds() {
		t.Errorf("got %v, want two records with %v to %v in all", j.Stats().Latencies(), least, most)
	}
}
