package dataflow_test

import (
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
)

// A quote is an amount of a currency at some minute.
type quote struct {
	Currency       string
	Minute, Amount int
}

// readQuotes reads quotes that may be ten minutes out of order, and keys them by currency.
func readQuotes(g *dataflow.Graph, name string, quotes ...quote) dataflow.Keyed[string, quote] {
	at := dataflow.EventTime(func(q quote) time.Time { return time.Unix(60*int64(q.Minute), 0) }, 10*time.Minute)
	return dataflow.KeyBy(dataflowtest.FromSlice(g, name, quotes, at), name+"-by-currency",
		func(q quote) string { return q.Currency })
}

// The record highs of a rate, although the quotes come out of order.
func ExampleInOrder() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		rates := readQuotes(g, "rates", quote{"EUR", 3, 120}, quote{"EUR", 1, 110}, quote{"EUR", 2, 105})
		highs := dataflow.Improving(rates, "highs", func(q quote) int { return q.Amount },
			func(a, b int) int { return a - b }, dataflow.InOrder())
		file.WriteJSON(highs, "out", "-")
	})
	// Output:
	// {"Currency":"EUR","Minute":1,"Amount":110}
	// {"Currency":"EUR","Minute":3,"Amount":120}
}

func ExampleSort() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		rates := readQuotes(g, "rates", quote{"EUR", 3, 120}, quote{"EUR", 1, 110})
		file.WriteJSON(dataflow.Sort(rates, "sort"), "out", "-")
	})
	// Output:
	// {"Currency":"EUR","Minute":1,"Amount":110}
	// {"Currency":"EUR","Minute":3,"Amount":120}
}

// Each order gets the exchange rate of its time.
func ExampleAsOf() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		quotes := readQuotes(g, "quotes", quote{"EUR", 5, 120}, quote{"EUR", 1, 110})
		rates := dataflow.Upsert(quotes, "rates",
			func(q quote) (int, bool) { return q.Amount, true }, dataflow.InOrder())

		orders := readQuotes(g, "orders", quote{"EUR", 2, 10}, quote{"EUR", 5, 10}, quote{"YEN", 6, 900})
		cents := dataflow.AsOf(orders, "convert", rates, func(o quote, rate int, found bool) (int, bool) {
			return o.Amount * rate, found
		})
		file.WriteJSON(cents, "out", "-")
	})
	// Output:
	// 1100
	// 1200
}

// At most one quote for each currency in five minutes.
func ExampleDedupe() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		rates := readQuotes(g, "rates", quote{"EUR", 1, 110}, quote{"EUR", 5, 111}, quote{"EUR", 6, 112})
		file.WriteJSON(dataflow.Dedupe(rates, "thin", 5*time.Minute), "out", "-")
	})
	// Output:
	// {"Currency":"EUR","Minute":1,"Amount":110}
	// {"Currency":"EUR","Minute":6,"Amount":112}
}

// The mean of the last five minutes, for each quote.
func ExampleOver() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		rates := readQuotes(g, "rates", quote{"EUR", 4, 120}, quote{"EUR", 1, 110}, quote{"EUR", 8, 100})
		means := dataflow.Over(rates, "mean", dataflow.LastTime(5*time.Minute),
			agg.Mean(func(q quote) int { return q.Amount }),
			func(q quote, mean float64) string { return fmt.Sprintf("minute %d: %v", q.Minute, mean) })
		file.WriteJSON(means, "out", "-")
	})
	// Output:
	// "minute 1: 110"
	// "minute 4: 115"
	// "minute 8: 110"
}

// The change since the previous quote, as with SQL's LAG.
func ExampleLastRows() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		rates := readQuotes(g, "rates", quote{"EUR", 4, 120}, quote{"EUR", 1, 110}, quote{"EUR", 8, 100})
		changes := dataflow.Over(rates, "change", dataflow.LastRows(2), agg.First[quote](),
			func(q, previous quote) int { return q.Amount - previous.Amount })
		file.WriteJSON(changes, "out", "-")
	})
	// Output:
	// 0
	// 10
	// -20
}

var complaints = dataflow.NewOutput[string]("complaints")

// A quoteChecker passes positive amounts, and complains about the others.
type quoteChecker struct{}

func (quoteChecker) Process(c *dataflow.Context[string, int], q quote) error {
	if q.Amount <= 0 {
		complaints.Emit(c, fmt.Sprintf("%s is %d in minute %d", c.Key(), q.Amount, q.Minute))
		return nil
	}
	c.Emit(q.Amount)
	return nil
}

func ExampleOutputOf() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		rates := readQuotes(g, "rates", quote{"EUR", 1, 110}, quote{"EUR", 2, -1})
		amounts := dataflow.Process(rates, "check", func() quoteChecker { return quoteChecker{} })
		lines := dataflow.Map(amounts, "text", func(n int) string { return fmt.Sprint("rate ", n) })
		file.WriteJSON(dataflow.Union(lines, "both", dataflow.OutputOf(amounts, complaints)), "out", "-")
	})
	// Unordered output:
	// "rate 110"
	// "EUR is -1 in minute 2"
}
