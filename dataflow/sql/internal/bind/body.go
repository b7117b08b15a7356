package bind

import (
	"maps"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant"
	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A statement is a part of a function's body. An expression in it is a query without FROM, as in PL/pgSQL.
type statement struct {
	kind            statementKind
	query           *ast.SelectStmt
	variable        string
	typeName        *ast.TypeName
	then, otherwise []statement
}

type statementKind int

const (
	returnQuery statementKind = iota // the body in SQL, or RETURN QUERY
	returnValue                      // RETURN query
	declaration                      // variable typeName
	assignment                       // variable := query, or SELECT INTO
	branch                           // IF query THEN then ELSE otherwise
	noCase                           // the end of a CASE without ELSE, which fails
)

// bodyOf parses the body of a function. It has at least one statement.
func (c *Catalog) bodyOf(f *function) []statement {
	for _, n := range f.Options {
		if s := n.GetDefElem().Arg.GetVariableSetStmt(); s != nil && !c.isHarmless(s) {
			fault.Refuse(c.at(n), "this SET "+s.Name, "remove it, and name schemas and zones in the body")
		}
	}
	language, text := "sql", f.option("as")
	if d := f.option("language"); d != nil {
		language = strings.ToLower(valueOf(d))
	}
	all := []*ast.Node{f.SqlBody}
	switch {
	case language == "plpgsql" && text != nil:
		if n := len(f.inputs); n > 0 && f.Parameters[n-1].GetFunctionParameter() != f.inputs[n-1] { // $1 counts them
			fault.Refuse(f.at, "an OUT parameter before the inputs in PL/pgSQL", "put it last")
		}
		return c.parsePL(c.quoted(text))
	case language != "sql":
		fault.Refuse(f.at, "the language "+language, functionForm)
	case text != nil:
		all = apply(c.parseAt(c.quoted(text)), (*ast.RawStmt).GetStmt)
	case f.SqlBody.GetList() != nil: // BEGIN ATOMIC
		all = f.SqlBody.GetList().Items[0].GetList().GetItems()
	}
	if len(all) != 1 || all[0].GetSelectStmt() == nil && all[0].GetReturnStmt() == nil {
		fault.Refuse(f.at, "a body that is not one query", functionForm)
	}
	if r := all[0].GetReturnStmt(); r != nil {
		return []statement{{query: selecting(r.Returnval)}}
	}
	return []statement{{query: all[0].GetSelectStmt()}}
}

// selecting returns the query of one value.
func selecting(value *ast.Node) *ast.SelectStmt {
	return &ast.SelectStmt{TargetList: []*ast.Node{oliphant.MakeResTargetNodeWithVal(value, -1)}}
}

// isHarmless reports whether a function has the same results without one of its settings.
func (c *Catalog) isHarmless(s *ast.VariableSetStmt) bool {
	isAmong := func(values ...string) bool {
		return !slices.ContainsFunc(s.Args, func(n *ast.Node) bool {
			return !slices.Contains(values, n.GetAConst().GetSval().GetSval())
		})
	}
	switch strings.ToLower(s.Name) {
	case "search_path":
		return isAmong("", "$user", "public", "pg_catalog", "pg_temp")
	case "timezone":
		return isAmong(c.Zone.String())
	case "jit", "work_mem", "statement_timeout", "plan_cache_mode", "join_collapse_limit", "from_collapse_limit":
		return true
	}
	return strings.HasPrefix(s.Name, "enable_")
}

// quoted returns the text of a body, and its offset in the script.
func (c *Catalog) quoted(d *ast.DefElem) (text string, offset int) {
	text, offset = valueOf(d), c.at(d).Offset
	return text, offset + max(strings.Index(c.x.Script.Text[offset:], text), 0)
}

// parseAt parses a text as if it stood at an offset of the script.
func (c *Catalog) parseAt(text string, offset int) (all []*ast.RawStmt) {
	if err := fault.Try(func() { all = parse(&fault.Script{Text: text}) }); err != nil {
		err.At = c.x.Script.At(int32(offset + err.At.Offset))
		panic(err)
	}
	for _, raw := range all {
		shift(raw.ProtoReflect(), offset)
	}
	return all
}

// shift adds an offset to the known positions in a tree.
func shift(m protoreflect.Message, offset int) {
	if f := m.Descriptor().Fields().ByName("location"); f != nil && m.Get(f).Int() >= 0 {
		m.Set(f, protoreflect.ValueOfInt32(int32(m.Get(f).Int())+int32(offset)))
	}
	for _, child := range children(m) {
		shift(child, offset)
	}
}

// run returns the result of some statements, which are reached under a guard. A variable stands for the expression
// that was last assigned to it, so each side of a branch gets a copy of the statements behind it.
func (b *block) run(all []statement, guard []*expr.Expr, result row.Type) *expr.Expr {
	for i, s := range all {
		value := func(t row.Type) *expr.Expr {
			e := b.charge(b.x.Cast(b.firstValue(s.query), t, expr.Assignment), b.start)
			b.attach(b.when(guard, e))
			return e
		}
		switch s.kind {
		case returnQuery, returnValue:
			return value(result)
		case declaration:
			b.declare(s.variable, null(b.x.Type(s.typeName)))
		case assignment:
			column := pick(b.columns, s.variable, b.at(s.query))
			if column == nil {
				fault.Refuse(b.at(s.query), "an assignment to "+s.variable, "DECLARE a variable, and RETURN it")
			}
			b.variables[column.Column] = value(column.Type)
		case branch:
			return b.runBranch(s, value(boolType), all[i+1:], guard, result)
		case noCase:
			return failing("no branch of CASE applies; add ELSE", result, b.start)
		}
	}
	return failing("the function has ended without RETURN; add one", result, b.start)
}

// runBranch is run for a branch with the value of its test, and the statements behind it.
func (b *block) runBranch(s statement, test *expr.Expr, rest []statement, guard []*expr.Expr, t row.Type) *expr.Expr {
	test, before := b.x.Call(expr.OpNotDistinct, b.start, test, rel.True), b.variables
	side := func(first []statement, cond *expr.Expr) *expr.Expr {
		if cond.Op == expr.OpConst && !cond.Value.IsTrue() { // its constants may fail
			return null(t)
		}
		b.variables = maps.Clone(before)
		return b.run(slices.Concat(first, rest), append(slices.Clip(guard), cond), t)
	}
	then, otherwise := side(s.then, test), side(s.otherwise, b.x.Call(expr.OpNot, b.start, test))
	return b.x.Call(expr.OpCase, b.start, test, then, otherwise)
}

// failing returns an expression that fails if it is computed.
func failing(message string, t row.Type, at fault.Pos) *expr.Expr {
	return expr.Custom("fail", t, at, func([]expr.Eval) expr.Eval {
		return func([]row.Value) row.Value {
			fault.Throw(at, "%s", message)
			return row.Value{}
		}
	})
}
