package main

import (
	"github.com/flyball-stream/flyball/examples/nexmark/event"
	"github.com/flyball-stream/flyball/examples/nexmark/query"
)

// category is that of the auctions of q20.
const category = 10

// A bidOrAuction is an item of q20.
type bidOrAuction struct {
	bid     event.Bid
	auction *event.Auction // nil for a bid
}

// A lot is an auction, or the bids that came before it.
type lot struct {
	auction *event.Auction
	waiting []event.Bid
}

type q20 struct {
	*worker[bidOrAuction, query.Expanded]
	lots  table[lot]
	lists stock[event.Bid]
}

func newQ20(w *worker[bidOrAuction, query.Expanded]) program[bidOrAuction] { return &q20{worker: w} }

func (q *q20) read(events []event.Event, _ event.Time) {
	for i := range events {
		switch e := &events[i]; {
		case e.Kind == event.BidKind && q.owns(e.Bid.Auction):
			q.bid(&e.Bid)
		case e.Kind == event.BidKind:
			it := q.item()
			it.bid, it.auction = e.Bid, nil
		case e.Kind != event.AuctionKind:
		case q.owns(e.Auction.ID):
			q.open(needed(e.Auction))
		default:
			*q.item() = bidOrAuction{auction: needed(e.Auction)}
		}
	}
}

// needed returns a copy of an auction. As in the flow, one of another category has only its ID.
func needed(a *event.Auction) *event.Auction {
	if a.Category != category {
		return &event.Auction{ID: a.ID, Category: a.Category}
	}
	return a.Clone()
}

func (q *q20) take(items []bidOrAuction) {
	for i := range items {
		if it := &items[i]; it.auction != nil {
			q.open(it.auction)
		} else {
			q.bid(&it.bid)
		}
	}
}

func (q *q20) open(a *event.Auction) {
	e := q.lots.get(a.ID)
	e.value.auction = a
	for i := range e.value.waiting {
		q.join(a, &e.value.waiting[i])
	}
	q.lists.put(&e.value.waiting)
	q.lots.change(e)
}

func (q *q20) bid(b *event.Bid) {
	if e := q.lots.get(b.Auction); e.value.auction != nil {
		q.join(e.value.auction, b)
	} else {
		e.value.waiting = q.lists.append(e.value.waiting, *b)
		q.lots.change(e)
	}
}

func (q *q20) join(a *event.Auction, b *event.Bid) {
	if a.Category == category {
		*q.row() = query.Expanded{
			Auction: b.Auction, Bidder: b.Bidder, Price: b.Price, Channel: b.Channel, URL: b.URL,
			BidDateTime: b.DateTime, BidExtra: b.Extra,
			ItemName: a.ItemName, Description: a.Description, InitialBid: a.InitialBid, Reserve: a.Reserve,
			AuctionDateTime: a.DateTime, Expires: a.Expires, Seller: a.Seller, Category: a.Category,
			AuctionExtra: a.Extra,
		}
	}
}

func (q *q20) advance(event.Time) {}

func (q *q20) code(c *coder) {
	q.lots.code(c, func(c *coder, v *lot) {
		c.auction(&v.auction)
		codeList(c, &v.waiting, (*coder).bid)
	})
}
