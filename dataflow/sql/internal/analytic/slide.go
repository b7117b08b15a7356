package analytic

import (
	"github.com/flyball-stream/flyball/dataflow/sql/internal/aggregate"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

func (c *Call) passes(r row.Row) bool { return c.FilterColumn < 0 || r.At(c.FilterColumn).IsTrue() }

// argument returns the first argument of an aggregate, or NULL if a row does not count.
func (c *Call) argument(r row.Row) row.Value {
	switch {
	case !c.passes(r):
		return row.Value{}
	case len(c.Columns) == 0:
		return row.BoolOf(true)
	}
	return r.At(c.Columns[0])
}

// beats reports whether min or max prefers a value to an earlier one, which may be NULL.
func (c *Call) beats(v, earlier row.Value) bool {
	return earlier.IsNull() || row.Compare(v, earlier)*c.Extreme >= 0
}

// values calls f for the first argument of an aggregate in each row of a span that counts.
func (p *Partition) values(c Call, s span, f func(i int, v row.Value)) {
	for i := s.from; i < s.to; i++ {
		if v := c.argument(p.rows[i]); !v.IsNull() {
			f(i, v)
		}
	}
}

// accumulate returns the function of an aggregate that can retract values. Acc is its part of the carry.
func (p *Partition) accumulate(c Call, acc aggregate.Acc) func(frame) row.Value {
	var old frame
	return func(f frame) row.Value {
		for k, s := range f {
			p.values(c, span{old[k].from, min(old[k].to, s.from)}, func(_ int, v row.Value) { c.Add(&acc, v, -1) })
			p.values(c, span{max(old[k].to, s.from), s.to}, func(_ int, v row.Value) { c.Add(&acc, v, 1) })
		}
		old = f
		return c.Result(acc)
	}
}

// extreme returns the function of min or max. For each span, a queue has the rows that no later one beats.
func (p *Partition) extreme(c Call, carried row.Value) func(frame) row.Value {
	var queues [len(frame{})][]int
	var old frame
	return func(f frame) row.Value {
		best := carried
		for k, s := range f {
			q := queues[k]
			for len(q) > 0 && q[0] < s.from {
				q = q[1:]
			}
			p.values(c, span{max(old[k].to, s.from), s.to}, func(i int, v row.Value) {
				for len(q) > 0 && c.beats(v, p.arg(c, q[len(q)-1], 0)) {
					q = q[:len(q)-1]
				}
				q = append(q, i)
			})
			if len(q) > 0 && c.beats(p.arg(c, q[0], 0), best) {
				best = p.arg(c, q[0], 0)
			}
			queues[k] = q
		}
		old = f
		return best
	}
}

// fold returns the function of an aggregate that needs all its rows. It runs once for rows with the same frame.
func (p *Partition) fold(c Call) func(frame) row.Value {
	old, args := frame{{-1, -1}}, make([]row.Value, len(c.Columns))
	var result row.Value
	return func(f frame) row.Value {
		if f == old {
			return result
		}
		result = c.Fold(func(yield func([]row.Value) bool) {
			for _, s := range f {
				for i := s.from; i < s.to; i++ {
					for n := range args {
						args[n] = p.arg(c, i, n)
					}
					if c.passes(p.rows[i]) && !yield(args) {
						return
					}
				}
			}
		})
		old = f
		return result
	}
}
