package rel

import (
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
)

// Identities
//
// A key tells the rows of one moment apart. An identity tells which row of a later moment an earlier one has become. It
// consists of parts: the keys of sources and of groups. Unlike a key it is a hint, on which no result and no state
// depends, so these rules may change.

// IdentityOf returns the identity of a query's rows. It returns nil if that is its key, which may be nil.
func IdentityOf(q Query, key []int) *dynamic.Identity {
	r := new(tracer).trace(q.Node)
	if key != nil && !slices.ContainsFunc(key, func(i int) bool { return r.roleOf(q.Exprs[i]).isRank }) {
		return nil
	}
	var id dynamic.Identity
	var shown []part
	for i, e := range q.Exprs {
		if role := r.roleOf(e); role.isFixed {
			id.Fixed, shown = append(id.Fixed, i), append(shown, role.shows...)
		} else if role.isMeasure {
			id.Measures = append(id.Measures, i)
		}
	}
	id.IsComplete = !slices.ContainsFunc(r.parts, func(p part) bool { return !slices.Contains(shown, p) })
	return &id
}

// A part numbers a part of an identity.
type part int

// A role says how a value relates to the identity of its row.
type role struct {
	isFixed   bool   // it stays as long as the row does, unless an outer join makes it NULL
	isLiteral bool   // it comes from no table, as the number of a grouping set
	isMeasure bool   // it depends on an aggregate or a window function
	isRank    bool   // that is a ranking
	shows     []part // those that a fixed value is computed from
}

// with returns the role of a value that is made of two others.
func (a role) with(b role) role {
	r := role{
		isFixed: a.isFixed && b.isFixed, isLiteral: a.isLiteral && b.isLiteral,
		isMeasure: a.isMeasure || b.isMeasure, isRank: a.isRank || b.isRank,
	}
	if r.isFixed {
		r.shows = slices.Compact(slices.Sorted(slices.Values(slices.Concat(a.shows, b.shows))))
	}
	return r
}

var literal = role{isFixed: true, isLiteral: true}

// roles has the identity of the rows of a node, and the roles of its columns.
type roles struct {
	parts   []part
	columns map[expr.ID]role
}

func (r roles) roleOf(e *expr.Expr) role {
	switch {
	case e.Op == expr.OpColumn:
		return r.columns[e.Column]
	case e.ReadsClock():
		return role{}
	}
	return r.roleOfAll(e.Args)
}

func (r roles) roleOfAll(all []*expr.Expr) role {
	result := literal
	for _, e := range all {
		result = result.with(r.roleOf(e))
	}
	return result
}

// name adds columns for expressions on some rows.
func (r roles) name(columns, values []*expr.Expr, from roles) {
	for i, c := range columns {
		r.columns[c.Column] = from.roleOf(values[i])
	}
}

// give adds columns with a role.
func (r roles) give(columns []*expr.Expr, role role) {
	for _, c := range columns {
		r.columns[c.Column] = role
	}
}

// forget removes the identity.
func (r *roles) forget() {
	r.parts = nil
	for id, role := range r.columns {
		role.isFixed, role.shows = role.isLiteral, nil
		r.columns[id] = role
	}
}

// A tracer numbers the parts of a tree.
type tracer struct {
	last  part
	nodes int
	// provesNothing saves the time of proving keys, if only measures are wanted.
	provesNothing bool
}

// addPart adds a part to an identity. Those of its values that are columns show it.
func (t *tracer) addPart(r *roles, values ...*expr.Expr) {
	t.last++
	r.parts = append(r.parts, t.last)
	for _, v := range values {
		if v.Op == expr.OpColumn {
			r.columns[v.Column] = role{isFixed: true, shows: []part{t.last}}
		}
	}
}

func (t *tracer) trace(n *Node) roles {
	r := roles{columns: map[expr.ID]role{}}
	if t.nodes++; t.nodes > MaxNodes { // views that share views may unfold exponentially
		t.addPart(&r)
		return r
	}
	switch n.Kind {
	case Unit:
	case Scan:
		for _, i := range n.Source.Key {
			t.addPart(&r, n.New[i])
		}
		if n.Source.Key == nil {
			t.addPart(&r)
		}
	case Ref:
		in := t.trace(n.View.Optimized().Node)
		r.parts = in.parts
		r.name(n.New, n.View.Outputs(), in)
	case Union:
		t.union(&r, n)
	case Group:
		t.group(&r, n)
	case Join:
		r = t.join(n)
	default:
		r = t.trace(n.In[0])
		t.extend(&r, n)
	}
	return r
}

// extend adds the columns of a node that has those of its only input.
func (t *tracer) extend(r *roles, n *Node) {
	switch {
	case n.Kind == Map:
		r.name(n.New, n.Exprs, *r)
	case n.Kind == Expand && r.roleOfAll(n.Exprs).isLiteral:
		r.give(n.New, literal)
	case n.Kind == Expand, n.Kind == Window:
		t.addPart(r)
	case n.Kind == Top && n.Rank == "row_number" && n.Limit-n.Offset == 1:
		r.forget()
		for _, e := range n.Exprs {
			t.addPart(r, e)
		}
	case n.Kind == Top:
		r.columns[n.New[0].Column] = role{isMeasure: true, isRank: true}
	case n.Kind == Over:
		r.give(n.New, role{isMeasure: true})
	}
}

func (t *tracer) union(r *roles, n *Node) {
	r.give(n.New, literal)
	for i, in := range n.In {
		branch := t.trace(in)
		r.parts = append(r.parts, branch.parts...)
		for j, c := range n.New {
			r.columns[c.Column] = r.columns[c.Column].with(branch.roleOf(n.Branches[i][j]))
		}
	}
}

// group makes a part of each key that the others do not determine. In GROUP BY id, name, the name may change.
func (t *tracer) group(r *roles, n *Node) {
	in := t.trace(n.In[0])
	isLookup := slices.ContainsFunc(n.Calls, func(c *Call) bool { return c.IsOnly })
	for i, c := range n.Calls {
		r.columns[n.New[len(n.Exprs)+i].Column] = role{isMeasure: !isLookup || in.roleOfAll(c.Args).isMeasure}
	}
	if t.provesNothing {
		return
	}

	f := new(prover).factsOf(n.In[0])
	keys := f.attributesOf(n.Exprs)
	implies := func(to attribute, from ...attribute) bool {
		f.identity = to
		return f.isKey(from)
	}
	var kept []int
	for i := len(keys) - 1; i >= 0; i-- {
		others := slices.Clone(keys[:i])
		for _, j := range kept {
			others = append(others, keys[j])
		}
		if in.roleOf(n.Exprs[i]).isLiteral {
			r.columns[n.New[i].Column] = literal
		} else if !implies(keys[i], others...) {
			kept = append(kept, i)
		}
	}
	for _, i := range kept {
		var equal []*expr.Expr
		for j := range keys {
			if implies(keys[i], keys[j]) && implies(keys[j], keys[i]) {
				equal = append(equal, n.New[j])
			}
		}
		t.addPart(r, equal...)
	}
}

// join leaves out the identity of a side that the other one looks up: an order may get another customer.
func (t *tracer) join(n *Node) roles {
	left := t.trace(n.In[0])
	if n.Join == Mark {
		return left
	}
	right, keys := t.trace(n.In[1]), n.Equalities()
	switch {
	case t.provesNothing:
	case n.Join != Full && IsUnique(n.In[1], keys[1]):
		right.forget()
		right.equate(keys[1], keys[0], left)
	case n.Join == Inner && IsUnique(n.In[0], keys[0]):
		left.forget()
		left.equate(keys[0], keys[1], right)
	}
	maps.Copy(left.columns, right.columns)
	left.parts = append(left.parts, right.parts...)
	return left
}

// equate gives the columns among the keys of a join's side the roles of the other side's keys.
func (r roles) equate(own, others []*expr.Expr, from roles) {
	for i, e := range own {
		if e.Op == expr.OpColumn {
			r.columns[e.Column] = from.roleOf(others[i])
		}
	}
}

// Equalities returns the expressions of each input that the condition of a Join equates.
func (n *Node) Equalities() (keys [2][]*expr.Expr) {
	own := n.In[0].Columns()
	for _, c := range n.Cond {
		if l, r := Equality(c, own); l != nil {
			keys[0], keys[1] = append(keys[0], l), append(keys[1], r)
		}
	}
	return keys
}
