package main

import (
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/kafka"
	"github.com/flyball-stream/flyball/dataflow/window"
)

type params struct {
	Kafka   kafka.Cluster
	In, Out string
}

// flows are Flyball's sides. With a name as its first argument, the command is that flow's process.
var flows = map[string]*dataflow.Flow{"sales": salesFlow, "running": runningFlow}

// runningFlow is the job of both files Running.java.
var runningFlow = dataflow.Define("running", dataflow.ExactlyOnce, func(g *dataflow.Graph, p params) {
	sales := kafka.ReadJSON[sale](g, "sales", p.Kafka.Topic(p.In))
	byUser := dataflow.KeyBy(sales, "by-user", func(s sale) string { return s.User })
	balances := dataflow.Process(byUser, "add", func() *adder { return &adder{dataflow.NewValue[sums]("sums")} })
	kafka.WriteJSON(balances, "balances", p.Kafka.Topic(p.Out), func(b balance) string { return b.User })
})

type adder struct{ sums dataflow.Value[sums] }

// Process emits the balance of a user after a sale.
func (a *adder) Process(c *dataflow.Context[string, balance], s sale) error {
	sum, _, err := a.sums.Lookup(c)
	if err != nil {
		return err
	}
	sum = sums{sum.Sales + 1, sum.Cents + s.Cents}
	c.Emit(balance{s.ID, s.User, sum.Sales, sum.Cents})
	return a.sums.Set(c, sum)
}

// salesFlow is the job of Main.java.
var salesFlow = dataflow.Define("sales", dataflow.ExactlyOnce, func(g *dataflow.Graph, p params) {
	at := dataflow.EventTime(func(s sale) time.Time { return time.UnixMilli(s.At) }, 0)
	sales := kafka.ReadJSON(g, "sales", p.Kafka.Topic(p.In), at)
	byUser := dataflow.KeyBy(sales, "by-user", func(s sale) string { return s.User })
	add := agg.Of2(agg.Count[sale](), agg.Sum(func(s sale) int64 { return s.Cents }),
		func(n, cents int64) sums { return sums{n, cents} })
	panes := dataflow.Aggregate(dataflow.Window(byUser, window.Tumbling(time.Second)), "add", add)
	totals := dataflow.Map(panes, "total", func(p dataflow.Pane[string, sums]) total {
		return total{p.Key, p.Start.UnixMilli(), p.Value.Sales, p.Value.Cents}
	})
	kafka.WriteJSON(totals, "totals", p.Kafka.Topic(p.Out), func(t total) string { return t.User })
})
