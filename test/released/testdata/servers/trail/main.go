// Command trail follows logs with arrays of events by the dates in their keys, and posts the events in routed batches.
package main

import (
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/http"
	"github.com/flyball-stream/flyball/dataflow/objects"
)

type params struct {
	Store  objects.Store
	Bucket string
	Out    http.Endpoint
}

func trail(g *dataflow.Graph, p params) {
	events := objects.Read(g, "events", p.Store.Bucket(p.Bucket).At(""), format.JSONElements[int]("Records"),
		objects.Follow[int](100*time.Millisecond), objects.ByDate[int]("2006/01/02/", time.Hour))
	slowly := dataflow.Map(events, "slowly", func(n int) int { // so that checkpoints fall within an array
		time.Sleep(time.Millisecond)
		return n
	})
	http.PostJSON(slowly, "post", p.Out, func(int) string { return "" }, http.BatchLines(100),
		http.Route(func(int) http.Target { return http.Target{Method: "PUT", Path: []string{"events"}} }))
}

func main() { cluster.Main(dataflow.Define("trail", dataflow.ExactlyOnce, trail)) }
