// Command sixth has the flows that were written for the sixth release.
package main

import (
	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/brokers/mqtt"
	"github.com/flyball-stream/flyball/dataflow/brokers/rabbitmq"
	"github.com/flyball-stream/flyball/dataflow/brokers/redis"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/nats"
	"github.com/flyball-stream/flyball/dataflow/sqldb"

	"released/held"
	"released/queued"
)

// Servers has the parameters of the connectors that this release has added.
type Servers struct {
	NATS   nats.Server
	Rabbit rabbitmq.Server
	MQTT   mqtt.Server
	Redis  redis.Server
	DB     sqldb.Database
}

// Connectors has their flags. It connects to no server.
var Connectors = dataflow.Define("connectors", dataflow.AtLeastOnce, func(g *dataflow.Graph, _ Servers) {
	file.WriteJSON(gen.Sequence(g, "one", 1), "out", "-")
})

func main() { cluster.Main(held.Held, queued.Queued, Connectors) }
