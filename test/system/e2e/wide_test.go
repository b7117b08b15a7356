//go:build system

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
)

// wideKeys is a prime, so that each key comes from many splits.
const wideKeys = 100_003

type wideParams struct {
	Rounds int64
	Gate   string // until this file exists, the last step is slow
	Out    string
}

// wideFlow writes the sum of each key when that has had a number in each round.
var wideFlow = dataflow.Define("wide", dataflow.ExactlyOnce, func(g *dataflow.Graph, p wideParams) {
	type total struct{ Count, Sum int64 }
	numbers := gen.Sequence(g, "numbers", p.Rounds*wideKeys, gen.Splits[int64](256))
	byKey := dataflow.KeyBy(numbers, "by-key", func(i int64) int64 { return i % wideKeys })
	totals := dataflow.Rolling(byKey, "count", agg.Aggregate[int64, total, total]{
		Name:   "total",
		Add:    func(t total, i int64) total { return total{t.Count + 1, t.Sum + i} },
		Result: func(t total) total { return t },
	})
	file.WriteLines(dataflow.FilterMap(totals, "lines", func(e dataflow.Entry[int64, total]) (string, bool) {
		if p.Gate != "" && e.Key%64 == 0 {
			if _, err := os.Stat(p.Gate); err != nil {
				<-time.After(50 * time.Millisecond)
			}
		}
		if e.Value.Count < p.Rounds {
			return "", false
		}
		return fmt.Sprint(e.Key, e.Value.Sum), true
	}), "out", filepath.Join(p.Out, "sums"))
}).WithKeyGroups(1024)
