package usage

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A value says where the result of an expression comes from.
type value struct {
	origins []origin
	text    Text
	// hasCollateC says that a COLLATE clause has given the value the collation C.
	hasCollateC bool
	// If table is not nil, the value is a plain copy of its column with the index.
	table *instance
	index int
}

// An origin is a column that a value comes from.
type origin struct {
	Column
	isDerived bool // as in dynamic.Use
}

// An instance is one occurrence of a source in a query. Instances are compared by their addresses.
type instance struct{ *rel.Source }

// oneOf returns a value that may be any of some others.
func oneOf(all ...value) (v value) {
	for _, each := range all {
		v.hasCollateC = v.hasCollateC || each.hasCollateC
		for _, o := range each.origins {
			if !slices.Contains(v.origins, o) {
				v.origins = append(v.origins, o)
			}
		}
	}
	return v
}

// derivedFrom returns a value that is computed from some others, and has a type of its own.
func derivedFrom(all ...value) value {
	v := oneOf(all...)
	for i := range v.origins {
		v.origins[i].isDerived = true
	}
	return v
}

// isFixedBy reports whether v is a column of a row whose primary key is among some values.
func (v value) isFixedBy(all []value) bool {
	if v.table == nil || v.table.Key == nil {
		return false
	}
	for _, index := range v.table.Key {
		if !slices.ContainsFunc(all, func(k value) bool { return k.table == v.table && k.index == index }) {
			return false
		}
	}
	return true
}

// use records an operation for the origins of a value. Of equal uses it keeps the first.
func (a *analysis) use(op dynamic.Op, at fault.Pos, v value, constants ...string) {
	a.record(dynamic.Use{Op: op, Constants: constants}, at, v)
}

// record adds a use to the columns of a value that have none like it.
func (a *analysis) record(u dynamic.Use, at fault.Pos, v value) {
	for _, o := range v.origins {
		isKnown := slices.ContainsFunc(a.uses[o.Column], func(x dynamic.Use) bool {
			isSame := x.Op == u.Op && x.Target == u.Target && slices.Equal(x.Constants, u.Constants)
			return isSame && x.IsDerived == o.isDerived
		})
		if !isKnown {
			u.At, u.IsDerived = at.Position().String(), o.isDerived
			a.uses[o.Column] = append(a.uses[o.Column], u)
		}
	}
}

// useAs is use for the value of an operand. Unless that is a text, it has nothing of the columns that it is derived
// from.
func (a *analysis) useAs(op dynamic.Op, operand *expr.Expr, v value, constants ...string) {
	if !isText(operand) {
		v.origins = slices.DeleteFunc(slices.Clone(v.origins), func(o origin) bool { return o.isDerived })
	}
	a.use(op, operand.At, v, constants...)
}

func isText(e *expr.Expr) bool {
	_, ok := e.Type.Find(func(t row.Type) bool { return t.Kind.IsString() })
	return ok
}
