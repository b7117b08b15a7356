package lower

import (
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
)

// ofFallibleKeys corrects release 0.6.0, which made a key of each equality with a subquery.
var ofFallibleKeys = plan.Correction{
	Fault:  "an error in the value that a subquery is compared by counts even if no outer row needs it",
	Remedy: "add the query and its views under other names",
}

// withoutFallibleKeys returns the condition of a mark join, in which an equality is no key if the subquery's side may
// fail. A row with such an error then still finds its outer row, as in x IN (SELECT a / b FROM t WHERE t.id = o.id).
//
// The other keys must identify the outer row, or the join would compare many pairs.
func (f *Flow) withoutFallibleKeys(n *rel.Node, on joinCondition, left, right stream) (_ joinCondition, ok bool) {
	if n.Join != rel.Mark || f.catalog.Planner.Version < 2 || !left.isStored || !right.isStored {
		return on, false
	}
	own := rel.ColumnsOf(left.columns...)
	fallible, others := rel.Split(n.Cond, func(c *expr.Expr) bool {
		_, inner := rel.Equality(c, own)
		return inner != nil && rel.OftenFails(inner)
	})
	safe := conditionOf(&rel.Node{Cond: others}, left)
	if fallible == nil || safe.keys[0] == nil || !rel.IsUnique(n.In[0], safe.keys[0]) || f.isFormer() {
		return on, false
	}
	safe.rest = append(safe.rest, fallible...)
	return safe, true
}
