package rel

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// An Ordering is the order in which PostgreSQL would hand the rows of a query to the one around it. No step keeps rows
// in order, so an operator that depends on it sorts by it again. The zero value means no order.
type Ordering struct {
	Sorts []Sort
	// At is the ORDER BY from which it comes.
	At fault.Pos
	// Views are those through which it has come in hidden columns.
	Views []*View
	// LostIn names the operator that has ended the order, such as "a join". Then there are no Sorts.
	LostIn string
}

// Exists reports whether the rows have an order, or have lost one.
func (o Ordering) Exists() bool { return o.Sorts != nil || o.LostIn != "" }

// Lost returns the ordering behind an operator that does not keep it.
func (o Ordering) Lost(in string) Ordering {
	if o.Sorts == nil {
		return o
	}
	return Ordering{At: o.At, LostIn: in}
}

// Or returns o if it exists, and otherwise another.
func (o Ordering) Or(other Ordering) Ordering {
	if o.Exists() {
		return o
	}
	return other
}

// Outputs returns the expressions for the columns of a reference to the view.
func (v *View) Outputs() []*expr.Expr { return slices.Concat(v.Exprs, v.Hidden) }

// Reveal lets readers use the hidden columns of a view. Otherwise its steps do not store them. It returns false if
// those steps exist already, and lack them.
func (v *View) Reveal() bool {
	if v.isPruned && !v.isRevealed {
		_, lacking := Split(v.Hidden, ColumnsOf(v.Exprs...).Cover)
		return lacking == nil
	}
	v.isRevealed = true
	return true
}

// stored returns the columns that the shared steps of a view must have.
func (v *View) stored() Columns {
	if v.isRevealed {
		return ColumnsOf(v.Outputs()...)
	}
	return ColumnsOf(v.Exprs...)
}

// SharedOutputs is Outputs for a reader of the view's steps. Hidden columns that these lack are NULL: the input of a
// dependent join stores the order of its rows, even if nothing reveals it.
func (v *View) SharedOutputs() []*expr.Expr {
	all, stored := v.Outputs(), v.stored()
	for i, e := range all {
		if !stored.Cover(e) {
			all[i] = expr.Const(row.Value{}, e.Type, e.At)
		}
	}
	return all
}

// Collects reports whether the result of a call shows the order of its rows.
func (c *Call) Collects() bool {
	switch c.Name {
	case "array_agg", "string_agg", "jsonb_agg", "jsonb_object_agg", "json_agg", "json_object_agg":
		return !c.Distinct // which sorts by the arguments
	}
	return false
}

// Written returns the part of a call's order that the call itself has.
func (c *Call) Written() []Sort { return c.Order[:len(c.Order)-c.Inherited] }

// pruneInherited removes the inherited order of a Top if its result is the same in any order.
func pruneInherited(n *Node) {
	if n.Inherited == 0 {
		return
	}
	keys, _ := Split(n.Exprs, func(e *expr.Expr) bool { return e.Op == expr.OpColumn })
	isKey, showsRows := ColumnsOf(keys...), false
	for id := range n.In[0].Columns() {
		showsRows = showsRows || n.Needed[id] && !isKey[id]
	}
	if !showsRows || n.Limit == NoLimit && !n.Needed[n.New[0].Column] {
		n.Order, n.Inherited = n.Order[:len(n.Order)-n.Inherited], 0
	}
}
