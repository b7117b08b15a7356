// Command sensors sums up the temperatures of each day. See doc.go.
package main

import (
	"os"
	"time"

	_ "modernc.org/sqlite"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/nats"
	"github.com/flyball-stream/flyball/dataflow/sqldb"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// Params defines the flags -nats-url, those for its credentials, -stream and -database.
type Params struct {
	NATS     nats.Server
	Stream   string `default:"SENSORS" help:"stream of NATS with the readings"`
	Database string `default:"sensors.db" help:"file of SQLite for the table days"`
}

// A Reading is the body of a message.
type Reading struct {
	Station string
	Time    time.Time
	Celsius float64
}

// A Day is a row of the table days.
type Day struct {
	Day, Station    string
	Readings        int64
	Low, Mean, High float64
}

// The stations are in New York, where a day of winter begins at 05:00 UTC. A reading may be late by the disorder.
const midnight, disorder = 5 * time.Hour, time.Hour

// Sensors is the flow.
var Sensors = dataflow.Define("sensors", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
	messages := nats.ReadJSON(g, "readings", p.NATS.Stream(p.Stream), dataflow.EventTime(takenAt, disorder))
	byStation := dataflow.KeyBy(dataflow.Map(messages, "body", body), "by-station", station)
	daily := dataflow.Window(byStation, window.Tumbling(24*time.Hour).WithOffset(midnight))
	summary := agg.Of4(agg.Count[Reading](), agg.Min(celsius), agg.Mean(celsius), agg.Max(celsius), summarize)
	days := dataflow.Map(dataflow.Aggregate(daily, "summary", summary), "row", row)
	db := sqldb.Database{Driver: "sqlite", DSN: p.Database}
	sqldb.Write(days, "days", sqldb.Target{Database: db, Table: "days", Create: true})
})

func takenAt(m nats.Message[Reading]) time.Time { return m.Body.Time }
func body(m nats.Message[Reading]) Reading      { return m.Body }
func station(r Reading) string                  { return r.Station }
func celsius(r Reading) float64                 { return r.Celsius }

func summarize(n int64, low, mean, high float64) Day {
	return Day{Readings: n, Low: low, Mean: mean, High: high}
}

func row(p dataflow.Pane[string, Day]) Day {
	p.Value.Day, p.Value.Station = p.Start.UTC().Format(time.DateOnly), p.Key
	return p.Value
}

func main() {
	args := os.Args
	if len(args) == 1 {
		args = append(args, "demo")
	}
	var d demo
	var p publisher
	var s shower
	cluster.MainWith(cluster.Options{
		Flows: []*dataflow.Flow{Sensors},
		Args:  args,
		Commands: []cluster.Command{
			{Name: "demo", Usage: "start a NATS server, publish, run the flow and show its table", Flags: &d, Run: d.run},
			{Name: "publish", Usage: "publish the sample to your NATS server", Flags: &p, Run: p.run},
			{Name: "show", Usage: "print the table days", Flags: &s, Run: s.run},
		},
	})
}
