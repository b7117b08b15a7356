package main

import (
	"github.com/flyball-stream/flyball/examples/nexmark/event"
	"github.com/flyball-stream/flyball/examples/nexmark/query"
)

// An offer has the fields of a bid that q9 needs.
type offer struct {
	auction, bidder, price, seq int64
	at                          event.Time
	extra                       string
}

// An offerOrAuction is an item of q9.
type offerOrAuction struct {
	offer   offer
	auction *event.Auction // nil for an offer
}

// A contest is an auction with its winning offer, or the offers that came before it.
type contest struct {
	auction    *event.Auction
	price, seq int64
	waiting    []offer
}

type q9 struct {
	*worker[offerOrAuction, query.WinningBid]
	contests table[contest]
	lists    stock[offer]
}

func newQ9(w *worker[offerOrAuction, query.WinningBid]) program[offerOrAuction] {
	return &q9{worker: w}
}

func (q *q9) read(events []event.Event, _ event.Time) {
	for i := range events {
		switch e := &events[i]; {
		case e.Kind == event.BidKind:
			b := &e.Bid
			if o := (offer{b.Auction, b.Bidder, b.Price, e.Seq, b.DateTime, b.Extra}); q.owns(b.Auction) {
				q.bid(&o)
			} else {
				*q.item() = offerOrAuction{offer: o}
			}
		case e.Kind != event.AuctionKind:
		case q.owns(e.Auction.ID):
			q.open(e.Auction.Clone())
		default:
			*q.item() = offerOrAuction{auction: e.Auction.Clone()}
		}
	}
}

func (q *q9) take(items []offerOrAuction) {
	for i := range items {
		if it := &items[i]; it.auction != nil {
			q.open(it.auction)
		} else {
			q.bid(&it.offer)
		}
	}
}

func (q *q9) open(a *event.Auction) {
	e := q.contests.get(a.ID)
	e.value.auction = a
	for i := range e.value.waiting {
		q.consider(e, &e.value.waiting[i])
	}
	q.lists.put(&e.value.waiting)
	q.contests.change(e)
}

func (q *q9) bid(o *offer) {
	if e := q.contests.get(o.auction); e.value.auction != nil {
		q.consider(e, o)
	} else {
		e.value.waiting = q.lists.append(e.value.waiting, *o)
		q.contests.change(e)
	}
}

// consider emits a row if an offer is the highest so far, and was made while the auction was open.
func (q *q9) consider(e *entry[contest], o *offer) {
	c, a := &e.value, e.value.auction
	if o.price < c.price || o.price == c.price && o.seq > c.seq || o.at < a.DateTime || o.at > a.Expires {
		return
	}
	c.price, c.seq = o.price, o.seq
	r := q.row()
	r.Auction, r.AuctionID, r.Bidder, r.Price, r.BidDateTime, r.BidExtra = *a, a.ID, o.bidder, o.price, o.at, o.extra
	q.contests.change(e)
}

func (q *q9) advance(event.Time) {}

func (q *q9) code(c *coder) {
	q.contests.code(c, func(c *coder, v *contest) {
		c.auction(&v.auction)
		c.ints(&v.price, &v.seq)
		codeList(c, &v.waiting, func(c *coder, o *offer) {
			c.ints(&o.auction, &o.bidder, &o.price, &o.seq, (*int64)(&o.at))
			c.texts(&o.extra)
		})
	})
}
