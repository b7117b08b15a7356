package main

import (
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/http"
	"github.com/flyball-stream/flyball/dataflow/postgres"
)

// Params are the parameters of the flow.
type Params struct {
	Postgres postgres.Database
	Webhook  http.Endpoint // gets each charge, if it has a URL
}

// A Plan is a row of the table plans.
type Plan struct{ Quota int64 }

// A Customer is a row of the table customers.
type Customer struct{ Plan string }

// An Event is a row of the table events.
type Event struct {
	Customer string
	Units    int64
	At       time.Time
}

// A Period is the key of the table totals.
type Period struct {
	Customer string `json:"customer"`
	Month    string `json:"month"`
}

func periodOf(customer string, at time.Time) Period {
	return Period{customer, at.UTC().Format("2006-01")}
}

// Usage is a row of the table totals.
type Usage struct {
	Used  int64 `json:"used"`
	Quota int64 `json:"quota"`
}

func (u Usage) isOver() bool { return u.Used > u.Quota }

// A Charge says that a customer has gone over their quota.
type Charge struct {
	Period
	Quota int64 `json:"quota"`
}

// Meter adds up the events of each customer and month, and charges customers who exceed their quota. AutoReread
// takes it through a failover to a standby that lacks its slot.
var Meter = dataflow.Define("meter", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
	publish(usageIn(postgres.Follow(g, "db", p.Postgres, postgres.AutoReread())), p)
})

// usageIn returns the units and the quota of each period.
func usageIn(feed *postgres.Feed) dataflow.Table[Period, Usage] {
	plans := postgres.ReadTable[string, Plan](feed, "plans", "plans")
	customers := postgres.ReadTable[string, Customer](feed, "customers", "customers", postgres.FixedKeys())
	quotas := dataflow.JoinBy(customers, "quotas", plans, func(c Customer) string { return c.Plan },
		func(_ string, _ Customer, plan *Plan) (int64, bool) {
			if plan == nil {
				return 0, false
			}
			return plan.Quota, true
		})

	events := postgres.ReadEvents[Event](feed, "events", "events")
	byPeriod := dataflow.KeyBy(events, "by-period", func(e Event) Period { return periodOf(e.Customer, e.At) })
	sums := dataflow.Fold(byPeriod, "sums", agg.Sum(func(e Event) int64 { return e.Units }))
	return dataflow.JoinOn(sums, "usage", quotas, func(p Period, _ int64) string { return p.Customer },
		func(_ Period, used int64, quota *int64) (Usage, bool) {
			if quota == nil {
				return Usage{}, false
			}
			return Usage{used, *quota}, true
		})
}

// publish writes the totals and the charges.
func publish(usage dataflow.Table[Period, Usage], p Params) {
	postgres.WriteTable(usage, "totals",
		postgres.Target{Database: p.Postgres, Table: "totals", Others: postgres.DeleteOthers})

	// Within a commit, an event may overtake the upgrade before it. Latest leaves only states that the database had.
	type update = dataflow.Update[Period, Usage]
	settled := dataflow.Latest(usage.Updates(), "settled", func(u update) Period { return u.Key }, dataflow.AtBarrier())
	charges := dataflow.FilterMap(settled, "crossings", func(u update) (Charge, bool) {
		return Charge{u.Key, u.After.Quota}, u.After.isOver() && !u.Before.isOver()
	})
	postgres.Write(charges, "charges", postgres.Target{Database: p.Postgres, Table: "charges"})
	if p.Webhook.URL != "" {
		http.PostJSON(charges, "notify", p.Webhook, func(c Charge) string { return c.Customer })
	}
}
