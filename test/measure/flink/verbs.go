package main

import (
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/pattern"
	"github.com/flyball-stream/flyball/examples/nexmark/event"
	"github.com/flyball-stream/flyball/examples/nexmark/query"
)

// verbs are the queries that measure one verb beside the operator that Flink has for it. Verbs.java has the same.
var verbs = map[string]func(query.Events) dataflow.Stream[int64]{
	"asof": asOf, "within": within, "pattern": rising,
}

// span is the time limit of within and rising.
const span = time.Second

// An amount is the price of a bid, or the reserve of an auction.
type amount struct{ Auction, Value int64 }

func prices(events query.Events) dataflow.Keyed[int64, amount] {
	return byAuction(dataflow.FilterMap(events, "prices", func(e event.Event) (amount, bool) {
		return amount{e.Bid.Auction, e.Bid.Price}, e.Kind == event.BidKind
	}), "prices-by-auction")
}

func reserves(events query.Events) dataflow.Keyed[int64, amount] {
	return byAuction(dataflow.FilterMap(events, "reserves", func(e event.Event) (amount, bool) {
		if e.Kind != event.AuctionKind {
			return amount{}, false
		}
		return amount{e.Auction.ID, e.Auction.Reserve}, true
	}), "reserves-by-auction")
}

func byAuction(s dataflow.Stream[amount], name string) dataflow.Keyed[int64, amount] {
	return dataflow.KeyBy(s, name, func(a amount) int64 { return a.Auction })
}

// asOf joins each bid with the reserve that its auction had at its time.
func asOf(events query.Events) dataflow.Stream[int64] {
	table := dataflow.Upsert(reserves(events), "table", func(a amount) (int64, bool) { return a.Value, true })
	return dataflow.AsOf(prices(events), "join", table, func(bid amount, reserve int64, found bool) (int64, bool) {
		return bid.Value - reserve, found
	})
}

// within joins each auction with the bids of its first second.
func within(events query.Events) dataflow.Stream[int64] {
	return dataflow.Within(reserves(events), "join", prices(events), 0, span,
		func(_ int64, reserve, bid *amount) (int64, bool) {
			if reserve == nil || bid == nil {
				return 0, false
			}
			return bid.Value - reserve.Value, true
		})
}

// rising finds a low, a middle and a high bid for one auction within a second. About a third of all bids is of each
// kind.
func rising(events query.Events) dataflow.Stream[int64] {
	const low, high = 10_000, 1_000_000
	p := pattern.Begin("low", func(a amount) bool { return a.Value < low }).
		Then("middle", func(a amount) bool { return low <= a.Value && a.Value < high }).
		Then("high", func(a amount) bool { return high <= a.Value })
	found, _ := pattern.Find(prices(events), "find", p, span)
	return dataflow.Map(found, "rise", func(m pattern.Match[int64, amount]) int64 {
		return m.First("high").Value - m.First("low").Value
	})
}
