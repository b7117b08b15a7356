// Command fraud raises alerts for card payments. See doc.go.
package main

import (
	"iter"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/pattern"
)

// Params defines the flags.
type Params struct {
	Payments int64   `default:"100000" help:"number of payments to generate; -1 is without end"`
	Rate     float64 `want:"0 or more" help:"payments a second; 0 is as fast as possible"`
	Rules    string  `default:"examples/fraud/data/rules.jsonl" help:"file with the changes of rules"`
	Follow   bool    `help:"go on reading the file of rules as it grows; the flow then never ends"`
	Service  string  `help:"URL of the service that rates cards; empty starts one on loopback"`
	Out      string  `help:"directory for the results; empty is a new temporary one"`
}

// A Payment is a record of the input.
type Payment struct {
	ID      int64     `json:"id"`
	Card    int       `json:"card"`
	Country string    `json:"country"`
	Cents   int64     `json:"cents"`
	At      time.Time `json:"at"`
}

// A Rule limits the amount of payments in one country, or in all if Country is empty. It replaces or
// deletes the earlier rule of its name.
type Rule struct {
	Name    string `json:"name"`
	Country string `json:"country"`
	Limit   int64  `json:"limit"`
	Deleted bool   `json:"deleted"`
}

// A Suspect is a payment with the name of the rule or pattern that has found it.
type Suspect struct {
	Reason  string  `json:"reason"`
	Payment Payment `json:"payment"`
}

// An Alert is a suspect with the risk of its card, from 0 to 99.
type Alert struct {
	Suspect
	Risk int `json:"risk"`
}

// cardTest is three small payments and then a large one.
var cardTest = pattern.
	Begin("small", func(p Payment) bool { return p.Cents < 200 }).Times(3, 3).
	Then("large", func(p Payment) bool { return p.Cents >= 500_00 })

// Fraud is the flow.
var Fraud = dataflow.Define("fraud", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
	payments := p.generate(g)

	byCard := dataflow.KeyBy(payments, "by-card", func(p Payment) int { return p.Card })
	matches, _ := pattern.Find(byCard, "card-test", cardTest, 10*time.Minute)
	tested := dataflow.Map(matches, "tested", func(m pattern.Match[int, Payment]) Suspect {
		return Suspect{"card-test", m.Last("large")}
	})

	byName := dataflow.KeyBy(p.readRules(g), "by-name", func(r Rule) string { return r.Name })
	rules := dataflow.Upsert(byName, "rules", func(r Rule) (Rule, bool) { return r, !r.Deleted })
	excessive := dataflow.Consult(payments, "check", rules, check)

	suspects := dataflow.Union(tested, "suspects", excessive)
	alerts, unrated := dataflow.Call(suspects, "rate", p.rate,
		dataflow.Concurrency(concurrency), dataflow.Timeout(5*time.Second))
	file.WriteJSON(alerts, "alerts", p.path("alerts"))
	file.WriteJSON(unrated, "unrated", p.path("unrated"))
})

// readRules reads the changes of rules. Payments wait for those that the file has at the first start.
func (p Params) readRules(g *dataflow.Graph) dataflow.Stream[Rule] {
	opts := []dataflow.ReadOption[Rule]{dataflow.Preload[Rule]()}
	if p.Follow {
		opts = append(opts, file.Follow[Rule]())
	}
	return file.ReadJSON(g, "changes", p.Rules, opts...)
}

// check yields a suspect for each rule that a payment breaks.
func check(p Payment, rules dataflow.View[string, Rule]) iter.Seq[Suspect] {
	return func(yield func(Suspect) bool) {
		for name, r := range rules.All() {
			broken := p.Cents > r.Limit && (r.Country == "" || r.Country == p.Country)
			if broken && !yield(Suspect{name, p}) {
				return
			}
		}
	}
}

func main() {
	cluster.MainWith(cluster.Options{Flows: []*dataflow.Flow{Fraud}, After: cluster.After(show)})
}
