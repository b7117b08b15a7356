package bind

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/sqlc-dev/oliphant"
	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr/builtin"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// callOf returns the call of a function in FROM, or nil.
func callOf(r *ast.RangeFunction) *ast.FuncCall {
	if len(r.GetFunctions()) != 1 || r.Coldeflist != nil {
		return nil
	}
	return r.Functions[0].GetList().Items[0].GetFuncCall()
}

// function binds a function in FROM.
func (b *block) function(r *ast.RangeFunction, before scope) item {
	if f := callOf(r); f != nil && timeFuncs[funcName(f)] != "" && !r.Ordinality {
		return b.timeFunction(f, r.Alias)
	}
	calls, at := b.callsIn(r), b.at(r)
	name, _ := title(calls[0])
	inner := b.seeing(before)
	inner.node, inner.clause, inner.allows = &rel.Node{Kind: rel.Unit, At: at}, "a function in FROM", subqueries

	var q rel.Query
	if len(calls) > 1 || b.isBuiltinSet(calls[0]) {
		q = inner.setsInFrom(calls, r.Ordinality)
	} else {
		q = inner.callInFrom(calls[0])
		if r.Ordinality {
			n := b.top(nil, b.orderOf(q, "WITH ORDINALITY", at), allRows, at).On(q.Node)
			q.Node, q.Exprs = n, slices.Concat(q.Exprs, n.New)
		}
	}
	q.Names = apply(q.Names, func(column string) string { return cmp.Or(column, r.Alias.GetAliasname(), name) })
	if r.Ordinality {
		q.Names = append(q.Names, "ordinality")
	}
	it := b.itemOf(q, name, r.Alias)
	if len(it.columns) == 1 {
		it.aliases[0].value = it.columns[0].Expr
	}
	return it
}

// callsIn returns the calls of an item of FROM. ROWS FROM has several, and unnest is one for each array.
func (b *block) callsIn(r *ast.RangeFunction) (calls []*ast.Node) {
	for _, n := range r.Functions {
		parts := n.GetList().Items
		if r.Coldeflist != nil || parts[1].GetList() != nil {
			fault.Refuse(b.at(r), "a function with a list of column types", "use jsonb_array_elements, ->> and casts")
		}
		if f := parts[0].GetFuncCall(); len(f.GetArgs()) > 1 && funcName(f) == "unnest" {
			for _, array := range f.Args {
				calls = append(calls, oliphant.MakeFuncCallNode(f.Funcname, []*ast.Node{array}, f.Location))
			}
		} else {
			calls = append(calls, parts[0])
		}
	}
	return calls
}

func (c *Catalog) isBuiltinSet(n *ast.Node) bool {
	f := n.GetFuncCall()
	return f != nil && expr.IsSet(funcName(f))
}

// setsInFrom returns the rows of built-in functions, side by side.
func (b *block) setsInFrom(calls []*ast.Node, isNumbered bool) (q rel.Query) {
	sets := apply(calls, func(n *ast.Node) *expr.Set {
		if !b.isBuiltinSet(n) {
			fault.Refuse(b.at(n), "this function in ROWS FROM", "join it WITH ORDINALITY")
		}
		s := b.set(n.GetFuncCall(), subqueries)
		for _, name := range s.Columns {
			if len(calls) > 1 {
				name = cmp.Or(name, s.Name)
			}
			q.Names = append(q.Names, name)
		}
		return s
	})
	b.add(b.expand(zip(sets...), b.node.At))
	q.Node, q.Exprs = b.node, b.node.New
	if !isNumbered {
		q.Exprs = q.Exprs[:len(q.Names)]
	}
	return q
}

// callInFrom returns the rows of a function of the script, or the one row of a scalar function.
func (b *block) callInFrom(n *ast.Node) rel.Query {
	scalar := func(name string, value *expr.Expr) rel.Query {
		b.attach(value)
		return rel.Query{Node: b.node, Exprs: []*expr.Expr{value}, Names: []string{name}}
	}
	call, at := n.GetFuncCall(), b.at(n)
	if call == nil || !b.isDefined(call) {
		return scalar("", b.bind(n, b.clause, b.allows))
	}
	f, args := b.overload(call)
	switch {
	case f == nil:
		return scalar("", b.x.Call(funcName(call), at, args...))
	case !b.returnsRows(f):
		return scalar(cmp.Or(f.outputs...).GetName(), b.x.Inherit(b.inlineScalar(f, args, at), args))
	}

	b.attach(args...)
	q := b.rowsOf(f, args)
	if !f.ReturnType.GetSetof() {
		q.Node = b.lateral(rel.Left, b.node, b.firstRow(q).Node, nil)
	} else if b.node.Kind != rel.Unit {
		q.Node = b.lateral(rel.Inner, b.node, q.Node, nil)
	}
	return q
}

// returnsRows reports whether the result of a function is more than one value.
func (c *Catalog) returnsRows(f *function) bool {
	return f.ReturnType.GetSetof() || len(f.outputs) > 1 || c.rowTypeOf(f) != nil
}

// rowTypeOf returns the columns of the table or view whose rows a function returns, or nil.
func (c *Catalog) rowTypeOf(f *function) (columns []named) {
	if f.ReturnType == nil || f.ReturnType.ArrayBounds != nil {
		return nil
	}
	name := declaredName(f.ReturnType.Names)
	switch v, t := c.views[name], c.tables[name]; {
	case builtin.Kinds[name] != row.Null:
	case v != nil:
		for i, e := range v.Exprs {
			columns = append(columns, named{v.Names[i], e})
		}
	case t != nil:
		columns = apply(t.columns, func(d declared) named { return named{d.name, d.self} })
	}
	return columns
}

// resultOf returns the names and types of a function's result.
func (c *Catalog) resultOf(f *function, args []*expr.Expr) []named {
	if columns := c.rowTypeOf(f); columns != nil {
		return columns
	}
	outputs := f.outputs
	if outputs == nil {
		outputs = []*ast.FunctionParameter{{ArgType: f.ReturnType}}
	}
	var columns []named
	for i, p := range outputs {
		if p.ArgType == nil {
			fault.Throw(f.at, "the result has no type; add RETURNS")
		}
		name := p.Name
		if name == "" && len(outputs) > 1 {
			name = "column" + strconv.Itoa(i+1)
		}
		columns = append(columns, named{name, null(c.parameterType(p.ArgType, c.elementOf(f, args)))})
	}
	return columns
}

// rowsOf returns the query of a function that returns rows.
func (c *Catalog) rowsOf(f *function, args []*expr.Expr) (q rel.Query) {
	for _, e := range args {
		c.charge(e, f.at)
	}
	c.inBody(f, args, func(b *block) {
		if f.body[0].kind != returnQuery || len(f.body) > 1 {
			fault.Refuse(f.at, "a result of rows from more than one RETURN QUERY", functionForm)
		}
		columns := c.resultOf(f, args)
		if q = c.query(b, f.body[0].query); len(q.Exprs) != len(columns) {
			fault.Throw(f.at, "the query has %d columns; select %d", len(q.Exprs), len(columns))
		}
		q.Names = apply(columns, func(c named) string { return c.name })
		for i, column := range columns {
			q.Exprs[i] = c.x.Cast(q.Exprs[i], column.Type, expr.Assignment)
			switch {
			case c.rowTypeOf(f) != nil:
			case len(columns) == 1:
				q.Exprs[i] = c.x.Inherit(q.Exprs[i], args)
			default: // the fields of a record have the collations of their types
				q.Exprs[i] = c.x.Inherit(q.Exprs[i], nil)
			}
		}
	})
	q.Node = q.Node.Where(c.present(f, args)...)
	return c.computed(q)
}

// inlineSet binds the call of a script's set-returning function in the list of SELECT.
func (b *block) inlineSet(f *function, args []*expr.Expr, at fault.Pos) *expr.Expr {
	params := b.columnsLike(args)
	q := b.rowsOf(f, params)
	if b.allows&setCalls == 0 || len(q.Exprs) != 1 || b.rowTypeOf(f) != nil {
		fault.Refuse(at, f.name+" in this place", "it returns rows, so call it in FROM")
	}
	return b.later(setCalls, q.Exprs[0], args, func(args []*expr.Expr) {
		if len(b.setCalls()) > 1 {
			fault.Refuse(at, f.name+" beside another set-returning function", "call it in FROM")
		}
		if isSingle(b.node) {
			b.ordering = q.Ordering
		} else {
			b.ordering = b.ordering.Or(q.Ordering).Lost("a join")
		}
		b.node = b.lateral(rel.Inner, b.node.With(params, args...), q.Node, nil)
	})
}

// setCalls returns the set-returning functions in the list of SELECT.
func (b *block) setCalls() []*deferred {
	return slices.DeleteFunc(slices.Clone(b.deferred), func(d *deferred) bool { return d.part != setCalls })
}

// zip returns a function with the rows of several side by side. Functions that end early are padded with NULLs.
func zip(sets ...*expr.Set) *expr.Set {
	if len(sets) == 1 {
		return sets[0]
	}
	all := &expr.Set{Name: "zip", Parts: sets}
	for _, s := range sets {
		all.Name += fmt.Sprintf(" %s/%d", s.Name, len(s.Args))
		all.Args, all.Types = append(all.Args, s.Args...), append(all.Types, s.Types...)
	}
	all.Each = func(args, out []row.Value, yield func()) {
		values, rows := make([][]row.Value, len(sets)), 0
		for i, s := range sets {
			own := out[:len(s.Types)]
			s.Each(args[:len(s.Args)], own, func() { values[i] = append(values[i], own...) })
			args, rows = args[len(s.Args):], max(rows, len(values[i])/len(own))
		}
		for range rows {
			clear(out)
			rest := out
			for i, s := range sets {
				n := copy(rest[:len(s.Types)], values[i])
				values[i], rest = values[i][n:], rest[len(s.Types):]
			}
			yield()
		}
	}
	return all
}
