package bind

import (
	"cmp"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// With several grouping sets, each row is copied once for each set, and one Group takes all copies. It has the number
// of the set as a further key, and NULL for the keys that the set lacks.

// maxSets limits the grouping sets of a query.
const maxSets = 256

type keySet = []*expr.Expr

// groupingSets describes the GROUP BY of a block.
type groupingSets struct {
	sets   []keySet
	number *expr.Expr // the column with the index of a set; nil unless there are several
	calls  []groupingCall
}

// A groupingCall is a call of GROUPING. Its column stands for it until the sets are known.
type groupingCall struct {
	column *expr.Expr
	args   []*expr.Expr
}

var intType = row.Type{Kind: row.Int4}

func smallInteger(n int) *expr.Expr {
	return expr.Const(row.Value{Kind: row.Int4, N: int64(n)}, intType, fault.Pos{})
}

// groupKeys binds GROUP BY, and returns the keys of all its sets.
func (b *block) groupKeys(s *ast.SelectStmt, q rel.Query) []*expr.Expr {
	g := &b.groupingSets
	for _, set := range b.setsOfAll(s.GroupClause, q) {
		if !s.GroupDistinct || !slices.ContainsFunc(g.sets, func(o keySet) bool { return areSameSet(set, o) }) {
			g.sets = append(g.sets, set)
		}
	}
	keys := slices.Concat(g.sets...)
	if len(g.sets) == 1 {
		return keys
	}
	for _, key := range keys {
		if key.Op == expr.OpConst && !g.isCommon(key) {
			fault.Refuse(key.At, "a constant in a grouping set", "compute it in a subquery in FROM")
		}
	}
	g.number = b.column(intType, b.at(s.GroupClause[0]))
	return append(keys, g.number)
}

// setsOfAll returns the product of the sets of some elements of GROUP BY.
func (b *block) setsOfAll(nodes []*ast.Node, q rel.Query) []keySet {
	sets := []keySet{nil}
	for _, n := range nodes {
		sets = product(sets, b.setsOf(n, q), b.at(n))
	}
	return sets
}

func product(left, right []keySet, at fault.Pos) (sets []keySet) {
	if len(left)*len(right) > maxSets {
		fault.Throw(at, "the query has more than %d grouping sets; list the needed ones in GROUPING SETS", maxSets)
	}
	for _, l := range left {
		for _, r := range right {
			sets = append(sets, slices.Concat(l, r))
		}
	}
	return sets
}

// setsOf returns the sets of an element of GROUP BY.
func (b *block) setsOf(n *ast.Node, q rel.Query) (sets []keySet) {
	g := n.GetGroupingSet()
	switch {
	case n.GetRowExpr() != nil:
		return b.setsOfAll(n.GetRowExpr().Args, q)
	case g == nil:
		return []keySet{{b.groupKey(n, q)}}
	case g.Kind != ast.GroupingSetKind_GROUPING_SET_SETS:
		sets = []keySet{nil}
	}
	for _, part := range g.Content {
		switch more, at := b.setsOf(part, q), b.at(part); g.Kind {
		case ast.GroupingSetKind_GROUPING_SET_ROLLUP:
			sets = append(sets, product(sets[len(sets)-1:], more, at)...)
		case ast.GroupingSetKind_GROUPING_SET_CUBE:
			sets = product(sets, append(more, nil), at)
		default:
			sets = append(sets, more...)
		}
		if len(sets) > maxSets { // the caller refuses them
			break
		}
	}
	return sets
}

// isCommon reports whether all sets have a key.
func (g *groupingSets) isCommon(key *expr.Expr) bool {
	return !slices.ContainsFunc(g.sets, func(set keySet) bool { return !slices.ContainsFunc(set, key.Equal) })
}

// groupingCall binds a call of GROUPING.
func (b *block) groupingCall(f *ast.GroupingFunc) *expr.Expr {
	args := apply(b.bindAll(f.Args, "GROUPING", subqueries), b.known)
	if len(args) > 31 {
		fault.Throw(b.at(f), "GROUPING has more than 31 arguments; divide it")
	}
	g := &b.groupingSets
	g.calls = append(g.calls, groupingCall{b.column(intType, b.at(f)), args})
	return g.calls[len(g.calls)-1].column
}

// groupingValue returns the value for the column of a call of GROUPING, and nil for other expressions.
func (b *block) groupingValue(e *expr.Expr) *expr.Expr {
	g := &b.groupingSets
	i := slices.IndexFunc(g.calls, func(c groupingCall) bool { return c.column.Equal(e) })
	if i < 0 {
		return nil
	}
	if positions(g.calls[i].args, slices.Concat(g.sets...)) == nil {
		fault.Throw(e.At, "GROUPING takes only expressions of GROUP BY; add its arguments there")
	}
	return b.bySet(intType, func(set keySet) row.Value {
		bits := 0
		for _, arg := range g.calls[i].args {
			bits <<= 1
			if !slices.ContainsFunc(set, arg.Equal) {
				bits++
			}
		}
		return smallInteger(bits).Value
	})
}

// bySet returns an expression with a value for each set.
func (b *block) bySet(t row.Type, valueOf func(keySet) row.Value) *expr.Expr {
	g := &b.groupingSets
	if g.number == nil {
		return expr.Const(valueOf(g.sets[0]), t, b.start)
	}
	list := row.Value{Kind: row.Array, S: string(row.Of(apply(g.sets, valueOf)...))}
	return b.x.Call("[]", g.number.At, expr.Const(list, t.Array(), g.number.At), g.number)
}

// numbers returns a row for each set for which f is true, with its number in a column. Sets count from 1.
func (b *block) numbers(column *expr.Expr, f func(keySet) bool) *rel.Node {
	s := &expr.Set{Name: "values", Types: []row.Type{intType}, Each: func(args, out []row.Value, yield func()) {
		for _, out[0] = range args {
			yield()
		}
	}}
	for i, set := range b.groupingSets.sets {
		if f(set) {
			s.Args = append(s.Args, smallInteger(i+1))
		}
	}
	n := b.expand(s, column.At)
	n.New[0] = column
	return n
}

// applySets copies the rows of the block for each set, and changes a Group so that it tells the copies apart.
func (b *block) applySets(n *rel.Node) {
	g := &b.groupingSets
	keys := slices.Concat(g.sets...)
	b.node = b.numbers(g.number, func(keySet) bool { return true }).Graft(b.node)
	n.Exprs = apply(n.Exprs, func(key *expr.Expr) *expr.Expr {
		if g.isCommon(key) || !slices.ContainsFunc(keys, key.Equal) {
			return key
		}
		has := b.bySet(boolType, func(set keySet) row.Value { return row.BoolOf(slices.ContainsFunc(set, key.Equal)) })
		return b.when([]*expr.Expr{has}, key)
	})
	if slices.ContainsFunc(g.sets, isEmptySet) {
		b.addPlaceholders(n)
	}
}

func isEmptySet(set keySet) bool { return len(set) == 0 }

// addPlaceholders gives each empty set a row that the aggregates of a Group ignore. Such a set has a group even if
// there is no input.
func (b *block) addPlaceholders(n *rel.Node) {
	number := b.column(intType, n.At)
	u := &rel.Node{Kind: rel.Union, At: n.At, In: []*rel.Node{b.node, b.numbers(number, isEmptySet)}}
	var values, placeholders []*expr.Expr
	pass := func(e *expr.Expr) *expr.Expr {
		if !slices.ContainsFunc(values, e.Equal) {
			values, placeholders = append(values, e), append(placeholders, null(e.Type))
			u.New = append(u.New, b.column(e.Type, e.At, e))
		}
		return u.New[slices.IndexFunc(values, e.Equal)]
	}
	pass(b.groupingSets.number)
	placeholders[0] = number

	n.Exprs = apply(n.Exprs, pass)
	for _, c := range n.Calls {
		c.Args = apply(c.Args, func(e *expr.Expr) *expr.Expr {
			if e.Op == expr.OpConst {
				return e
			}
			return pass(e)
		})
		c.Order, c.Filter = resort(c.Order, apply(rel.Sorted(c.Order), pass)), pass(cmp.Or(c.Filter, rel.True))
	}
	u.Branches = [][]*expr.Expr{values, placeholders}
	b.node = u
}
