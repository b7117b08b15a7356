package bind

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A domain has the distinct outer values of a dependent join. Its columns are those values, and then the encoding of
// those that equality does not identify: a subquery may tell 1.0 from 1.00.
type domain struct {
	*unnester
	at     fault.Pos
	params []*expr.Expr // the columns by which the subquery reads the values
	view   *rel.View
	key    []int                   // the columns that identify a row
	pushed map[*rel.View]*rel.View // the results of push for views that read the values
}

// domainOf returns the domain of some columns of rows, and the expressions that compute its columns from these rows.
func (u *unnester) domainOf(rows *rel.Node, params, args []*expr.Expr) (d *domain, values []*expr.Expr) {
	d = &domain{unnester: u, at: rows.At, params: params, pushed: map[*rel.View]*rel.View{}}
	var inexact []*expr.Expr
	for i, e := range args {
		if e.Type.HasOneForm() && fault.Try(func() { u.x.Call(expr.OpNotDistinct, d.at, e, e) }) == nil {
			d.key = append(d.key, i)
		} else {
			inexact = append(inexact, e)
		}
	}
	values = slices.Clone(args)
	if inexact != nil {
		d.key, values = append(d.key, len(values)), append(values, encoding(inexact))
	}
	g := &rel.Node{Kind: rel.Group, At: d.at, Exprs: values, New: u.columnsLike(values)}
	d.view = u.share(g.On(rows), g.New)
	return d, values
}

// encoding returns an expression for the bytes of some values.
func encoding(all []*expr.Expr) *expr.Expr {
	return expr.Custom("encoding", row.Type{Kind: row.Bytea}, all[0].At, func(args []expr.Eval) expr.Eval {
		var buf []byte
		return func(values []row.Value) row.Value {
			buf = buf[:0]
			for _, arg := range args {
				buf = row.Append(buf, arg(values))
			}
			return row.Value{Kind: row.Bytea, S: string(buf)}
		}
	}, all...)
}

// equal returns the conditions under which two lists of columns have the same row of the domain.
func (d *domain) equal(a, b []*expr.Expr) []*expr.Expr {
	return apply(d.key, func(i int) *expr.Expr { return d.x.Call(expr.OpNotDistinct, d.at, a[i], b[i]) })
}

// push returns the rows of a tree for each row of the domain, and the new columns that have that row. The result reads
// no outer columns.
func (d *domain) push(n *rel.Node) (_ *rel.Node, columns []*expr.Expr) {
	switch {
	case n.Free() == nil:
		return d.times(n)
	case n.Kind == rel.Ref:
		return d.pushView(n)
	case n.Kind == rel.Union:
		return d.pushUnion(n)
	case n.Kind == rel.Cross || n.Kind == rel.Join:
		return d.pushJoin(n)
	case n.Kind == rel.Group:
		n = d.withOrdinals(n)
	}

	in, columns := d.push(n.In[0])
	n = d.reading(n, columns).On(in)
	switch n.Kind {
	case rel.Filter, rel.Map, rel.Expand:
	case rel.Top, rel.Over:
		n.Exprs = append(apply(d.key, func(i int) *expr.Expr { return columns[i] }), n.Exprs...)
	case rel.Group:
		return d.regroup(n, columns)
	default:
		fault.Refuse(n.At, "a column of an outer query within a function for time", "move its condition to WHERE")
	}
	return n, columns
}

// reading returns a copy of an operator that reads the outer values from some columns.
func (d *domain) reading(n *rel.Node, columns []*expr.Expr) *rel.Node {
	replace := func(all []*expr.Expr) []*expr.Expr { return substituted(all, d.params, columns) }
	n = n.On(n.In...)
	n.Exprs, n.Cond, n.Order = replace(n.Exprs), replace(n.Cond), resort(n.Order, replace(rel.Sorted(n.Order)))
	n.Calls = apply(n.Calls, func(c *rel.Call) *rel.Call {
		c = new(*c)
		c.Args, c.Peers, c.Order = replace(c.Args), replace(c.Peers), resort(c.Order, replace(rel.Sorted(c.Order)))
		if c.Filter != nil {
			c.Filter = rel.Substitute(c.Filter, d.params, columns)
		}
		return c
	})
	return n
}

// times is push for a tree that reads no outer values. The conditions above turn the product into joins.
func (d *domain) times(n *rel.Node) (*rel.Node, []*expr.Expr) {
	q, inputs := d.refer(d.view, d.at), []*rel.Node{n}
	if n.IsConstant() {
		return n.Graft(q.Node), q.Exprs
	}
	if n.Kind == rel.Cross {
		inputs = n.In
	}
	return &rel.Node{Kind: rel.Cross, At: n.At, In: append([]*rel.Node{q.Node}, inputs...)}, q.Exprs
}

// regroup adds the columns of the domain to the keys of a Group. If it had none, each row of the domain gets a group.
func (d *domain) regroup(g *rel.Node, columns []*expr.Expr) (*rel.Node, []*expr.Expr) {
	hasKeys := len(g.Exprs) > 0
	g.Exprs, g.New = slices.Concat(columns, g.Exprs), slices.Concat(columns, g.New)
	if hasKeys {
		return g, columns
	}
	all := d.refer(d.view, d.at)
	j := &rel.Node{Kind: rel.Join, Join: rel.Left, At: g.At, Cond: d.equal(all.Exprs, columns)}
	return d.orEmptyGroup(j.On(all.Node, g)), all.Exprs
}

func (d *domain) pushView(n *rel.Node) (*rel.Node, []*expr.Expr) {
	v := d.pushed[n.View]
	if v == nil {
		rows, columns := d.push(n.View.Node)
		output := append(substituted(n.View.Outputs(), d.params, columns), columns...)
		v = d.share(d.unnest(rows, nil, output), output)
		d.pushed[n.View] = v
	}
	v.Refs++
	columns := d.columnsLike(d.view.Exprs)
	return &rel.Node{Kind: rel.Ref, At: n.At, View: v, New: slices.Concat(n.New, columns)}, columns
}

func (d *domain) pushUnion(n *rel.Node) (*rel.Node, []*expr.Expr) {
	columns := d.columnsLike(d.view.Exprs)
	union := &rel.Node{Kind: rel.Union, At: n.At, New: slices.Concat(n.New, columns)}
	for i, in := range n.In {
		rows, own := d.push(in)
		union.In = append(union.In, rows)
		union.Branches = append(union.Branches, append(substituted(n.Branches[i], d.params, own), own...))
	}
	return union, columns
}

// pushJoin gives the domain to the inputs that read it, and to those whose rows stay without a match. A dependent join
// passes the values on to its right input.
func (d *domain) pushJoin(n *rel.Node) (_ *rel.Node, columns []*expr.Expr) {
	inputs := slices.Clone(n.In)
	takes := apply(inputs, func(in *rel.Node) bool { return n.Join == rel.Full || !isDependent(n) && in.Free() != nil })
	takes[0] = takes[0] || filterable(n) == 1 || !slices.Contains(takes, true)

	var last, same []*expr.Expr
	for i, in := range inputs {
		if !takes[i] {
			continue
		}
		inputs[i], last = d.push(in)
		if columns == nil {
			columns = last
		} else {
			same = append(same, d.equal(columns, last)...)
		}
	}
	n = d.reading(n, columns).On(inputs...)
	if n.Kind == rel.Cross {
		return n.Where(same...), columns
	}
	n.Cond = append(same, n.Cond...)
	if n.Join != rel.Full {
		return n, columns
	}
	var either []*expr.Expr
	for i, e := range columns {
		either = append(either, d.x.Call(expr.OpCoalesce, d.at, e, last[i]))
	}
	columns = d.columnsLike(columns)
	return n.With(columns, either...), columns
}
