//go:build system

package why

import (
	"flag"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/test/kit/bottleneck"
	"github.com/flyball-stream/flyball/test/kit/long"
)

var (
	period = flag.Duration("why.period", 20*time.Millisecond, "control period of flows in real time")
	all    = flag.Bool("why.live", false, "test all bottlenecks in real time")
)

// TestComputing tests the bottlenecks that compute, in real time.
func TestComputing(t *testing.T) {
	if !*all {
		long.Only(t)
	}
	for _, b := range bottleneck.All() {
		mayMiss := 0
		if !*all {
			// Other programs that start or end during a window leave figures that fit neither them nor the flow.
			mayMiss = 2 * questions
		}
		if b.Computes || *all {
			t.Run(b.Name, func(t *testing.T) { ask(t, b, *period, mayMiss, func(*stats.Job) {}) })
		}
	}
}
