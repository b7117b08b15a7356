package expr

import "github.com/flyball-stream/flyball/dataflow/sql/internal/row"

// HasDate reports whether a part of a type is a date, a timestamp or a range of them.
func HasDate(t row.Type) bool {
	_, ok := t.Find(func(t row.Type) bool { return t.Kind.IsTime() || t.Kind == row.Opaque && t.Def.Bound.IsTime() })
	return ok
}

// dateOrderOf returns the detail of an expression that converts e to a type. It is empty if the result is the same as
// in the order MDY.
func (b *Binder) dateOrderOf(e *Expr, to row.Type) string {
	from := e.Type.Scalar().Kind
	if b.DateOrder == row.MDY || !HasDate(to) || from != row.Null && !from.IsString() && !from.IsJSON() {
		return ""
	}
	if e.Op == OpConst && e.Value.Kind != row.Array {
		own, _ := b.DateOrder.Parse(e.Value.S, to, b.Zone) // the conversion reports the error
		usual, _ := row.Parse(e.Value.S, to, b.Zone)
		if own == usual {
			return ""
		}
	}
	if b.Notes != nil {
		b.Notes.ReadsDateOrder = true
	}
	return " " + string(b.DateOrder)
}
