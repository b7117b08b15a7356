// This program creates the stream $STREAM at $NATS. It publishes numbers to it, or copies them from there to files.
package main

import (
	"context"
	"log"
	"os"

	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/nats"
	"github.com/flyball-stream/flyball/dataflow/queue"
)

var (
	server = nats.Server{URL: []string{os.Getenv("NATS")}}
	stream = os.Getenv("STREAM")
)

var Send = dataflow.Define("send", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
	queue.WriteJSON(file.ReadJSON[int](g, "numbers", "numbers.jsonl"), "out", server.Subject(stream))
})

var Receive = dataflow.Define("receive", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
	messages := nats.ReadJSON(g, "in", server.Stream(stream), nats.UntilEnd[nats.Message[int]]())
	bodies := dataflow.Map(messages, "bodies", func(m nats.Message[int]) int { return m.Body })
	file.WriteJSON(bodies, "out", "out/numbers")
})

func main() {
	conn, err := natsgo.Connect(server.URL[0])
	if err != nil {
		log.Fatal(err)
	}
	js, err := jetstream.New(conn)
	if err == nil {
		_, err = js.CreateOrUpdateStream(context.Background(), jetstream.StreamConfig{Name: stream})
	}
	if err != nil {
		log.Fatal(err)
	}
	conn.Close()
	cluster.Main(Send, Receive)
}
