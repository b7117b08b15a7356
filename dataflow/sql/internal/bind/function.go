package bind

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A function is one that a script defines. A call is a copy of its body, so stored state follows changes of that. The
// definition is first read by a call, so a function that nothing calls may have any form.
type function struct {
	*ast.CreateFunctionStmt
	name            string
	at              fault.Pos
	inputs, outputs []*ast.FunctionParameter

	body       []statement
	expression *instance // of all calls, if the body is a plain expression of fixed types
	isActive   bool      // the body is being bound
}

// An instance is a bound body: a value on a relation of one row, which has the joins of its subqueries.
type instance struct {
	params []*expr.Expr
	node   *rel.Node
	value  *expr.Expr
}

const (
	functionForm = "write the function as one SELECT with LANGUAGE sql"
	maxInlined   = 200_000 // parts of expressions, in all calls
)

func (c *Catalog) createFunction(s *ast.CreateFunctionStmt) {
	if s.IsProcedure {
		fault.Refuse(c.start, "a procedure", functionForm)
	}
	f := &function{CreateFunctionStmt: s, name: declaredName(s.Funcname), at: c.start}
	for _, n := range s.Parameters {
		switch p := n.GetFunctionParameter(); p.Mode {
		case ast.FunctionParameterMode_FUNC_PARAM_OUT, ast.FunctionParameterMode_FUNC_PARAM_TABLE:
			f.outputs = append(f.outputs, p)
		case ast.FunctionParameterMode_FUNC_PARAM_INOUT:
			f.inputs, f.outputs = append(f.inputs, p), append(f.outputs, p)
		default:
			f.inputs = append(f.inputs, p)
		}
	}
	sameType := func(a, b *ast.FunctionParameter) bool { return sameSyntax(a.ArgType, b.ArgType) }
	for _, other := range c.functions[f.name] {
		if slices.EqualFunc(f.inputs, other.inputs, sameType) {
			fault.Throw(c.start, "there is a function %s with these parameters already; choose another name", f.name)
		}
	}
	c.functions[f.name] = append(c.functions[f.name], f)
}

// declaredName returns the name by which a script knows one of its own functions or tables.
func declaredName(parts []*ast.Node) string {
	path := names(parts)
	return qualified(strings.Join(path[:len(path)-1], "."), path[len(path)-1])
}

// option returns a clause of the definition, or nil.
func (f *function) option(name string) *ast.DefElem {
	for _, n := range f.Options {
		if d := n.GetDefElem(); d.Defname == name {
			return d
		}
	}
	return nil
}

func (f *function) isProcedural() bool {
	d := f.option("language")
	return d != nil && strings.EqualFold(valueOf(d), "plpgsql")
}

// activate refuses further calls of the function until done is called.
func (f *function) activate() (done func()) {
	if f.isActive {
		fault.Refuse(f.at, "recursion", "write a function for each level")
	}
	f.isActive = true
	return func() { f.isActive = false }
}

// inside calls bind for a part of a function's definition, which may be in an earlier script.
func (c *Catalog) inside(f *function, bind func()) {
	defer func(x *expr.Binder, start fault.Pos) { c.x, c.start = x, start }(c.x, c.start)
	c.x, c.start = c.binder(f.at.Script), f.at
	if err := fault.Try(bind); err != nil {
		err.Err = fmt.Errorf("in function %s: %w", f.name, err.Err)
		panic(err)
	}
}

// inBody calls bind with the outermost block of a function's body, in which the parameters have some values.
func (c *Catalog) inBody(f *function, values []*expr.Expr, bind func(*block)) {
	c.inside(f, func() {
		defer f.activate()()
		if f.body == nil {
			f.body = c.bodyOf(f)
		}

		b := c.block(nil)
		b.node, b.variables = &rel.Node{Kind: rel.Unit, At: f.at}, map[expr.ID]*expr.Expr{}
		b.inputs = values
		for i, p := range f.inputs {
			b.declare(p.Name, values[i])
		}
		b.aliases = []alias{{name: names(f.Funcname)[len(f.Funcname)-1], columns: b.columns}}
		bind(b)
	})
}

// declare adds a parameter or a variable to the outermost block of a function.
func (b *block) declare(name string, value *expr.Expr) {
	column := b.column(value.Type, value.At)
	others := slices.DeleteFunc(slices.Clone(b.columns), func(c named) bool { return c.name == name && name != "" })
	b.columns, b.variables[column.Column] = append(others, named{name, column}), value
}

// declareResult adds the variables that PL/pgSQL has for a result: an OUT parameter, and $0 for a polymorphic type.
func (b *block) declareResult(f *function, t row.Type) {
	switch {
	case !f.isProcedural():
	case f.outputs != nil:
		if i := slices.Index(f.inputs, f.outputs[0]); i >= 0 {
			b.result = b.columns[i].Expr
		} else {
			b.declare(f.outputs[0].Name, b.variable(null(t)))
			b.result = b.columns[len(b.columns)-1].Expr
		}
	case isPolymorphic(f.ReturnType):
		b.declare("$0", b.variable(null(t)))
	}
}

func (b *block) outermost() *block {
	for b.parent != nil {
		b = b.parent
	}
	return b
}

// current returns the value of a parameter or a variable, and any other expression itself.
func (b *block) current(e *expr.Expr) *expr.Expr {
	o := b.outermost()
	if value := o.variables[e.Column]; value != nil {
		return b.x.Inherit(value, o.inputs)
	}
	return e
}

// numbered returns the value of a parameter such as $1, or nil.
func (b *block) numbered(p *ast.ParamRef) *expr.Expr {
	o := b.outermost()
	if o.variables != nil && p.Number == 0 {
		if column := pick(o.columns, "$0", fault.Pos{}); column != nil {
			return b.current(column)
		}
	}
	if o.variables == nil || p.Number < 1 || int(p.Number) > len(o.aliases[0].columns) {
		return nil
	}
	return b.current(o.aliases[0].columns[p.Number-1].Expr)
}

// present returns the conditions under which a function runs: if it is strict, that no argument is NULL.
func (c *Catalog) present(f *function, args []*expr.Expr) []*expr.Expr {
	if !f.option("strict").GetArg().GetBoolean().GetBoolval() {
		return nil
	}
	return apply(args, func(e *expr.Expr) *expr.Expr {
		return c.x.Call(expr.OpNot, e.At, c.x.Call(expr.OpIsNull, e.At, e))
	})
}

// charge counts the parts of an expression that is a copy, and returns it.
func (c *Catalog) charge(e *expr.Expr, at fault.Pos) *expr.Expr {
	e.Walk(func(*expr.Expr) {
		if c.inlined++; c.inlined > maxInlined {
			fault.Throw(at, "the calls of functions make too large an expression; compute their arguments in a view")
		}
	})
	return e
}

// inline binds the call of a function in an expression.
func (b *block) inline(n *ast.Node) *expr.Expr {
	call, at := n.GetFuncCall(), b.at(n)
	f, args := b.overload(call)
	switch {
	case f == nil:
		return b.x.Call(funcName(call), at, args...)
	case f.ReturnType.GetSetof():
		return b.remember(n, b.inlineSet(f, args, at))
	}
	return b.remember(n, b.x.Inherit(b.inlineScalar(f, args, at), args))
}

func (b *block) inlineScalar(f *function, args []*expr.Expr, at fault.Pos) *expr.Expr {
	in := b.instantiate(f, args)
	if in.node.Kind == rel.Unit {
		return b.charge(rel.Substitute(in.value, in.params, apply(args, b.variable)), at)
	}
	if b.allows&subqueries == 0 {
		fault.Throw(at, "%s has a subquery, which cannot be in %s; call it in a query", f.name, b.clause)
	}
	column := b.column(in.value.Type, at)
	return b.later(subqueries, column, args, func(args []*expr.Expr) {
		b.node = grafted(in.node, b.node.With(in.params, args...)).With([]*expr.Expr{column}, in.value)
	})
}

// instantiate binds the body of a function that returns one value.
func (c *Catalog) instantiate(f *function, args []*expr.Expr) *instance {
	isCaught := c.isCatching // by a caller
	if f.expression != nil && !isCaught {
		return f.expression
	}
	defer func() { c.isCatching = isCaught }()
	in := &instance{params: apply(args, func(e *expr.Expr) *expr.Expr { return c.column(e.Type.Bare(), e.At) })}
	c.inBody(f, in.params, func(b *block) {
		columns := c.resultOf(f, args)
		if c.returnsRows(f) {
			fault.Refuse(f.at, "a result of several columns outside of FROM", "call the function in FROM")
		}
		b.declareResult(f, columns[0].Type)
		b.isCaught, c.isCatching = isCaught, isCaught || catches(f.body)
		present := c.present(f, in.params)
		in.value = c.when(present, b.run(f.body, present, columns[0].Type))
		if c.isCatching && f.isProcedural() {
			in.value = expr.After(in.params, in.value)
		}
		in.node = b.node
	})
	isGeneric := slices.ContainsFunc(f.inputs, func(p *ast.FunctionParameter) bool { return isPolymorphic(p.ArgType) })
	if in.node.Kind == rel.Unit && !isGeneric && !isCaught {
		f.expression = in
	}
	return in
}

// firstValue returns the value in the first row of a query, or NULL.
func (b *block) firstValue(s *ast.SelectStmt) *expr.Expr {
	inner := b.block(b)
	q, at := inner.query(s), b.at(s)
	if len(q.Exprs) != 1 {
		fault.Throw(at, "the query has %d columns; select one", len(q.Exprs))
	}
	if q.Node.Kind == rel.Unit {
		return q.Exprs[0]
	}
	q = b.typed(q)
	column := b.column(q.Exprs[0].Type, at)
	if s.FromClause == nil && len(inner.setCalls()) == 0 && isGraftable(q.Node, rel.Map, rel.Join) {
		return b.later(subqueries, column, nil, func([]*expr.Expr) {
			b.node = grafted(q.Node, b.node).With([]*expr.Expr{column}, q.Exprs[0])
		})
	}
	return b.scalar(b.firstRow(q), column, nil)
}

// firstRow returns a query with only its first row.
func (b *block) firstRow(q rel.Query) rel.Query {
	if !isSingle(q.Node) && !isFirstRow(q.Node) {
		q.Node = b.top(nil, b.orderOf(q, "the function", q.Node.At), 1, q.Node.At).On(q.Node)
	}
	return q
}
