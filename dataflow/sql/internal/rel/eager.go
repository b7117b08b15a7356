package rel

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/aggregate"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// aggregateEagerly moves the aggregates of a Group below its join, if they read one side, and nothing else tells that
// side's rows with one key of the join apart. The join then stores a row for each customer and not for each order, and
// the change of a customer costs one row.
func (p *Planner) aggregateEagerly(g *Node) *Node {
	j := g.In[0]
	if g.Calls == nil || j.Kind != Join || j.Join != Inner && j.Join != Left {
		return g
	}
	for side := range j.In {
		keys := eagerKeys(g, side)
		if keys == nil {
			continue
		}
		s := splitter{Planner: p, isPadded: j.Join == Left && side == 1}
		s.below = &Node{Kind: Group, At: g.At, In: []*Node{j.In[side]}, Exprs: keys, New: slices.Clone(keys)}
		j = j.On(slices.Clone(j.In)...)
		j.In[side] = s.below
		if len(g.Exprs) == 0 || !IsUnique(j, g.Exprs) {
			s.above = &Node{Kind: Group, At: g.At, In: []*Node{j}, Exprs: g.Exprs}
			s.above.New = slices.Clone(g.New[:len(g.Exprs)])
		}
		if slices.ContainsFunc(g.Calls, func(c *Call) bool { return !s.canSplit(c) }) {
			j = g.In[0]
			continue
		}
		var results []*expr.Expr
		for _, c := range g.Calls {
			results = append(results, s.split(c))
		}
		j.In[side] = p.aggregateEagerly(s.below)
		if s.above == nil {
			return j.With(g.New, slices.Concat(g.Exprs, results)...)
		}
		return s.above.With(g.New[len(g.Exprs):], results...)
	}
	return g
}

// eagerKeys returns the columns by which a side of a Group's join can be grouped to fewer rows, or nil.
func eagerKeys(g *Node, side int) (keys []*expr.Expr) {
	j := g.In[0]
	others := j.In[side].Columns()
	for _, e := range keysOf(j.In[0], j.In[1], j.Cond)[side] {
		if e.Op == expr.OpCast {
			e = e.Args[0]
		}
		if e.Op == expr.OpColumn && e.Type.HasOneForm() && others[e.Column] {
			keys, others[e.Column] = append(keys, e), false
		}
	}
	if slices.ContainsFunc(slices.Concat(g.Exprs, j.Cond), others.Touch) || IsUnique(j.In[side], keys) {
		return nil
	}
	return keys
}

// A splitter divides aggregates between a Group below a join and one above it.
type splitter struct {
	*Planner
	below    *Node
	above    *Node // nil if each group would have one row
	isPadded bool  // the join may have NULLs for the columns of below
}

// canSplit reports whether the result of a call stays exactly the same. A sum of floats would be rounded twice.
func (s *splitter) canSplit(c *Call) bool {
	columns := s.below.In[0].Columns()
	for _, e := range c.Inputs() {
		if !columns.Cover(e) || !CannotFail(e) {
			return false
		}
	}
	// The call must ignore padding, or be a plain count(*).
	if s.isPadded && (len(c.Args) == 0 && c.Filter != nil || len(c.Args) > 0 && !isStrict(c.Args[0], columns)) {
		return false
	}
	switch c.Name {
	case "min", "max", "bool_and", "bool_or", "every":
		return !c.IsOnly
	case "count", "sum", "avg":
		return (c.Type.Kind == row.Int8 || c.Type.Kind == row.Numeric) && (!c.Distinct || s.above == nil)
	}
	return false
}

// split adds the parts of a call to the groups, and returns its result.
func (s *splitter) split(c *Call) *expr.Expr {
	callOf := func(name string, filter *expr.Expr, args ...*expr.Expr) *Call {
		return &Call{Func: *aggregate.Bind(logic, name, c.At, args), At: c.At, Filter: filter}
	}
	orElse := func(count *expr.Expr, n int64) *expr.Expr {
		return logic.Call(expr.OpCoalesce, c.At, count, expr.Const(row.IntOf(n), c.Type, c.At))
	}
	if c.Name == "avg" && s.above != nil { // the sum is NULL if the count is 0
		sum, count := s.split(callOf("sum", c.Filter, c.Args...)), s.split(callOf("count", c.Filter, c.Args...))
		return logic.Call("/", c.At, logic.Cast(sum, c.Type, expr.Implicit), count)
	}

	part := s.add(s.below, c)
	if c.Name == "count" && s.isPadded {
		part = orElse(part, row.BoolOf(len(c.Args) == 0).N)
	}
	switch {
	case s.above == nil:
		return part
	case c.Name == "count":
		return orElse(logic.Cast(s.add(s.above, callOf("sum", nil, part)), c.Type, expr.Assignment), 0)
	}
	return logic.Cast(s.add(s.above, callOf(c.Name, nil, part)), c.Type, expr.Assignment)
}

// add adds a call to a Group, and returns its column.
func (s *splitter) add(g *Node, c *Call) *expr.Expr {
	column := s.column(c.Type)
	g.Calls, g.New = append(g.Calls, c), append(g.New, column)
	return column
}
