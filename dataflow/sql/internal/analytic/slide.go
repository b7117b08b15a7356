package analytic

import (
	"github.com/flyball-stream/flyball/dataflow/sql/internal/aggregate"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

func (p *Partition) passes(c Call, i int) bool {
	return c.FilterColumn < 0 || p.rows[i].At(c.FilterColumn).IsTrue()
}

// values calls f for the first argument of an aggregate in each row of a span that counts.
func (p *Partition) values(c Call, s span, f func(i int, v row.Value)) {
	for i := s.from; i < s.to; i++ {
		v := row.BoolOf(true)
		if len(c.Columns) > 0 {
			v = p.arg(c, i, 0)
		}
		if !v.IsNull() && p.passes(c, i) {
			f(i, v)
		}
	}
}

// accumulate returns the function of an aggregate that can retract values.
func (p *Partition) accumulate(c Call) func(frame) row.Value {
	var acc aggregate.Acc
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
func (p *Partition) extreme(c Call) func(frame) row.Value {
	var queues [len(frame{})][]int
	var old frame
	beats := func(a, b row.Value) bool { return b.IsNull() || row.Compare(a, b)*c.Extreme >= 0 }
	return func(f frame) (best row.Value) {
		for k, s := range f {
			q := queues[k]
			for len(q) > 0 && q[0] < s.from {
				q = q[1:]
			}
			p.values(c, span{max(old[k].to, s.from), s.to}, func(i int, v row.Value) {
				for len(q) > 0 && beats(v, p.arg(c, q[len(q)-1], 0)) {
					q = q[:len(q)-1]
				}
				q = append(q, i)
			})
			if len(q) > 0 && beats(p.arg(c, q[0], 0), best) {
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
					if p.passes(c, i) && !yield(args) {
						return
					}
				}
			}
		})
		old = f
		return result
	}
}
