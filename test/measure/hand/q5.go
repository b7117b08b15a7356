package main

import (
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/examples/nexmark/event"
	"github.com/flyball-stream/flyball/examples/nexmark/query"
)

// Panes of q5 are numbered from the epoch. A window has the number of its last pane.
const (
	paneLength  = 2000 // milliseconds
	windowPanes = 5
)

// counts has the number of bids by auction.
type counts = map[int64]int64

// A tally is an item of q5.
type tally struct {
	kind tallyKind
	pane int64
	query.HotItem
}

type tallyKind uint8

const (
	counted  tallyKind = iota // bids of a split in the pane, for the owner of the auction
	proposed                  // a hottest auction of the sender, for the owner of the window
	closed                    // the sender has closed the windows before the pane
)

// q5 counts the bids of its split for a whole pane before it sends the counts. The owners of the auctions keep a
// running total, and the owner of a window compares their hottest auctions. All its state changes within a second, so a
// checkpoint has all of it.
type q5 struct {
	*worker[tally, query.HotItem]
	pane  int64  // of the latest event
	local counts // in pane

	panes map[int64]counts
	total counts // of the panes before next
	next  int64  // window
	spare []counts

	closed, otherClosed int64 // windows before these
	hottest             map[int64][]query.HotItem
}

func newQ5(w *worker[tally, query.HotItem]) program[tally] {
	return &q5{worker: w, local: counts{}, panes: map[int64]counts{}, total: counts{},
		hottest: map[int64][]query.HotItem{}}
}

func (q *q5) read(events []event.Event, watermark event.Time) {
	for i := range events {
		if e := &events[i]; e.Kind == event.BidKind {
			if pane := int64(e.Bid.DateTime / paneLength); pane != q.pane {
				q.begin(pane)
			}
			q.local[e.Bid.Auction]++
		}
	}
	if pane := int64(watermark / paneLength); pane != q.pane {
		q.begin(pane)
	}
}

// begin passes on the counts of the split and begins another pane.
func (q *q5) begin(pane int64) {
	for auction, n := range q.local {
		q.pass(auction, tally{counted, q.pane, query.HotItem{Auction: auction, Num: n}})
	}
	clear(q.local)
	q.pane = pane
}

func (q *q5) pass(key int64, t tally) {
	if q.owns(key) {
		q.take([]tally{t})
	} else {
		*q.item() = t
	}
}

func (q *q5) take(items []tally) {
	for _, t := range items {
		switch t.kind {
		case counted:
			q.countsOf(t.pane)[t.Auction] += t.Num
		case proposed:
			q.hottest[t.pane] = keepHottest(q.hottest[t.pane], t.HotItem)
		case closed:
			q.otherClosed = t.pane
			q.emit()
		}
	}
}

func (q *q5) countsOf(pane int64) counts {
	c := q.panes[pane]
	if c == nil {
		if last := len(q.spare) - 1; last >= 0 {
			c, q.spare = q.spare[last], q.spare[:last]
		} else {
			c = counts{}
		}
		q.panes[pane] = c
	}
	return c
}

func keepHottest(hottest []query.HotItem, h query.HotItem) []query.HotItem {
	switch {
	case len(hottest) == 0 || h.Num > hottest[0].Num:
		return append(hottest[:0], h)
	case h.Num == hottest[0].Num:
		return append(hottest, h)
	}
	return hottest
}

func (q *q5) advance(watermark event.Time) {
	open := int64(watermark / paneLength)
	if open <= q.closed {
		return
	}
	for ; len(q.panes) > 0; q.next++ {
		if len(q.total) == 0 {
			q.next = slices.Min(slices.Collect(maps.Keys(q.panes)))
		}
		if q.next >= open {
			break
		}
		q.closeWindow()
	}
	q.closed, *q.item() = open, tally{kind: closed, pane: open}
	q.emit()
}

// closeWindow adds the last pane of the next window to the total, proposes its hottest auctions, and subtracts its
// first pane.
func (q *q5) closeWindow() {
	for auction, n := range q.panes[q.next] {
		q.total[auction] += n
	}
	var hottest []query.HotItem
	for auction, n := range q.total {
		hottest = keepHottest(hottest, query.HotItem{Auction: auction, Num: n})
	}
	for _, h := range hottest {
		q.pass(q.next, tally{proposed, q.next, h})
	}

	start := q.next + 1 - windowPanes
	first := q.countsOf(start)
	for auction, n := range first {
		if left := q.total[auction] - n; left > 0 {
			q.total[auction] = left
		} else {
			delete(q.total, auction)
		}
	}
	clear(first)
	delete(q.panes, start)
	q.spare = append(q.spare, first)
}

// emit emits the windows that both workers have closed.
func (q *q5) emit() {
	for window, hottest := range q.hottest {
		if window < min(q.closed, q.otherClosed) {
			for _, h := range hottest {
				*q.row() = h
			}
			delete(q.hottest, window)
		}
	}
}

func (q *q5) code(c *coder) {
	codeCounts := func(c *coder, m *counts) { codeMap(c, m, func(c *coder, n *int64) { c.ints(n) }) }
	c.ints(&q.pane, &q.next, &q.closed, &q.otherClosed)
	codeCounts(c, &q.local)
	codeCounts(c, &q.total)
	codeMap(c, &q.panes, codeCounts)
	codeMap(c, &q.hottest, func(c *coder, list *[]query.HotItem) {
		codeList(c, list, func(c *coder, h *query.HotItem) { c.ints(&h.Auction, &h.Num) })
	})
}
