package lower

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
)

// objectAgg keeps the last value of each key, so it shows only the order of rows with equal keys.
const objectAgg = "jsonb_object_agg"

// paired returns a Group or an Over in which the calls that collect rows in one order break its ties alike, by the
// arguments of all. So the n-th elements of two arrays come from one row.
//
// A step breaks the last ties by a call's own arguments. Each order is the shortest that this allows, so a call that
// needs no more than its written order keeps its text and state.
func (f *Flow) paired(n *rel.Node) *rel.Node {
	if !slices.ContainsFunc(n.Calls, (*rel.Call).Collects) {
		return n
	}
	dependencies, result := rel.DependenciesOf(n.In[0]), n.On(n.In...)
	result.Calls = slices.Clone(n.Calls)
	for i, c := range n.Calls {
		if !c.Collects() {
			continue
		}
		equal := slices.Concat(n.Exprs, rel.Sorted(c.Written()))
		if c.Name == objectAgg {
			equal = append(equal, c.Args[0])
		}
		ties := slices.Concat(c.Order[len(c.Written()):], ascending(peersOf(c, n)))
		ties = shortest(dependencies, equal, dependencies.Reduce(equal, ties), ascending(c.Args))
		if len(ties) > 0 && f.isFormer() {
			continue
		}
		call := *c
		call.Order, call.Inherited = slices.Concat(c.Written(), ties), len(ties)
		result.Calls[i] = &call
	}
	return result
}

// peersOf returns the arguments of all calls that collect rows in the same order as c.
func peersOf(c *rel.Call, n *rel.Node) []*expr.Expr {
	if c.Peers != nil {
		return c.Peers
	}
	var none rel.Dependencies
	var ofLists, ofObjects []*expr.Expr
	order := none.Reduce(n.Exprs, c.Order)
	for _, o := range n.Calls {
		switch {
		case !o.Collects() || !slices.EqualFunc(none.Reduce(n.Exprs, o.Order), order, rel.Sort.Equal):
		case o.Name == objectAgg:
			ofObjects = append(ofObjects, o.Args...)
		default:
			ofLists = append(ofLists, o.Args...)
		}
	}
	return append(ofLists, ofObjects...)
}

// shortest returns the least prefix of a reduced order that, followed by some arguments, sorts those as the whole does.
func shortest(d rel.Dependencies, equal []*expr.Expr, order, args []rel.Sort) []rel.Sort {
	for i := range order {
		rest := d.Reduce(slices.Concat(equal, rel.Sorted(order[:i])), args)
		if end := i + len(rest); end <= len(order) && slices.EqualFunc(rest, order[i:end], rel.Sort.Equal) {
			return order[:i]
		}
	}
	return order
}

func ascending(all []*expr.Expr) (order []rel.Sort) {
	for _, e := range all {
		order = append(order, rel.Sort{Expr: e})
	}
	return order
}
