package analytic

import (
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/aggregate"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A Carry stands for the first rows of a partition. It has only the values that the calls of a window need,
// so it stays the same if a change among these rows does not concern the later ones. The zero value stands for no rows.
type Carry struct {
	parts []part // by call
	peers string // of the last row
}

// A part is the share of one call in a [Carry].
//
// Row_number counts rows in Count, and dense_rank groups of peers. Rank counts rows too, and has those before the last
// group in N. First_value and nth_value count up to their row.
type part struct {
	aggregate.Acc
	value row.Value // the one that the call would pick
}

// Clone returns a carry that does not change with c.
func (c Carry) Clone() Carry { return Carry{slices.Clone(c.parts), c.peers} }

// Equal reports whether two carries are the same, and so give the same results.
func (c Carry) Equal(o Carry) bool { return c.peers == o.peers && slices.Equal(c.parts, o.parts) }

// Size estimates the bytes that c refers to.
func (c Carry) Size() (n int) {
	for _, p := range c.parts {
		n += int(unsafe.Sizeof(p)) + len(p.S) + len(p.value.S)
	}
	return n + len(c.peers)
}

// endsIn reports whether the last row of c belongs to a group of peers.
func (c Carry) endsIn(peers string) bool { return c.parts != nil && c.peers == peers }

// Extend adds the next entry of its partition to a carry.
func (w *Window) Extend(c *Carry, e Entry) {
	isPeer := c.endsIn(e.Peers)
	c.peers = e.Peers
	if c.parts == nil {
		c.parts = make([]part, len(w.calls))
	}
	for _, i := range w.carried {
		c.parts[i].add(&w.calls[i], e, isPeer)
	}
}

func (p *part) add(c *Call, e Entry, isPeer bool) {
	switch c.Name {
	case "row_number":
		p.Count += e.Copies
	case "rank":
		if !isPeer {
			p.N = p.Count
		}
		p.Count += e.Copies
	case "dense_rank":
		if !isPeer {
			p.Count++
		}
	case "first_value", "nth_value":
		n := int64(1)
		if c.Name == "nth_value" {
			n = e.Row.At(c.Columns[1]).N
		}
		if p.Count < n {
			p.Count, p.value = min(p.Count+e.Copies, n), e.Row.At(c.Columns[0])
		}
	case "last_value":
		p.value = e.Row.At(c.Columns[0])
	default:
		p.aggregate(c, c.argument(e.Row), e.Copies)
	}
}

func (p *part) aggregate(c *Call, v row.Value, copies int64) {
	switch {
	case v.IsNull():
	case c.Extreme != 0:
		if c.beats(v, p.value) {
			p.value = v
		}
	case c.Type.Kind == row.Bool: // of the values, only the one that decides the result matters
		if p.Count == 0 || v.IsTrue() == (c.Name == "bool_or") {
			p.Acc = aggregate.Acc{}
			c.Add(&p.Acc, v, 1)
		}
	default:
		c.Add(&p.Acc, v, copies)
	}
}
