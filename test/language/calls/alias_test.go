//go:build system

package calls

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func TestLookupIsRenamed(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var finds atomic.Bool
		cfg := actors.Config{Dir: t.TempDir()}
		run := func(name string, opts ...dataflow.Option) error {
			finds.Store(false)
			j := start(t, cfg, func(g *dataflow.Graph) {
				table := tableOf(dataflowtest.FromSlice(g, "changes", []change{{"a", "1"}}))
				dataflow.LookupWith(gen.Sequence(g, "in", -1, gen.Rate[int64](100)), name, dataflow.Share(table),
					func(int64) string { return "a" }, func(_ int64, row string, _ bool) (int, bool) {
						finds.Store(row == "1")
						return 0, false
					}, opts...)
			})
			pass(time.Second)
			return j.stop()
		}
		if err := run("old"); err != nil {
			t.Fatal(err)
		}
		if err := run("new", dataflow.Alias("old")); err != nil || !finds.Load() {
			t.Errorf("with an alias: found the row: %v, error %v", finds.Load(), err)
		}
	})
}
