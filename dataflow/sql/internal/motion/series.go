package motion

import (
	"time"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

const opSeriesEnd = "series end"

// Series returns arguments for which a set-returning function has the same rows. For a series up to a time that moves,
// they end at its last element, and so change only when the rows do.
func Series(s *expr.Set, args []*expr.Expr) []*expr.Expr {
	if s.Name != "generate_series" || len(args) != 3 || !args[1].Type.Kind.IsTime() ||
		moves(args[0]) || !moves(args[1]) || moves(args[2]) {
		return args
	}
	end := expr.Custom(opSeriesEnd, args[1].Type, args[1].At, func(args []expr.Eval) expr.Eval {
		return func(values []row.Value) (last row.Value) {
			out := make([]row.Value, 1)
			s.Each([]row.Value{args[0](values), args[1](values), args[2](values)}, out, func() { last = out[0] })
			return last
		}
	}, args...)
	return []*expr.Expr{args[0], end, args[2]}
}

// seriesRule returns the rule for the last element of a series. It stays while the bound is between it and the next.
func seriesRule(e *expr.Expr, zone *time.Location) rule {
	x := &expr.Binder{Zone: zone}
	successor := x.Call("+", e.At, expr.Column(0, e.Type, e.At), expr.Column(1, e.Args[2].Type, e.At)).
		Compile(func(id expr.ID) int { return int(id) })
	return rule{stops: true, apply: func(last row.Value, args []course) course {
		start, bound, step := args[0], args[1], args[2]
		next := start.value
		if !last.IsNull() {
			next = successor([]row.Value{last, step.value})
		}
		return still(last, min(start.stays(), step.stays(), orderStays(bound, steady(last)),
			orderStays(bound, steady(next))))
	}}
}
