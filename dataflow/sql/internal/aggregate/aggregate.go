// Package aggregate has the aggregate functions of SQL. They throw their errors; see package fault.
package aggregate

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr/builtin"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A Func is an aggregate with its arguments. It has Add, Merge and Result, or Extreme, or Fold. It is safe for
// concurrent use.
type Func struct {
	Name string
	Args []*expr.Expr // with their casts
	Type row.Type

	// Add adds a value that is not NULL. It never throws. Result depends only on the sum of each value's weights, so
	// values may come in any order, and a retraction leaves no trace.
	Add    func(a *Acc, v row.Value, weight int64)
	Merge  func(a *Acc, b Acc)
	Result func(a Acc) row.Value

	// Extreme is -1 for min and 1 for max.
	Extreme int

	// Fold gets the arguments of all rows in order, with NULLs. It does not keep the slices.
	Fold func(rows iter.Seq[[]row.Value]) row.Value
	// Pick, if not nil, gives the result of Fold from a few of the n first arguments that are not NULL, by their ranks.
	Pick func(n int64, at func(rank int64) row.Value) row.Value
}

// A call is an aggregate that is being bound.
type call struct {
	*Func
	binder *expr.Binder
	site   *builtin.Site
	kind   row.Kind // of the first argument
}

// aggregates has the number of arguments, and a function that sets the type of the result if it takes them.
var aggregates = map[string]struct {
	args int
	bind func(c call)
}{
	"count": {1, count}, "sum": {1, sum}, "avg": {1, sum}, "min": {1, extreme}, "max": {1, extreme},
	"bool_and": {1, boolean}, "bool_or": {1, boolean}, "every": {1, boolean},
	"variance": {1, variance}, "var_samp": {1, variance}, "var_pop": {1, variance},
	"stddev": {1, variance}, "stddev_samp": {1, variance}, "stddev_pop": {1, variance},
	"array_agg": {1, arrayAgg}, "string_agg": {2, stringAgg},
	"jsonb_agg": {1, jsonAgg}, "jsonb_object_agg": {2, jsonAgg},
	"json_agg": {1, jsonTextAgg}, "json_object_agg": {2, jsonTextAgg},
	"percentile_cont": {2, percentile}, "percentile_disc": {2, percentile}, "mode": {1, mode},
	"bit_and": {1, bitwise}, "bit_or": {1, bitwise}, "bit_xor": {1, bitwise}, "any_value": {1, anyValue},
	"corr": {2, regression}, "covar_pop": {2, regression}, "covar_samp": {2, regression},
	"regr_slope": {2, regression}, "regr_intercept": {2, regression}, "regr_r2": {2, regression},
}

// Names returns the names of the aggregates that Bind accepts, sorted.
func Names() []string { return slices.Sorted(maps.Keys(aggregates)) }

// remedy returns a substitute for an aggregate of PostgreSQL that is refused, or "".
func remedy(name string) string {
	switch name {
	case "range_agg", "range_intersect_agg":
		return "use min or max"
	case "json_agg_strict", "jsonb_agg_strict", "xmlagg":
		return "use json_agg or jsonb_agg, with FILTER"
	}
	switch {
	case strings.HasPrefix(name, "regr_"):
		return "compute it from count, sum(x), sum(y), sum(x * y) and the variances"
	case strings.HasPrefix(name, "json_object_agg_") || strings.HasPrefix(name, "jsonb_object_agg_"):
		return "use jsonb_object_agg"
	}
	return ""
}

// Is reports whether a function is an aggregate, even one that Bind refuses.
func Is(name string) bool { return aggregates[name].bind != nil || remedy(name) != "" }

// Bind returns an aggregate for which [Is] holds. Count(*) has no arguments, and a percentile has the value and the
// fraction.
func Bind(b *expr.Binder, name string, at fault.Pos, args []*expr.Expr) *Func {
	a, ok := aggregates[name]
	if !ok {
		fault.Refuse(at, "the aggregate "+name, remedy(name))
	}
	defer expr.Involve(args...)
	c := call{Func: &Func{Name: name, Args: slices.Clone(args)}, binder: b, site: &builtin.Site{At: at, Zone: b.Zone}}
	if len(args) == a.args {
		c.kind = args[0].Type.Kind
		a.bind(c)
	} else if name == "count" && len(args) == 0 {
		count(c)
	}
	var types []string
	for i, e := range c.Args {
		types = append(types, e.Type.String())
		if e.Type.Kind == row.Null {
			c.cast(i, row.Text)
		}
	}
	c.site.Kind = c.Type.Kind
	if c.Type.Kind == row.Null {
		fault.Throw(at, "function %s(%s) does not exist; check its arguments, or add a cast",
			name, strings.Join(types, ", "))
	}
	return c.Func
}

func (c call) cast(i int, to row.Kind) {
	c.Args[i] = c.binder.Cast(c.Args[i], row.Type{Kind: to}, expr.Implicit)
}

// argType returns the type of the first argument, without modifiers.
func (c call) argType() row.Type { return cmp.Or(c.Args[0].Type.Bare(), row.Type{Kind: row.Text}) }

func mergeCounts(a *Acc, b Acc) { a.Count, a.N = a.Count+b.Count, a.N+b.N }

func count(c call) {
	c.Type.Kind, c.Merge = row.Int8, mergeCounts
	c.Add = func(a *Acc, _ row.Value, weight int64) { a.Count += weight }
	c.Result = func(a Acc) row.Value { return row.IntOf(a.Count) }
}

func boolean(c call) {
	c.cast(0, row.Bool)
	c.Type.Kind, c.Merge = row.Bool, mergeCounts
	c.Add = func(a *Acc, v row.Value, weight int64) { mergeCounts(a, Acc{Count: weight, N: v.N * weight}) }
	c.Result = func(a Acc) row.Value {
		if a.Count <= 0 {
			return row.Value{}
		}
		return row.BoolOf(a.N == a.Count || a.N > 0 && c.Name == "bool_or")
	}
}

// anyValue takes the least value, in whatever order its type is stored.
func anyValue(c call) { c.Type, c.Extreme = c.argType(), -1 }

func extreme(c call) {
	if c.kind != row.Bool && c.kind != row.UUID && c.kind != row.Ltree && !c.kind.IsJSON() {
		if c.kind == row.Name {
			c.cast(0, row.Text)
		}
		c.Args[0] = expr.Ordered(c.Args[0])
		c.Type, c.Extreme = c.argType(), map[string]int{"min": -1, "max": 1}[c.Name]
	}
}
