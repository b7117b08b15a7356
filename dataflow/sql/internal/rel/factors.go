package rel

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
)

// A product is a tree of inner and left joins without its order. Its rows are the combinations of the required factors,
// to which the others are left joined in turn, and for which all conditions are true.
type product struct {
	factors []*factor // in the written order
	cond    []*expr.Expr
}

// A factor is an input of a [product], or a join of some.
type factor struct {
	node    *Node
	columns Columns
	on      []*expr.Expr // the conditions of its left join; nil if the factor is required
	// hasJoins says that the factor is left joined, and a product itself. That is ordered later, together with the
	// dimensions that it has gained.
	hasJoins bool
}

func (f *factor) isRequired() bool { return f.on == nil }

func newFactor(n *Node, on []*expr.Expr) *factor {
	return &factor{node: n, columns: n.Columns(), on: on}
}

// productOf takes a tree apart, also through the views and subqueries that only it reads. Above has the conditions that
// will be applied to its rows; the result does not.
func (o *optimizer) productOf(n *Node, above []*expr.Expr) (p product) {
	switch {
	case n.Kind == Ref && o.hasOneReader(n.View):
		p = o.productOf(n.View.Node.With(n.New, n.View.Outputs()...), above)
	case n.Kind == Map:
		below, _ := throughMap(n, above)
		if p = o.productOf(n.In[0], below); !p.compute(n) {
			p = product{}
		}
	case o.keys.mayFail(n, n.Cond): // it stays whole
	case n.Kind == Filter, n.Kind == Cross, n.Kind == Join && (n.Join == Inner || isInner(n, above)):
		above = slices.Concat(n.Cond, above)
		for _, in := range n.In {
			inner := o.productOf(in, above)
			p.factors, p.cond = append(p.factors, inner.factors...), append(p.cond, inner.cond...)
		}
		p.cond = append(p.cond, n.Cond...)
	case isMovable(n):
		p = o.productOf(n.In[0], above)
		right := newFactor(n.In[1], n.Cond)
		right.hasJoins = len(o.productOf(n.In[1], nil).factors) > 1
		p.factors = append(p.factors, right)
	}
	if len(p.factors) < 2 {
		return product{factors: []*factor{newFactor(n, nil)}}
	}
	return p
}

// isInner reports whether a node is a left join whose padding the conditions above it reject.
func isInner(n *Node, above []*expr.Expr) bool { return n.Join == Left && rejectsPadding(n, above) }

// isMovable reports whether a node is a left join by equalities. One without them stays above the joins of its input.
func isMovable(n *Node) bool {
	return n.Kind == Join && n.Join == Left && keysOf(n.In[0], n.In[1], n.Cond)[0] != nil
}

// compute gives each column of a Map to the factor that it is computed from. It reports whether all have one.
func (p *product) compute(n *Node) bool {
	columns, values := make([][]*expr.Expr, len(p.factors)), make([][]*expr.Expr, len(p.factors))
	for i, e := range n.Exprs {
		owner := slices.IndexFunc(p.factors, func(f *factor) bool {
			return f.columns.Cover(e) && (f.isRequired() || e.Op == expr.OpColumn) // padding would hide another value
		})
		if owner < 0 || e.ReadsClock() {
			return false
		}
		columns[owner], values[owner] = append(columns[owner], n.New[i]), append(values[owner], e)
	}
	for i, f := range p.factors {
		f.node = f.node.With(columns[i], values[i]...)
		f.columns.Add(columns[i]...)
	}
	return true
}
