package row

import (
	"cmp"
	"errors"
	"strings"
	"time"
)

// A Range is the content of a value such as a daterange.
type Range struct {
	Lower, Upper Bound
	IsEmpty      bool
}

// A Bound is an end of a range. It is NULL if the range has none.
type Bound struct {
	Value
	IsIncluded bool
}

// ParseRange reads a range whose bounds have a kind.
func ParseRange(s string, k Kind, zone *time.Location) (Range, error) {
	return parseRange(s, k, zone, MDY)
}

func parseRange(s string, k Kind, zone *time.Location, order DateOrder) (r Range, err error) {
	if s = trim(s); strings.EqualFold(s, "empty") {
		return Range{IsEmpty: true}, nil
	}
	lower, upper, ok := strings.Cut(s, ",")
	if !ok || !strings.ContainsAny(s[:1], "[(") || !strings.ContainsAny(s[len(s)-1:], "])") {
		return r, errSyntax
	}
	parse := func(text string) (v Value) {
		if text != "" && err == nil {
			v, err = order.Parse(strings.ReplaceAll(text, `"`, ""), Type{Kind: k}, zone)
		}
		return v
	}
	r.Lower = Bound{parse(lower[1:]), s[0] == '['}
	r.Upper = Bound{parse(upper[:len(upper)-1]), s[len(s)-1] == ']'}
	return r, err
}

// Precedes reports whether there are values from a lower bound to an upper one.
func (b Bound) Precedes(upper Bound) bool {
	if b.IsNull() || upper.IsNull() {
		return true
	}
	order := Compare(b.Value, upper.Value)
	return order < 0 || order == 0 && b.IsIncluded && upper.IsIncluded
}

// Value returns the range in its canonical form, in which one of integers or dates includes only its lower bound.
func (r Range) Value() (Value, error) {
	empty := Value{Kind: Opaque, S: "empty"}
	switch {
	case !r.Lower.IsNull() && !r.Upper.IsNull() && Compare(r.Lower.Value, r.Upper.Value) > 0:
		return Value{}, errors.New("range lower bound must be less than or equal to range upper bound")
	case r.IsEmpty || !r.Lower.Precedes(r.Upper):
		return empty, nil
	}
	if err := cmp.Or(r.Lower.normalize(true), r.Upper.normalize(false)); err != nil {
		return Value{}, err
	}
	if !r.Lower.Precedes(r.Upper) {
		return empty, nil
	}
	open, end := "(["[BoolOf(r.Lower.IsIncluded).N], ")]"[BoolOf(r.Upper.IsIncluded).N]
	return Value{Kind: Opaque, S: string(open) + r.Lower.text() + "," + r.Upper.text() + string(end)}, nil
}

func (b *Bound) normalize(isLower bool) error {
	b.IsIncluded = b.IsIncluded && !b.IsNull()
	if isDiscrete := b.Kind.IsInt() || b.Kind == Date && b.Infinity() == 0; !isDiscrete || b.IsIncluded == isLower {
		return nil
	}
	next, ok := Add(b.N, 1)
	if !ok || b.Kind.IsInt() && !b.Kind.Holds(next) || b.Kind == Date && !Date.HoldsTime(next) {
		return b.Kind.OutOfRange()
	}
	b.N, b.IsIncluded = next, isLower
	return nil
}

func (b Bound) text() string {
	if b.IsNull() {
		return ""
	}
	s := Format(b.Value, nil)
	if strings.Contains(s, " ") {
		return `"` + s + `"`
	}
	return s
}
