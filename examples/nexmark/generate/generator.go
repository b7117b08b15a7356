package generate

import (
	"fmt"

	"github.com/flyball-stream/flyball/examples/nexmark/event"
)

// A Generator generates the events of a stream, or of a part of it, in order. Only one goroutine
// may use it.
type Generator struct {
	cfg      Config
	part     part
	pos      int64
	channels *channels
	text     text
	era      era

	seed                    uint64 // scrambled
	rate                    divisor
	hotAuctions, hotBidders bound
	bidTexts                filler

	people   []event.Person // free memory for the next ones
	auctions []event.Auction
}

// New returns a generator of the first n events, or of all events if n is negative.
func New(cfg Config, n int64) (*Generator, error) {
	cfg, err := cfg.resolved()
	if err != nil {
		return nil, err
	}
	if n, err = checked(n); err != nil {
		return nil, err
	}
	return newGenerator(cfg, newPart(&cfg, n, 0, 1)), nil
}

// NewSplit returns a generator of one of the cfg.Splits parts of the first n events, as a source reads it. It starts at
// position 0, or at one that [Generator.Position] has returned for the same arguments.
func NewSplit(cfg Config, n int64, split int, position int64) (*Generator, error) {
	g, err := New(cfg, n)
	if err != nil {
		return nil, err
	}
	g.part, g.pos = newPart(&g.cfg, g.part.count, int64(split), int64(g.cfg.Splits)), position
	if split < 0 || split >= g.cfg.Splits || position < 0 || position > g.part.end {
		return nil, fmt.Errorf("configure the generator: its %d splits have no split %d with a position %d",
			g.cfg.Splits, split, position)
	}
	return g, nil
}

// Position returns the position of the next event.
func (g *Generator) Position() int64 { return g.pos }

// checked returns the number of events for the argument n.
func checked(n int64) (int64, error) {
	if n > maxEvents {
		return 0, fmt.Errorf("configure the generator: %d events are more than %d",
			n, int64(maxEvents))
	} else if n < 0 {
		n = maxEvents
	}
	return n, nil
}

// newGenerator returns a generator for a configuration that was resolved.
func newGenerator(cfg Config, p part) *Generator {
	return &Generator{
		cfg: cfg, part: p, channels: channelTable(), text: text{mode: cfg.Texts}, era: newEra(&cfg, 0),
		seed: scramble(cfg.Seed), rate: newDivisor(uint64(cfg.Rate)),
		hotAuctions: newBound(int64(cfg.HotAuctions)), hotBidders: newBound(int64(cfg.HotBidders)),
		bidTexts: newFiller(4*8, cfg.BidBytes),
	}
}

// Fill sets the elements of dst to the next events and returns their number, which is smaller than
// len(dst) only at the end. The events share memory with each other, but not with dst.
func (g *Generator) Fill(dst []event.Event) int { return g.fill(dst, g.part.end) }

// fill is Fill up to a position.
func (g *Generator) fill(dst []event.Event, end int64) (n int) {
	for ; n < len(dst) && g.pos < end; g.pos++ {
		number := g.part.slot(g.pos)
		if g.part.unit > 0 {
			var ok bool
			if number, ok = g.part.at(&g.cfg, g.pos); !ok {
				continue
			}
		}
		g.make(&dst[n], number)
		n++
		if len(g.text.buf) >= chunkBytes {
			g.text.flush()
		}
	}

	g.text.flush()
	return n
}

// make sets e to the event with a number. Its strings are set by the next flush.
func (g *Generator) make(e *event.Event, number int64) {
	id := g.cfg.id(number)
	r := newRandom(uint64(id))
	if g.cfg.Seed != 0 {
		r.state = scramble(g.seed^uint64(id)) << 16
	}

	rest := id - g.era.first
	if uint64(rest) >= all {
		g.era = newEra(&g.cfg, id)
		rest = id - g.era.first
	}
	e.Seq = number
	if rest >= people+auctions {
		e.Kind, e.Auction, e.Person = event.BidKind, nil, nil
		g.setBid(&e.Bid, id, r)
		return
	}
	*e = event.Event{Seq: number}
	if rest < people {
		e.Kind, e.Person = event.PersonKind, g.newPerson()
		g.setPerson(e.Person, id, &r)
	} else {
		e.Kind, e.Auction = event.AuctionKind, g.newAuction()
		g.setAuction(e.Auction, id, &r)
	}
}

// at returns the event time of the event with an ID.
func (g *Generator) at(id int64) event.Time {
	return g.cfg.Start + event.Time(g.rate.divide(uint64(id)*second))
}

// chunkEvents is the number of people or auctions that share one allocation.
const chunkEvents = 16

func (g *Generator) newPerson() *event.Person {
	if len(g.people) == 0 {
		g.people = make([]event.Person, chunkEvents)
	}
	p := &g.people[0]
	g.people = g.people[1:]
	return p
}

func (g *Generator) newAuction() *event.Auction {
	if len(g.auctions) == 0 {
		g.auctions = make([]event.Auction, chunkEvents)
	}
	a := &g.auctions[0]
	g.auctions = g.auctions[1:]
	return a
}
