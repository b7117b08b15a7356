package main

import (
	"errors"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/examples/nexmark/event"
	"github.com/flyball-stream/flyball/examples/nexmark/query"
	"github.com/flyball-stream/flyball/test/measure/script"
)

// params are a trial as flags.
type params struct{ Query, In, Extension, Out string }

// flow runs a query of examples/nexmark on the files of a trial.
var flow = dataflow.Define("nexmark", dataflow.ExactlyOnce, func(g *dataflow.Graph, p params) {
	q, errOfFlow := query.Find(p.Query)
	s, errOfSQL := queries.Find(p.Query)
	if err := errors.Join(errOfFlow, errOfSQL); err != nil {
		g.Fail("query", err)
		return
	}
	var all []query.Events
	for _, from := range s.Tables() {
		all = append(all, readers[from.Name](g, trial{s, p.In, p.Extension, p.Out}, from))
	}
	if len(all) > 1 {
		all[0] = dataflow.Union(all[0], "events", all[1:]...)
	}
	q.Add(all[0], query.Defaults(), query.Output{Dir: p.Out, Final: p.Out != ""})
})

// A reader adds the steps that read a table.
type reader func(*dataflow.Graph, trial, script.Table) query.Events

var readers = map[string]reader{
	"people":   readerOf(person.event, person.at),
	"auctions": readerOf(auction.event, auction.at),
	"bids":     readerOf(bid.event, bid.at),
}

func readerOf[T any](convert func(T) event.Event, at func(T) time.Time) reader {
	return func(g *dataflow.Graph, t trial, from script.Table) query.Events {
		read := file.ReadJSON[T]
		if t.format == "csv" {
			read = file.ReadCSV[T]
		}
		var opts []dataflow.ReadOption[T]
		if t.isTimed() {
			opts = append(opts, dataflow.EventTime(at, 4*time.Second))
		}
		return dataflow.Map(read(g, "read-"+from.Name, t.path(from), opts...), "convert-"+from.Name, convert)
	}
}

// These are the structs of package event with time.Time, which the fastest decoders need.
type (
	person struct {
		ID           int64     `json:"id"`
		Name         string    `json:"name"`
		EmailAddress string    `json:"email_address" csv:"email_address"`
		CreditCard   string    `json:"credit_card" csv:"credit_card"`
		City         string    `json:"city"`
		State        string    `json:"state"`
		DateTime     time.Time `json:"date_time" csv:"date_time"`
		Extra        string    `json:"extra"`
	}
	auction struct {
		ID          int64     `json:"id"`
		ItemName    string    `json:"item_name" csv:"item_name"`
		Description string    `json:"description"`
		InitialBid  int64     `json:"initial_bid" csv:"initial_bid"`
		Reserve     int64     `json:"reserve"`
		DateTime    time.Time `json:"date_time" csv:"date_time"`
		Expires     time.Time `json:"expires"`
		Seller      int64     `json:"seller"`
		Category    int64     `json:"category"`
		Extra       string    `json:"extra"`
	}
	bid struct {
		Auction  int64     `json:"auction"`
		Bidder   int64     `json:"bidder"`
		Price    int64     `json:"price"`
		Channel  string    `json:"channel"`
		URL      string    `json:"url"`
		DateTime time.Time `json:"date_time" csv:"date_time"`
		Extra    string    `json:"extra"`
	}
)

func (p person) at() time.Time  { return p.DateTime }
func (a auction) at() time.Time { return a.DateTime }
func (b bid) at() time.Time     { return b.DateTime }

func (p person) event() event.Event {
	return event.Event{Kind: event.PersonKind, Person: &event.Person{
		ID: p.ID, Name: p.Name, EmailAddress: p.EmailAddress, CreditCard: p.CreditCard, City: p.City, State: p.State,
		DateTime: event.TimeOf(p.DateTime), Extra: p.Extra,
	}}
}

func (a auction) event() event.Event {
	return event.Event{Kind: event.AuctionKind, Auction: &event.Auction{
		ID: a.ID, ItemName: a.ItemName, Description: a.Description, InitialBid: a.InitialBid, Reserve: a.Reserve,
		DateTime: event.TimeOf(a.DateTime), Expires: event.TimeOf(a.Expires), Seller: a.Seller, Category: a.Category,
		Extra: a.Extra,
	}}
}

func (b bid) event() event.Event {
	at := event.TimeOf(b.DateTime)
	return event.Event{Kind: event.BidKind, Seq: int64(at), Bid: event.Bid{
		Auction: b.Auction, Bidder: b.Bidder, Price: b.Price, Channel: b.Channel, URL: b.URL,
		DateTime: at, Extra: b.Extra,
	}}
}
