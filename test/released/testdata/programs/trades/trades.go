// Package trades uses the verbs of the third release on trades and quotes that come out of order. No two records have
// the same time, so the results depend neither on speed nor on parallelism.
package trades

import (
	"context"
	"fmt"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/pattern"
	"github.com/flyball-stream/flyball/dataflow/spatial"
	"github.com/flyball-stream/flyball/dataflow/window"

	"released/again"
)

type Params struct {
	N    int64   `default:"1000" help:"number of trades; there is a quote for five"`
	Rate float64 `help:"trades a second; 0 is as fast as they go"`
	Out  string  `default:"out/trades"`
}

// A Trade is also the form of a quote.
type Trade struct {
	ID, Share, Price int64
	At               time.Time
}

const shares = 7

// start is shortly before a midnight in Berlin.
var start = time.Date(2026, 1, 1, 22, 50, 0, 0, time.UTC)

func trade(i int64) Trade {
	at := start.Add(time.Duration(i^7) * time.Second)
	if i%97 == 96 {
		at = at.Add(-time.Minute - time.Millisecond) // late
	}
	return Trade{i, i * i / 3 % shares, i*37%101 + 1, at}
}

func quote(i int64) Trade {
	return Trade{i, i % shares, i*53%89 + 1, start.Add(time.Duration(i^1)*5*time.Second + time.Second/2)}
}

func id(t Trade) int64          { return t.ID }
func share(t Trade) int64       { return t.Share }
func price(t Trade) int64       { return t.Price }
func at(t Trade) time.Time      { return t.At }
func isHigh(t Trade) bool       { return t.Price > 60 }
func isLow(t Trade) bool        { return t.Price < 30 }
func self(i int64) int64        { return i }
func row(t Trade) (int64, bool) { return t.Price, t.Price%11 != 0 }

// A market has the inputs, and collects the results as lines.
type market struct {
	all            dataflow.Stream[Trade]
	trades, quotes dataflow.Keyed[int64, Trade]
	prices         dataflow.Table[int64, int64]
	lines          []dataflow.Stream[string]
}

// show writes each record behind a name.
func show[T any](m *market, name string, s dataflow.Stream[T]) {
	m.lines = append(m.lines, dataflow.Map(s, name+"-text", func(v T) string { return fmt.Sprint(name, " ", v) }))
}

// showRows writes the final rows of a table.
func showRows[K comparable, V any](m *market, name string, t dataflow.Table[K, V]) {
	show(m, name, dataflow.Latest(t.Updates(), name+"-last", func(u dataflow.Update[K, V]) K { return u.Key }, dataflow.AtEnd()))
}

func read(g *dataflow.Graph, name string, n int64, rate float64, f func(int64) Trade, opts ...dataflow.ReadOption[Trade]) dataflow.Stream[Trade] {
	opts = append(opts, gen.Splits[Trade](1), dataflow.EventTime(at, 20*time.Second))
	if rate > 0 {
		opts = append(opts, gen.Rate[Trade](rate))
	}
	return gen.Records(g, name, n, again.Checked(f), opts...)
}

var Trades = dataflow.Define("trades", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
	var late dataflow.Stream[Trade]
	m := &market{all: read(g, "trades", p.N, p.Rate, trade, dataflow.MaxBehind(20*time.Second, &late))}
	m.trades = dataflow.KeyBy(m.all, "by-share", share)
	m.quotes = dataflow.KeyBy(read(g, "quotes", p.N/5, p.Rate/5, quote), "quotes-by-share", share)
	m.prices = dataflow.Upsert(m.quotes, "prices", row, dataflow.InOrder())
	show(m, "late", late)
	m.order()
	m.joins()
	m.tables()
	m.windows()
	m.references(g)
	m.outline(g)
	file.WriteLines(dataflow.Union(m.lines[0], "all", m.lines[1:]...), "out", p.Out)
})

// A book keeps the low trades of a share by their price, until a high one takes those below half of its own.
type book struct {
	offers dataflow.SortedMap[int64, int64]
}

var sizes = dataflow.NewOutput[[2]int64]("sizes")

func (b *book) Process(c *dataflow.Context[int64, [2]int64], t Trade) error {
	if !isHigh(t) {
		return b.offers.Put(c, t.Price, t.ID)
	}
	for _, offer := range b.offers.Before(c, t.Price/2) {
		c.Emit([2]int64{t.ID, offer})
	}
	n, err := b.offers.Len(c)
	if err != nil {
		return err
	}
	sizes.Emit(c, [2]int64{t.ID, int64(n)})
	return b.offers.DeleteBefore(c, t.Price/2)
}

func (m *market) order() {
	with := func(t Trade, n int64) [2]int64 { return [2]int64{t.ID, n} }
	show(m, "sort", dataflow.Sort(m.quotes, "sort"))
	show(m, "dedupe", dataflow.Dedupe(m.trades, "dedupe", time.Minute, dataflow.InOrder()))
	show(m, "rows", dataflow.Over(m.trades, "rows", dataflow.LastRows(5), agg.Sum(price), with, dataflow.Expire(time.Hour)))
	show(m, "range", dataflow.Over(m.trades, "range", dataflow.LastTime(time.Minute), agg.Sum(price), with))

	taken := dataflow.Process(m.trades, "book", func() *book {
		return &book{dataflow.NewSortedMap[int64, int64]("offers")}
	}, dataflow.InOrder())
	show(m, "book", taken)
	show(m, "sizes", dataflow.OutputOf(taken, sizes))

	dip := pattern.Begin("before", isHigh).Then("dip", isLow).Times(2, 3).Then("after", isHigh).Overlapping()
	found, timedOut := pattern.Find(m.trades, "dips", dip, time.Minute)
	ids := func(f pattern.Match[int64, Trade]) (ids []int64) {
		for _, t := range slices.Concat(f.All("before"), f.All("dip"), f.All("after")) {
			ids = append(ids, t.ID)
		}
		return ids
	}
	show(m, "found", dataflow.Map(found, "found", ids))
	show(m, "timed-out", dataflow.Map(timedOut, "timed-out", ids))
}

func (m *market) joins() {
	show(m, "asof", dataflow.AsOf(m.trades, "asof", m.prices, func(t Trade, quoted int64, found bool) ([2]int64, bool) {
		return [2]int64{t.ID, quoted}, found
	}))
	show(m, "within", dataflow.Within(m.trades, "within", m.quotes, -10*time.Second, 15*time.Second,
		func(_ int64, t, q *Trade) ([2]int64, bool) {
			pair := [2]int64{-1, -1}
			for i, side := range []*Trade{t, q} {
				if side != nil {
					pair[i] = side.ID
				}
			}
			return pair, true
		}))
	show(m, "match", dataflow.Match(m.trades, "match", m.quotes,
		func(_ int64, t, q Trade) [2]int64 { return [2]int64{t.ID, q.ID} }, dataflow.TTL(8*time.Second)))
}

func (m *market) tables() {
	dataflow.Serve(m.prices, "price")
	show(m, "expire", dataflow.Fold(m.trades, "expire", agg.Sum(price), dataflow.Expire(12*time.Second)).Updates())

	// Most rows are written once, so the results need the stored ones.
	accounts := dataflow.Upsert(dataflow.KeyBy(m.all, "by-account", func(t Trade) int64 { return t.ID % 950 }), "accounts",
		func(t Trade) ([]int64, bool) { return []int64{t.Share, t.Price}, true }, dataflow.InOrder())
	gains := dataflow.JoinBy(accounts, "gains", m.prices, func(a []int64) int64 { return a[0] },
		func(_ int64, a []int64, quoted *int64) (int64, bool) {
			if quoted == nil {
				return 0, false
			}
			return *quoted - a[1], true
		})
	paid := dataflow.MapRows(accounts, "paid", func(_ int64, a []int64) (int64, bool) { return a[1], a[0] != 3 })
	group := func(account, _ int64) int64 { return account % 20 }
	showRows(m, "gains", gains)
	showRows(m, "rank", dataflow.Rank(paid, "rank", group, 3, func(a, b int64) int { return int(b - a) }))
	showRows(m, "regroup", dataflow.Regroup(paid, "regroup", group, agg.Max(self)))
}

func (m *market) windows() {
	summary := agg.Of6(agg.ApproxDistinct(price), agg.Quantile(price, 0.9), agg.Variance(price),
		agg.Where(isHigh, agg.Count[Trade]()), agg.On(id, agg.List[int64]()), agg.OfLatest(price, agg.Sum(price)),
		func(distinct int64, p90, variance float64, high int64, ids []int64, sum int64) string {
			return fmt.Sprintf("%d %.2f %.2f %d %d %d", distinct, p90, variance, high, len(ids), sum)
		})
	show(m, "days", dataflow.Aggregate(dataflow.Window(m.trades, window.Calendar(window.Day, "Europe/Berlin")), "days", summary))
	show(m, "cumulative", dataflow.Aggregate(dataflow.Window(m.trades, window.Cumulative(10*time.Minute, time.Minute)), "cumulative", agg.Sum(price)))
	show(m, "slide", dataflow.Aggregate(dataflow.Window(m.trades, window.Sliding(100*time.Second, 70*time.Second)), "slide", agg.Sum(price)))

	settled := dataflow.Retime(m.all, "settled", func(t Trade) time.Time { return t.At.Add(time.Minute) }, time.Hour)
	early := dataflow.AggregateEarly(dataflow.WindowAll(settled, "together", window.Tumbling(5*time.Minute)), "early",
		agg.Sum(price), dataflow.Every(time.Second))
	show(m, "early", dataflow.Filter(early, "on-time", func(r dataflow.Revision[struct{}, int64]) bool { return r.Timing == window.OnTime }))
}

func (m *market) references(g *dataflow.Graph) {
	listed := gen.Records(g, "listed", shares, again.Checked(self), dataflow.Preload[int64]())
	fees := dataflow.Upsert(dataflow.KeyBy(listed, "listed-by-share", self), "fees", func(i int64) (int64, bool) { return i * i, true })
	taxes := dataflow.SideFunc[int64, int64](func() (map[int64]int64, error) { return map[int64]int64{1: 5}, nil })
	add := func(t Trade, n int64, _ bool) (Trade, bool) {
		t.Price += n
		return t, t.ID%4 == 0
	}
	s := dataflow.Lookup(m.all, "fee", dataflow.Share(fees), share, add)
	s = dataflow.Lookup(s, "tax", dataflow.Refresh(taxes, time.Hour), share, add)
	s, _ = dataflow.Call(s, "call", func(_ context.Context, t Trade) (Trade, error) { return t, nil },
		dataflow.Concurrency(4), dataflow.Timeout(time.Minute), dataflow.Attempts(2))
	s, _ = dataflow.CallBatch(s, "batch", 8, func(_ context.Context, ts []Trade) ([]Trade, error) { return slices.Clone(ts), nil })
	show(m, "consult", dataflow.Consult(s, "consult", fees, func(t Trade, v dataflow.View[int64, int64]) iter.Seq[[3]int64] {
		return slices.Values([][3]int64{{t.ID, t.Price, int64(v.Len())}})
	}))
}

// outline matches trades with a polygon that is large enough to be stored apart from its tiles.
func (m *market) outline(g *dataflow.Graph) {
	space := spatial.Plane(0, 0, 110, 110)
	areas := spatial.Cover(read(g, "outlines", 1, 0, quote), "areas", space, func(Trade) spatial.Area[int64] {
		corners := make([]spatial.Point, 2000)
		for i := range corners {
			sin, cos := math.Sincos(2 * math.Pi * float64(i) / float64(len(corners)))
			corners[i] = spatial.Point{X: 50 + 30.3*cos, Y: 50 + 30.3*sin}
		}
		return spatial.Area[int64]{Shape: spatial.Polygon(corners)}
	})
	points := spatial.Locate(m.all, "points", space, func(t Trade) spatial.Point {
		return spatial.Point{X: float64(t.Price), Y: float64(t.ID % 100)}
	})
	show(m, "inside", spatial.Within(points, "inside", areas, func(t, _ Trade) int64 { return t.ID }))
}
