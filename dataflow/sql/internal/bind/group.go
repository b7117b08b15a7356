package bind

import (
	"cmp"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/aggregate"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
)

const approxCount = "approx_count_distinct"

func isAggregate(name string) bool { return name == approxCount || aggregate.Is(name) }

func (c *Catalog) count(at fault.Pos, args ...*expr.Expr) *rel.Call {
	return &rel.Call{Func: *aggregate.Bind(c.x, "count", at, args), At: at}
}

// call binds the call of an aggregate.
func (b *block) call(f *ast.FuncCall, allows parts) *rel.Call {
	const clause = "an aggregate"
	name, args := funcName(f), b.bindAll(f.Args, clause, allows)
	c := &rel.Call{At: b.at(f), Distinct: f.AggDistinct}
	c.Order = b.order(f.AggOrder, func(n *ast.Node) *expr.Expr { return b.bind(n, clause, allows) })
	if cond := b.condition(f.AggFilter, "FILTER", allows); cond != nil {
		c.Filter = rel.And(cond...)
	}
	switch isOrdered := name == "mode" || strings.HasPrefix(name, "percentile_"); {
	case isOrdered != f.AggWithinGroup:
		fault.Throw(c.At,
			"WITHIN GROUP (ORDER BY ...) belongs to percentile_cont, percentile_disc and mode, and only to them")
	case isOrdered && len(rel.ColumnsOf(args...)) > 0:
		fault.Refuse(c.At, name+" with a column as its fraction", "use a constant")
	case isOrdered:
		args = append(rel.Sorted(c.Order), args...)
	case args == nil && (!f.AggStar || name != "count") || f.FuncVariadic:
		fault.Throw(c.At, "%s needs a plain argument; to count rows, write count(*)", name)
	case c.Distinct && c.Order != nil && positions(rel.Sorted(c.Order), args) == nil:
		fault.Throw(c.At, "with DISTINCT, an aggregate can only be ordered by its arguments; order by those")
	case name == approxCount:
		name, c.Distinct = "count", true
	}
	if c.Filter != nil {
		filtered := func(e *expr.Expr) *expr.Expr { return b.filtered(c.Filter, e) }
		args, c.Order = apply(args, filtered), resort(c.Order, apply(rel.Sorted(c.Order), filtered))
	}
	c.Func = *aggregate.Bind(b.x, name, c.At, args)
	if c.Fold == nil {
		c.Order, c.Distinct = nil, c.Distinct && c.Extreme == 0
	}
	return c
}

// aggregate returns the column of an aggregate.
func (b *block) aggregate(f *ast.FuncCall) *expr.Expr {
	c := b.call(f, subqueries)
	i := slices.IndexFunc(b.aggregates, func(o *rel.Call) bool {
		return o.Name == c.Name && o.Distinct == c.Distinct && len(o.Args) == len(c.Args) &&
			slices.EqualFunc(o.Order, c.Order, rel.Sort.Equal) &&
			slices.EqualFunc(o.Inputs(), c.Inputs(), (*expr.Expr).Equal)
	})
	if i >= 0 {
		return b.results[i]
	}
	if len(b.aggregates) == maxColumns {
		fault.Throw(c.At, "the query has more than %d aggregates; divide it", maxColumns)
	}
	b.aggregates, b.results = append(b.aggregates, c), append(b.results, b.column(c.Type, c.At, c.Args...))
	return b.results[len(b.results)-1]
}

// groupKey binds an expression of GROUP BY.
func (b *block) groupKey(n *ast.Node, q rel.Query) *expr.Expr {
	key := b.output(n, q, "GROUP BY")
	after := rel.ColumnsOf(b.results...)
	for _, c := range b.groupingSets.calls {
		after.Add(c.column)
	}
	for _, d := range b.deferred {
		after[d.column.Column] = d.part == windowCalls || slices.ContainsFunc(d.args, after.Touch)
	}
	if after.Touch(key) {
		fault.Throw(b.at(n), "an aggregate or window function cannot be in GROUP BY; compute it in a subquery in FROM")
	}
	return key
}

// grouping returns a Group without an input and without aggregates.
func (c *Catalog) grouping(keys []*expr.Expr, at fault.Pos) *rel.Node {
	expr.CheckKeys(keys...)
	g := &rel.Node{Kind: rel.Group, At: at}
	for _, key := range keys {
		c.addKey(g, key)
	}
	return g
}

// addKey adds a key to a Group unless it has it, and returns its column.
func (c *Catalog) addKey(g *rel.Node, key *expr.Expr) *expr.Expr {
	if i := slices.IndexFunc(g.Exprs, key.Equal); i >= 0 {
		return g.New[i]
	}
	column := key
	if key.Op != expr.OpColumn {
		column = c.column(key.Type, key.At, key)
	}
	g.New = slices.Insert(slices.Clone(g.New), len(g.Exprs), column)
	g.Exprs = append(slices.Clip(g.Exprs), key)
	return column
}

// group adds the grouping, and rewrites the expressions that follow it in place.
func (b *block) group(keys []*expr.Expr, following ...[]*expr.Expr) {
	g := b.grouping(keys, b.node.At)
	if all := slices.Concat(b.results, keys); len(all) > 0 {
		g.At = cmp.Or(all[0].At, g.At)
	}
	g.Calls, g.New = b.aggregates, append(g.New, b.results...)
	common, _ := rel.Split(keys, b.groupingSets.isCommon)
	for _, c := range g.Calls {
		b.orderCall(c, common)
	}
	b.ordering = b.ordering.Lost("GROUP BY")
	if keys == nil {
		b.ordering = rel.Ordering{}
	}
	b.attach(g.Uses()...)
	for _, d := range b.deferred {
		if d.add != nil {
			following = append(following, d.args)
		}
	}

	input := b.node.Columns()
	rewrite := func(e *expr.Expr) *expr.Expr {
		isInput := e.Op == expr.OpColumn && input[e.Column]
		if e.Op != expr.OpConst && slices.ContainsFunc(g.Exprs, e.Equal) || isInput && b.dependsOn(e, common) {
			return expr.Column(b.addKey(g, e).Column, e.Type, e.At)
		}
		if isInput {
			fault.Throw(e.At,
				"this column has several values in a group; add it to GROUP BY, or use it in an aggregate")
		}
		return b.groupingValue(e)
	}
	for _, list := range following {
		for i, e := range list {
			list[i] = e.Replace(rewrite)
		}
	}
	if b.groupingSets.number != nil {
		b.applySets(g)
	}
	b.add(g)
}

// dependsOn reports whether keys have the primary key of a column's table.
func (b *block) dependsOn(column *expr.Expr, keys []*expr.Expr) bool {
	return slices.ContainsFunc(b.aliases, func(a alias) bool {
		return positions(a.key, keys) != nil &&
			slices.ContainsFunc(a.columns, func(c named) bool { return c.Equal(column) })
	})
}
