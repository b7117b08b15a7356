package dataflow_test

import (
	"cmp"
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
)

// The table has the last price of each article. A price of 0 deletes the row.
func ExampleUpsert() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		prices := dataflowtest.FromSlice(g, "prices", []price{{"pen", 120}, {"pen", 120}, {"pen", 150}, {"pen", 0}})
		byArticle := dataflow.KeyBy(prices, "by-article", func(p price) string { return p.Article })
		cents := dataflow.Upsert(byArticle, "cents", func(p price) (int, bool) { return p.Cents, p.Cents > 0 })
		file.WriteJSON(cents.Updates(), "out", "-")
	})
	// Output:
	// {"Key":"pen","Kind":"insert","After":120}
	// {"Key":"pen","Kind":"change","Before":120,"After":150}
	// {"Key":"pen","Kind":"delete","Before":150}
}

// centsOf returns a table with the last price of each article.
func centsOf(g *dataflow.Graph, prices ...price) dataflow.Table[string, int] {
	byArticle := dataflow.KeyBy(dataflowtest.FromSlice(g, "prices", prices), "by-article",
		func(p price) string { return p.Article })
	return dataflow.Upsert(byArticle, "cents", func(p price) (int, bool) { return p.Cents, p.Cents > 0 })
}

// An article is a bargain while it costs less than a dollar.
func ExampleMapRows() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		cents := centsOf(g, price{"pen", 120}, price{"pen", 90}, price{"pen", 150})
		bargains := dataflow.MapRows(cents, "bargains", func(_ string, cents int) (string, bool) {
			return fmt.Sprint("only ", cents), cents < 100
		})
		file.WriteJSON(bargains.Updates(), "out", "-")
	})
	// Output:
	// {"Key":"pen","Kind":"insert","After":"only 90"}
	// {"Key":"pen","Kind":"delete","Before":"only 90"}
}

// When the cheapest article is no longer sold, the next one moves up.
func ExampleRank() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		cents := centsOf(g, price{"pen", 120}, price{"ink", 300}, price{"pen", 0})
		cheapest := dataflow.Rank(cents, "cheapest", func(string, int) int { return 0 }, 1, cmp.Compare[int])
		file.WriteJSON(cheapest.Updates(), "out", "-")
	})
	// Output:
	// {"Key":{"Group":0,"Rank":1},"Kind":"insert","After":{"Key":"pen","Value":120}}
	// {"Key":{"Group":0,"Rank":1},"Kind":"change","Before":{"Key":"pen","Value":120},"After":{"Key":"ink","Value":300}}
}

// Each basket refers to an article, and costs what that costs now. Latest shows only the
// final rows, which do not depend on which input is read first.
func ExampleJoinBy() {
	type basket struct {
		Customer, Article string
		Pieces            int
	}
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		cents := centsOf(g, price{"pen", 120}, price{"ink", 300}, price{"ink", 250})
		changes := dataflowtest.FromSlice(g, "changes",
			[]basket{{"ann", "pen", 1}, {"ann", "ink", 2}, {"bob", "pad", 1}})
		byCustomer := dataflow.KeyBy(changes, "by-customer", func(b basket) string { return b.Customer })
		baskets := dataflow.Upsert(byCustomer, "baskets", func(b basket) (basket, bool) { return b, true })

		costs := dataflow.JoinBy(baskets, "costs", cents, func(b basket) string { return b.Article },
			func(_ string, b basket, cents *int) (int, bool) {
				if cents == nil {
					return 0, false // an inner join
				}
				return b.Pieces * *cents, true
			})
		key := func(u dataflow.Update[string, int]) string { return u.Key }
		file.WriteJSON(dataflow.Latest(costs.Updates(), "final", key, dataflow.AtEnd()), "out", "-")
	})
	// Output:
	// {"Key":"ann","Kind":"insert","After":500}
}

// The rows of the left table are only counts. The article is in their key.
func ExampleJoinOn() {
	type sale struct{ Customer, Article string }
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		cents := centsOf(g, price{"pen", 120}, price{"ink", 300})
		sales := dataflowtest.FromSlice(g, "sales", []sale{{"ann", "ink"}, {"ann", "ink"}})
		bySale := dataflow.KeyBy(sales, "by-sale", func(s sale) sale { return s })
		pieces := dataflow.Fold(bySale, "pieces", agg.Count[sale]())

		costs := dataflow.JoinOn(pieces, "costs", cents, func(s sale, _ int64) string { return s.Article },
			func(_ sale, pieces int64, cents *int) (int, bool) {
				if cents == nil {
					return 0, false
				}
				return int(pieces) * *cents, true
			})
		key := func(u dataflow.Update[sale, int]) sale { return u.Key }
		file.WriteJSON(dataflow.Latest(costs.Updates(), "final", key, dataflow.AtEnd()), "out", "-")
	})
	// Output:
	// {"Key":{"Customer":"ann","Article":"ink"},"Kind":"insert","After":600}
}

// The count of failed logins starts anew after ten minutes without one.
func ExampleExpire() {
	type failure struct {
		User   string
		Minute int64
	}
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		failures := dataflowtest.FromSlice(g, "failures", []failure{{"ann", 0}, {"ann", 9}, {"ann", 30}},
			dataflow.EventTime(func(f failure) time.Time { return time.Unix(60*f.Minute, 0) }, 0))
		byUser := dataflow.KeyBy(failures, "by-user", func(f failure) string { return f.User })
		counts := dataflow.Fold(byUser, "counts", agg.Count[failure](), dataflow.Expire(10*time.Minute))
		file.WriteJSON(counts.Updates(), "out", "-")
	})
	// Output:
	// {"Key":"ann","Kind":"insert","After":1}
	// {"Key":"ann","Kind":"change","Before":1,"After":2}
	// {"Key":"ann","Kind":"delete","Before":2}
	// {"Key":"ann","Kind":"insert","After":1}
	// {"Key":"ann","Kind":"delete","Before":1}
}

// While a program runs this flow with -http localhost:8080, a GET of
// http://localhost:8080/tables/price/pen returns 150.
func ExampleServe() {
	f := dataflow.Define("prices", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		dataflow.Serve(centsOf(g, price{"pen", 120}, price{"pen", 150}), "price")
	})
	g, err := f.Build(f.Params())
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(g.ServedTables())
	// Output:
	// [price]
}

// Clients may list and watch all prices at /watch/price.
func ExampleListable() {
	f := dataflow.Define("prices", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		dataflow.Serve(centsOf(g, price{"pen", 120}), "price", dataflow.Listable())
	})
	g, err := f.Build(f.Params())
	fmt.Println(g.ServedTables(), err)
	// Output:
	// [price] <nil>
}

// The sink "out" keeps a copy of the table, so it must not get the rows of a load one by one.
func ExamplePublish() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		cents := centsOf(g, price{"pen", 120})
		file.WriteJSON(dataflow.Publish(cents, "out"), "out", "-", dataflow.Fill())
	})
	// Output:
	// {"Key":"pen","Kind":"insert","After":120}
}

// A plain copy may fill while its source loads.
func ExampleEarlyResults() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		cents := centsOf(g, price{"pen", 120})
		file.WriteJSON(dataflow.Publish(cents, "out"), "out", "-", dataflow.Fill(), dataflow.EarlyResults())
	})
	// Output:
	// {"Key":"pen","Kind":"insert","After":120}
}
