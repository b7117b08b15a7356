package pattern_test

import (
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/pattern"
)

type event struct {
	ID     string
	Minute int
	What   string
	Amount int
}

func readByID(g *dataflow.Graph, events ...event) dataflow.Keyed[string, event] {
	at := dataflow.EventTime(func(e event) time.Time { return time.Unix(60*int64(e.Minute), 0) }, 10*time.Minute)
	return dataflow.KeyBy(dataflowtest.FromSlice(g, "events", events, at), "by-id",
		func(e event) string { return e.ID })
}

func is(what string) func(event) bool { return func(e event) bool { return e.What == what } }

// A card is tried with small amounts, and then used for a large one in another country.
func ExampleFind() {
	p := pattern.Begin("small", func(e event) bool { return e.Amount < 5 }).Times(2, 5).
		Then("large", func(e event) bool { return e.Amount > 500 }).
		If(func(taken pattern.Steps[event], e event) bool { return e.What != taken.Last("small").What })

	dataflowtest.RunExample(func(g *dataflow.Graph) {
		payments := readByID(g, event{"card", 1, "DE", 1}, event{"card", 3, "DE", 2}, event{"card", 2, "DE", 1},
			event{"card", 4, "DE", 700}, event{"card", 9, "BR", 900})
		found, _ := pattern.Find(payments, "fraud", p, time.Hour)
		file.WriteJSON(dataflow.Map(found, "alert", func(m pattern.Match[string, event]) string {
			return fmt.Sprintf("%s: %d trials, then %d", m.Key, len(m.All("small")), m.First("large").Amount)
		}), "out", "-")
	})
	// Output:
	// "card: 3 trials, then 900"
}

// Orders that are not paid within an hour.
func ExamplePattern_Without() {
	p := pattern.Begin("order", is("ordered")).Without("payment", is("paid"))

	dataflowtest.RunExample(func(g *dataflow.Graph) {
		orders := readByID(g, event{"a", 0, "ordered", 20}, event{"b", 5, "ordered", 30},
			event{"a", 59, "paid", 20}, event{"b", 65, "paid", 30})
		unpaid, _ := pattern.Find(orders, "unpaid", p, time.Hour)
		file.WriteJSON(dataflow.Map(unpaid, "id",
			func(m pattern.Match[string, event]) string { return m.Key }), "out", "-")
	})
	// Output:
	// "b"
}

// Each run of three failures, and no success in between.
func ExamplePattern_Overlapping() {
	p := pattern.Begin("failures", is("failed")).Times(3, 3).Consecutive().Overlapping()

	dataflowtest.RunExample(func(g *dataflow.Graph) {
		logins := readByID(g, event{"ann", 1, "failed", 0}, event{"ann", 2, "ok", 0}, event{"ann", 3, "failed", 0},
			event{"ann", 4, "failed", 0}, event{"ann", 5, "failed", 0}, event{"ann", 6, "failed", 0})
		runs, _ := pattern.Find(logins, "runs", p, time.Hour)
		file.WriteJSON(dataflow.Map(runs, "span", func(m pattern.Match[string, event]) string {
			return m.Start.Format("15:04") + " to " + m.End.Format("15:04")
		}), "out", "-")
	})
	// Output:
	// "00:03 to 00:05"
	// "00:04 to 00:06"
}

// Parcels that were picked up, and whose next scan has not come within an hour.
func ExampleFind_timedOut() {
	p := pattern.Begin("pick-up", is("picked up")).Next("depot", is("at depot"))

	dataflowtest.RunExample(func(g *dataflow.Graph) {
		scans := readByID(g, event{"a", 1, "picked up", 0}, event{"b", 2, "picked up", 0},
			event{"a", 30, "at depot", 0})
		onTime, overdue := pattern.Find(scans, "delivery", p, time.Hour)
		all := dataflow.Union(onTime, "all", overdue)
		file.WriteJSON(dataflow.Map(all, "text", func(m pattern.Match[string, event]) string {
			return fmt.Sprintf("%s: %d scans at the depot", m.Key, len(m.All("depot")))
		}), "out", "-")
	})
	// Unordered output:
	// "a: 1 scans at the depot"
	// "b: 0 scans at the depot"
}
