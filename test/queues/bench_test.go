//go:build linux

package queues

import (
	"flag"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/test/kit/broker"
)

var benchMessages = flag.Int64("messages", 200_000, "the backlog of each turn of BenchmarkRead")

// leastRatio is the rate that a flow should reach, as a part of that of a bare consumer.
const leastRatio = 0.7

// BenchmarkRead reads equal backlogs with a flow and with a bare consumer, in turns. Both decode each body in the same
// way, and the flow has its default settings and a state directory. It reports the median ratio of their rates, with
// the lowest and the highest. test/measure/results reads its log.
func BenchmarkRead(b *testing.B) {
	for _, c := range slices.Concat(connectors, natsClusters) {
		b.Run(c.name, func(b *testing.B) {
			var address string
			if c.startNodes != nil {
				address = c.startNodes(b).address()
			} else {
				address = broker.Shared(b, c.kind)
			}
			var ratios, ours, bare []float64
			for b.Loop() {
				o := newOracle(b, c, address)
				turns := []func(){
					func() { ours = append(ours, o.flowRate(*benchMessages)) },
					func() { bare = append(bare, o.bareRate(*benchMessages)) },
				}
				i := len(ratios)
				turns[i%2]()
				turns[1-i%2]()
				ratios = append(ratios, ours[i]/bare[i])
				b.Logf("%s: flow %.0f/s, bare %.0f/s", c.name, ours[i], bare[i])
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(median(ours), "flow-msgs/s")
			b.ReportMetric(median(bare), "bare-msgs/s")
			b.ReportMetric(median(ratios), "ratio")
			b.ReportMetric(slices.Min(ratios), "ratio-min")
			b.ReportMetric(slices.Max(ratios), "ratio-max")
			b.ReportMetric(leastRatio, "ratio-wanted")
		})
	}
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// A stopwatch takes the time from the first of n messages to the last.
type stopwatch struct {
	n, seen     int64
	first, last time.Time
	done        chan struct{}
}

func (s *stopwatch) tick() (more bool) {
	if s.seen++; s.seen == 1 {
		s.first = time.Now()
	}
	if s.seen == s.n {
		s.last = time.Now()
		close(s.done)
	}
	return s.seen < s.n
}

func (s *stopwatch) rate() float64 { return float64(s.n-1) / s.last.Sub(s.first).Seconds() }

const benchPadding = 100

func (o *oracle) flowRate(n int64) float64 {
	state := o.prime()
	o.fill(o.In, 1, n+1, benchPadding)
	watch := &stopwatch{n: n, done: make(chan struct{})}
	j := startJob(o.t, cluster.Config{State: state}, func(g *dataflow.Graph) {
		dataflow.Filter(o.read(g, reading{}), "see", func(received) bool {
			watch.tick()
			return false
		})
	})
	select {
	case <-watch.done:
	case <-j.ended:
	}
	j.stop()
	return watch.rate()
}

func (o *oracle) bareRate(n int64) float64 {
	o.fill(o.Out, 1, n+1, benchPadding)
	watch, json := &stopwatch{n: n, done: make(chan struct{})}, format.JSON[event]()
	o.must(o.client.consume(o.t.Context(), o.Out, func(m message) bool {
		var e event
		if err := json.Decode(m.Body, &e); err != nil {
			o.t.Error(err)
		}
		return watch.tick()
	}))
	return watch.rate()
}
