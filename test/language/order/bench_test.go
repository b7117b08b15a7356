//go:build system && unix

package order

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/pattern"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
)

type tick struct{ Key, Value int64 }

type (
	input = dataflow.Stream[tick]
	ticks = dataflow.Keyed[int64, tick]
)

// BenchmarkHeld measures the processor time for a record with few and with many records held for each key.
func BenchmarkHeld(b *testing.B) {
	const keys = 10
	sum := agg.Sum(func(t tick) int64 { return t.Value })
	total := func(_ tick, n int64) int64 { return n }
	for _, held := range []int{100, 10_000} {
		b.Run(fmt.Sprint("InOrder/", held), func(b *testing.B) {
			measure(b, keys, held*keys, func(_ input, k ticks) { dataflow.Sort(k, "step") })
		})
		b.Run(fmt.Sprint("LastRows/", held), func(b *testing.B) {
			measure(b, keys, 1000,
				func(_ input, k ticks) { dataflow.Over(k, "step", dataflow.LastRows(held), sum, total) })
		})
		b.Run(fmt.Sprint("LastTime/", held), func(b *testing.B) {
			frame := dataflow.LastTime(time.Duration(held * keys))
			measure(b, keys, 1000, func(_ input, k ticks) { dataflow.Over(k, "step", frame, sum, total) })
		})
	}
}

// BenchmarkVerbs measures the processor time for a record, with 10,000 keys and 10,000 records of disorder.
func BenchmarkVerbs(b *testing.B) {
	b.Run("AsOf", func(b *testing.B) { // every tenth record is also an update
		measure(b, 10_000, 10_000, func(in input, k ticks) {
			tenth := dataflow.Filter(in, "tenth", func(t tick) bool { return t.Value%10 == 0 })
			updates := dataflow.KeyBy(tenth, "u", func(t tick) int64 { return t.Key })
			rows := dataflow.Upsert(updates, "rows", func(t tick) (int64, bool) { return t.Value, true })
			dataflow.AsOf(k, "step", rows, func(t tick, row int64, found bool) (int64, bool) { return row, found })
		})
	})
	b.Run("Find", func(b *testing.B) {
		is := func(n int64) func(tick) bool { return func(t tick) bool { return t.Value%4 == n } }
		p := pattern.Begin("a", is(0)).Then("b", is(1)).Then("c", is(2))
		measure(b, 10_000, 10_000, func(_ input, k ticks) { pattern.Find(k, "step", p, 200_000) })
	})
}

// measure passes b.N records through the steps of a stage, on one goroutine and without checkpoints. The records are a
// nanosecond apart, and come up to disorder nanoseconds out of order.
func measure(b *testing.B, keys, disorder int, stage func(input, ticks)) {
	g, err := build(func(g *dataflow.Graph) {
		in := dataflowtest.FromSlice(g, "in", []tick{},
			dataflow.EventTime(func(tick) time.Time { return time.Time{} }, 0))
		stage(in, dataflow.KeyBy(in, "key", func(t tick) int64 { return t.Key }))
	})
	if err != nil {
		b.Fatal(err)
	}
	nodes := connect(b, g)
	now, random := 0, uint64(1)
	feed := func(n int) {
		for end := now + n; now < end; {
			batch := g.Steps[0].Outputs[0].New().(*operator.Records[tick])
			for range operator.BatchSize {
				random = random*6364136223846793005 + 1442695040888963407
				now++
				at := now - int(random>>44)%disorder/2
				batch.Append(tick{int64(random>>20) % int64(keys), int64(random >> 48)}, operator.Timestamp(at))
			}
			err = nodes[0].Emit(0, batch)
			for _, n := range nodes {
				if w, ok := n.op.(operator.Watermarker); ok && err == nil {
					err = w.Watermark(operator.Timestamp(now-disorder), n)
				}
			}
			if err != nil {
				b.Fatal(err)
			}
		}
	}

	feed(300_000)
	b.ReportAllocs()
	b.ResetTimer()
	start := cpuTime(b)
	feed(b.N)
	b.ReportMetric(float64(cpuTime(b)-start)/float64(b.N), "cpu-ns/record")
}

// A node is an operator with the consumers of its first output.
type node struct {
	op   operator.Operator
	next []func(operator.Batch) error
}

func connect(b *testing.B, g *plan.Graph) (nodes []*node) {
	for _, s := range g.Steps {
		n := &node{}
		nodes = append(nodes, n)
		if s.New == nil {
			continue
		}
		n.op = s.New()
		for port, in := range s.Inputs {
			from := nodes[in.From]
			from.next = append(from.next, func(batch operator.Batch) error { return n.op.Process(port, batch, n) })
		}
		if o, ok := n.op.(operator.Opener); ok {
			if err := o.Open(&operator.Runtime{
				State: state.NewBackend(state.Config{Step: s.Name}), Watermark: operator.MinTimestamp,
				Count: func(name string, _ int) { b.Fatal("counted as ", name) },
			}); err != nil {
				b.Fatal(err)
			}
		}
	}
	return nodes
}

func (n *node) Emit(port int, b operator.Batch) error {
	if port > 0 || len(n.next) == 0 {
		b.Release()
		return nil
	}
	for _, f := range n.next[1:] {
		if err := f(b.Clone()); err != nil {
			return err
		}
	}
	return n.next[0](b)
}

func cpuTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
