package expr

import (
	"cmp"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// Involve notes in an error that is being thrown which columns have given some operands their types; see
// [fault.Error.Columns]. A function that checks the types of the operands defers it.
func Involve(operands ...*Expr) {
	thrown := recover()
	if thrown == nil {
		return
	}
	if err, ok := thrown.(*fault.Error); ok {
		for _, e := range operands {
			for _, id := range TypeSources(e.Type, e) {
				err.Columns = append(err.Columns, int(id))
			}
		}
	}
	panic(thrown)
}

// TypeSources returns the columns from which a result may have got its type t. They reach it through its operands
// without a change of kind, as through coalesce and max. An array counts as its elements.
func TypeSources(t row.Type, operands ...*Expr) (columns []ID) {
	for _, e := range operands {
		switch {
		case cmp.Or(e.Type.Elem, e.Type.Kind) != cmp.Or(t.Elem, t.Kind):
		case e.Op == OpColumn:
			columns = append(columns, e.Column)
		default:
			columns = append(columns, TypeSources(t, e.Args...)...)
		}
	}
	return columns
}
