package actors

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// TestSendsWhenIdle has single records that pass two channels. In virtual time, work takes none, so any latency is a
// wait for a tick.
func TestSendsWhenIdle(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		hosts  int
		linger time.Duration
		waits  bool
	}{{1, 0, false}, {2, 0, false}, {1, 50 * time.Millisecond, true}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				var read sync.Map
				out := newLedger[time.Duration]()
				// Without control periods, the CPU time of other tests does not count as load.
				cfg := Config{Parallelism: 2, Hosts: c.hosts, Linger: c.linger, ControlPeriod: time.Minute}
				r := runJob(t, cfg, func(g *dataflow.Graph) {
					in := dataflow.Read(g, "in", evenly(1, 50, 71*time.Millisecond+time.Microsecond))
					keys := dataflow.Map(in, "stamp", func(e ev) int64 {
						read.Store(int64(e.Key), time.Now())
						return int64(e.Key)
					})
					for _, name := range []string{"first", "second"} {
						byKey := dataflow.KeyBy(keys, "by-"+name, func(i int64) int64 { return i + int64(len(name)) })
						keys = dataflow.Process(byKey, name, func() passer { return passer{} }, dataflow.AnyOrder())
					}
					dataflow.Write(dataflow.Map(keys, "latency", func(i int64) time.Duration {
						at, _ := read.Load(i)
						return time.Since(at.(time.Time))
					}), "out", out)
				})
				r.end(false)
				waited := 0
				for _, latency := range out.all() {
					if latency > 0 {
						waited++
					}
				}
				if n := len(out.all()); n != 50 || c.waits && waited < n/2 || !c.waits && waited > 0 {
					t.Errorf("%d of %d records have waited: %v", waited, n, out.all())
				}
			})
		})
	}
}
