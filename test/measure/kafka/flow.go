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

// flow is Flyball's side. Main.java is Flink's.
var flow = dataflow.Define("sales", dataflow.ExactlyOnce, func(g *dataflow.Graph, p params) {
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
