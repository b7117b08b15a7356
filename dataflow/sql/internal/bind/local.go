package bind

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/aggregate"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A local is an aggregate of rows that come from one outer row, such as the elements of its array. It needs no state,
// and so is an expression.
type local struct {
	call   *rel.Call
	stages []*rel.Node
	slots  map[expr.ID]int // the outer columns come first
}

// isLocal reports whether a subquery makes its rows from the outer one.
func isLocal(n *rel.Node) bool {
	return n.IsConstant() && n.Has(func(n *rel.Node) bool { return n.Kind == rel.Expand && n.Free() != nil })
}

// localAggregate returns the expression for an aggregate of a constant node.
func localAggregate(n *rel.Node, call *rel.Call) *expr.Expr {
	call = call.Checked()
	l := &local{call: call, slots: map[expr.ID]int{}}
	define := func(column *expr.Expr) (isNew bool) {
		if _, ok := l.slots[column.Column]; ok {
			return false
		}
		l.slots[column.Column] = len(l.slots)
		return true
	}
	outer, _ := rel.Split(n.Where(call.Inputs()...).Free(), define)
	if now := expr.Now(call.At); n.Where(call.Inputs()...).ReadsClock() && define(now) {
		outer = append(outer, now)
	}
	definition := &rel.Local{Rows: n, Call: call, Outer: outer}
	for ; n.Kind != rel.Unit; n = n.In[0] {
		l.stages = slices.Insert(l.stages, 0, n)
		apply(n.New, define)
	}
	e := expr.Custom(l.String(), call.Type, call.At, l.compile, outer...)
	e.Definition = definition
	return e
}

// String describes the aggregate. Stored state depends on it.
func (l *local) String() string {
	list := func(all []*expr.Expr) string {
		return strings.Join(apply(all, func(e *expr.Expr) string {
			return e.Text(func(id expr.ID) string { return "$" + strconv.Itoa(l.slots[id]+1) })
		}), ", ")
	}
	c := l.call
	text := fmt.Sprintf("%s/%d(%s) %v", c.Name, len(c.Args), list(c.Inputs()), c.Distinct)
	for _, s := range c.Order {
		text += fmt.Sprintf(" %v %v", s.Descending, s.NullsFirst)
	}
	for _, n := range l.stages {
		if n.Set != nil {
			text += fmt.Sprintf(" %s %s", n.Join, n.Set.Name)
		}
		text += fmt.Sprintf(" (%s) as (%s)", list(n.Uses()), list(n.New))
	}
	return text
}

func (l *local) compile(outer []expr.Eval) expr.Eval {
	values := make([]row.Value, len(l.slots))
	compute := func(all []*expr.Expr) func() []row.Value {
		evals := apply(all, func(e *expr.Expr) expr.Eval {
			return e.Compile(func(id expr.ID) int { return l.slots[id] })
		})
		return func() []row.Value { return apply(evals, func(eval expr.Eval) row.Value { return eval(values) }) }
	}
	var rows [][]row.Value
	inputs := compute(l.call.Inputs())
	run := func() { rows = append(rows, inputs()) }
	for _, n := range slices.Backward(l.stages) {
		if next := run; n.Kind == rel.Filter {
			test := compute([]*expr.Expr{rel.And(n.Cond...)})
			run = func() {
				if test()[0].IsTrue() {
					next()
				}
			}
		} else {
			args, to := compute(n.Exprs), values[l.slots[n.New[0].Column]:][:len(n.New)]
			run = func() { extend(n, args(), to, next) }
		}
	}
	return func(of []row.Value) row.Value {
		for i, eval := range outer {
			values[i] = eval(of)
		}
		rows = nil
		run()
		return l.result(rows)
	}
}

// extend sets the new columns of a Map or an Expand, and calls next for each row.
func extend(n *rel.Node, args, to []row.Value, next func()) {
	if n.Kind == rel.Map {
		copy(to, args)
		next()
		return
	}
	last := len(to) - 1
	to[last] = row.IntOf(0)
	n.Set.Each(args, to[:last], func() {
		to[last].N++
		next()
	})
	if n.Join == rel.Left && to[last].N == 0 {
		clear(to)
		next()
	}
}

// result aggregates rows that have the inputs of the call.
func (l *local) result(rows [][]row.Value) row.Value {
	c, width := l.call, len(l.call.Args)
	rows = slices.DeleteFunc(rows, func(r []row.Value) bool {
		return c.Filter != nil && !r[len(r)-1].IsTrue() || c.Fold == nil && width > 0 && r[0].IsNull()
	})
	key := func(r []row.Value) (b []byte) {
		for i, s := range c.Order {
			b = row.AppendOrder(b, r[width+i], s.Descending, s.NullsFirst)
		}
		for i := 0; i < width && (c.Distinct || c.Extreme != 0); i++ {
			b = row.AppendOrder(b, r[i], c.Extreme > 0, false)
		}
		return b
	}
	slices.SortStableFunc(rows, func(a, b []row.Value) int { return bytes.Compare(key(a), key(b)) })
	if c.Distinct {
		rows = slices.CompactFunc(rows, func(a, b []row.Value) bool { return bytes.Equal(key(a), key(b)) })
	}
	switch {
	case c.Fold != nil:
		return c.Fold(slices.Values(apply(rows, func(r []row.Value) []row.Value { return r[:width] })))
	case c.Add != nil:
		var acc aggregate.Acc
		for _, r := range rows {
			c.Add(&acc, append(r, row.Value{})[0], 1)
		}
		return c.Result(acc)
	case len(rows) > 0:
		return rows[0][0]
	}
	return row.Value{}
}
