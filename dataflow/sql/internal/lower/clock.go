package lower

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/motion"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/steps"
)

// Only a [steps.Clock] can compute an expression that reads the clock. So these are first hoisted out of all other
// operators into a Map, whole if possible: a comparison changes once, and its operand all the time.

func readsClock(all []*expr.Expr) bool { return slices.ContainsFunc(all, (*expr.Expr).ReadsClock) }

// A hoister collects expressions for a Map on an input.
type hoister struct {
	*Flow
	in             *rel.Node
	columns, terms []*expr.Expr
}

// hoist returns a column in place of an expression that reads the clock.
func (h *hoister) hoist(e *expr.Expr) *expr.Expr {
	if e == nil || !e.ReadsClock() {
		return e
	}
	if i := slices.IndexFunc(h.terms, e.Equal); i >= 0 {
		return h.columns[i]
	}
	column := expr.Column(h.column(e.Type.Kind).Column, e.Type, e.At)
	h.columns, h.terms = append(h.columns, column), append(h.terms, e)
	return column
}

func (h *hoister) hoistAll(all []*expr.Expr) (results []*expr.Expr) {
	for _, e := range all {
		results = append(results, h.hoist(e))
	}
	return results
}

func (h *hoister) hoistOrder(order []rel.Sort) []rel.Sort {
	order = slices.Clone(order)
	for i := range order {
		order[i].Expr = h.hoist(order[i].Expr)
	}
	return order
}

// inputFor returns the input with the hoisted columns, for the node that reads them.
func (h *hoister) inputFor(reader *rel.Node) *rel.Node {
	if h.terms == nil {
		return h.in
	}
	n := h.in.With(h.columns, h.terms...)
	n.Needed = neededBelow(reader)
	return n
}

// neededBelow returns the columns that a node and those above it read.
func neededBelow(n *rel.Node) rel.Columns {
	needed := rel.ColumnsOf(n.Uses()...)
	if n.Kind > rel.Group {
		maps.Copy(needed, n.Needed)
	}
	return needed
}

// hoistQuery is hoistClock for a query and its output.
func (f *Flow) hoistQuery(q rel.Query) rel.Query {
	h := hoister{Flow: f, in: f.hoistClock(q.Node)}
	q.Exprs = h.hoistAll(q.Exprs)
	q.Node = h.inputFor(&rel.Node{Exprs: q.Exprs})
	return q
}

// hoistClock returns a copy of an optimized tree in which only nodes of the kind Map read the clock.
func (f *Flow) hoistClock(n *rel.Node) *rel.Node {
	n = n.On(slices.Clone(n.In)...)
	for i, in := range n.In {
		n.In[i] = f.hoistClock(in)
	}
	switch {
	case n.Kind == rel.Map || !readsClock(n.Uses()):
		return n
	case n.Kind == rel.Join:
		return f.hoistFromJoin(n)
	case n.Kind == rel.Filter:
		timed, others := rel.Split(n.Cond, (*expr.Expr).ReadsClock)
		return f.filterByClock(n.In[0].Where(others...), timed, n.Needed)
	case n.Kind == rel.Expand:
		n.Exprs = motion.Series(n.Set, n.Exprs)
	}

	h := hoister{Flow: f, in: n.In[0]}
	n.Exprs, n.Order, n.Time = h.hoistAll(n.Exprs), h.hoistOrder(n.Order), h.hoist(n.Time)
	n.Calls = slices.Clone(n.Calls)
	for i := range n.Calls {
		c := *n.Calls[i]
		c.Args, c.Order = h.hoistAll(c.Args), h.hoistOrder(c.Order)
		c.Filter, c.Peers = h.hoist(c.Filter), h.hoistAll(c.Peers)
		n.Calls[i] = &c
	}
	n.In[0] = h.inputFor(n)
	return n
}

// filterByClock returns the rows of a node that meet conditions on the clock.
func (f *Flow) filterByClock(in *rel.Node, cond []*expr.Expr, needed rel.Columns) *rel.Node {
	if cond == nil {
		return in
	}
	h := hoister{Flow: f, in: in}
	n := in.Where(h.hoist(rel.And(cond...)))
	n.Needed = needed
	return n.On(h.inputFor(n))
}

// hoistFromJoin gives each side the largest parts of the conditions that it can compute. An inner join does so only
// for its keys.
func (f *Flow) hoistFromJoin(n *rel.Node) *rel.Node {
	sides := []*hoister{{Flow: f, in: n.In[0]}, {Flow: f, in: n.In[1]}}
	needed, own := n.Needed, []rel.Columns{n.In[0].Columns(), n.In[1].Columns()}
	after, cond := rel.Split(n.Cond, func(c *expr.Expr) bool {
		key, _ := rel.Equality(c, own[0])
		return n.Join == rel.Inner && key == nil && c.ReadsClock()
	})
	for i, c := range cond {
		cond[i] = c.Replace(func(e *expr.Expr) *expr.Expr {
			if side := slices.IndexFunc(own, func(c rel.Columns) bool { return c.Cover(e) }); side >= 0 {
				return sides[side].hoist(e)
			}
			return nil
		})
	}
	n.Cond, n.Needed = cond, maps.Clone(needed).Add(after...)
	n.In = []*rel.Node{sides[0].inputFor(n), sides[1].inputFor(n)}
	return f.filterByClock(n, after, needed)
}

// extend returns a stream with the columns of a Map.
func (f *Flow) extend(in stream, n *rel.Node) stream {
	if !readsClock(n.Exprs) {
		return in.then(n)
	}
	timed, others := &rel.Node{Kind: rel.Map}, &rel.Node{Kind: rel.Map}
	for i, e := range n.Exprs {
		to := others
		if e.ReadsClock() {
			to = timed
		}
		to.New, to.Exprs = append(to.New, n.New[i]), append(to.Exprs, e)
	}
	columns := in.needed(neededBelow(n))
	query := in.list("", timed.Exprs) + in.list("with", columns)
	s := f.step(cmp.Or(timed.Exprs[0].At, n.At), "clock", query, in)
	d := &steps.Clock{
		Query: s.query, Columns: columns, Terms: timed.Exprs, Zone: f.catalog.Zone,
		IsContinuous: slices.ContainsFunc(timed.Exprs, motion.IsContinuous),
	}
	s.unbounded(in.grows, "each row of %[1]s for ever, because it depends on the clock; read recent(%[1]s, interval)")
	if d.IsContinuous && len(columns) > 0 { // rows without columns are stored as one
		s.g.Warn("", s.name+" computes its rows again at each commit and may rewrite all, because a value moves with "+
			"now(); compare it with a column of one table, use current_date or date_trunc('minute', now()), or "+
			"compute it when you read")
	}
	rows := s.admitting(d.Admission()).keyed(in, "in", steps.Whole(columns), nil)
	out := s.output(d.Add(rows, s.name, s.keyed(f.readClock(), "time", nil, nil), s.stores(true)))
	out.pass(in, columns)
	for i, column := range timed.New {
		out.add(column, in.text(timed.Exprs[i]))
	}
	s.checked(&out, steps.Problem{Results: len(timed.New)})
	return out.then(others)
}

// readClock returns the source that gives commits their time. A graph has one for each stage.
func (f *Flow) readClock() stream {
	if f.clock.from != nil {
		return f.clock
	}
	name := "now/source"
	for n := 2; slices.ContainsFunc(f.builder.Steps(), func(s *plan.Step) bool { return s.Name == name }); n++ {
		name = fmt.Sprint("now/source-", n)
	}
	f.clock.from = dataflow.Read(f.g, name, nothing{}, dataflow.ReadParallelism[row.Row](1),
		func(r *dataflow.Reading[row.Row]) error {
			r.Step.Source.IsClock = true
			return nil
		})
	return f.clock
}
