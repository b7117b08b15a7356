package expr

import (
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// OpOrdered has the value of its argument; see [Ordered].
const OpOrdered = "ordered"

// require refuses an action unless all parts of an expression's type are able to take it.
func require(e *Expr, action string, isAble func(row.Type) bool) {
	part, found := e.Type.Find(func(t row.Type) bool { return !isAble(t) })
	if !found {
		return
	}
	remedy := "let the database compute the result in another column"
	if part.Kind == row.JSONText {
		remedy = "cast it to jsonb"
	} else if part.HasText() {
		remedy += ", or cast it to text for the rules of text"
	}
	fault.Refuse(e.At, action+" a value of type "+part.String(), remedy)
}

// CheckKeys refuses keys that PostgreSQL would divide into other groups. It accepts json, which PostgreSQL cannot group
// at all, because the planner groups such columns by their text.
func CheckKeys(keys ...*Expr) {
	for _, e := range keys {
		require(e, "grouping by", func(t row.Type) bool { return t.HasEquality() || t.Kind == row.JSONText })
	}
}

// CheckText refuses an expression whose text or JSON may differ from PostgreSQL's.
func CheckText(e *Expr) { require(e, "making text or JSON of", row.Type.HasText) }

// Ordered returns an expression with the value of e, for a place that shows the order of values. It refuses a type
// whose order is unknown, and fails for a label that the declaration of its enum lacks.
func Ordered(e *Expr) *Expr {
	require(e, "ordering by", row.Type.HasOrder)
	if !e.Type.Has(row.Enum) || e.Op == OpConst || e.Op == OpOrdered {
		return e
	}
	return Custom(OpOrdered, e.Type, e.At, func(args []Eval) Eval {
		return func(values []row.Value) row.Value {
			v := args[0](values)
			if label, ok := v.UndeclaredLabel(); ok {
				fault.Throw(e.At, "the label %q is not in the declaration of %v, so its order is unknown; %s",
					label, e.Type.Scalar(), row.LabelRemedy())
			}
			return v
		}
	}, e)
}

// copiers are the functions that do not look into the values of their arguments.
var copiers = strings.Fields(`[] [:] array_cat array_append array_prepend array_reverse trim_array unnest cardinality
	array_ndims array_lower array_upper array_length array_dims generate_subscripts num_nulls num_nonnulls`)

// admit returns an argument of a built-in function, or refuses its type. A function that is not listed needs the text.
func admit(name string, result row.Type, arg *Expr) *Expr {
	switch name {
	case "<", "<=", ">", ">=", "array_sort", "width_bucket":
		return Ordered(arg)
	case "=", "<>", "@>", "<@", "&&", "array_position", "array_positions", "array_remove", "array_replace":
		require(arg, "comparing", row.Type.HasEquality)
	case "||", "quote_literal": // an opaque type may have its own operator, or its own cast to text
		if result.Kind != row.Array {
			require(arg, name+" of", func(t row.Type) bool { return t.Kind != row.Opaque })
		}
	default:
		if !slices.Contains(copiers, name) {
			CheckText(arg)
		}
	}
	return arg
}
