// Package mix generates streams of Nexmark events with many special cases: equal ids and prices, times at the limits
// of windows and auctions, bids before or after their auction or for an auction that does not exist, sellers that do
// not exist, pauses of up to days with empty windows, and text that JSON has to escape.
//
// [Events] returns a stream, and [WriteFile] writes it to a file for event.Read:
//
//	events := mix.Events(7, 1000)
//	err := mix.WriteFile("events.jsonl", events)
//
// # Guarantees
//
// An event is at most [Disorder] older than any event before it. So no event is late if watermarks have that delay,
// also if the stream is read in parts. Ids of people and of auctions are unique.
//
// # Not here
//
// Package generate generates the streams of the benchmark.
package mix

import (
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"github.com/flyball-stream/flyball/examples/nexmark/event"
)

// Disorder is the largest difference between an event's time and the latest time before it. It equals the delay of
// the benchmark's watermarks.
const Disorder = 4 * time.Second

// Events returns n events. The seed decides all of them. Seq is the index in the slice.
func Events(seed uint64, n int) []event.Event {
	m := &mixer{Rand: rand.New(rand.NewPCG(seed, 1)), now: beginning}
	m.hot = m.IntN(3) > 0
	events := make([]event.Event, n)
	for i := range events {
		m.advance()
		events[i] = m.next()
		events[i].Seq = int64(i)
	}
	return events
}

// beginning is 2015-07-14T23:59:30Z, shortly before midnight.
const beginning = event.Time(1_436_918_370_000)

// A mixer generates one event after another.
type mixer struct {
	*rand.Rand
	now    event.Time // the latest time so far
	hot    bool       // many bids are for one auction or from one bidder
	people int64      // number of the last id of a person
	last   int64      // number of the last id of an auction
	lots   []*lot     // receive bids
}

// A lot is an auction that receives bids. Its event may come later, or never.
type lot struct {
	id             int64
	announced      bool // the event of the auction has come
	opens, expires event.Time
}

const second = event.Time(1000)

// advance advances the time: mostly by little or nothing, often to the start of a window or beyond the end of a
// session, and rarely by hours.
func (m *mixer) advance() {
	switch n := m.IntN(1000); {
	case n < 450:
	case n < 800:
		m.now += event.Time(m.IntN(300))
	case n < 970:
		m.now += second - m.now%second
	case n < 985:
		m.now += 10 * second
	case n < 996:
		m.now += 11*second + event.Time(m.IntN(30_000))
	default:
		m.now += event.Time(m.IntN(9)) * 3600 * second
	}
}

const oldest = event.Time(Disorder / time.Millisecond)

// time returns the time of the next event: now, or up to Disorder before.
func (m *mixer) time() event.Time {
	switch m.IntN(6) {
	case 0:
		return m.now - event.Time(m.Int64N(int64(oldest)+1))
	case 1:
		return m.now - oldest
	}
	return m.now
}

func (m *mixer) next() event.Event {
	switch n := m.IntN(20); {
	case n == 0:
		return event.Event{Kind: event.PersonKind, Person: m.person()}
	case n < 4:
		return event.Event{Kind: event.AuctionKind, Auction: m.auction()}
	}
	return event.Event{Kind: event.BidKind, Bid: m.bid()}
}

const firstID = 1000

// person returns a new person. Some ids are skipped, so bids and auctions refer to people that do not exist.
func (m *mixer) person() *event.Person {
	m.people += 1 + int64(m.IntN(3)/2)
	return &event.Person{
		ID: firstID + m.people, Name: m.pick(texts), EmailAddress: "a@b", CreditCard: "1 2",
		City: m.pick(texts), State: m.pick(states), DateTime: m.time(), Extra: m.pick(texts),
	}
}

// somebody returns the id of a recent person or of one of the next.
func (m *mixer) somebody() int64 {
	if m.hot && m.IntN(2) == 0 {
		return firstID + 1
	}
	return firstID + max(0, m.people-8) + int64(m.IntN(12))
}

// auction returns a new auction. If bids came before it, its time is as early as possible, so that the auction
// includes them.
func (m *mixer) auction() *event.Auction {
	l := m.awaited()
	if l == nil {
		l = m.lot(m.IntN(4) == 0)
		l.opens = m.time()
	} else {
		l.opens = m.now - oldest
	}
	l.announced = true
	l.expires = l.opens + lengths[m.IntN(len(lengths))]
	return &event.Auction{
		ID: l.id, ItemName: m.pick(texts), Description: m.pick(texts), InitialBid: 1,
		Reserve: prices[m.IntN(len(prices))], DateTime: l.opens, Expires: l.expires,
		Seller: m.somebody(), Category: 10 + int64(m.IntN(3)), Extra: m.pick(texts),
	}
}

// awaited returns a lot that is not announced, or nil.
func (m *mixer) awaited() *lot {
	for _, l := range m.lots {
		if !l.announced && m.IntN(3) == 0 {
			return l
		}
	}
	return nil
}

// lotsAtOnce is the number of auctions that receive bids at the same time.
const lotsAtOnce = 12

// lot returns a lot with the next id. Query 2 selects such ids more often than by chance. A shunned lot receives no
// bids.
func (m *mixer) lot(shunned bool) *lot {
	m.last++
	if m.IntN(8) == 0 {
		m.last += 123 - (firstID+m.last)%123
	}
	l := &lot{id: firstID + m.last}
	if !shunned {
		m.lots = append(m.lots[max(0, len(m.lots)-lotsAtOnce+1):], l)
	}
	return l
}

func (m *mixer) bid() event.Bid {
	l := m.wanted()
	b := event.Bid{
		Auction: l.id, Bidder: m.somebody(), Price: prices[m.IntN(len(prices))],
		Channel: m.pick(channels), URL: m.pick(urls), DateTime: m.time(), Extra: m.pick(texts),
	}
	if m.IntN(8) == 0 {
		b.Price = m.Int64N(100_000_000)
	}
	bound := l.opens
	if m.IntN(2) == 0 {
		bound = l.expires
	}
	if l.announced && bound >= m.now-oldest && bound <= m.now && m.IntN(2) == 0 {
		b.DateTime = bound
	}
	return b
}

// wanted returns the lot for the next bid.
func (m *mixer) wanted() *lot {
	switch {
	case len(m.lots) == 0 || m.IntN(20) == 0:
		return m.lot(false)
	case m.hot && m.IntN(2) == 0:
		return m.lots[len(m.lots)-1]
	}
	return m.lots[m.IntN(len(m.lots))]
}

func (m *mixer) pick(from []string) string { return from[m.IntN(len(from))] }

// WriteFile writes events to a file as lines of JSON. It replaces an existing file.
func WriteFile(path string, events []event.Event) error {
	var text []byte
	for i := range events {
		var err error
		if text, err = events[i].AppendJSON(text); err != nil {
			return fmt.Errorf("write events to %s: %w", path, err)
		}
		text = append(text, '\n')
	}
	return os.WriteFile(path, text, 0o666)
}

// What is drawn is often on a bound that some query has.
var (
	lengths  = []event.Time{0, 1, 500, 2 * second, 10 * second, 60 * second, 600 * second}
	states   = []string{"OR", "ID", "CA", "WA", ""}
	channels = []string{
		"Apple", "apple", "GOOGLE", "Facebook", "Baidu", "channel-7", "channel-8", "",
	}
	prices = []int64{
		0, 1, 100, 100, 200, 9_999, 10_000, 500_000, 999_999, 1_000_000, 1_101_321, 1_101_322,
		55_066_079, 55_066_080, 90_000_000,
	}
	urls = []string{
		"https://www.nexmark.com/ab/cd/ef/item.htm?query=1",
		"https://www.nexmark.com/ab/cd/ef/item.htm?query=1&channel_id=77",
		"https://www.nexmark.com/ab/cd?channel_id=77&x=1&channel_id=&channel_id=5",
		"https://www.nexmark.com//cd/", "channel_id=7&y", "xchannel_id=7", "a/b/c/<d>", "////", "",
	}
	texts = []string{
		"", "x", "cc", "Ann Lee", `"a\\b"`, "tab\tand\nline", "<c>&amp;", "é·漢字", "\u2028c",
	}
)
