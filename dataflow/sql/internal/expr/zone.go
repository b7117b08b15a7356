package expr

import (
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// ReadsZone reports whether the operation of an expression, or one of its constant arguments, would have another result
// in another time zone.
func (e *Expr) ReadsZone() bool {
	if e.isZoned || slices.ContainsFunc(e.Args, func(a *Expr) bool { return a.isZoned }) {
		return true
	}
	hasInstant := slices.ContainsFunc(e.Args, (*Expr).IsInstant)
	switch e.Op {
	case OpCast:
		if arg := e.Args[0]; e.IsInstant() && arg.Op == OpConst {
			return lacksOffset(arg.Value, e.Type)
		}
		return e.IsInstant() != hasInstant
	case "overlaps":
		return hasInstant && slices.ContainsFunc(e.Args, (*Expr).MayHaveDays)
	case "+", "-":
		return e.IsInstant() && slices.ContainsFunc(e.Args, (*Expr).MayHaveDays)
	case "date_trunc":
		return hasInstant && len(e.Args) == 2 && !isSameInAllZones(e.Args[0]) && unitOf(e.Args[0]) != "minute"
	case "extract", "date_part":
		return hasInstant && !isSameInAllZones(e.Args[0])
	case "to_timestamp":
		return len(e.Args) == 2
	case "make_timestamptz":
		return len(e.Args) == 6
	case "||":
		return hasInstant && e.Type.Kind == row.Text
	case "age", "to_char", "concat", "concat_ws", "format", "quote_literal", "array_to_string", "to_jsonb",
		"jsonb_build_array", "jsonb_build_object", "to_json", "row_to_json", "array_to_json", "json_build_array",
		"json_build_object":
		return hasInstant
	}
	return false
}

// IsInstant reports whether an expression is a timestamptz, or an array or a record with one.
func (e *Expr) IsInstant() bool { return e.Type.Has(row.Timestamptz) }

// MayHaveDays reports whether an expression is an interval that may have days or months.
func (e *Expr) MayHaveDays() bool {
	if e.Type.Kind != row.Interval || e.Op != OpConst {
		return e.Type.Kind == row.Interval
	}
	months, days, _ := e.Value.Interval()
	return months != 0 || days != 0
}

func unitOf(e *Expr) string { return row.UnitOf(e.Value.S).Name }

func isSameInAllZones(unit *Expr) bool {
	return strings.EqualFold(unit.Value.S, "epoch") || strings.Contains(unitOf(unit), "second")
}

// lacksOffset reports whether a value needs a time zone to become an instant of type t.
func lacksOffset(v row.Value, t row.Type) bool {
	if v.Kind != row.Text {
		return !v.IsNull() && v.Kind != row.Timestamptz
	}
	here, _ := row.Parse(v.S, t, time.UTC) // the cast reports the error
	there, _ := row.Parse(v.S, t, time.FixedZone("", 3600))
	return here != there
}

// folded returns the constant that replaces an expression with the value v.
func (b *Binder) folded(e *Expr, v row.Value) *Expr {
	if b.Notes != nil {
		b.Notes.Folded = append(b.Notes.Folded, e)
	}
	c := Const(v, e.Type, e.At)
	c.isZoned = e.ReadsZone()
	return c
}
