package task_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// An item opens a sale, or is a bid for one that an earlier item has opened.
type item struct {
	N, Sale int
	Opens   bool
}

// newItem makes every 16th item open a sale. All others are bids for one of the latest 8 sales.
func newItem(n int) item {
	if n%16 == 0 {
		return item{n, n / 16, true}
	}
	return item{N: n, Sale: max(0, n/16-n%8)}
}

// sales is a source of n items. Its splits are independent of each other, with sales of their own.
type sales struct{ n, splits int }

func (s sales) Splits(context.Context) (all []operator.Split, err error) {
	for i := range s.splits {
		all = append(all, operator.Split{ID: fmt.Sprint(i)})
	}
	return all, nil
}

func (sales) Grows() bool      { return false }
func (sales) Replayable() bool { return true }

func (s sales) Open(_ context.Context, split operator.Split, offset []byte) (dataflow.Reader[item], error) {
	r := &saleReader{end: s.n}
	if _, err := fmt.Sscan(split.ID, &r.split); err != nil {
		return nil, err
	}
	if offset != nil {
		r.next = int(binary.BigEndian.Uint64(offset))
	}
	return r, nil
}

type saleReader struct{ split, next, end int }

func (r *saleReader) Read(_ context.Context, in *operator.Intake[item]) error {
	for ; !in.Full() && r.next < r.end; r.next++ {
		i := newItem(r.next)
		i.N, i.Sale = i.N+r.split*r.end, i.Sale+r.split*r.end
		in.Append(i, operator.MinTimestamp)
	}
	if r.next == r.end {
		return io.EOF
	}
	return nil
}

func (r *saleReader) Offset() []byte { return binary.BigEndian.AppendUint64(nil, uint64(r.next)) }
func (r *saleReader) Close() error   { return nil }

// A pairing emits each bid when its sale is open, and counts the bids that come before their sale.
type pairing struct {
	open    dataflow.Value[bool]
	waiting dataflow.List[int]
	waited  *atomic.Int64
	pause   time.Duration // of every 100th bid
}

func (p *pairing) ProcessLeft(c *dataflow.Context[int, int], _ item) error {
	for _, n := range p.waiting.All(c) {
		c.Emit(n)
	}
	if err := p.waiting.Clear(c); err != nil {
		return err
	}
	return p.open.Set(c, true)
}

func (p *pairing) ProcessRight(c *dataflow.Context[int, int], i item) error {
	if i.N%100 == 1 {
		env.Wait(context.Background(), p.pause)
	}
	isOpen, err := p.open.Get(c)
	if err != nil {
		return err
	}
	if isOpen {
		c.Emit(i.N)
		return nil
	}
	p.waited.Add(1)
	return p.waiting.Append(c, i.N)
}

// A saleFlow joins bids with their sales.
type saleFlow struct {
	source    sales
	bidsFirst bool          // bids are the first consumer of the source
	pause     time.Duration // of the join
	lag       time.Duration // for every 100th item of the first split, so that its barriers come late
	waited    atomic.Int64
}

func (f *saleFlow) build(g *dataflow.Graph) *dataflowtest.Collected[int] {
	items := dataflow.Map(dataflow.Read(g, "items", f.source), "delay", func(i item) item {
		if i.N < f.source.n && i.N%100 == 0 {
			env.Wait(context.Background(), f.lag)
		}
		return i
	})
	sale := func(i item) int { return i.Sale }
	keyed := func(name string, opens bool) dataflow.Keyed[int, item] {
		some := dataflow.Filter(items, name, func(i item) bool { return i.Opens == opens })
		return dataflow.KeyBy(some, name+"-by-sale", sale)
	}

	var opened, bids dataflow.Keyed[int, item]
	if f.bidsFirst {
		bids = keyed("bids", false)
	}
	opened = keyed("opened", true)
	if !f.bidsFirst {
		bids = keyed("bids", false)
	}
	pairs := dataflow.Connect(opened, "pair", bids, func() *pairing {
		return &pairing{dataflow.NewValue[bool]("open"), dataflow.NewList[int]("waiting"), &f.waited, f.pause}
	})
	return dataflowtest.Collect(pairs, "out")
}

// run runs the flow with checkpoints at short intervals, and checks that each bid finds its sale once.
func (f *saleFlow) run(t *testing.T, parallelism, hosts int) {
	t.Helper()
	var got *dataflowtest.Collected[int]
	dataflowtest.Run(t, func(g *dataflow.Graph) { got = f.build(g) }, func(c *actors.Config) {
		c.Parallelism, c.Hosts, c.Fabric = parallelism, hosts, fabric.Connect
		c.CheckpointInterval = 3 * time.Millisecond
	})

	times := map[int]int{}
	for _, n := range got.Values() {
		times[n]++
	}
	want := 0
	for n := range f.source.n * f.source.splits {
		if newItem(n % f.source.n).Opens {
			continue
		}
		want++
		if times[n] != 1 {
			t.Fatalf("bid %d found its sale %d times", n, times[n])
		}
	}
	if len(times) != want {
		t.Errorf("%d bids found a sale, want %d", len(times), want)
	}
}

// TestJoinGetsRecordsInOrder joins bids with sales that were read earlier but travel on another edge. No bid arrives
// before its sale.
func TestJoinGetsRecordsInOrder(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	for _, bidsFirst := range []bool{false, true} {
		for parallelism := 1; parallelism <= 5; parallelism++ {
			virtual.Test(t, func(t *testing.T) {
				f := saleFlow{source: sales{20_000, 1}, bidsFirst: bidsFirst}
				f.run(t, parallelism, 1)
				if n := f.waited.Load(); n > 0 {
					t.Errorf("bids first %v, parallelism %d: %d bids waited for their sale, want none",
						bidsFirst, parallelism, n)
				}
			})
		}
	}
}

// TestJoinWithSlowReceivers lets the join process its records slowly while barriers come late from one of its inputs.
// The senders run out of credit on both edges to the join, and the flow ends nevertheless.
func TestJoinWithSlowReceivers(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	step := long.Cases(4, 2, 1)
	for _, bidsFirst := range []bool{false, true} {
		for parallelism := 1; parallelism <= 5; parallelism += step {
			for _, hosts := range []int{1, 3} {
				virtual.Test(t, func(t *testing.T) {
					f := saleFlow{source: sales{2000, parallelism}, bidsFirst: bidsFirst,
						pause: time.Millisecond, lag: 10 * time.Millisecond}
					f.run(t, parallelism, hosts)
				})
			}
		}
	}
}
