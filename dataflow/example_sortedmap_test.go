package dataflow_test

import (
	"fmt"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
)

// A bookOrder offers a share at a price, or buys the offers below that price.
type bookOrder struct {
	Share, Seller string
	Price         int
}

// orderBook keeps the offers of each share by their price.
type orderBook struct {
	offers dataflow.SortedMap[int, string]
}

func newOrderBook() *orderBook { return &orderBook{dataflow.NewSortedMap[int, string]("offers")} }

func (b *orderBook) Process(c *dataflow.Context[string, string], o bookOrder) error {
	if o.Seller != "" {
		return b.offers.Put(c, o.Price, o.Seller)
	}
	for price, seller := range b.offers.Before(c, o.Price) {
		c.Emit(fmt.Sprint(seller, " sells at ", price))
	}
	return b.offers.DeleteBefore(c, o.Price)
}

func ExampleSortedMap() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		orders := dataflowtest.FromSlice(g, "orders", []bookOrder{
			{"ACME", "ann", 12}, {"ACME", "bob", 9}, {"ACME", "cy", 10}, {"ACME", "", 11}, {"ACME", "", 20},
		})
		byShare := dataflow.KeyBy(orders, "by-share", func(o bookOrder) string { return o.Share })
		file.WriteLines(dataflow.Process(byShare, "book", newOrderBook), "out", "-")
	})
	// Output:
	// cy sells at 10
	// bob sells at 9
	// ann sells at 12
}
