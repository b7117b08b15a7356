package dataflow_test

import (
	"fmt"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
)

// A stockChange adds pieces to the stock of an article, or takes them.
type stockChange struct {
	Article string
	Pieces  int
}

// A stockKeeper begins with an inventory, and reports the stock after each change.
type stockKeeper struct{ stock dataflow.Value[int] }

func newStockKeeper() *stockKeeper { return &stockKeeper{dataflow.NewValue[int]("stock")} }

func (k *stockKeeper) ProcessLeft(c *dataflow.Context[string, string], change stockChange) error {
	n, err := k.stock.Get(c)
	if err != nil {
		return err
	}
	c.Emit(fmt.Sprint(c.Key(), ": ", n+change.Pieces))
	return k.stock.Set(c, n+change.Pieces)
}

func (k *stockKeeper) ProcessRight(c *dataflow.Context[string, string], counted stockChange) error {
	return k.stock.Set(c, counted.Pieces)
}

// The inventory is the first state of the processor: no change comes before it.
func ExamplePreload() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		changes := dataflowtest.FromSlice(g, "changes", []stockChange{{"pen", -3}, {"ink", 5}})
		inventory := dataflowtest.FromSlice(g, "inventory", []stockChange{{"ink", 10}, {"pen", 40}},
			dataflow.Preload[stockChange]())

		article := func(c stockChange) string { return c.Article }
		stock := dataflow.Connect(dataflow.KeyBy(changes, "by-change", article), "stock",
			dataflow.KeyBy(inventory, "by-count", article), newStockKeeper)
		file.WriteLines(stock, "out", "-")
	})
	// Output:
	// pen: 37
	// ink: 15
}
