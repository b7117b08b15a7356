package analytic

import (
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A span has the rows from an index to before another, which is not less.
type span struct{ from, to int }

func (s span) len() int { return s.to - s.from }

// within returns the part of s that another span has.
func (s span) within(o span) span {
	from := max(s.from, o.from)
	return span{from, max(from, min(s.to, o.to))}
}

// A frame has the rows before the excluded ones, the current row if only its ties are excluded, and the rows after.
// From one row to the next, no end of these spans goes back.
type frame [3]span

// A framer finds the frames of ascending rows.
type framer struct {
	*Partition
	start, end func(i int) int
	exclude    rel.Exclusion
}

func newFramer(p *Partition, e rel.Extent) *framer {
	return &framer{p, p.bound(e.Start, 0), p.bound(e.End, 1), e.Exclude}
}

func (f *framer) at(i int) frame {
	whole, n := span{f.start(i), f.end(i)}, len(f.rows)
	excluded, kept := span{n, n}, span{}
	switch f.exclude {
	case rel.ExcludeRow:
		excluded = span{i, i + 1}
	case rel.ExcludeGroup:
		excluded = f.peersOf(i)
	case rel.ExcludeTies:
		excluded, kept = f.peersOf(i), span{i, i + 1}
	}
	return frame{span{0, excluded.from}.within(whole), kept.within(whole), span{excluded.to, n}.within(whole)}
}

// bound returns a function for the index of a bound. Side is 0 for a start, and 1 for an end.
func (p *Partition) bound(b rel.Bound, side int) func(i int) int {
	switch b.Unit {
	case rel.Unbounded:
		return func(int) int { return side * len(p.rows) }
	case rel.Rows:
		return func(i int) int { return int(min(max(int64(i+side)+b.Offset, 0), int64(len(p.rows)))) }
	case rel.Peers:
		return func(i int) int { return p.startOf(int64(p.groups[i]+side) + b.Offset) }
	}

	// In a calendar, a later row can have an earlier limit. As in PostgreSQL, the bound then stays where it is. So it
	// must also pass the rows whose results are not asked for.
	advance, passed := p.valueBound(b, side), 0
	return func(i int) int {
		for ; passed < i; passed++ {
			_ = fault.Try(func() { advance(passed) }) // the error belongs to that row
		}
		passed++
		return advance(i)
	}
}

func compilePrecedes(b rel.Bound) expr.Eval {
	return b.Precedes.Compile(func(id expr.ID) int { return int(id) })
}

// valueBound is bound for the unit [rel.Values].
func (p *Partition) valueBound(b rel.Bound, side int) func(i int) int {
	precedes, keys, next := compilePrecedes(b), make([]row.Value, 2), 0
	return func(i int) int {
		if keys[1] = p.rows[i].At(0); keys[1].IsNull() {
			return p.startOf(int64(p.groups[i] + side))
		}
		for ; next < len(p.rows); next++ {
			keys[0] = p.rows[next].At(0)
			if keys[0].IsNull() && next > i || !keys[0].IsNull() && !precedes(keys).IsTrue() {
				break
			}
		}
		return next
	}
}
