package main

import (
	"strings"

	"github.com/flyball-stream/flyball/examples/nexmark/event"
	"github.com/flyball-stream/flyball/examples/nexmark/query"
)

// windowLength is the size of the windows of q8, in milliseconds.
const windowLength = 10_000

// A party is a person who has registered or opened an auction.
type party struct {
	query.NewSeller
	sells bool
}

// A meeting has the parties of a window.
type meeting struct {
	people  []query.NewSeller
	sellers map[int64]struct{}
}

// q8 keeps the parties of the open windows. They all change within a second, so a checkpoint has all of them.
type q8 struct {
	*worker[party, query.NewSeller]
	windows map[int64]*meeting // by start
	spare   []*meeting
	open    event.Time // start of the first window that is not closed
}

func newQ8(w *worker[party, query.NewSeller]) program[party] {
	return &q8{worker: w, windows: map[int64]*meeting{}}
}

func (q *q8) read(events []event.Event, _ event.Time) {
	for i := range events {
		e := &events[i]
		if e.Kind == event.BidKind {
			continue
		}
		var p party
		if p.sells = e.Kind == event.AuctionKind; p.sells {
			p.ID = e.Auction.Seller
		} else {
			p.ID, p.Name = e.Person.ID, strings.Clone(e.Person.Name)
		}
		p.StartTime = e.At() / windowLength * windowLength
		if q.owns(p.ID) {
			q.take([]party{p})
		} else {
			*q.item() = p
		}
	}
}

func (q *q8) take(items []party) {
	for _, p := range items {
		m := q.windows[int64(p.StartTime)]
		if m == nil {
			if last := len(q.spare) - 1; last >= 0 {
				m, q.spare = q.spare[last], q.spare[:last]
			} else {
				m = &meeting{sellers: map[int64]struct{}{}}
			}
			q.windows[int64(p.StartTime)] = m
		}
		if p.sells {
			m.sellers[p.ID] = struct{}{}
		} else {
			m.people = append(m.people, p.NewSeller)
		}
	}
}

func (q *q8) advance(watermark event.Time) {
	open := watermark / windowLength * windowLength
	if open == q.open {
		return
	}
	q.open = open
	for start, m := range q.windows {
		if start >= int64(open) {
			continue
		}
		for _, p := range m.people {
			if _, sells := m.sellers[p.ID]; sells {
				*q.row() = p
			}
		}
		clear(m.sellers)
		delete(q.windows, start)
		m.people, q.spare = m.people[:0], append(q.spare, m)
	}
}

func (q *q8) code(c *coder) {
	codeMap(c, &q.windows, func(c *coder, m **meeting) {
		if c.loads() {
			*m = new(meeting)
		}
		codeMap(c, &(*m).sellers, func(*coder, *struct{}) {})
		codeList(c, &(*m).people, func(c *coder, p *query.NewSeller) {
			c.ints(&p.ID, (*int64)(&p.StartTime))
			c.texts(&p.Name)
		})
	})
}
