package rabbitmq_test

import (
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/brokers/rabbitmq"
	"github.com/flyball-stream/flyball/dataflow/queue"
)

type Order struct {
	Customer string
	Cents    int64
}

type Params struct{ Rabbit rabbitmq.Server }

// A flow that passes on large orders, and drops those that the broker repeats. Its main function is
// cluster.Main(Large).
func Example() {
	var Large = dataflow.Define("large", dataflow.AtLeastOnce, func(g *dataflow.Graph, p Params) {
		orders := queue.ReadJSON(g, "orders", p.Rabbit.Queue("orders"), queue.Deduplicate[Order](time.Hour))
		large := dataflow.FilterMap(orders, "large", func(m queue.Message[Order]) (Order, bool) {
			return m.Body, m.Body.Cents >= 100_000
		})
		queue.WriteJSON(large, "out", p.Rabbit.Exchange("events", "order.large"))
	})
	_ = Large
}
