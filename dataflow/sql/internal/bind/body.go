package bind

import (
	"cmp"
	"errors"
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
	handlers        []handler
	err             *fault.Error
	apply           func()
}

type statementKind int

const (
	returnQuery statementKind = iota // the body in SQL, or RETURN QUERY
	returnValue                      // RETURN query
	declaration                      // variable typeName
	assignment                       // variable := query, or SELECT INTO
	branch                           // IF query THEN then ELSE otherwise
	noCase                           // the end of a CASE without ELSE, which fails
	evaluation                       // PERFORM query, or an argument of RAISE
	raise                            // RAISE EXCEPTION with err
	nested                           // DECLARE otherwise BEGIN then EXCEPTION handlers END
	transition                       // the start or the end of such a block, which apply notes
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
		rest := func() *expr.Expr { return b.run(all[i+1:], guard, result) }
		switch s.kind {
		case returnQuery:
			return b.value(s, result, guard)
		case returnValue:
			return b.runReturn(s, guard, result)
		case declaration:
			b.declare(s.variable, b.variable(null(b.x.Type(s.typeName))))
		case assignment:
			column := pick(b.columns, s.variable, b.at(s.query))
			if column == nil {
				fault.Refuse(b.at(s.query), "an assignment to "+s.variable, "DECLARE a variable, and RETURN it")
			}
			e := b.value(s, column.Type, guard)
			if !b.isCatching {
				b.variables[column.Column] = e
				continue
			}
			return b.attempt(e, func() *expr.Expr {
				b.variables[column.Column] = b.variable(e)
				return rest()
			}, guard, result)
		case branch:
			test := b.value(s, boolType, guard)
			choose := func() *expr.Expr { return b.runBranch(s, test, all[i+1:], guard, result) }
			if b.catcher == nil {
				return choose()
			}
			return b.attempt(test, choose, guard, result)
		case evaluation:
			return b.attempt(b.value(s, row.Type{}, guard), rest, guard, result)
		case raise:
			return b.attempt(expr.Raise(s.err, result), nil, guard, result)
		case nested:
			return b.run(b.nest(s, all[i+1:]), guard, result)
		case transition:
			s.apply()
		case noCase:
			err := row.WithStates(errors.New("no branch of CASE applies; add ELSE"), caseNotFound)
			return b.attempt(failing(err, result, b.start), nil, guard, result)
		}
	}
	return b.runReturn(statement{}, guard, result)
}

// value binds the expression of a statement, and converts it to a type unless that is zero.
func (b *block) value(s statement, t row.Type, guard []*expr.Expr) (e *expr.Expr) {
	bind := func() *expr.Expr { return b.charge(b.converted(b.firstValue(s.query), t, s), b.start) }
	isCovered := b.catcher != nil || b.isCaught
	if isCovered {
		e = b.caughtValue(bind, cmp.Or(t, textType))
	} else {
		e = b.uncaughtValue(bind)
	}
	before := b.node
	b.attach(b.when(guard, e))
	if b.node != before && isCovered {
		fault.Refuse(b.at(s.query), "catching the errors of a query", "run the query before the block with EXCEPTION")
	}
	return e
}

// converted casts a value for a statement. Where an assignment has no cast, PL/pgSQL reads the text of the value.
func (b *block) converted(e *expr.Expr, t row.Type, s statement) *expr.Expr {
	if t == (row.Type{}) {
		return e
	}
	try := func() { b.x.Cast(expr.Column(1, e.Type, e.At), t, expr.Assignment) }
	if s.kind != returnQuery && fault.Try(try) != nil {
		return b.x.Cast(b.x.Cast(e, textType, expr.Explicit), t, expr.Explicit)
	}
	return b.x.Cast(e, t, expr.Assignment)
}

// runReturn is run for a RETURN, which may have no value. PostgreSQL converts the value outside of all blocks.
func (b *block) runReturn(s statement, guard []*expr.Expr, result row.Type) *expr.Expr {
	switch {
	case s.query == nil && b.result != nil:
		return b.current(b.result)
	case s.query == nil:
		return failing(errors.New("the function has ended without RETURN; add one"), result, b.start)
	case b.catcher == nil:
		return b.value(s, result, guard)
	}
	e := b.value(s, row.Type{}, guard)
	if e.Type.Bare() == result {
		return b.attempt(e, nil, guard, result)
	}
	return b.attempt(e, func() *expr.Expr {
		return b.caughtValue(func() *expr.Expr { return b.converted(e, result, s) }, result)
	}, guard, result)
}

// runBranch is run for a branch with the value of its test, and the statements behind it.
func (b *block) runBranch(s statement, test *expr.Expr, rest []statement, guard []*expr.Expr, t row.Type) *expr.Expr {
	test = b.x.Call(expr.OpNotDistinct, b.start, test, rel.True)
	side := func(first []statement, cond *expr.Expr) *expr.Expr {
		if cond.Op == expr.OpConst && !cond.Value.IsTrue() { // its constants may fail
			return null(t)
		}
		return b.aside(func() *expr.Expr {
			return b.run(slices.Concat(first, rest), append(slices.Clip(guard), cond), t)
		})
	}
	then, otherwise := side(s.then, test), side(s.otherwise, b.x.Call(expr.OpNot, b.start, test))
	return b.x.Call(expr.OpCase, b.start, test, then, otherwise)
}

// failing returns an expression that fails if it is computed.
func failing(err error, t row.Type, at fault.Pos) *expr.Expr {
	return expr.Custom("fail", t, at, func([]expr.Eval) expr.Eval {
		return func([]row.Value) row.Value {
			fault.Check(at, err)
			return row.Value{}
		}
	})
}
