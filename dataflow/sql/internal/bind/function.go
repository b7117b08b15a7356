package bind

import (
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr/builtin"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
)

// A function is an expression with parameters. A call is a copy of it, so stored state follows changes of the body.
type function struct {
	params []*expr.Expr
	body   *expr.Expr
}

const (
	functionBody = "the body of a function"
	functionForm = "write CREATE FUNCTION name(parameter type, ...) RETURNS type RETURN expression"
	maxInlined   = 200_000 // parts of expressions, in all calls
)

func (c *Catalog) createFunction(s *ast.CreateFunctionStmt) {
	name, b, f := strings.Join(names(s.Funcname), "."), c.block(nil), &function{}
	if c.functions[name] != nil || builtin.All()[name] != nil || isAggregate(name) {
		fault.Throw(c.start, "there is a function %s already; choose another name", name)
	}
	var present []*expr.Expr
	for _, n := range s.Parameters {
		p := n.GetFunctionParameter()
		if p.Defexpr != nil || p.Mode != ast.FunctionParameterMode_FUNC_PARAM_DEFAULT &&
			p.Mode != ast.FunctionParameterMode_FUNC_PARAM_IN {
			fault.Refuse(c.at(p), "a parameter with a default or a mode", functionForm)
		}
		param := c.column(c.x.Type(p.ArgType).Bare(), c.at(p))
		f.params, b.columns = append(f.params, param), append(b.columns, named{p.Name, param})
		present = append(present, c.x.Call(expr.OpNot, param.At, c.x.Call(expr.OpIsNull, param.At, param)))
	}

	body, isStrict := s.SqlBody.GetReturnStmt().GetReturnval(), false
	for _, n := range s.Options {
		switch d := n.GetDefElem(); {
		case d.Defname == "strict":
			isStrict = d.Arg.GetBoolean().GetBoolval()
		case d.Defname == "language" && strings.EqualFold(valueOf(d), "sql"):
		case d.Defname != "as" && d.Defname != "volatility" && d.Defname != "parallel":
			fault.Refuse(c.at(d), "this clause of a function", functionForm+", or use sql.Func in Go")
		}
	}
	for _, n := range s.Options {
		if d := n.GetDefElem(); d.Defname == "as" {
			body = c.quotedBody(valueOf(d), c.at(d))
		}
	}
	if body == nil || s.ReturnType == nil || s.ReturnType.Setof {
		fault.Refuse(c.start, "a function that is more than one expression", functionForm)
	}
	f.body = c.x.Cast(b.bind(body, functionBody, 0), c.x.Type(s.ReturnType).Bare(), expr.Assignment)
	if isStrict {
		f.body = c.when(present, f.body)
	}
	c.functions[name] = f
}

// quotedBody returns the expression of the text "SELECT expression", or nil. Its offsets are those in the script.
func (c *Catalog) quotedBody(text string, at fault.Pos) *ast.Node {
	before := []byte(at.Script.Text[:at.Offset+max(strings.Index(at.Script.Text[at.Offset:], text), 0)])
	for i, char := range before {
		if char != '\n' {
			before[i] = ' '
		}
	}
	all := parse(&fault.Script{File: at.Script.File, Text: string(before) + text})
	if len(all) != 1 {
		return nil
	}
	s := all[0].Stmt.GetSelectStmt()
	if len(s.GetTargetList()) != 1 || len(children(s.ProtoReflect())) != 1 {
		return nil
	}
	return s.TargetList[0].GetResTarget().Val
}

// inline binds the call of a function.
func (b *block) inline(f *function, call *ast.FuncCall) *expr.Expr {
	if len(call.Args) != len(f.params) || call.AggDistinct || call.AggOrder != nil || call.AggFilter != nil {
		fault.Throw(b.at(call), "%s takes %d plain arguments; pass those", funcName(call), len(f.params))
	}
	args := b.bindAll(call.Args, b.clause, b.allows)
	for i, p := range f.params {
		args[i] = b.x.Cast(args[i], p.Type, expr.Implicit)
	}
	e := rel.Substitute(f.body, f.params, args)
	e.Walk(func(*expr.Expr) {
		if b.inlined++; b.inlined > maxInlined {
			fault.Throw(b.at(call),
				"the calls of functions make too large an expression; compute their arguments in a view")
		}
	})
	return e
}
