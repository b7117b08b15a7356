package row

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"unicode/utf8"
)

// MaxSize is the most bytes that a computed value may have.
const MaxSize = 16 << 20

// ErrSize is the error for a value beyond [MaxSize].
var ErrSize error = Unsupported("a value of more than 16 MiB is not supported; make it shorter")

// Unsupported is an error for something that PostgreSQL accepts.
type Unsupported string

// Error returns the cause and the remedy.
func (u Unsupported) Error() string { return string(u) }

var kindNames = [...]string{
	"unknown", "boolean", "smallint", "integer", "bigint", "date", "timestamp", "timestamptz", "real",
	"double precision", "text", "bytea", "uuid", "jsonb", "array", "numeric", "interval",
	"enum", "citext", "bpchar", "name", "oid", "json", "time", "ltree", "opaque", "record",
}

// String returns the name of the kind in SQL.
func (k Kind) String() string {
	if int(k) >= len(kindNames) {
		return fmt.Sprintf("kind %d", k)
	}
	return kindNames[k]
}

// IsInt reports whether k is smallint, integer or bigint.
func (k Kind) IsInt() bool { return k >= Int2 && k <= Int8 }

// IsFloat reports whether k is real or double precision.
func (k Kind) IsFloat() bool { return k == Float4 || k == Float8 }

// IsTime reports whether k is date, timestamp or timestamptz.
func (k Kind) IsTime() bool { return k >= Date && k <= Timestamptz }

// IsString reports whether k is text, or is cast to it implicitly.
func (k Kind) IsString() bool { return k == Text || k >= Citext && k <= Name }

// IsJSON reports whether k is json or jsonb.
func (k Kind) IsJSON() bool { return k == JSONB || k == JSONText }

// Holds reports whether n is in the range of a kind of integers.
func (k Kind) Holds(n int64) bool {
	return k == Int8 || k == Int4 && n == int64(int32(n)) || n == int64(int16(n))
}

// OutOfRange returns the error for a value that the kind cannot hold.
func (k Kind) OutOfRange() error {
	err := errors.New(k.String() + " out of range")
	if k.IsInt() {
		return WithStates(err, NumberOutOfRange)
	}
	return err
}

// String returns the type as SQL writes it.
func (t Type) String() string {
	switch {
	case t.Kind == Array:
		return t.Element().String() + "[]"
	case t.Def != nil && (t.Kind == Enum || t.Kind == Opaque):
		return t.Def.String()
	case t.Precision == 0:
		return t.Kind.String()
	case t.Kind == Numeric:
		return fmt.Sprintf("numeric(%d,%d)", t.Precision, t.Scale)
	case t.Kind == Char:
		return fmt.Sprintf("character(%d)", t.Precision)
	case t.Kind == Text:
		return fmt.Sprintf("varchar(%d)", t.Precision)
	}
	return fmt.Sprintf("%v(%d)", t.Kind, t.Precision-1)
}

// Element returns the type of the elements of an array.
func (t Type) Element() Type {
	return Type{Kind: t.Elem, Precision: t.Precision, Scale: t.Scale, Def: t.Def}
}

// Scalar returns the type of the elements of an array, or else t.
func (t Type) Scalar() Type {
	if t.Kind == Array {
		return t.Element()
	}
	return t
}

// Array returns the type of an array of t.
func (t Type) Array() Type { return Type{Array, t.Kind, t.Precision, t.Scale, t.Def} }

// Bare returns the type without its modifiers.
func (t Type) Bare() Type { return Type{Kind: t.Kind, Elem: t.Elem, Def: t.Def} }

// Fit applies the modifiers of a type to a value of its kind, as an assignment does.
func Fit(v Value, t Type) (Value, error) {
	if t.Precision == 0 {
		return v, nil
	}
	switch v.Kind {
	case Numeric:
		return fitNumeric(v, t)
	case Text, Char:
		kept := Prefix(v.S, int64(t.Precision))
		if strings.Trim(v.S[len(kept):], " ") != "" {
			return Value{}, WithStates(fmt.Errorf("value too long for type %v", t), StringTooLong)
		}
		v.S = kept
		if v.Kind == Char {
			v.S += strings.Repeat(" ", int(t.Precision)-utf8.RuneCountInString(kept))
		}
	case Timestamp, Timestamptz, Interval, Time:
		if v.Infinity() != 0 {
			break
		}
		unit, origin := Pow10[7-min(t.Precision, 7)], int64(Year2000) // PostgreSQL rounds a half away from there
		if v.Kind == Interval || v.Kind == Time {
			origin = 0
		}
		if v.N > math.MaxInt64-unit/2 || v.N < math.MinInt64+unit/2 {
			return Value{}, v.Kind.OutOfRange()
		}
		v.N = origin + roundedQuo(v.N-origin, unit)*unit
	case Array:
		var b []byte
		for e := range v.Elements {
			e, err := Fit(e, t.Element())
			if err != nil {
				return Value{}, err
			}
			b = Append(b, e)
		}
		v.S = string(b)
	}
	return v, nil
}

// Prefix returns the first n characters of s.
func Prefix(s string, n int64) string {
	if n < int64(len(s)) {
		for i := range s {
			if n <= 0 {
				return s[:i]
			}
			n--
		}
	}
	return s
}
