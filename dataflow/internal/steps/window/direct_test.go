package window

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// TestFewPanesAreGroupedAsBySliders compares windows of few panes with and without sliders: the order of their rows,
// and the order of their merges, on which the last digits of a sum of floats depend.
func TestFewPanesAreGroupedAsBySliders(t *testing.T) {
	brackets := agg.Aggregate[item, string, string]{
		Name: "brackets",
		Add:  func(a string, v item) string { return fmt.Sprint(a, ".", v.N) },
		Merge: func(a, b string) string {
			if a == "" || b == "" {
				return a + b
			}
			return "(" + a + " " + b + ")"
		},
		Result: func(a string) string { return a },
	}
	const s = time.Second
	for i, spec := range []window.Spec{
		window.Sliding(10*s, 5*s), window.Sliding(9*s, 3*s).AllowLateness(20 * s), window.Sliding(16*s, 4*s),
		window.Sliding(12*s, 8*s), window.Sliding(6*s, 9*s),
	} {
		direct, slid := aggregated(t, spec, brackets), aggregated(t, spec, brackets)
		if !direct.host.op.(*sliding).hasFewPanes {
			t.Fatalf("%v has sliders", spec)
		}
		mk := slid.host.make
		slid.host.make = func() operator.Operator {
			o := mk().(*sliding)
			o.hasFewPanes = false
			return o
		}
		for j, e := range story(rand.New(rand.NewPCG(uint64(i), 2)), 1500, 1) {
			if j%500 == 0 {
				direct.host.crash(direct.water)
				slid.host.crash(slid.water)
			}
			if got, want := direct.play([]event{e}), slid.play([]event{e}); !slices.Equal(got, want) {
				t.Fatalf("%v, event %d %+v:\ngot  %q\nwant %q", spec, j, e, got, want)
			}
		}
	}
}
