package lower

import (
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/steps"
)

// isThreshold reports whether a join only compares a number or a time of each left row with a single right row.
func isThreshold(n *rel.Node, on joinCondition, left, right stream) bool {
	if n.Join != rel.Inner || len(on.rest) != 1 || !left.isStored || !right.isStored || right.needed(n.Needed) != nil {
		return false
	}
	value, op, _ := rel.Comparison(on.rest[0], rel.ColumnsOf(left.columns...))
	if op != "<" && op != "<=" && op != ">" && op != ">=" {
		return false
	}
	k := value.Type.Kind
	return (k.IsInt() || k.IsFloat() || k.IsTime() || k == row.Numeric) && rel.CannotFail(on.rest[0]) &&
		rel.IsUnique(n.In[1], on.keys[1])
}

func (f *Flow) threshold(n *rel.Node, on joinCondition, left, right stream) stream {
	value, op, bound := rel.Comparison(on.rest[0], rel.ColumnsOf(left.columns...))
	columns, values, bounds := left.needed(n.Needed), []*expr.Expr{value}, []*expr.Expr{bound}
	query := fmt.Sprintf("%s%s %s%s%s with nulls %v%s", left.list("", values), left.list("by", on.keys[0]), op,
		right.list("", bounds), right.list("by", on.keys[1]), on.matchesNull, left.list("with", columns))
	s := f.step(n.At, "threshold", query, left, right)
	d := &steps.Threshold{Query: s.query, Op: op, MatchesNull: on.matchesNull}
	l := s.admitting(d.Admission()).keyed(left, "left", on.keys[0], append(values, columns...))
	r := s.admitting(d.Admission()).keyed(right, "right", on.keys[1], bounds)
	out := s.output(d.Add(l, s.name, r, s.stores(true)))
	out.pass(left, columns)
	return out
}
