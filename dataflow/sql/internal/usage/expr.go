package usage

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// operations has the classes of operators, functions and aggregates. Others are of the class Compute, unless they are
// selectors.
var operations = func() map[string][]dynamic.Op {
	all := map[string][]dynamic.Op{
		expr.OpNotDistinct: {dynamic.Equal}, expr.OpIsNull: {}, "count": {}, "cardinality": {},
	}
	add := func(op dynamic.Op, names string) {
		for name := range strings.FieldsSeq(names) {
			all[name] = append(all[name], op)
		}
	}
	add(dynamic.Equal, "= <> in nullif @> <@ && array_position array_positions array_remove array_replace")
	add(dynamic.Order, "< <= > >= greatest least array_sort width_bucket")
	add(dynamic.FoldCase, "lower upper initcap ~~* !~~* ~* !~*")
	add(dynamic.Like, "~~ !~~")
	add(dynamic.Match, "~ !~")
	add(dynamic.MatchAnyCase, "~~* !~~* ~* !~*")
	add(dynamic.Search, "regexp_match regexp_matches regexp_replace regexp_split_to_array regexp_split_to_table")
	add(dynamic.Search, "replace split_part strpos translate")
	add(dynamic.Divide, "/")
	add(dynamic.Cast, "||")
	add(dynamic.Format, "concat concat_ws format array_to_string octet_length")
	add(dynamic.JSON, "to_jsonb jsonb_build_array jsonb_build_object jsonb_agg jsonb_object_agg")
	add(dynamic.JSON, "to_json row_to_json array_to_json json_build_array json_build_object json_agg json_object_agg")
	return all
}()

// These operations only select values, so their results keep the type that the source has.
var (
	selectsFromAll = strings.Fields(`coalesce greatest least array array_cat array_append array_prepend array_replace
		row`)

	selectsFromFirst = strings.Fields(`nullif only [] [:] array_remove array_reverse array_sort trim_array unnest
		min max array_agg mode percentile_disc first_value last_value any_value ordered`)
)

func (a *analysis) all(list []*expr.Expr) []value {
	values := make([]value, len(list))
	for i, e := range list {
		values[i] = a.value(e)
	}
	return values
}

// value records the uses within an expression, and returns its value.
func (a *analysis) value(e *expr.Expr) value {
	if f := a.definitions[e.Column]; f != nil {
		return f()
	}
	args := a.all(e.Args)
	if e.ReadsZone() {
		a.use(dynamic.InZone, e.At, oneOf(args...))
	}
	if l, ok := e.Definition.(*rel.Local); ok {
		return a.local(l, args)
	}
	return a.result(e, args).with(a.noteCall(e, args))
}

// result records the uses of an expression's own operation, and returns its value.
func (a *analysis) result(e *expr.Expr, args []value) value {
	switch {
	case e.Op == expr.OpInherit:
		return args[0]
	case e.Op == expr.OpCollateC: // the collation of the column no longer matters
		return value{hasCollateC: true}
	case strings.HasPrefix(e.Op, "field "):
		return oneOf(args...)
	case e.Op == expr.OpCase:
		return resultOf(args)
	case e.Op == expr.OpCaseOf:
		for i := 1; i < len(args)-1; i += 2 {
			a.operands(dynamic.Equal, []*expr.Expr{e.Args[0], e.Args[i]}, []value{args[0], args[i]})
		}
		return resultOf(args[1:])
	case e.Op == expr.OpCast && isText(e):
		a.operands(dynamic.Cast, e.Args, args)
		return derivedFrom(collatable(e.Args, args)...)
	case e.Op == expr.OpCast && e.Args[0].Type.Kind.IsString():
		a.record(dynamic.Use{Op: dynamic.Parse, Target: catalogName(e.Type)}, e.At, args[0])
	}
	return a.apply(e, args)
}

// catalogNames has the names in pg_type of those built-in types that scripts print otherwise.
var catalogNames = map[row.Kind]string{
	row.Bool: "bool", row.Int2: "int2", row.Int4: "int4", row.Int8: "int8", row.Float4: "float4", row.Float8: "float8",
}

// catalogName returns the name of a type in pg_type.
func catalogName(t row.Type) string {
	switch {
	case t.Kind == row.Array:
		return "_" + catalogName(t.Element())
	case t.Def != nil:
		return t.Def.Name
	}
	return cmp.Or(catalogNames[t.Kind], t.Kind.String())
}

// resultOf returns the value of a CASE, given its pairs of a condition and a result, and its last result.
func resultOf(args []value) (v value) {
	for pair := range slices.Chunk(args, 2) {
		v = oneOf(v, pair[len(pair)-1])
	}
	return v
}

// nameOf returns the operator or function that an expression applies to single values.
func nameOf(e *expr.Expr) string {
	if e.Op == "||" && e.Type.Kind == row.Array {
		return "array_cat"
	}
	return strings.TrimSuffix(strings.TrimSuffix(e.Op, " any"), " all")
}

// apply records the uses of a call, and returns its value.
func (a *analysis) apply(e *expr.Expr, args []value) value {
	name := nameOf(e)
	args = collatable(e.Args, args)
	refuseASCII(name, e, args)
	ops, isKnown := operations[name]
	for _, op := range ops {
		a.operands(op, e.Args, args)
	}

	switch {
	case slices.Contains(selectsFromAll, name):
		return oneOf(args...)
	case slices.Contains(selectsFromFirst, name):
		return oneOf(args[0])
	case !isKnown:
		a.operands(dynamic.Compute, e.Args, args)
	}
	return derivedFrom(args...)
}

// operands records an operation for each of its operands.
func (a *analysis) operands(op dynamic.Op, operands []*expr.Expr, values []value) {
	var constants []string
	variables := 0
	for _, e := range operands {
		if e.Op == expr.OpConst {
			constants = appendTexts(constants, e.Value)
		} else {
			variables++
		}
	}
	if variables > 1 {
		constants = nil
	}
	for i, e := range operands {
		a.useAs(op, e, values[i], constants...)
	}
}

// appendTexts appends the text of a value, or of each element of an array. It leaves out NULL.
func appendTexts(texts []string, v row.Value) []string {
	switch v.Kind {
	case row.Null:
	case row.Array:
		for element := range v.Elements {
			texts = appendTexts(texts, element)
		}
	default:
		texts = append(texts, row.Format(v, time.UTC))
	}
	return texts
}
