package bind

import (
	"cmp"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
)

const anyPart = subqueries | aggregates | windowCalls | setCalls

// query binds a query within a block, which may be nil.
func (c *Catalog) query(parent *block, s *ast.SelectStmt) rel.Query { return c.block(parent).query(s) }

func (b *block) query(s *ast.SelectStmt) rel.Query {
	q := b.clauses(s)
	if b.parent == nil {
		return b.unnested(q)
	}
	return q
}

// clauses binds a query, whose joins may be dependent.
func (b *block) clauses(s *ast.SelectStmt) (q rel.Query) {
	if s.IntoClause != nil {
		fault.Refuse(b.at(s.IntoClause), "SELECT INTO", "use CREATE TABLE name WITH (...) AS SELECT")
	}
	if s.LockingClause != nil {
		fault.Refuse(b.at(s), "FOR UPDATE or FOR SHARE", "leave it out")
	}
	b.with(s.WithClause)
	switch {
	case s.Larg != nil:
		q = b.setOperation(s)
	case s.ValuesLists != nil:
		q = b.values(s.ValuesLists)
	default:
		return b.plain(s)
	}
	b.node, b.ordering = q.Node, q.Ordering
	b.limit(s, b.order(s.SortClause, func(n *ast.Node) *expr.Expr { return b.output(n, q, "ORDER BY") }))
	q.Node, q.Ordering = b.node, b.ordering
	return q
}

// A cte is a query of WITH.
type cte struct {
	*ast.CommonTableExpr
	hasBegun bool
	view     *rel.View // once it is bound
}

// with binds WITH. Under RECURSIVE, a query also sees those behind it.
func (b *block) with(w *ast.WithClause) {
	all := apply(w.GetCtes(), func(n *ast.Node) *cte { return &cte{CommonTableExpr: n.GetCommonTableExpr()} })
	for _, c := range all {
		if c.Ctequery.GetSelectStmt() == nil {
			fault.Refuse(b.at(c), "a statement in WITH that changes data", "use SELECT")
		}
		if b.ctes[c.Ctename] != nil {
			fault.Throw(b.at(c), "WITH has two queries %q; rename one", c.Ctename)
		}
		if !w.Recursive {
			b.viewOf(c, b.at(c))
		}
		b.ctes[c.Ctename] = c
	}
	for _, c := range all {
		b.viewOf(c, b.at(c))
	}
}

// viewOf returns the view of one of the block's queries of WITH.
func (b *block) viewOf(c *cte, at fault.Pos) *rel.View {
	if c.view != nil {
		return c.view
	}
	if c.hasBegun {
		fault.Refuse(at, "recursion in WITH RECURSIVE", "write a join for each level")
	}
	c.hasBegun = true
	q := b.computed(b.Catalog.query(b, c.Ctequery.GetSelectStmt()))
	q.Names = rename(q.Names, c.Aliascolnames, b.at(c))
	if q.Node.Free() == nil && q.Node.Where(rel.Sorted(q.Ordering.Sorts)...).Free() != nil {
		q.Ordering = q.Ordering.Lost("a subquery that sorts by a column of an outer query")
	}
	c.view = hide(&rel.View{Query: q}, rel.Sorted(q.Ordering.Sorts))
	return c.view
}

// computed returns a query whose output has only columns of its node.
func (c *Catalog) computed(q rel.Query) rel.Query {
	var columns, values []*expr.Expr
	own := q.Node.Columns()
	q.Exprs = apply(c.typed(q).Exprs, func(e *expr.Expr) *expr.Expr {
		if e.Op == expr.OpColumn && own[e.Column] {
			return e
		}
		columns, values = append(columns, c.column(e.Type, e.At, e)), append(values, e)
		return columns[len(columns)-1]
	})
	q.Node, q.Ordering = q.Node.With(columns, values...), renamed(q.Ordering, values, columns)
	return q
}

// plain binds a SELECT with a list of expressions.
func (b *block) plain(s *ast.SelectStmt) rel.Query {
	b.references = referencesIn(s)
	b.from(s.FromClause)
	b.where(b.condition(s.WhereClause, "WHERE", subqueries))
	for _, n := range s.WindowClause {
		b.windows[n.GetWindowDef().Name] = b.inherit(n.GetWindowDef())
	}
	q := b.selectList(s.TargetList)
	having := b.condition(s.HavingClause, "HAVING", subqueries|aggregates)
	order := b.order(s.SortClause, func(n *ast.Node) *expr.Expr { return b.output(n, q, "ORDER BY") })
	isDistinct := len(s.DistinctClause) == 1 && s.DistinctClause[0].GetNode() == nil
	var on []*expr.Expr
	if !isDistinct {
		on = apply(s.DistinctClause, func(n *ast.Node) *expr.Expr { return b.output(n, q, "DISTINCT ON") })
	}
	if isDistinct {
		order = resort(order, b.twinsAmong(q.Exprs, rel.Sorted(order)))
	} else if _, ok := leading(on, order); on != nil && !ok {
		order, q.Exprs = resort(order, b.twinsAmong(on, rel.Sorted(order))), b.twinsAmong(on, q.Exprs)
	}

	if s.GroupClause != nil || s.HavingClause != nil || b.aggregates != nil || b.groupingSets.calls != nil {
		keys := b.groupKeys(s, q)
		sorted := rel.Sorted(order)
		b.groupTwins(keys, q.Exprs, having, sorted, on)
		q.Key = positions(keys, q.Exprs)
		b.group(keys, q.Exprs, having, sorted, on)
		order = resort(order, sorted)
	}
	b.where(having)
	b.wanted = slices.Concat(q.Exprs, rel.Sorted(order), on)
	b.attachCalls()
	b.attach(slices.Concat(q.Exprs, rel.Sorted(order))...)

	if isDistinct {
		q, order = b.distinct(b.typed(q), order)
	} else if on != nil {
		b.distinctOn(on, order)
		q.Key = positions(on, q.Exprs)
	}
	b.limit(s, order)
	if on != nil {
		b.ordering = upToKey(b.ordering, on)
	}
	q.Node, q.Ordering = b.node, b.ordering
	return q
}

// attachCalls adds the window functions, and then the set-returning functions with nothing between them.
func (b *block) attachCalls() {
	for _, d := range b.deferred {
		if d.part == windowCalls {
			b.attach(d.column)
		}
	}
	for _, d := range b.setCalls() {
		b.attach(d.args...)
	}
	for _, d := range b.setCalls() {
		b.attach(d.column)
	}
}

// positions returns the indexes of some expressions among others, or nil if one is missing.
func positions(some, all []*expr.Expr) []int {
	found := apply(some, func(e *expr.Expr) int { return slices.IndexFunc(all, e.Equal) })
	if slices.Contains(found, -1) {
		return nil
	}
	return found
}

func (b *block) selectList(targets []*ast.Node) (q rel.Query) {
	for _, n := range targets {
		t := n.GetResTarget()
		var columns []named
		switch path := names(t.Val.GetColumnRef().GetFields()); {
		case len(path) == 1 && path[0] == "" && b.columns != nil:
			columns = b.columns
		case len(path) == 2 && path[1] == "":
			columns = b.table(path[0], b.at(t)).columns
		default:
			name, _ := title(t.Val)
			q.Names, q.Exprs = append(q.Names, cmp.Or(t.Name, name)), append(q.Exprs, b.bind(t.Val, "SELECT", anyPart))
		}
		for _, c := range columns {
			q.Names, q.Exprs = append(q.Names, c.name), append(q.Exprs, expr.Column(c.Column, c.Type, b.at(t)))
		}
		if len(q.Exprs) > maxColumns {
			fault.Throw(b.at(t), "the query has more than %d columns; select fewer", maxColumns)
		}
	}
	return q
}

// title returns the name of a column without AS, and whether a cast or CASE around it keeps that name.
func title(n *ast.Node) (name string, isKept bool) {
	last := func(nodes []*ast.Node) (name string) {
		for _, s := range names(nodes) {
			name = cmp.Or(s, name)
		}
		return name
	}
	or := func(inner *ast.Node, otherwise string) (string, bool) {
		if name, isKept := title(inner); isKept {
			return name, true
		}
		return otherwise, false
	}
	switch n := n.GetNode().(type) {
	case *ast.Node_ColumnRef:
		name = last(n.ColumnRef.Fields)
	case *ast.Node_FuncCall:
		name = last(n.FuncCall.Funcname)
	case *ast.Node_AIndirection:
		if name = last(n.AIndirection.Indirection); name == "" {
			return title(n.AIndirection.Arg)
		}
	case *ast.Node_RowExpr:
		name = "row"
	case *ast.Node_CollateClause:
		return title(n.CollateClause.Arg)
	case *ast.Node_TypeCast:
		return or(n.TypeCast.Arg, last(n.TypeCast.TypeName.Names))
	case *ast.Node_CaseExpr:
		return or(n.CaseExpr.Defresult, "case")
	case *ast.Node_SqlvalueFunction:
		name = keywordOf(n.SqlvalueFunction)
	case *ast.Node_GroupingFunc:
		name = "grouping"
	case *ast.Node_CoalesceExpr:
		name = "coalesce"
	case *ast.Node_AArrayExpr:
		name = "array"
	case *ast.Node_MinMaxExpr:
		name = strings.ToLower(strings.TrimPrefix(n.MinMaxExpr.Op.String(), "IS_"))
	case *ast.Node_AExpr:
		if n.AExpr.Kind == ast.A_Expr_Kind_AEXPR_NULLIF {
			name = "nullif"
		}
	case *ast.Node_SubLink:
		list := n.SubLink.Subselect.GetSelectStmt().TargetList
		if n.SubLink.SubLinkType == ast.SubLinkType_EXISTS_SUBLINK {
			name = "exists"
		} else if n.SubLink.SubLinkType == ast.SubLinkType_ARRAY_SUBLINK {
			name = "array"
		} else if n.SubLink.SubLinkType == ast.SubLinkType_EXPR_SUBLINK && list != nil {
			name, _ = title(list[0].GetResTarget().Val)
			name = cmp.Or(list[0].GetResTarget().Name, name)
		}
	}
	return cmp.Or(name, "?column?"), name != ""
}

// output binds an element of a clause that may name a column of the output, or give its number.
func (b *block) output(n *ast.Node, q rel.Query, clause string) *expr.Expr {
	e := b.outputOrInput(n, q, clause)
	if clause == "GROUP BY" && b.isOuter(e) { // a plain column would become one of the groups
		return b.x.Call(expr.OpCoalesce, e.At, e)
	}
	return e
}

func (b *block) outputOrInput(n *ast.Node, q rel.Query, clause string) (found *expr.Expr) {
	if c := n.GetAConst(); c != nil {
		i := int(c.GetIval().GetIval())
		if i < 1 || i > len(q.Exprs) {
			fault.Throw(b.at(n), "a constant in %s is the number of a column; use one from 1 to %d", clause,
				len(q.Exprs))
		}
		return b.known(q.Exprs[i-1])
	}
	path := names(n.GetColumnRef().GetFields())
	if len(path) == 1 && (clause != "GROUP BY" || pick(b.columns, path[0], b.at(n)) == nil) {
		for i, name := range q.Names {
			if name != path[0] {
				continue
			}
			if found != nil && !found.Equal(q.Exprs[i]) {
				fault.Throw(b.at(n), "%s %s is ambiguous; give the columns different names", clause, name)
			}
			found = q.Exprs[i]
		}
	}
	if found == nil {
		found = b.bind(n, clause, anyPart&^setCalls)
	}
	return b.known(found)
}

func (b *block) order(nodes []*ast.Node, bind func(*ast.Node) *expr.Expr) []rel.Sort {
	return apply(nodes, func(n *ast.Node) rel.Sort {
		s := n.GetSortBy()
		if s.UseOp != nil {
			fault.Refuse(b.at(s), "ORDER BY with USING", "use ASC or DESC")
		}
		descending := s.SortbyDir == ast.SortByDir_SORTBY_DESC
		nullsFirst := s.SortbyNulls == ast.SortByNulls_SORTBY_NULLS_FIRST ||
			descending && s.SortbyNulls != ast.SortByNulls_SORTBY_NULLS_LAST
		return rel.Sort{Expr: b.known(bind(s.Node)), Descending: descending, NullsFirst: nullsFirst}
	})
}

// resort returns an order with other expressions.
func resort(order []rel.Sort, exprs []*expr.Expr) []rel.Sort {
	order = slices.Clone(order)
	for i := range order {
		order[i].Expr = exprs[i]
	}
	return order
}

func (b *block) distinct(q rel.Query, order []rel.Sort) (rel.Query, []rel.Sort) {
	if q.Exprs == nil {
		fault.Throw(b.node.At, "DISTINCT needs a column; select one")
	}
	g := b.grouping(q.Exprs, cmp.Or(q.Exprs[0].At, b.node.At))
	for i, key := range g.Exprs {
		if b.isOuter(key) {
			g.New[i] = b.column(key.Type, key.At, key)
		}
	}
	b.add(g)
	b.ordering = b.ordering.Lost("DISTINCT")
	keyOf := func(e *expr.Expr) *expr.Expr {
		i := slices.IndexFunc(g.Exprs, e.Equal)
		if i < 0 {
			fault.Throw(e.At, "with DISTINCT, ORDER BY takes only columns of the output; select this one, too")
		}
		return g.New[i]
	}
	q.Exprs = apply(q.Exprs, keyOf)
	return q, resort(order, apply(rel.Sorted(order), keyOf))
}

// leading returns how many of the first elements of an order are keys, and whether no key is missing before another.
func leading(keys []*expr.Expr, order []rel.Sort) (n int, ok bool) {
	for n < len(order) && slices.ContainsFunc(keys, order[n].Expr.Equal) {
		n++
	}
	return n, n == len(order) || positions(keys, rel.Sorted(order[:n])) != nil
}

func (b *block) distinctOn(on []*expr.Expr, order []rel.Sort) {
	first, ok := leading(on, order)
	if !ok {
		fault.Throw(order[first].At, "ORDER BY must begin with the expressions of DISTINCT ON; put them first")
	}
	b.addTop(b.top(on, order[first:], 1, on[0].At), "DISTINCT ON")
	b.ordering = upToKey(b.ordering, on)
}

func (b *block) top(partition []*expr.Expr, order []rel.Sort, limit int64, at fault.Pos) *rel.Node {
	return &rel.Node{
		Kind: rel.Top, At: at, Exprs: partition, Order: order, Rank: "row_number", Limit: limit,
		New: []*expr.Expr{b.column(bigintType, at)},
	}
}

// allRows is a limit that no partition reaches, and to which another can be added.
const allRows = rel.NoLimit / 4

func (b *block) limit(s *ast.SelectStmt, order []rel.Sort) {
	count := func(n *ast.Node, clause string, none int64) int64 {
		if n == nil {
			return none
		}
		v := b.constant(n, clause, bigintType)
		if v.N < 0 {
			fault.Throw(b.at(n), "%s is negative; use 0 or more", clause)
		}
		if v.IsNull() {
			return none
		}
		return min(v.N, allRows)
	}
	limit, offset := count(s.LimitCount, "LIMIT", rel.NoLimit), count(s.LimitOffset, "OFFSET", 0)
	hasTies := s.LimitOption == ast.LimitOption_LIMIT_OPTION_WITH_TIES
	switch {
	case offset > 0 && hasTies:
		fault.Refuse(b.at(s.LimitOffset), "OFFSET with TIES", "give a plain LIMIT")
	case limit != rel.NoLimit || offset > 0:
		n := b.top(nil, order, offset+min(limit, allRows), b.at(cmp.Or(s.LimitCount, s.LimitOffset)))
		n.Offset = offset
		if hasTies {
			n.Rank = "rank"
		}
		b.addTop(n, "LIMIT")
	case order != nil && (s.DistinctClause == nil || s.DistinctClause[0].GetNode() == nil):
		b.unusedOrders = append(b.unusedOrders, b.at(s.SortClause[0]))
	}
	b.sortBy(s, order)
	if limit <= 1 && !hasTies || isSingle(b.node) {
		b.ordering = rel.Ordering{}
	}
}
