package semantics

import (
	"math"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
)

// scaleDifference returns the cause and the remedy if the script rounds differently than the database, or else "".
func (c *column) scaleDifference(u dynamic.Use) string {
	from, to := c.actual, c.declared
	switch {
	case u.IsDerived:
		return ""
	case c.isRounded():
		return c.cause("has a greater scale or precision than %s, so its values are rounded; declare it as %s",
			c.script.Type, from.declaration())
	case from.isFloat() && to.isNumber() && from.name != to.name && u.Op != dynamic.Read:
		return c.cause("has another precision than %s; declare it as %s", c.script.Type, from.declaration())
	}
	return ""
}

// isRounded reports whether the declared type drops digits of the column. An integer refuses them instead.
func (c *column) isRounded() bool {
	switch from, to := c.actual, c.declared; {
	case to.is("real"):
		return from.isNumber() && !from.is("real", "smallint")
	case to.is("double precision"):
		return from.is("numeric", "bigint")
	case to.is("date"):
		return from.isTimestamp()
	default:
		return !to.is("text") && to.modifiers != nil && to.scale() < from.scale()
	}
}

// scale returns the number of digits behind the point.
func (t sqlType) scale() int {
	switch {
	case t.isInteger(), t.is("date"):
		return 0
	case t.modifiers != nil && !t.isString():
		return t.modifiers[len(t.modifiers)-1]
	case t.isTimestamp(), t.is("interval", "time"):
		return 6
	}
	return math.MaxInt
}
