package row

import (
	"encoding/binary"
	"math"
)

// A Kind is a type without its modifiers. The numbers are tags in stored rows.
type Kind uint8

// The kinds, with the fields of a [Value] that they use.
const (
	Null        Kind = iota // as a type, that of NULL and of a quoted literal, until its use decides
	Bool                    // N is 0 or 1
	Int2                    // N
	Int4                    // N
	Int8                    // N
	Date                    // N has days since 1970; the least and the greatest int64 are the infinities
	Timestamp               // N has microseconds since 1970, with the same infinities
	Timestamptz             // the same
	Float4                  // N has the bits of a float64
	Float8                  // the same
	Text                    // S
	Bytea                   // S
	UUID                    // S has 16 bytes
	JSONB                   // S has the text that PostgreSQL prints
	Array                   // S is the Row of the elements
	Numeric                 // N / 10^Scale; or, only if that cannot hold it, S has the text that PostgreSQL prints
	Interval                // N has microseconds, and S months and days; see IntervalOf
	Enum                    // S has the label, and N its position from 1; or 0 if the declaration lacks it
	Citext                  // S
	Char                    // S, with its padding
	Name                    // S
	OID                     // N
	JSONText                // the type json; S has the text as it was given
	Time                    // N has microseconds since midnight
	Ltree                   // S
	Opaque                  // S has the text that the source prints
	Record                  // S is a Row with the name and the value of each field
)

// A Type is the type of a column or an expression.
type Type struct {
	Kind Kind
	Elem Kind // of an array, to whose elements the modifiers apply
	// Precision is the digits of a numeric, the length of a text, or 1 + the precision of a time. 0 means no limit.
	Precision int32
	Scale     int16
	// Def defines an enum, a record, an opaque type or one of an extension; of an array, the elements.
	Def *Definition
}

// A Value is a value of any type. The zero value is NULL. It has four fields so that it stays in registers.
type Value struct {
	Kind  Kind
	Scale uint8
	N     int64
	S     string
}

// IsNull reports whether v is NULL.
func (v Value) IsNull() bool { return v.Kind == Null }

// IsTrue reports whether a boolean is neither false nor NULL.
func (v Value) IsTrue() bool { return v.N != 0 }

// Float returns a real or a double precision.
func (v Value) Float() float64 { return math.Float64frombits(uint64(v.N)) }

// BoolOf returns a boolean.
func BoolOf(b bool) Value {
	if b {
		return Value{Kind: Bool, N: 1}
	}
	return Value{Kind: Bool}
}

// IntOf returns a bigint.
func IntOf(n int64) Value { return Value{Kind: Int8, N: n} }

// FloatOf returns a double precision.
func FloatOf(f float64) Value { return Value{Kind: Float8, N: int64(math.Float64bits(f))} }

// TextOf returns a text.
func TextOf(s string) Value { return Value{Kind: Text, S: s} }

// IntervalOf returns an interval.
func IntervalOf(months, days int32, micros int64) Value {
	v := Value{Kind: Interval, N: micros}
	if months != 0 || days != 0 {
		v.S = string(binary.LittleEndian.AppendUint64(nil, uint64(uint32(months))<<32|uint64(uint32(days))))
	}
	return v
}

// Interval returns the parts of an interval.
func (v Value) Interval() (months, days int32, micros int64) {
	if v.S == "" {
		return 0, 0, v.N
	}
	both := word(v.S)
	return int32(both >> 32), int32(both), v.N
}
