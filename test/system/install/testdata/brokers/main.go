// This program adds numbers to the Redis stream $STREAM, or copies them from there to files.
package main

import (
	"os"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/brokers/mqtt"
	"github.com/flyball-stream/flyball/dataflow/brokers/rabbitmq"
	"github.com/flyball-stream/flyball/dataflow/brokers/redis"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/queue"
)

type Params struct {
	Redis  redis.Server
	MQTT   mqtt.Server
	Rabbit rabbitmq.Server
}

var Send = dataflow.Define("send", dataflow.AtLeastOnce, func(g *dataflow.Graph, p Params) {
	queue.WriteJSON(file.ReadJSON[int](g, "numbers", "numbers.jsonl"), "out", p.Redis.Stream(os.Getenv("STREAM")))
})

var Receive = dataflow.Define("receive", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
	messages := queue.ReadJSON(g, "in", p.Redis.Stream(os.Getenv("STREAM")), queue.Deduplicate[int](time.Hour))
	bodies := dataflow.Map(messages, "bodies", func(m queue.Message[int]) int { return m.Body })
	file.WriteJSON(bodies, "out", "out/numbers")
})

func main() { cluster.Main(Send, Receive) }
