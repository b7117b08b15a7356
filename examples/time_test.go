//go:build system

package examples_test

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/examples/results"
)

// The second order is two minutes behind the first.
const twoOrders = `{"ID":"a","At":"2008-01-02T12:02:00Z"}
{"ID":"b","At":"2008-01-02T12:00:00Z"}
`

func writeInput(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "in.jsonl")
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestMaxBehind(t *testing.T) {
	p := struct{ Orders, Late string }{writeInput(t, twoOrders), filepath.Join(t.TempDir(), "late")}
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		var late dataflow.Stream[Order]
		orders := file.ReadJSON(g, "orders", p.Orders,
			dataflow.EventTime(orderedAt, time.Minute), dataflow.MaxBehind(time.Minute, &late))
		file.WriteJSON(late, "late-orders", p.Late)
		dataflowtest.Collect(orders, "punctual")
	})
	if got, err := results.Read[Order](p.Late); err != nil || len(got) != 1 || got[0].ID != "b" {
		t.Errorf("got the late orders %v, %v; want b", got, err)
	}
}

func parseOrder(line string) (o Order, err error) {
	err = json.Unmarshal([]byte(line), &o)
	return o, err
}

func TestRetime(t *testing.T) {
	path := writeInput(t, twoOrders+"no order\n")
	var good *dataflowtest.Collected[Order]
	var failed *dataflowtest.Collected[dataflow.Failure[string]]
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		lines := file.ReadLines(g, "lines", path)
		parsed, bad := dataflow.TryMap(lines, "parse", parseOrder)
		orders := dataflow.Retime(parsed, "time", orderedAt, time.Minute)
		good, failed = dataflowtest.Collect(orders, "good"), dataflowtest.Collect(bad, "bad")
	})
	if len(good.Values()) != 2 || len(failed.Values()) != 1 {
		t.Errorf("got %v and the failures %v, want two orders and one failure", good.Values(), failed.Values())
	}
}

type Customer struct{ Name string }

func TestPreload(t *testing.T) {
	path := writeInput(t, `{"Name":"ann"}`+"\n")
	var names *dataflowtest.Collected[string]
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		customers := file.ReadJSON(g, "customers", path, dataflow.Preload[Customer]())
		known := dataflow.Map(customers, "name", func(c Customer) string { return c.Name })
		all := dataflow.Union(known, "all", dataflowtest.FromSlice(g, "others", []string{"bob"}))
		names = dataflowtest.Collect(all, "names", dataflow.Parallelism(1))
	})
	if got, want := names.Values(), []string{"ann", "bob"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestWindowTable(t *testing.T) {
	type Visit struct{ Page string }
	script := dataflowtest.NewScript[Visit]().At(0, Visit{"/"}, Visit{"/"}).Barrier()
	dataflowtest.Operator(t, script, func(visits dataflow.Stream[Visit]) {
		byPage := dataflow.KeyBy(visits, "by-page", func(v Visit) string { return v.Page })
		perHour := dataflow.Window(byPage, window.Tumbling(time.Hour))
		counts := dataflow.AggregateEarly(perHour, "counts", agg.Count[Visit](), dataflow.AtBarrier())
		hours := dataflow.WindowTable(counts, "hours", 24*time.Hour)
		best := dataflow.Rank(hours, "best", func(id window.ID[string], _ int64) int64 { return id.Start }, 10,
			func(a, b int64) int { return cmp.Compare(b, a) })
		dataflow.Serve(best, "best-pages")

		type update = dataflow.Update[dataflow.Place[int64], dataflow.Entry[window.ID[string], int64]]
		shown := dataflow.Map(best.Updates(), "shown", func(u update) int64 { return u.After.Value })
		dataflowtest.Expect(shown, "out", 2, 0)
	})
}

func TestOfLatest(t *testing.T) {
	value := func(r dataflow.Revision[string, int64]) int64 { return r.Value }
	total := agg.OfLatest(dataflow.Revision[string, int64].ID, agg.Sum(value))
	sum := total.Zero()
	revisions := []dataflow.Revision[string, int64]{{Key: "a", Value: 5}, {Key: "b", Value: 1}, {Key: "a", Value: 6}}
	for _, r := range revisions {
		sum = total.Add(sum, r)
	}
	if got := total.Result(sum); got != 7 {
		t.Errorf("got the total %d, want 7", got)
	}
}
