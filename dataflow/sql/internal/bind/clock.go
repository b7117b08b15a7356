package bind

import (
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// clockKinds has the types of the keywords that read the clock.
var clockKinds = map[string]row.Kind{
	"current_date": row.Date, "current_timestamp": row.Timestamptz, "localtimestamp": row.Timestamp,
	"localtime": row.Time,
}

func keywordOf(f *ast.SQLValueFunction) string {
	return strings.ToLower(strings.TrimSuffix(strings.TrimPrefix(f.GetOp().String(), "SVFOP_"), "_N"))
}

// clockKeyword binds current_date and its like. It returns nil for other keywords.
func (b *block) clockKeyword(f *ast.SQLValueFunction) *expr.Expr {
	t := row.Type{Kind: clockKinds[keywordOf(f)]}
	if t.Kind == row.Null {
		return nil
	}
	if f.Typmod >= 0 && f.Typmod < 6 {
		t.Precision = f.Typmod + 1
	}
	return b.x.Cast(expr.Now(b.at(f)), t, expr.Explicit)
}

// isClockCall reports whether a call reads the clock.
func isClockCall(f *ast.FuncCall) bool {
	if f.AggStar || f.AggDistinct || f.AggFilter != nil || f.AggOrder != nil {
		return false
	}
	switch funcName(f) {
	case "now", "transaction_timestamp", "statement_timestamp", "clock_timestamp":
		return len(f.Args) == 0
	case "age":
		return len(f.Args) == 1
	}
	return false
}

// clockCall binds a call for which isClockCall is true.
func (b *block) clockCall(f *ast.FuncCall) *expr.Expr {
	now := expr.Now(b.at(f))
	if len(f.Args) == 0 {
		return now
	}
	today := b.x.Cast(now, row.Type{Kind: row.Date}, expr.Explicit)
	return b.x.Call("age", now.At, today, b.bind(f.Args[0], b.clause, b.allows))
}

// clockCast binds 'now'::text::date and its like, which PostgreSQL before 10 has stored for the keywords. It returns
// nil for other casts.
func (b *block) clockCast(outer *ast.TypeCast) *expr.Expr {
	inner := outer.Arg.GetTypeCast()
	if inner.GetArg().GetAConst().GetSval().GetSval() != "now" || b.x.Type(inner.TypeName).Kind != row.Text {
		return nil
	}
	if t := b.x.Type(outer.TypeName); t.Kind.IsTime() {
		return b.x.Cast(expr.Now(b.at(outer)), t, expr.Explicit)
	}
	return nil
}

// refuseClock throws an error if an expression of a clause reads the clock.
func refuseClock(e *expr.Expr, clause, remedy string) {
	if e.ReadsClock() {
		fault.Refuse(e.At, "the clock in "+clause, remedy)
	}
}
