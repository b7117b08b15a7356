package row

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A Definition describes a type beyond its kind. A script has one for each such type, so types compare with
// ==. Values never need it: they can be compared and printed on their own.
type Definition struct {
	Schema, Name string   // the schema is empty if the script names none
	Labels       []string // of an enum, in its order
	Fields       []Field  // of a record
	Bound        Kind     // of a range
	Cell         Kind     // of an array with two dimensions, which is opaque

	takesAnyLabel bool
}

// String returns the name for messages.
func (d *Definition) String() string {
	if d.Schema == "" || d.Schema == "public" || d.Schema == "pg_catalog" {
		return d.Name
	}
	return d.Schema + "." + d.Name
}

// SQL returns the type of a column in PostgreSQL that holds the values of t, with its names quoted. A record becomes
// text.
func (t Type) SQL() string {
	quote := func(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }
	switch {
	case t.Kind == Array:
		return t.Element().SQL() + "[]"
	case t.Kind == Record || t.Kind == Null:
		return "text"
	case t.Def == nil || t.Def.Cell != Null:
		return t.String()
	case t.Def.Schema == "":
		return quote(t.Def.Name)
	}
	return quote(t.Def.Schema) + "." + quote(t.Def.Name)
}

// Identity is like String, but adds all else that stored values depend on, such as the labels of an enum. The versions
// of steps are computed from it, so it must not change.
func (t Type) Identity() string {
	if t.Def == nil {
		return t.String()
	}
	parts := slices.Clone(t.Def.Labels)
	for _, f := range t.Def.Fields {
		parts = append(parts, f.Name, f.Type.Identity())
	}
	return fmt.Sprintf("%v%+q", t, parts)
}

// Find returns the first of a type's scalar parts for which f is true: the type itself, its elements or its fields.
func (t Type) Find(f func(Type) bool) (part Type, ok bool) {
	if t = t.Scalar(); t.Kind != Record || t.Def == nil {
		return t, f(t)
	}
	for _, field := range t.Def.Fields {
		if part, ok = field.Type.Find(f); ok {
			break
		}
	}
	return part, ok
}

// Has reports whether a scalar part of the type has a kind.
func (t Type) Has(k Kind) bool {
	_, ok := t.Find(func(part Type) bool { return part.Kind == k })
	return ok
}

// A trait is a property of an opaque type that follows from the texts of its values.
type trait int

const (
	equality  trait = 1 << iota // values are equal if and only if their texts are
	plainText                   // the text depends on no setting, and is a string in JSON
	byteOrder                   // values are ordered as their texts are
)

// traits has the known opaque types. Any other may be a composite, or have its own casts and operators.
var traits = map[string]trait{
	"macaddr": equality | plainText | byteOrder, "macaddr8": equality | plainText | byteOrder,
	"bit": equality | plainText | byteOrder, "varbit": equality | plainText | byteOrder,
	"inet": equality | plainText, "cidr": equality | plainText, "char": equality | plainText,
	"timetz": equality | plainText, "pg_lsn": equality | plainText, "tsvector": equality | plainText,
	"int4range": equality | plainText, "int8range": equality | plainText,
	"daterange": equality | plainText, "tsrange": equality | plainText,
	"tstzrange": equality, "money": equality, "hstore": equality,
	"numrange": plainText, "point": plainText, "tsquery": plainText,
}

func (t Type) hasTrait(want trait) bool {
	if t.Kind != Opaque {
		return true
	}
	// In another schema, a name such as point or money may refer to a user's composite.
	isKnown := t.Def.Schema == "" || t.Def.Schema == "pg_catalog" || t.Def.Name == "hstore"
	return isKnown && traits[t.Def.Name]&want != 0
}

// HasEquality reports whether [Compare] finds the same values of a scalar type equal as PostgreSQL does.
func (t Type) HasEquality() bool { return t.Kind != JSONText && t.hasTrait(equality) }

// HasOrder reports whether [Compare] orders the values of a scalar type as PostgreSQL does.
func (t Type) HasOrder() bool { return t.Kind != JSONText && t.hasTrait(byteOrder) }

// HasText reports whether the values of a scalar type become the same text and JSON as in PostgreSQL.
func (t Type) HasText() bool { return t.hasTrait(plainText) }

// LabelRemedy returns the remedy for a label that the declaration of its enum lacks.
func LabelRemedy() string {
	return remedy.Say("import the schema again, or add the label to CREATE TYPE")
}

func (d *Definition) parseLabel(label string) (Value, error) {
	position := 1 + slices.Index(d.Labels, label)
	if position == 0 && !d.takesAnyLabel {
		return Value{}, fmt.Errorf("invalid input value for enum %v: %.100q; if it is new, %s", d, label, LabelRemedy())
	}
	return Value{Kind: Enum, N: int64(position), S: label}, nil
}

// ParseTrusted is like [Parse], for a text that a database has checked. It accepts labels that were added to an enum
// after its declaration.
func ParseTrusted(text string, t Type, zone *time.Location) (Value, error) {
	v, err := Parse(text, t, zone)
	if err == nil || t.Scalar().Kind != Enum {
		return v, err
	}
	t.Def = new(*t.Def)
	t.Def.takesAnyLabel = true
	return Parse(text, t, zone)
}

// UndeclaredLabel returns a label within v that the declaration of its enum lacks. It has no place in the order.
func (v Value) UndeclaredLabel() (label string, ok bool) {
	if v.Kind != Array && v.Kind != Record {
		return v.S, v.Kind == Enum && v.N == 0
	}
	for _, part := range Row(v.S).Values() {
		if label, ok = part.UndeclaredLabel(); ok {
			break
		}
	}
	return label, ok
}
