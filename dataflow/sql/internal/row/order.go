package row

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"strings"
)

// Compare returns -1, 0 or 1 for two values of one kind. NaN is the greatest number, and texts compare by bytes.
//
// All kinds have an order, so that steps can store their values and break ties. Not each is PostgreSQL's: a query that
// shows the order must check [Type.HasOrder] and [Value.UndeclaredLabel].
func Compare(a, b Value) int {
	switch a.Kind {
	case Float4, Float8:
		return cmp.Compare(-b.Float(), -a.Float()) // for which NaN is the least
	case Text, Bytea, UUID, Name, JSONText, Opaque:
		return strings.Compare(a.S, b.S)
	case Citext, Char:
		return strings.Compare(canonical(a).S, canonical(b).S)
	case Enum:
		return cmp.Or(cmp.Compare(a.N, b.N), strings.Compare(a.S, b.S))
	case Numeric:
		if x, y, _, ok := Align(a, b); ok {
			return cmp.Compare(x, y)
		}
	case Interval:
		aDays, aMicros := a.Span()
		bDays, bMicros := b.Span()
		return cmp.Or(cmp.Compare(aDays, bDays), cmp.Compare(aMicros, bMicros))
	case JSONB, Array, Ltree, Record:
	default:
		return cmp.Compare(a.N, b.N)
	}
	return bytes.Compare(appendAscending(make([]byte, 0, 48), a), appendAscending(make([]byte, 0, 48), b))
}

const severalForms uint32 = 1<<Float4 | 1<<Float8 | 1<<JSONB | 1<<Array | 1<<Numeric | 1<<Interval |
	1<<Citext | 1<<Char | 1<<Record

// HasOneForm reports whether [Canonical] changes no value of the type.
func (t Type) HasOneForm() bool { return severalForms>>cmp.Or(t.Elem, t.Kind)&1 == 0 }

// HasSpellings reports whether equal values of the type may differ in more than the notation of a quantity.
func (t Type) HasSpellings() bool {
	t = t.Scalar()
	return t.Kind == Citext || t.Kind == Record || t.Kind == Char && t.Precision == 0
}

// Canonical returns the same value for all values of a kind that are equal, such as 1.0 and 1.00. Stored keys have this
// form, so it must not change.
func Canonical(v Value) Value {
	if severalForms>>v.Kind&1 == 0 {
		return v
	}
	return canonical(v)
}

func canonical(v Value) Value {
	switch v.Kind {
	case Numeric:
		return trimScale(v)
	case Array:
		return v.Map(Canonical)
	case Citext:
		return Value{Kind: Citext, S: strings.ToLower(v.S)}
	case Char:
		return Value{Kind: Char, S: strings.TrimRight(v.S, " ")}
	case Record:
		return canonicalRecord(v)
	case JSONB:
		return canonicalJSON(JSON(v.S)).Value()
	case Interval:
		clamp := func(n int64) int64 { return min(max(n, math.MinInt32), math.MaxInt32) }
		days, micros := v.Span()
		months := int64(0)
		if days != clamp(days) {
			months = clamp(days / 30)
			days -= months * 30
		}
		return IntervalOf(int32(months), int32(clamp(days)), micros+(days-clamp(days))*Day)
	}
	if f := v.Float(); f == 0 {
		v.N = 0
	} else if math.IsNaN(f) {
		v.N = 0x7ff8 << 48
	}
	return v
}

func canonicalJSON(j JSON) JSON {
	if j[0] == '"' || !strings.Contains(string(j), ".") {
		return j
	}
	if j.Type() == "number" {
		return JSON(strings.TrimSuffix(strings.TrimRight(string(j), "0"), "."))
	}
	members := j.Members()
	for i, m := range members {
		members[i].Value = canonicalJSON(m.Value)
	}
	return JSONOf(j[0], members)
}

// AppendOrder appends a key for sorting. The keys of values of one kind compare as the values do, and none is a prefix
// of another. It is a stored format.
func AppendOrder(b []byte, v Value, descending, nullsFirst bool) []byte {
	switch {
	case v.IsNull() && nullsFirst:
		return append(b, 0)
	case v.IsNull():
		return append(b, 2)
	}
	start := len(b) + 1
	b = appendAscending(append(b, 1), v)
	if descending {
		invert(b[start:])
	}
	return b
}

func invert(b []byte) {
	for i := range b {
		b[i] = ^b[i]
	}
}

func appendAscending(b []byte, v Value) []byte {
	switch v.Kind {
	case Float4, Float8:
		n := canonical(v).N
		return orderInt(b, n^n>>63&math.MaxInt64)
	case Text, Bytea, UUID, Name, JSONText, Opaque, Citext, Char:
		return orderString(b, Canonical(v).S)
	case Enum:
		return orderString(orderInt(b, v.N), v.S)
	case Ltree: // label by label
		return orderString(b, strings.ReplaceAll(v.S, ".", "\x01"))
	case Record:
		return orderRecord(b, v)
	case Numeric:
		return orderNumeric(b, v)
	case Interval:
		days, micros := v.Span()
		return orderInt(orderInt(b, days), micros)
	case Array:
		for _, e := range Row(v.S).Values() {
			b = AppendOrder(b, e, false, false)
		}
		return append(b, 0)
	case JSONB:
		if v.S == "[]" { // which PostgreSQL sorts first, unless it is nested
			return append(b, 0)
		}
		return orderJSON(b, JSON(v.S))
	}
	return orderInt(b, v.N)
}

func orderInt(b []byte, n int64) []byte { return binary.BigEndian.AppendUint64(b, uint64(n)^1<<63) }

func orderString(b []byte, s string) []byte {
	return append(append(b, strings.ReplaceAll(s, "\x00", "\x00\xff")...), 0, 0)
}

func orderNumeric(b []byte, v Value) []byte {
	sign := v.Sign()
	if math.IsNaN(sign) {
		return append(b, 5)
	}
	b = append(b, byte(2+min(max(sign, -2), 2)))
	if math.Abs(sign) != 1 {
		return b
	}
	start := len(b)
	digits, exponent := v.Digits(make([]byte, 0, 24))
	b = append(append(binary.BigEndian.AppendUint32(b, uint32(exponent)^1<<31), digits...), 0)
	if sign < 0 {
		invert(b[start:])
	}
	return b
}

func orderJSON(b []byte, j JSON) []byte {
	t := j.Type()
	b = append(b, byte(1+slices.Index([]string{"null", "string", "number", "boolean", "array", "object"}, t)))
	switch t {
	case "number":
		return orderNumeric(b, j.Number())
	case "array", "object":
		members := j.Members()
		b = binary.BigEndian.AppendUint32(b, uint32(len(members)))
		for _, m := range members {
			b = orderJSON(orderString(b, m.Key), m.Value)
		}
		return b
	}
	return orderString(b, j.Text())
}
