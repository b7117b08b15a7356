// Package motion predicts when an expression that reads the clock will next change, for one row.
//
// A prediction may be too early, which costs another look at the row. It must never be too late. So an operation
// without a rule changes whenever one of its arguments does.
//
// A search for the time would need no rules, but these expressions are not monotonic: now() - interval '1 month' passes
// through February 28 four times, and local time repeats an hour each autumn.
package motion

import (
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A course describes how a value goes on from the present. Durations are in microseconds, and so are the positions of
// times and intervals.
type course struct {
	value row.Value // NULL if its computation fails
	// For less than span, the position changes by exactly speed in a microsecond. At speed 0 the value is the same. An
	// interval keeps its months and days.
	speed, span float64
	// The position always stays at most slack away from the line that begins at it with the slope trend.
	trend, slack float64
}

var forever = math.Inf(1)

// steady returns the course of a value that never changes.
func steady(v row.Value) course { return course{value: v, span: forever} }

// still returns the course of a value that stays for a span, and may be any other afterwards.
func still(v row.Value, span float64) course {
	if span == forever {
		return steady(v)
	}
	return course{value: v, span: span, slack: forever}
}

func (c course) isSteady() bool { return c.stays() == forever }

// stays returns the time for which the value is the same.
func (c course) stays() float64 {
	if c.speed != 0 {
		return 1
	}
	return c.span
}

// position returns the value as a number, or NaN if it is none.
func (c course) position() float64 {
	switch v := c.value; {
	case (v.Kind.IsTime() || v.Kind == row.Interval) && v.Infinity() != 0:
		return math.Inf(v.Infinity())
	case v.Kind == row.Date:
		return float64(v.N) * row.Day
	case v.Kind.IsTime() || v.Kind.IsInt():
		return float64(v.N)
	case v.Kind == row.Interval:
		days, micros := v.Span()
		return float64(days)*row.Day + float64(micros)
	case v.Kind == row.Float8:
		return v.Float()
	case v.Kind == row.Numeric && v.S == "":
		return float64(v.N) / math.Pow10(int(v.Scale))
	case v.Kind == row.Numeric:
		f, _ := strconv.ParseFloat(v.S, 64) // out of range is infinite
		return f
	}
	return math.NaN()
}

func (c course) isFinite() bool { return math.Abs(c.position()) < forever }

// A rule returns the course of an operation from its value and the courses of its arguments.
type rule struct {
	apply func(v row.Value, args []course) course
	// stops says that the result has no speed. Otherwise it has one if an argument has.
	stops bool
}

// follow is the course of an operation without a rule.
func follow(v row.Value, args []course) course {
	span := forever
	for _, a := range args {
		span = min(span, a.stays())
	}
	return still(v, span)
}

// A Predictor predicts the changes of an expression. Only one goroutine may use it.
type Predictor struct {
	eval    expr.Eval
	rule    rule
	args    []*Predictor
	courses []course // of args
}

// New returns the predictor of an expression that was bound in a zone. Slot is as for [expr.Expr.Compile].
func New(e *expr.Expr, zone *time.Location, slot func(expr.ID) int) *Predictor {
	p := &Predictor{eval: e.Compile(slot), rule: rule{apply: follow}}
	if !e.ReadsClock() {
		return p
	}
	if r := ruleOf(e, zone); r.apply != nil {
		p.rule = r
	}
	for _, a := range e.Args {
		p.args = append(p.args, New(a, zone, slot))
	}
	p.courses = make([]course, len(p.args))
	return p
}

// Stays returns a number of microseconds, at least 1, before which the expression has no other value or error than it
// has for values. It is math.MaxInt64 for more than a century.
func (p *Predictor) Stays(values []row.Value) int64 {
	span := p.course(values).stays()
	switch {
	case span > 100*365*row.Day:
		return math.MaxInt64
	case span >= 1:
		return int64(span)
	}
	return 1
}

func (p *Predictor) course(values []row.Value) course {
	for i, a := range p.args {
		p.courses[i] = a.course(values)
	}
	var c course
	if fault.Try(func() { c = p.rule.apply(p.eval(values), p.courses) }) != nil {
		return follow(row.Value{}, p.courses)
	}
	return c
}

// IsContinuous reports whether an expression may have to be computed again for each commit.
func IsContinuous(e *expr.Expr) bool { return moves(e) || isErratic(e) }

// moves reports whether an expression may have a speed.
func moves(e *expr.Expr) bool {
	return e.Op == expr.OpNow || slices.ContainsFunc(e.Args, moves) && !ruleOf(e, time.UTC).stops
}

// isErratic reports whether a part of an expression has no rule for an argument that moves.
func isErratic(e *expr.Expr) bool {
	return moves(e) && ruleOf(e, time.UTC).apply == nil || slices.ContainsFunc(e.Args, isErratic)
}
