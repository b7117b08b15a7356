package bind

import (
	"cmp"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr/builtin"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// isDefined reports whether a call may mean a function of the script.
func (c *Catalog) isDefined(call *ast.FuncCall) bool {
	name := funcName(call)
	if c.prefersBuiltins() && (isAggregate(name) || expr.IsSet(name)) && len(call.Funcname) == 1 {
		return false
	}
	return c.functions[declaredName(call.Funcname)] != nil
}

// A candidate is a function that has parameters for the arguments of a call.
type candidate struct {
	*function
	places    []int // the parameter of each argument
	signature *builtin.Signature
}

// overload returns the function that a call means, and an argument of the right type for each of its parameters. The
// function is nil if a built-in one fits better.
func (b *block) overload(call *ast.FuncCall) (*function, []*expr.Expr) {
	name, at := declaredName(call.Funcname), b.at(call)
	if call.AggStar || call.AggDistinct || call.AggOrder != nil || call.AggFilter != nil || call.FuncVariadic {
		fault.Throw(at, "%s takes only plain arguments; remove the other words", name)
	}
	args := apply(call.Args, func(n *ast.Node) *expr.Expr {
		return b.bind(cmp.Or(n.GetNamedArgExpr().GetArg(), n), b.clause, b.allows)
	})

	defer expr.Involve(args...)
	all := b.candidates(call)
	signatures := apply(all, func(c candidate) *builtin.Signature { return c.signature })
	isNamed := slices.ContainsFunc(call.Args, func(n *ast.Node) bool { return n.GetNamedArgExpr() != nil })
	if len(call.Funcname) == 1 && !isNamed {
		signatures = b.withBuiltins(signatures, name)
	}
	best := expr.Overloads(signatures, args)
	if len(best) != 1 {
		types := strings.Join(apply(args, func(e *expr.Expr) string { return e.Type.String() }), ", ")
		fault.Throw(at, "%d functions match %s(%s); check the arguments, or add casts", len(best), name, types)
	}
	for _, c := range all {
		if c.signature == best[0] {
			return c.function, b.arguments(c, args)
		}
	}
	return nil, args
}

// withBuiltins adds the built-in signatures of a name to the script's overloads. Of two equal ones PostgreSQL takes the
// built-in.
func (c *Catalog) withBuiltins(own []*builtin.Signature, name string) []*builtin.Signature {
	first, second := own, builtin.All()[name]
	if c.prefersBuiltins() {
		first, second = second, first
	}
	return slices.Concat(first, slices.DeleteFunc(slices.Clone(second), func(s *builtin.Signature) bool {
		return slices.ContainsFunc(first, func(o *builtin.Signature) bool { return slices.Equal(s.Args, o.Args) })
	}))
}

// candidates returns the functions of the script that fit a call in all but types.
func (c *Catalog) candidates(call *ast.FuncCall) (all []candidate) {
	for _, f := range c.functions[declaredName(call.Funcname)] {
		if n := len(f.inputs); n > 0 && n <= len(call.Args) &&
			f.inputs[n-1].Mode == ast.FunctionParameterMode_FUNC_PARAM_VARIADIC {
			fault.Refuse(c.at(call), "the VARIADIC parameter of "+f.name, "declare it as a plain array")
		}
		if places, ok := f.placesOf(call.Args); ok {
			c.inside(f, func() {
				types := apply(places, func(i int) row.Type { return c.parameterType(f.inputs[i].ArgType, anyElement) })
				all = append(all, candidate{f, places, &builtin.Signature{Args: types}})
			})
		}
	}
	return all
}

// placesOf returns the parameter of each argument, and whether each parameter has one argument or a default.
func (f *function) placesOf(args []*ast.Node) (places []int, ok bool) {
	for i, n := range args {
		if arg := n.GetNamedArgExpr(); arg != nil {
			i = slices.IndexFunc(f.inputs, func(p *ast.FunctionParameter) bool { return p.Name == arg.Name })
		}
		if i < 0 || i >= len(f.inputs) || slices.Contains(places, i) {
			return nil, false
		}
		places = append(places, i)
	}
	for i, p := range f.inputs {
		if p.Defexpr == nil && !slices.Contains(places, i) {
			return nil, false
		}
	}
	return places, true
}

// arguments returns the arguments of a call in the order and the types of the parameters, with the defaults.
func (c *Catalog) arguments(to candidate, given []*expr.Expr) []*expr.Expr {
	f := to.function
	args := make([]*expr.Expr, len(f.inputs))
	for i, place := range to.places {
		args[place] = given[i]
	}
	c.inside(f, func() {
		defer f.activate()()
		for i, p := range f.inputs {
			if args[i] == nil {
				args[i] = c.block(nil).bind(p.Defexpr, "a default", 0)
			}
		}
		element := c.elementOf(f, args)
		for i, p := range f.inputs {
			args[i] = c.x.Cast(args[i], c.parameterType(p.ArgType, element), expr.Assignment)
		}
	})
	return args
}

// anyElement is the type of a polymorphic parameter in a signature.
var anyElement = row.Type{Kind: builtin.Elem}

// polymorphic has the polymorphic types, and whether they are arrays.
var polymorphic = map[string]bool{
	"anyelement": false, "anynonarray": false, "anycompatible": false, "anyarray": true, "anycompatiblearray": true,
}

func isPolymorphic(t *ast.TypeName) bool {
	_, ok := polymorphic[declaredName(t.Names)]
	return ok
}

// elementOf returns the type that anyelement has in a call.
func (c *Catalog) elementOf(f *function, args []*expr.Expr) row.Type {
	var all []*expr.Expr
	for i, p := range f.inputs {
		if polymorphic[declaredName(p.ArgType.Names)] {
			all = append(all, null(args[i].Type.Element()))
		} else if isPolymorphic(p.ArgType) {
			all = append(all, args[i])
		}
	}
	return c.x.Common("argument", f.at, all...).Bare()
}

// parameterType returns the type of a parameter or a result, given the type bound to anyelement.
func (c *Catalog) parameterType(t *ast.TypeName, element row.Type) row.Type {
	switch {
	case polymorphic[declaredName(t.Names)]:
		return element.Array()
	case isPolymorphic(t):
		return element
	}
	t = proto.CloneOf(t)
	t.Setof = false
	return c.x.Type(t).Bare()
}
