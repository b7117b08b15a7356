package main

import (
	"github.com/flyball-stream/flyball/examples/nexmark/event"
	"github.com/flyball-stream/flyball/examples/nexmark/query"
)

// ranks is the number of bids that q19 keeps for an auction.
const ranks = 10

// A placed is a bid with its place in the stream. Of bids with equal prices the earlier has the better rank.
type placed struct {
	bid event.Bid
	seq int64
}

type q19 struct {
	*worker[placed, query.RankedBid]
	best table[[]placed] // the highest first
}

func newQ19(w *worker[placed, query.RankedBid]) program[placed] { return &q19{worker: w} }

func (q *q19) read(events []event.Event, _ event.Time) {
	for i := range events {
		switch e := &events[i]; {
		case e.Kind != event.BidKind:
		case q.owns(e.Bid.Auction):
			q.bid(&e.Bid, e.Seq)
		default:
			p := q.item()
			p.bid, p.seq = e.Bid, e.Seq
		}
	}
}

func (q *q19) take(items []placed) {
	for i := range items {
		q.bid(&items[i].bid, items[i].seq)
	}
}

// bid inserts a bid at its rank, and emits the ranks that have changed.
func (q *q19) bid(b *event.Bid, seq int64) {
	e := q.best.get(b.Auction)
	best, at := e.value, len(e.value)
	for at > 0 && (b.Price > best[at-1].bid.Price || b.Price == best[at-1].bid.Price && seq < best[at-1].seq) {
		at--
	}
	if at == ranks {
		return
	}
	if len(best) < ranks {
		if len(best) == cap(best) {
			best = append(make([]placed, 0, ranks), best...)
		}
		best = best[:len(best)+1]
		e.value = best
	}
	copy(best[at+1:], best[at:])
	best[at].bid, best[at].seq = *b, seq
	for ; at < len(best); at++ {
		r := q.row()
		r.Bid, r.RankNumber = best[at].bid, int64(at+1)
	}
	q.best.change(e)
}

func (q *q19) advance(event.Time) {}

func (q *q19) code(c *coder) {
	q.best.code(c, func(c *coder, best *[]placed) {
		codeList(c, best, func(c *coder, p *placed) {
			c.bid(&p.bid)
			c.ints(&p.seq)
		})
	})
}
