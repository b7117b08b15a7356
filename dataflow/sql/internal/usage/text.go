package usage

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A Text describes the text in the values of an expression. The zero value is any text in the default collation.
type Text struct {
	// Collations has those that PostgreSQL combines into the expression's: any other prevails over the default.
	Collations []Collation
	// IsExplicit says that they come from a COLLATE clause.
	IsExplicit bool

	// IsKnown says that Constants has all texts that can occur.
	IsKnown   bool
	Constants []string
	// IsASCII says that no other characters occur.
	IsASCII bool
	// Shape, unless it is empty, is each of the texts with 0 in place of its hexadecimal digits.
	Shape string

	// Fields describes the fields of a record, as far as they are known.
	Fields []Text
}

// A Collation is that of a column, or else the one with a name.
type Collation struct {
	Column Column
	Name   string
}

// maxConstants is the most constants that a [Text] tracks.
const maxConstants = 64

func (v value) with(t Text) value {
	v.text = t
	return v
}

// anyOf describes a column that has any of some values.
func anyOf(all ...value) Text {
	t := nothing
	for _, v := range all {
		t = t.Or(v.text)
	}
	t.IsExplicit = false
	return t
}

// nothing describes NULL.
var nothing = Text{IsKnown: true, IsASCII: true}

func (t Text) isNothing() bool { return t.IsKnown && len(t.Constants) == 0 }

// Or describes a value that is one of two. Its collation is also that of an operation on both.
func (t Text) Or(u Text) Text {
	r := Text{IsExplicit: t.IsExplicit || u.IsExplicit, IsASCII: t.IsASCII && u.IsASCII}
	for _, each := range []Text{t, u} {
		if each.IsExplicit == r.IsExplicit {
			r.Collations = union(r.Collations, each.Collations)
		}
	}
	if all := union(t.Constants, u.Constants); t.IsKnown && u.IsKnown && len(all) <= maxConstants {
		r.IsKnown, r.Constants = true, all
	}
	switch {
	case t.isNothing():
		r.Shape, r.Fields = u.Shape, u.Fields
	case u.isNothing():
		r.Shape, r.Fields = t.Shape, t.Fields
	case t.Shape == u.Shape:
		r.Shape = t.Shape
	}
	if len(t.Fields) == len(u.Fields) {
		for i := range t.Fields {
			r.Fields = append(r.Fields, t.Fields[i].Or(u.Fields[i]))
		}
	}
	return r
}

func union[T comparable](a, b []T) []T {
	for _, x := range b {
		if !slices.Contains(a, x) {
			a = append(slices.Clip(a), x)
		}
	}
	return a
}

// Common describes the texts among some operands, taken together.
func Common(operands ...Operand) Text {
	t := nothing
	for _, o := range operands {
		if o.IsCollatable() {
			t = t.Or(o.Text)
		}
	}
	return t
}

// Field describes a field of a record.
func (t Text) Field(i int) Text {
	if i < len(t.Fields) {
		return t.Fields[i]
	}
	return Text{}
}

// selectsText has the operations, besides selectsFromAll and selectsFromFirst, that give one of their texts.
var selectsText = strings.Fields("lag lead nth_value")

// textOf describes the result of a call.
func textOf(o Operation) Text {
	e, operands := o.Result, o.Operands
	if name, ok := strings.CutPrefix(e.Op, expr.OpCollation); ok {
		return collated(operands[0].Text, true, Collation{Name: name})
	}
	if number, ok := strings.CutPrefix(e.Op, "field "); ok {
		i, _ := strconv.Atoi(number) // the binder has printed it
		return operands[0].Field(i - 1)
	}
	switch {
	case !holdsText(e):
		return Text{}
	case e.Op == expr.OpConst:
		return constantText(e)
	case e.Op == expr.OpCollateC:
		return collated(operands[0].Text, true, Collation{Name: "C"})
	case e.Op == expr.OpInherit:
		return collated(operands[0].Text, false, Common(operands[1:]...).Collations...)
	case e.Op == expr.OpRow:
		var t Text
		for _, field := range operands {
			t.Fields = append(t.Fields, collated(field.Text, false, field.Collations...))
		}
		return t
	case e.Op == expr.OpCase:
		return selected(results(operands))
	case e.Op == expr.OpCaseOf:
		return selected(results(operands[1:]))
	case slices.Contains(selectsFromAll, o.Name), slices.Contains(selectsFromFirst, o.Name),
		slices.Contains(selectsText, o.Name), e.Op == expr.OpCast && operands[0].Type.Bare() == e.Type:
		return selected(operands)
	}
	return computed(o)
}

// holdsText is like isText, but also true for an array of texts with two dimensions.
func holdsText(e *expr.Expr) bool {
	return isText(e) || e.Type.Kind == row.Opaque && e.Type.Def.Cell.IsString()
}

func collated(t Text, isExplicit bool, collations ...Collation) Text {
	t.Collations, t.IsExplicit = collations, isExplicit
	return t
}

// results returns the results among the arguments of an [expr.OpCase].
func results(args []Operand) (all []Operand) {
	for pair := range slices.Chunk(args, 2) {
		all = append(all, pair[len(pair)-1])
	}
	return all
}

// selected describes a value that is one of the operands with text.
func selected(operands []Operand) Text {
	t := nothing
	for _, o := range operands {
		if holdsText(o.Expr) {
			t = t.Or(o.Text)
		}
	}
	return t
}

var digit = regexp.MustCompile(`\d`)

func constantText(e *expr.Expr) Text {
	t := nothing
	for _, s := range appendTexts(nil, e.Value) {
		t = t.Or(Text{
			IsKnown: true, Constants: []string{s}, Shape: digit.ReplaceAllString(s, "0"),
			IsASCII: !strings.ContainsFunc(s, func(r rune) bool { return r >= utf8.RuneSelf }),
		})
	}
	if e.Type.Scalar().Kind == row.Name {
		t.Collations = []Collation{{Name: "C"}}
	}
	return t
}

// computed describes the result of a call that makes a new text.
func computed(o Operation) Text {
	common := Common(o.Operands...)
	t := Text{Collations: common.Collations, IsExplicit: common.IsExplicit, IsASCII: common.IsASCII, Shape: shapeOf(o)}
	if o.Result.Type.Scalar().Kind == row.Name && !slices.ContainsFunc(o.Operands, Operand.IsCollatable) {
		t.Collations = []Collation{{Name: "C"}}
	}
	for _, operand := range o.Operands {
		k := operand.Type.Scalar().Kind
		isPlain := k.IsInt() || k.IsFloat() || k.IsTime() || k.IsString() ||
			slices.Contains([]row.Kind{row.Bool, row.Numeric, row.Interval, row.Time, row.UUID}, k)
		t.IsASCII = t.IsASCII && isPlain
	}
	switch o.Name {
	case "md5", "encode", "jsonb_typeof", "json_typeof":
		t.IsASCII = true
	case "chr", expr.OpColumn:
		t.IsASCII = false
	}
	return t
}

// digitTemplate matches a template of to_char whose fields are numbers of a fixed width, in years up to 9999.
var digitTemplate = regexp.MustCompile(`^(?:YYYY|IYYY|MM|DD|IW|WW|Q|HH24|MI|SS|[-/.: ]|"[A-Z]")+$`)

// shapeOf returns the [Text.Shape] of a call's result.
func shapeOf(o Operation) string {
	switch {
	case o.Name == "md5":
		return strings.Repeat("0", 32)
	case o.Name == expr.OpCast && o.Operands[0].Type.Kind == row.UUID && o.Result.Type.Precision == 0:
		return "00000000-0000-0000-0000-000000000000"
	case o.Name != "to_char" || !o.Operands[0].Type.Kind.IsTime():
		return ""
	}
	template := o.Operands[1].Value.S
	if !digitTemplate.MatchString(template) {
		return ""
	}
	return templateShapes.Replace(template)
}

var templateShapes = strings.NewReplacer(`"Q"`, "Q", `"`, "", "YYYY", "0000", "IYYY", "0000", "MM", "00", "DD", "00",
	"IW", "00", "WW", "00", "Q", "0", "HH24", "00", "MI", "00", "SS", "00")
