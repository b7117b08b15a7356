package expr

import (
	"strings"
)

// Text returns the canonical text of an expression; column names a column. Expressions with the same text compute the
// same from columns of the same types. Checkpoints store it, so it must not change.
func (e *Expr) Text(column func(ID) string) string { return string(e.appendText(nil, column)) }

func (e *Expr) appendText(b []byte, column func(ID) string) []byte {
	list := func(open string, args []*Expr, separator, end string) {
		b = append(b, open...)
		for i, a := range args {
			if i > 0 {
				b = append(b, separator...)
			}
			b = a.appendText(b, column)
		}
		b = append(b, end...)
	}
	switch first, _, _ := strings.Cut(e.Op, " "); {
	case e.Op == OpColumn:
		b = append(b, column(e.Column)...)
	case e.Op == OpConst:
		b = append(b, e.Value.Literal()...)
		if t := e.Type; e.Value.IsNull() || t != boolType && t != intType && t != textType {
			b = append(b, "::"+t.Identity()...)
		}
	case e.Op == OpCast:
		list("", e.Args, "", "::"+e.Type.Identity())
	case e.Op == OpIsNull:
		list("(", e.Args, "", " is null)")
	case e.Op == "in":
		list("(", e.Args[:1], "", " in ")
		list("(", e.Args[1:], ", ", "))")
	case len(e.Args) > 1 && (isOperator(first) || e.Op == OpAnd || e.Op == OpOr || e.Op == OpNotDistinct):
		list("(", e.Args, " "+e.Op+" ", ")")
	default:
		list(e.Op+"(", e.Args, ", ", ")")
	}
	if e.detail != "" {
		b = append(b, "{"+e.detail+"}"...)
	}
	return b
}
