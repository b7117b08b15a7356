// Command shop is a flow to look at in the console. See doc.go.
package main

import (
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// Params defines the flags.
type Params struct {
	Rate    float64 `default:"2000" want:"more than 0" help:"orders a second, on average"`
	Hot     float64 `want:"0 or more" help:"share of the orders that come from one customer"`
	Late    float64 `want:"0 or more" help:"share of the orders that arrive a minute late"`
	Trouble string  `default:"trouble" help:"file that names a part that misbehaves: sink, step, commit or error"`
}

// An Order is a sale at a till.
type Order struct {
	ID                uint64
	Customer, Product string
	Cents             int64
	At                time.Time
}

// A Delivery is an order with the points that its customer has after it.
type Delivery struct {
	Customer, Product string
	Points            int64
}

// Shop is the flow. Its goal is the default of the flag -latency.
var Shop = dataflow.Define("shop", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
	trouble := &trouble{file: p.Trouble}
	read := dataflow.Read(g, "orders", tills(p), dataflow.EventTime(orderedAt, time.Second))
	byID := dataflow.KeyBy(read, "by-id", func(o Order) uint64 { return o.ID })
	orders := dataflow.Dedupe(byID, "once", 10*time.Second)

	byCustomer := dataflow.KeyBy(orders, "by-customer", func(o Order) string { return o.Customer })
	deliveries := dataflow.Process(byCustomer, "loyalty", func() *loyalty { return newLoyalty(trouble) })
	dataflow.Write(deliveries, "warehouse", service[Delivery]{trouble})

	byProduct := dataflow.KeyBy(orders, "by-product", func(o Order) string { return o.Product })
	sales := dataflow.Aggregate(dataflow.Window(byProduct, window.Tumbling(10*time.Second)), "sales", agg.Sum(cents))
	dataflow.Write(sales, "reports", service[dataflow.Pane[string, int64]]{})
}).WithGoals(dataflow.Goals{Latency: 500 * time.Millisecond})

func orderedAt(o Order) time.Time { return o.At }
func cents(o Order) int64         { return o.Cents }

// An account has the points of a customer, which expire an hour after the first order.
type account struct{ Orders, Points int64 }

// loyalty gives a point for each full 100 cents of an order.
type loyalty struct {
	account dataflow.Value[account]
	trouble *trouble
}

func newLoyalty(t *trouble) *loyalty { return &loyalty{dataflow.NewValue[account]("account"), t} }

// Process adds the points of an order.
func (l *loyalty) Process(c *dataflow.Context[string, Delivery], o Order) error {
	l.trouble.delay("step", time.Millisecond)
	a, err := l.account.Get(c)
	if err != nil {
		return err
	}
	if a.Orders == 0 {
		c.SetTimer(c.Time().Add(time.Hour))
	}
	a.Orders, a.Points = a.Orders+1, a.Points+o.Cents/100
	c.Emit(Delivery{o.Customer, o.Product, a.Points})
	return l.account.Set(c, a)
}

// OnTimer lets the points expire.
func (l *loyalty) OnTimer(c *dataflow.Context[string, Delivery], _ time.Time) error {
	return l.account.Clear(c)
}

func main() { cluster.Main(Shop) }
