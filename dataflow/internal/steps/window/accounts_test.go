// The test has one goroutine, and takes minutes under the race detector.

//go:build !race

package window

import (
	"fmt"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// TestAccounts compares the memory that tables and derivations report with the heap. With -long -v it prints the
// bytes for a key that the manual gives.
func TestAccounts(t *testing.T) {
	long.Gate(t)
	n := long.Cases(10_000, 10_000, 1_000_000)
	for _, spec := range []window.Spec{
		window.Tumbling(time.Minute), window.Sliding(time.Minute, time.Second), window.Session(time.Minute),
	} {
		run := func(name string, f func(t *testing.T)) { t.Run(fmt.Sprint(spec, "/", name), f) }
		sum := agg.Sum(value)
		run("sum", func(t *testing.T) { aggregateLoad(t, spec, numberKey, sum).checkAccounts(n, 1, false) })
		run("join", func(t *testing.T) { joinLoad(t, spec, numberKey).checkAccounts(n, 1, false) })
		run("lines", func(t *testing.T) { aggregateLoad(t, spec, lineKey, sum).checkAccounts(5000, 1, false) })
		run("join of lines", func(t *testing.T) { joinLoad(t, spec, lineKey).checkAccounts(3000, 1, false) })
		if spec.Kind != window.SlidingKind {
			run("evicted join", func(t *testing.T) { joinLoad(t, spec, numberKey).checkAccounts(1000, 50, true) })
		}
	}

	spec := window.Sliding(8*time.Second, time.Second)
	t.Run("sliders", func(t *testing.T) {
		aggregateLoad(t, spec, numberKey, agg.Max(value)).checkAccounts(n/5, 12, false)
	})
	t.Run("sliders of lists", func(t *testing.T) {
		aggregateLoad(t, spec, numberKey, history).checkAccounts(1000, 12, false)
	})
	t.Run("evicted panes of a join", func(t *testing.T) { joinLoad(t, spec, numberKey).checkAccounts(3000, 6, true) })
}
