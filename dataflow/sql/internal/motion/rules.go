package motion

import (
	"math"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// ruleOf returns the rule for the operation of an expression that reads the clock, or the zero rule.
func ruleOf(e *expr.Expr, zone *time.Location) rule {
	switch e.Op {
	case expr.OpNow:
		return rule{apply: func(v row.Value, _ []course) course {
			return course{value: v, speed: 1, span: forever, trend: 1}
		}}
	case "=", "<>", "<", "<=", ">", ">=":
		return rule{stops: true, apply: func(v row.Value, args []course) course {
			return still(v, orderStays(args[0], args[1]))
		}}
	case expr.OpIsNull:
		return rule{stops: true, apply: func(v row.Value, args []course) course { return still(v, args[0].span) }}
	case expr.OpCase:
		return rule{apply: chooseCase}
	case expr.OpCoalesce:
		return rule{apply: chooseFirst}
	case "least", "greatest":
		return rule{apply: chooseExtreme}
	case "@>":
		return containment(e, 0)
	case "<@":
		return containment(e, 1)
	case opSeriesEnd:
		return seriesRule(e, zone)
	}
	r := calendarRule(e, zone)
	if r.apply == nil {
		r = arithmeticRule(e)
	}
	return strict(r)
}

// strict extends a rule for finite values to an operation that is NULL or infinite if an argument is.
func strict(r rule) rule {
	inner := r.apply
	if inner == nil {
		return r
	}
	isOdd := func(c course) bool { return c.value.Kind != row.Text && !c.isFinite() }
	r.apply = func(v row.Value, args []course) course {
		if i := slices.IndexFunc(args, func(c course) bool { return c.value.IsNull() }); i >= 0 {
			return still(v, args[i].span)
		}
		if slices.ContainsFunc(args, isOdd) || isOdd(course{value: v}) ||
			!slices.ContainsFunc(args, func(c course) bool { return !c.isSteady() }) {
			return follow(v, args)
		}
		return inner(v, args)
	}
	return r
}

// roundoff returns a bound of the error in positions. Times are exact within 285 years of 1970.
func roundoff(a, b course) float64 {
	size := max(math.Abs(a.position()), math.Abs(b.position()))
	if k := a.value.Kind; k.IsTime() || k == row.Interval {
		return math.Floor(size / (1 << 52))
	}
	return size*1e-14 + 1000*max(math.Abs(a.speed), math.Abs(b.speed)) // operands may have been far larger
}

// orderStays returns the time for which two values compare as they do now.
func orderStays(a, b course) float64 {
	span := min(a.span, b.span)
	for _, pair := range [][2]course{{a, b}, {b, a}} {
		if c := pair[0]; c.value.IsNull() || math.IsInf(c.position(), 0) && pair[1].isFinite() && pair[1].slack < forever {
			return c.span
		}
	}
	gap := a.position() - b.position()
	if math.IsNaN(gap) {
		return min(a.stays(), b.stays())
	}
	// closes returns the time in which a speed uses up the gap, but for a margin.
	closes := func(speed, margin float64) float64 {
		room := math.Abs(gap) - margin - roundoff(a, b)
		switch {
		case !(room > 0):
			return 0
		case speed*gap >= 0:
			return forever
		}
		return room / math.Abs(speed)
	}
	if a.speed != 0 || b.speed != 0 {
		span = min(span, closes(a.speed-b.speed, 0))
	}
	return max(span, closes(a.trend-b.trend, a.slack+b.slack))
}

// containment returns the rule for a time within a range, which is the argument on one side.
func containment(e *expr.Expr, side int) rule {
	kind := e.Args[1-side].Type.Kind
	if !kind.IsTime() || e.Args[side].ReadsClock() {
		return rule{}
	}
	return rule{stops: true, apply: func(v row.Value, args []course) course {
		r, _ := row.ParseRange(args[side].value.S, kind, nil) // NULL has no bounds
		point := args[1-side]
		span := min(orderStays(point, steady(r.Lower.Value)), orderStays(point, steady(r.Upper.Value)))
		if point.slack == forever { // it may become NULL
			span = min(span, point.span)
		}
		return still(v, span)
	}}
}

// chosen returns the course of a value that is an argument's for some time.
func chosen(c course, span float64) course {
	if span < forever {
		c.span, c.slack = min(c.span, span), forever
	}
	return c
}

func chooseCase(_ row.Value, args []course) course {
	span := forever
	for ; len(args) > 1; args = args[2:] {
		span = min(span, args[0].stays())
		if args[0].value.IsTrue() {
			return chosen(args[1], span)
		}
	}
	return chosen(args[0], span)
}

func chooseFirst(_ row.Value, args []course) course {
	span := forever
	for ; len(args) > 1 && args[0].value.IsNull(); args = args[1:] {
		span = min(span, args[0].span)
	}
	return chosen(args[0], span)
}

func chooseExtreme(v row.Value, args []course) course {
	i, span := slices.IndexFunc(args, func(c course) bool { return c.value == v }), forever
	if i < 0 || v.IsNull() {
		return follow(v, args)
	}
	for j, other := range args {
		if j != i {
			span = min(span, orderStays(args[i], other))
		}
	}
	return chosen(args[i], span)
}

// scaled returns the course of a multiple.
func (c course) scaled(v row.Value, factor float64) course {
	c.value, c.speed, c.trend = v, c.speed*factor, c.trend*factor
	if c.slack < forever {
		c.slack *= math.Abs(factor)
	}
	return c
}

// sum returns the course of a + factor * b.
func sum(v row.Value, a, b course, factor float64) course {
	b = b.scaled(v, factor)
	return course{v, a.speed + b.speed, min(a.span, b.span), a.trend + b.trend, a.slack + b.slack}
}

func signOf(op string) float64 {
	if op == "-" {
		return -1
	}
	return 1
}

// reaches returns the time for which a position that has the speed of c stays between two multiples of a unit, and the
// course lasts.
func (c course) reaches(position, unit float64) float64 {
	rest := position - math.Floor(position/unit)*unit
	switch {
	case c.speed == 0:
		return c.span
	case rest <= 0: // the multiple may belong to either side
		return 0
	case c.speed > 0:
		rest = unit - rest
	}
	return min(c.span, (rest-roundoff(c, c))/math.Abs(c.speed))
}

// stepped returns the course of a value that follows c at a distance of at most slack, and stays for a span.
func (c course) stepped(v row.Value, span, slack float64) course {
	return course{value: v, span: span, trend: c.trend, slack: c.slack + slack}
}

func isFraction(t row.Type) bool {
	return t.Kind == row.Float8 || t.Kind == row.Numeric && t.Precision == 0
}

// arithmeticRule is ruleOf for numbers.
func arithmeticRule(e *expr.Expr) rule {
	isUnary, from := len(e.Args) == 1, e.Args[0].Type
	switch {
	case len(e.Args) == 2 && (e.Op == "+" || e.Op == "-") && (isFraction(e.Type) || e.Type.Kind.IsInt()):
		return rule{apply: func(v row.Value, args []course) course {
			if args[0].speed != 0 && args[1].speed != 0 { // the speeds may cancel, but the rounding does not
				return follow(v, args)
			}
			return sum(v, args[0], args[1], signOf(e.Op))
		}}
	case e.Op == expr.OpCast && isFraction(e.Type) && (isFraction(from) || from.Kind.IsInt()):
		return rule{apply: func(v row.Value, args []course) course { return args[0].scaled(v, 1) }}
	case e.Op == "/" && isFraction(e.Type) && !e.Args[1].ReadsClock():
		return rule{apply: func(v row.Value, args []course) course { return args[0].scaled(v, 1/args[1].position()) }}
	case e.Op == "*" && isFraction(e.Type) && !e.Args[1].ReadsClock():
		return rule{apply: func(v row.Value, args []course) course { return args[0].scaled(v, args[1].position()) }}
	case e.Op == "*" && isFraction(e.Type) && !e.Args[0].ReadsClock():
		return rule{apply: func(v row.Value, args []course) course { return args[1].scaled(v, args[0].position()) }}
	case !isUnary || !isFraction(from):
	case e.Op == "floor" || e.Op == "ceil" || e.Op == "ceiling" || e.Op == "trunc":
		return rounding(0)
	case e.Op == "round" || e.Op == expr.OpCast && e.Type.Kind.IsInt():
		return rounding(0.5)
	}
	return rule{}
}

// rounding returns the rule of an operation that changes where its argument plus an offset is whole.
func rounding(offset float64) rule {
	return rule{stops: true, apply: func(v row.Value, args []course) course {
		return args[0].stepped(v, args[0].reaches(args[0].position()+offset, 1), 2)
	}}
}
