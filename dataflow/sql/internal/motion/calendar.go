package motion

import (
	"regexp"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

const (
	// zoneSlack bounds the effect of changes in a zone's offset, and monthSlack the effect of the lengths of months.
	zoneSlack  = 4 * row.Hour
	monthSlack = 8 * row.Day
)

// calendarRule is ruleOf for times and intervals.
func calendarRule(e *expr.Expr, zone *time.Location) rule {
	first, last := e.Args[0], e.Args[len(e.Args)-1]
	switch {
	case e.Op == expr.OpCast && first.Type.Kind.IsTime() && e.Type.Kind.IsTime():
		if first.Type.Kind == e.Type.Kind {
			zone = time.UTC
		}
		return conversion(e.Type, zone)
	case len(e.Args) < 2:
	case e.Op == "+" || e.Op == "-" || e.Op == "age":
		return sumRule(e, zone)
	case e.Op == "to_char" && first.Type.Kind.IsTime() && last.Op == expr.OpConst && !timeOfDay.MatchString(last.Value.S):
		return rule{stops: true, apply: func(v row.Value, args []course) course {
			return still(v, args[0].reachesLocal(row.Day, zone))
		}}
	case first.ReadsClock():
	case e.Op == "timezone" && first.Type.Kind == row.Text && last.Type.Kind.IsTime():
		return rule{apply: func(v row.Value, args []course) course {
			other, _ := row.ZoneIn(args[0].value.S, zone) // v has been computed with it
			return args[1].inZone(v, other)
		}}
	case e.Op == "date_bin" && !last.ReadsClock():
		return rule{stops: true, apply: func(v row.Value, args []course) course {
			stride := args[0].position()
			return args[1].stepped(v, args[1].reaches(args[1].position()-float64(v.N), stride), stride)
		}}
	case first.Op != expr.OpConst:
	case e.Op == "date_trunc" && e.Type.Kind.IsTime() && (len(e.Args) == 2 || !last.ReadsClock()):
		return truncation(row.UnitOf(first.Value.S), zone)
	case e.Op == "extract" || e.Op == "date_part":
		return extraction(strings.ToLower(first.Value.S), last.Type.Kind, zone)
	}
	return rule{}
}

// timeOfDay matches the templates of to_char that may show more than the date.
var timeOfDay = regexp.MustCompile(`(?i)HH|MI|SS|MS|US|FF|[AP]\.?M|TZ|OF`)

// inZone returns the course of v, which differs from c by the offsets of a zone at both.
func (c course) inZone(v row.Value, zone *time.Location) course {
	for _, at := range []row.Value{c.value, v} {
		if zone == time.UTC || at.Kind != row.Timestamptz {
			continue
		}
		c.slack += zoneSlack
		start, end := time.UnixMicro(at.N).In(zone).ZoneBounds()
		switch {
		case c.speed == 0:
		case c.speed != 1 || at.N-start.UnixMicro() < zoneSlack || !end.IsZero() && end.UnixMicro()-at.N <= zoneSlack:
			c.span = c.reaches(c.position(), row.Minute) // offsets change at whole minutes
		case !end.IsZero():
			c.span = min(c.span, float64(end.UnixMicro()-at.N-zoneSlack))
		}
	}
	c.value = v
	return c
}

// reachesLocal returns the time for which a time stays within one unit of the local clock, which is a day or less.
func (c course) reachesLocal(unit float64, zone *time.Location) float64 {
	if c.value.Kind != row.Timestamptz || c.speed == 0 {
		return c.reaches(c.position(), unit)
	}
	span := c.reaches(float64(c.value.N+row.Offset(c.value.N, zone)), unit)
	switch _, end := time.UnixMicro(c.value.N).In(zone).ZoneBounds(); {
	case c.speed != 1:
		return min(span, c.reaches(c.position(), row.Minute))
	case end.IsZero():
		return span
	default:
		return min(span, float64(end.UnixMicro()-c.value.N))
	}
}

// conversion returns the rule for a cast among times.
func conversion(to row.Type, zone *time.Location) rule {
	switch {
	case to.Kind == row.Date:
		return truncation(row.Unit{Days: 1}, zone)
	case to.Precision == 0 || to.Precision > 6:
		return rule{apply: func(v row.Value, args []course) course { return args[0].inZone(v, zone) }}
	}
	return rule{apply: func(v row.Value, args []course) course {
		return args[0].inZone(v, zone).stepped(v, args[0].stays(), row.Second)
	}}
}

// truncation returns the rule for date_trunc, and for a cast to date.
func truncation(u row.Unit, zone *time.Location) rule {
	length := float64((31*u.Months+u.Days)*row.Day + u.Micros)
	return rule{stops: length >= row.Second, apply: func(v row.Value, args []course) course {
		c, zone, slack := args[min(1, len(args)-1)], zone, length
		if len(args) == 3 {
			zone, _ = row.ZoneIn(args[2].value.S, zone) // v has been computed with it
		}
		if zone != time.UTC {
			slack += zoneSlack
		}
		return c.stepped(v, c.reachesLocal(min(length, row.Day), zone), slack)
	}}
}

// extraction returns the rule for a field of a time or an interval.
func extraction(field string, of row.Kind, zone *time.Location) rule {
	u := row.UnitOf(field)
	isOfDate := u.Months+u.Days > 0 || field == "dow" || field == "isodow" || field == "doy" || field == "isoyear"
	switch {
	case !of.IsTime() && of != row.Interval:
	case field == "epoch":
		return rule{apply: func(v row.Value, args []course) course { return args[1].scaled(v, 1.0/row.Second) }}
	case isOfDate && of == row.Interval:
		return rule{stops: true, apply: func(v row.Value, args []course) course { return still(v, args[1].span) }}
	case isOfDate:
		return rule{stops: true, apply: func(v row.Value, args []course) course {
			return still(v, args[1].reachesLocal(row.Day, zone))
		}}
	case u.Micros >= row.Minute:
		return rule{stops: true, apply: func(v row.Value, args []course) course {
			if of == row.Interval {
				return still(v, args[1].reaches(float64(args[1].value.N), float64(u.Micros)))
			}
			return still(v, args[1].reachesLocal(float64(u.Micros), zone))
		}}
	}
	return rule{}
}

// sumRule returns the rule for a sum or difference of times and intervals.
func sumRule(e *expr.Expr, zone *time.Location) rule {
	first, sign := 0, signOf(e.Op)
	if e.Op == "+" && e.Args[1].Type.Kind.IsTime() {
		first = 1
	}
	with := func(f func(v row.Value, a, b course) course) rule {
		return rule{apply: func(v row.Value, args []course) course { return f(v, args[first], args[1-first]) }}
	}
	switch left, right := e.Args[first].Type.Kind, e.Args[1-first].Type.Kind; {
	case left == row.Date && right.IsInt():
		return with(func(v row.Value, a, b course) course { return sum(v, a, b, sign*row.Day) })
	case left == row.Date && right == row.Date:
		return with(func(v row.Value, a, b course) course { return sum(v, a, b, -1).scaled(v, 1.0/row.Day) })
	case e.Op == "age":
		return with(func(v row.Value, a, b course) course {
			c := chosen(difference(v, a, b), min(a.reachesLocal(row.Day, zone), b.reachesLocal(row.Day, zone)))
			return chosen(c, orderStays(a, b))
		})
	case left.IsTime() && right.IsTime():
		return with(difference)
	case left == row.Interval && right == row.Interval:
		return with(func(v row.Value, a, b course) course { return sum(v, a, b, sign) })
	case left.IsTime() && right == row.Interval && !e.Args[1-first].ReadsClock():
		return with(func(v row.Value, a, b course) course { return a.shifted(v, b.value, int64(sign), zone) })
	}
	return rule{}
}

// difference returns the course of the interval between two times, which has whole days apart.
func difference(v row.Value, a, b course) course {
	c := sum(v, a, b, -1)
	c.span = c.reaches(float64(v.N), row.Day)
	return c
}

// shifted returns the course of v, which is c plus or minus an interval.
func (c course) shifted(v, by row.Value, sign int64, zone *time.Location) course {
	months, days, micros := by.Interval()
	if months != 0 {
		c.span, c.slack = c.reachesLocal(row.Day, zone), c.slack+monthSlack
	}
	if months != 0 && days != 0 && zone != time.UTC { // the time in between has an offset, too
		c.span = c.reaches(c.position(), row.Minute)
	}
	if months != 0 || days != 0 {
		c = c.inZone(row.Value{Kind: v.Kind, N: v.N - sign*micros}, zone)
	}
	c.value = v
	return c
}
