package bind

import (
	"cmp"
	"maps"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
)

// An item is a part of FROM.
type item struct {
	node     *rel.Node
	ordering rel.Ordering
	scope
}

func (b *block) from(nodes []*ast.Node) {
	if len(nodes) > maxTables {
		fault.Throw(b.at(nodes[maxTables]), "FROM has more than %d tables; divide the query into views", maxTables)
	}
	all := item{node: &rel.Node{Kind: rel.Unit, At: b.start}}
	for i, n := range nodes {
		next := b.item(n, all.scope)
		all.ordering = joined(all, next)
		switch {
		case i == 0:
			all.node, all.ordering = next.node, next.ordering
		case slices.ContainsFunc(next.node.Free(), all.node.Columns().Touch):
			all.node = b.lateral(rel.Inner, all.node, next.node, nil)
		case all.node.Kind == rel.Cross:
			all.node = all.node.On(append(slices.Clip(all.node.In), next.node)...)
		default:
			all.node = &rel.Node{Kind: rel.Cross, At: all.node.At, In: []*rel.Node{all.node, next.node}}
		}
		all.scope = all.and(next.scope, next.node.At)
	}
	b.node, b.ordering, b.scope = all.node, all.ordering, all.scope
}

// and returns the names of two scopes.
func (s scope) and(o scope, at fault.Pos) scope {
	for _, a := range o.aliases {
		if slices.ContainsFunc(s.aliases, func(other alias) bool { return other.name == a.name }) {
			fault.Throw(at, "FROM has two tables %q; give one an alias", a.name)
		}
	}
	return scope{slices.Concat(s.aliases, o.aliases), slices.Concat(s.columns, o.columns)}
}

// seeing returns a block for a part of FROM that sees some names.
func (b *block) seeing(s scope) *block {
	inner := b.block(b)
	inner.scope = s
	return inner
}

// item binds a part of FROM. Lateral parts see the names before it.
func (b *block) item(n *ast.Node, before scope) item {
	switch n := n.Node.(type) {
	case *ast.Node_RangeVar:
		r := n.RangeVar
		q := b.relationOf(r)
		it := b.itemOf(q, r.Relname, r.Alias)
		if q.Node.Kind == rel.Scan {
			it.aliases[0].key = apply(q.Node.Source.Key, func(i int) *expr.Expr { return q.Node.New[i] })
		}
		return it
	case *ast.Node_RangeSubselect:
		r := n.RangeSubselect
		if !r.Lateral {
			before = scope{}
		}
		return b.itemOf(b.Catalog.query(b.seeing(before), r.Subquery.GetSelectStmt()), "", r.Alias)
	case *ast.Node_RangeFunction:
		if it, ok := b.recordSet(n.RangeFunction, before); ok {
			return it
		}
		return b.function(n.RangeFunction, before)
	case *ast.Node_JoinExpr:
		it := b.join(n.JoinExpr, before)
		if n.JoinExpr.Alias != nil {
			return b.itemOf(it.query(), "", n.JoinExpr.Alias)
		}
		return it
	}
	fault.Refuse(b.at(n), "TABLESAMPLE, XMLTABLE or JSON_TABLE", "use WHERE, or jsonb_array_elements")
	return item{}
}

func (it item) query() rel.Query {
	q := rel.Query{Node: it.node, Ordering: it.ordering}
	for _, c := range it.columns {
		q.Names, q.Exprs = append(q.Names, c.name), append(q.Exprs, c.Expr)
	}
	return q
}

// itemOf gives names to a query. The alias may be nil.
func (b *block) itemOf(q rel.Query, name string, a *ast.Alias) item {
	q = b.computed(q)
	it := item{node: q.Node, ordering: q.Ordering}
	for i, column := range rename(q.Names, a.GetColnames(), q.Node.At) {
		it.columns = append(it.columns, named{column, q.Exprs[i]})
	}
	if name = cmp.Or(a.GetAliasname(), name); name != "" {
		it.aliases = []alias{{name: name, columns: it.columns}}
	}
	return it
}

// relation returns the rows of the query of WITH, the view or the table with a name.
func (b *block) relation(name string, at fault.Pos) rel.Query {
	for o := b; o != nil; o = o.parent {
		if w := o.ctes[name]; w != nil {
			return b.refer(o.viewOf(w, at), at)
		}
	}
	if v := b.views[name]; v != nil {
		return b.refer(v, at)
	}
	if b.tables[name] == nil {
		remedy := "declare it before this statement"
		if known := append(slices.Sorted(maps.Keys(b.tables)), slices.Sorted(maps.Keys(b.views))...); known != nil {
			remedy += ", or " + choices(known)
		}
		fault.Throw(at, "there is no table or view %q; %s", name, remedy)
	}
	return b.scan(b.tables[name], at)
}

// asOfIn returns the call of as_of on the right of a join, or nil.
func asOfIn(j *ast.JoinExpr) *ast.FuncCall {
	if f := callOf(j.Rarg.GetRangeFunction()); f != nil && funcName(f) == "as_of" {
		return f
	}
	return nil
}

func (b *block) join(j *ast.JoinExpr, before scope) item {
	left, at := b.item(j.Larg, before), b.at(j.Rarg)
	if f := asOfIn(j); f != nil {
		it := b.asOf(j, left, f)
		it.ordering = left.ordering
		return it
	}
	right := b.item(j.Rarg, scope{
		slices.Concat(before.aliases, left.aliases), slices.Concat(before.columns, left.columns),
	})
	left, right = b.optionalSides(j, left, right, before)
	n := &rel.Node{Kind: rel.Join, Join: rel.Left, At: at, In: []*rel.Node{left.node, right.node}}
	switch j.Jointype {
	case ast.JoinType_JOIN_INNER:
		n.Join = rel.Inner
	case ast.JoinType_JOIN_FULL:
		n.Join = rel.Full
	case ast.JoinType_JOIN_RIGHT:
		slices.Reverse(n.In)
	}

	on, cond := b.joinCondition(j, left, right)
	isLateral := func(left, right *rel.Node) bool { return slices.ContainsFunc(right.Free(), left.Columns().Touch) }
	if (n.Join == rel.Full || n.In[0] != left.node) && isLateral(left.node, right.node) {
		fault.Throw(at, "a RIGHT or FULL JOIN cannot be lateral; use JOIN or LEFT JOIN")
	}
	if n.Join != rel.Inner {
		n.Cond, cond = cond, nil
		on.attachToSides(n)
	}
	on.node = n
	if isLateral(n.In[0], n.In[1]) {
		on.node = b.lateral(n.Join, n.In[0], n.In[1], n.Cond)
	}
	on.where(cond)
	it := b.merged(j, on.node, left, right)
	it.ordering = joined(left, right)
	if j.Jointype == ast.JoinType_JOIN_RIGHT || j.Jointype == ast.JoinType_JOIN_FULL {
		it.ordering = it.ordering.Lost("a join")
	}
	return it
}

// shared returns the names of USING or NATURAL.
func shared(j *ast.JoinExpr, left, right item) []string {
	if !j.IsNatural {
		return names(j.UsingClause)
	}
	others := right.query().Names
	return slices.DeleteFunc(left.query().Names, func(name string) bool { return !slices.Contains(others, name) })
}

// joinCondition binds the condition of a join, in a separate block.
func (b *block) joinCondition(j *ast.JoinExpr, left, right item) (on *block, cond []*expr.Expr) {
	at := b.at(j.Rarg)
	on = b.seeing(left.and(right.scope, at))
	if j.Jointype == ast.JoinType_JOIN_INNER || asOfIn(j) == nil {
		cond = on.condition(j.Quals, "ON", subqueries)
	} else {
		cond = on.condition(j.Quals, "the ON of LEFT JOIN as_of", 0)
	}
	for _, name := range shared(j, left, right) {
		l, r := pick(left.columns, name, at), pick(right.columns, name, at)
		if l == nil || r == nil {
			fault.Throw(at, "USING needs a column %q on both sides; write the condition with ON", name)
		}
		cond = append(cond, b.x.Call("=", at, l, r))
	}
	return on, cond
}

// merged gives names to a join. It has each column of USING once.
func (b *block) merged(j *ast.JoinExpr, n *rel.Node, left, right item) item {
	q := rel.Query{Node: n, Names: shared(j, left, right)}
	for _, name := range q.Names {
		e, r := pick(left.columns, name, n.At), pick(right.columns, name, n.At)
		t := e.Type
		if t != r.Type {
			t = b.x.Common("USING", n.At, e, r)
		}
		switch j.Jointype {
		case ast.JoinType_JOIN_RIGHT:
			e = r
		case ast.JoinType_JOIN_FULL:
			e = b.x.Call(expr.OpCoalesce, n.At, e, r)
		}
		q.Exprs = append(q.Exprs, b.x.Cast(e, t, expr.Implicit))
	}
	it, both := b.itemOf(q, "", j.JoinUsingAlias), left.and(right.scope, n.At)
	both.columns = slices.DeleteFunc(both.columns, func(c named) bool { return slices.Contains(q.Names, c.name) })
	it.scope = it.and(both, n.At)
	return it
}
