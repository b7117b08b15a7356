package nats_test

import (
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/nats"
	"github.com/flyball-stream/flyball/dataflow/queue"
)

// Params gives a flow the flags -nats-url, -nats-credentials and so on.
type Params struct{ NATS nats.Server }

type Reading struct {
	Sensor  string  `json:"sensor"`
	Celsius float64 `json:"celsius"`
}

func bodyOf(m nats.Message[Reading]) Reading { return m.Body }

// This copies the readings of two halls to a subject for each sensor.
func ExampleReadJSON() {
	_ = dataflow.Define("halls", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
		messages := nats.ReadJSON[Reading](g, "readings", p.NATS.Stream("READINGS", "hall1.>", "hall2.>"))
		queue.WriteJSON(dataflow.Map(messages, "bodies", bodyOf), "out", p.NATS.Subject("sensors.*"),
			queue.Route(func(r Reading) string { return "sensors." + r.Sensor }))
	})
}

// This reads lines of CSV from a day on, with the server's times as event times.
func ExampleRead() {
	_ = dataflow.Define("archive", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
		type M = nats.Message[Reading]
		messages := nats.Read(g, "readings", p.NATS.Stream("READINGS"), format.CSV[Reading](),
			nats.From[M](nats.Since(time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC))), nats.MessageTime[M](time.Second))
		queue.WriteJSON(dataflow.Map(messages, "bodies", bodyOf), "out", p.NATS.Subject("archive"))
	})
}

// This publishes the changes of a bucket, with the values before and after each.
func ExampleReadTableJSON() {
	_ = dataflow.Define("audit", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
		limits := nats.ReadTableJSON[float64](g, "limits", p.NATS.Bucket("limits"))
		queue.WriteJSON(limits.Updates(), "out", p.NATS.Subject("audit.limits"))
	})
}

// A bucket whose values are CSV.
func ExampleReadTable() {
	_ = dataflow.Define("latest", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
		latest := nats.ReadTable(g, "latest", p.NATS.Bucket("latest"), format.CSV[Reading]())
		queue.WriteJSON(latest.Updates(), "out", p.NATS.Subject("audit.latest"))
	})
}

// This empties a work queue, and drops the messages that come again within an hour.
func ExampleServer_Consumer() {
	_ = dataflow.Define("work", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
		messages := queue.ReadJSON(g, "work", p.NATS.Consumer("WORK", "flow"), queue.Deduplicate[Reading](time.Hour))
		queue.WriteJSON(messages, "out", p.NATS.Subject("done"))
	})
}
