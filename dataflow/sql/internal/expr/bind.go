package expr

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr/builtin"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A Binder turns the parser's nodes into expressions.
type Binder struct {
	Script *fault.Script
	Zone   *time.Location // nil means UTC
	// Funcs are the user's. In a script they hide the built-in functions of their names.
	Funcs map[string]Func
	// Types holds the script's types. All its binders share them.
	Types *Types
	// Hook, if set, is asked first and once for each node that has a value. It returns nil to leave the node to the
	// Binder, which knows no columns, subqueries, aggregates or sets.
	Hook func(n *ast.Node) *Expr
	// KeepsCasts says that a cast with :: or CAST from text to text stays in the expression.
	KeepsCasts bool
	// DateOrder applies where text becomes a date.
	DateOrder row.DateOrder
	// Notes is nil unless the script is bound only to be studied.
	Notes *Notes

	depth  int
	isLazy bool // the current node may never be computed, as under CASE
}

// A Func is a function of the user. It also gets NULLs, and is not called before the job runs.
type Func struct {
	Args   []row.Type
	Result row.Type
	Call   func(args []row.Value) (row.Value, error)
}

const maxDepth = 1000

var (
	boolType = row.Type{Kind: row.Bool}
	intType  = row.Type{Kind: row.Int4}
	textType = row.Type{Kind: row.Text}
)

// Bind returns the expression of a node, with its constant parts computed. The type of a literal may stay unknown.
func (b *Binder) Bind(n *ast.Node) *Expr {
	if b.Hook != nil {
		if e := b.Hook(n); e != nil {
			return e
		}
	}
	if b.depth == maxDepth {
		fault.Refuse(b.at(n), fmt.Sprintf("an expression with more than %d levels", maxDepth), splitRemedy)
	}
	defer func(depth int, isLazy bool) { b.depth, b.isLazy = depth, isLazy }(b.depth, b.isLazy)
	b.depth++
	b.isLazy = b.isLazy || n.GetCaseExpr() != nil || n.GetCoalesceExpr() != nil || len(n.GetBoolExpr().GetArgs()) > 1
	return b.node(n, b.at(n))
}

func (b *Binder) node(node *ast.Node, at fault.Pos) *Expr {
	switch n := content(node).(type) {
	case *ast.A_Const:
		return b.literal(n, at)
	case *ast.TypeCast:
		return b.typeCast(n, at)
	case *ast.A_Expr:
		return b.operator(n, at)
	case *ast.FuncCall:
		return b.function(n, at)
	case *ast.BoolExpr:
		return b.Call([]string{OpAnd, OpOr, OpNot}[n.Boolop-ast.BoolExprType_AND_EXPR], at, b.all(n.Args)...)
	case *ast.NullTest:
		return b.nullTest(n, at)
	case *ast.RowExpr:
		return b.Row(at, nil, b.rowArgs(n.Args))
	case *ast.BooleanTest:
		test := n.Booltesttype - ast.BoolTestType_IS_TRUE // each is followed by its negation
		want := Const([]row.Value{row.BoolOf(true), row.BoolOf(false), {}}[test/2], boolType, at)
		return b.negated(test%2 == 1, b.Call(OpNotDistinct, at, b.condition("IS", b.Bind(n.Arg)), want))
	case *ast.CaseExpr:
		return b.caseExpr(n, at)
	case *ast.CoalesceExpr:
		return b.Call(OpCoalesce, at, b.all(n.Args)...)
	case *ast.MinMaxExpr:
		return b.Call([]string{"greatest", "least"}[n.Op-ast.MinMaxOp_IS_GREATEST], at, b.all(n.Args)...)
	case *ast.A_ArrayExpr:
		return b.array(n, row.Type{})
	case *ast.A_Indirection:
		return b.subscripts(b.Bind(n.Arg), n.Indirection)
	case *ast.CollateClause:
		return b.collate(n, at)
	}
	refuseNode(content(node), at)
	return nil
}

// content returns the message inside a node.
func content(n *ast.Node) any { return reflect.ValueOf(n.Node).Elem().Field(0).Interface() }

func (b *Binder) at(n *ast.Node) fault.Pos {
	if n, ok := content(n).(interface{ GetLocation() int32 }); ok && b.Script != nil {
		return b.Script.At(n.GetLocation())
	}
	return fault.Pos{}
}

func (b *Binder) all(nodes []*ast.Node) []*Expr {
	all := make([]*Expr, len(nodes))
	for i, n := range nodes {
		all[i] = b.Bind(n)
	}
	return all
}

// nameOf returns a qualified name, without the schema of built-in things.
func nameOf(parts []*ast.Node) string {
	names := make([]string, len(parts))
	for i, p := range parts {
		names[i] = p.GetString_().GetSval()
	}
	return strings.TrimPrefix(strings.Join(names, "."), "pg_catalog.")
}

func integer(n int64, at fault.Pos) *Expr { return Const(row.Value{Kind: row.Int4, N: n}, intType, at) }

func (b *Binder) literal(n *ast.A_Const, at fault.Pos) *Expr {
	switch v := n.Val.(type) {
	case *ast.A_Const_Ival:
		return integer(int64(v.Ival.GetIval()), at)
	case *ast.A_Const_Boolval:
		return Const(row.BoolOf(v.Boolval.GetBoolval()), boolType, at)
	case *ast.A_Const_Sval:
		return Const(row.TextOf(v.Sval.GetSval()), row.Type{}, at)
	case *ast.A_Const_Fval:
		for _, t := range []row.Type{intType, {Kind: row.Int8}} {
			if n, err := row.Parse(v.Fval.Fval, t, nil); err == nil {
				return Const(n, t, at)
			}
		}
		return b.Cast(Const(row.TextOf(v.Fval.Fval), row.Type{}, at), row.Type{Kind: row.Numeric}, Implicit)
	case *ast.A_Const_Bsval:
		fault.Refuse(at, "a bit string", "use an integer such as 0xff, or bytea")
	}
	return Const(row.Value{}, row.Type{}, at)
}

func (b *Binder) function(n *ast.FuncCall, at fault.Pos) *Expr {
	name := b.routineName(n.Funcname)
	f, isUsers := b.Funcs[name]
	switch {
	case n.AggStar || n.AggDistinct || n.AggFilter != nil || n.AggOrder != nil || n.Over != nil:
		fault.Throw(at, "%s is not an aggregate or a window function that can be used here", name)
	case n.FuncVariadic:
		return b.Call(name, at, b.spread(name, at, b.all(n.Args))...)
	case isUsers && len(n.Funcname) == 1:
		return b.callUser(name, f, at, b.all(n.Args))
	case builtin.Kinds[name] != row.Null && len(n.Args) == 1:
		return b.Cast(b.Bind(n.Args[0]), row.Type{Kind: builtin.Kinds[name]}, Explicit)
	case name == "pg_typeof" && len(n.Args) == 1:
		long := strings.NewReplacer("timestamptz", "timestamp with time zone",
			"timestamp", "timestamp without time zone", "time", "time without time zone", "bpchar", "character")
		t := b.Bind(n.Args[0]).Type.Bare()
		if t.Def != nil {
			fault.Refuse(at, "pg_typeof of type "+t.String(), "write its name as a text")
		}
		return Const(row.TextOf(long.Replace(t.String())), textType, at)
	case name == "pg_input_is_valid" && len(n.Args) == 2:
		return b.isValid(at, b.Bind(n.Args[0]), b.Bind(n.Args[1]))
	case name == "make_interval":
		return b.Call(name, at, b.named(n.Args, at, "years", "months", "weeks", "days", "hours", "mins", "secs")...)
	case name == "current_setting" && len(n.Args) > 0:
		return b.setting(at, b.Bind(n.Args[0]))
	case builtin.All()[name] == nil: // before the arguments, which may be words of another dialect
		b.refuseName(name, at)
	}
	return b.Call(name, at, b.all(n.Args)...)
}

// spread replaces the array behind VARIADIC by its elements. PostgreSQL prints some calls in that form.
func (b *Binder) spread(name string, at fault.Pos, args []*Expr) []*Expr {
	args, array := args[:len(args)-1], args[len(args)-1]
	isVariadic := slices.ContainsFunc(builtin.All()[name], func(s *builtin.Signature) bool {
		return s.IsVariadic && len(s.Args) == len(args)+1
	})
	if !isVariadic || array.Op != "array" && array.Value.Kind != row.Array {
		fault.Refuse(at, "VARIADIC", "list the arguments")
	}
	for v := range array.Value.Elements {
		args = append(args, Const(v, array.Type.Element(), array.At))
	}
	return append(args, array.Args...)
}

// setting binds current_setting. The time zone is the only setting that a script shares with a session.
func (b *Binder) setting(at fault.Pos, name *Expr) *Expr {
	if name.Op != OpConst || !strings.EqualFold(name.Value.S, "timezone") {
		fault.Refuse(at, "current_setting of anything but 'timezone'", readerRemedy)
	}
	e := Const(row.TextOf(b.Zone.String()), textType, at)
	e.isZoned = true
	return e
}

// named returns arguments in the order of their names. Omitted ones are 0.
func (b *Binder) named(nodes []*ast.Node, at fault.Pos, names ...string) []*Expr {
	zero := integer(0, at)
	args, isNamed := slices.Repeat([]*Expr{zero}, len(names)), false
	for i, n := range nodes {
		if arg := n.GetNamedArgExpr(); arg != nil {
			i, n, isNamed = slices.Index(names, arg.Name), arg.Arg, true
		} else if isNamed {
			i = -1
		}
		if i < 0 || i >= len(args) || args[i] != zero {
			fault.Throw(b.at(n), "the arguments are %s; each at most once, and named ones last",
				strings.Join(names, ", "))
		}
		args[i] = b.Bind(n)
	}
	return args
}

// array binds ARRAY[...]. Elem is the type of its elements if a cast gives it.
func (b *Binder) array(n *ast.A_ArrayExpr, elem row.Type) *Expr {
	args, at := b.all(n.Elements), b.Script.At(n.Location)
	site := b.site(at, row.Array)
	if slices.ContainsFunc(args, func(e *Expr) bool { return e.Type.Kind == row.Array }) {
		site.Check(row.ErrDimensions)
	}
	if elem.Kind == row.Null {
		if len(args) == 0 {
			fault.Throw(at, "cannot determine type of empty array; cast it, as in ARRAY[]::text[]")
		}
		elem = b.Common("ARRAY", at, args...)
	}
	return b.fold(Custom("array", b.arrayOf(elem, at), at, func(args []Eval) Eval {
		var buf []byte
		return func(values []row.Value) row.Value {
			buf = buf[:0]
			for _, a := range args {
				buf = row.Append(buf, a(values))
				site.Limit(int64(len(buf)))
			}
			return row.Value{Kind: row.Array, S: string(buf)}
		}
	}, b.castAll(args, elem, Explicit)...))
}

func (b *Binder) subscripts(e *Expr, list []*ast.Node) *Expr {
	index := func(n *ast.Node, otherwise int64) *Expr {
		if n == nil {
			return integer(otherwise, e.At)
		}
		return b.Cast(b.Bind(n), intType, Assignment)
	}
	if e.Type.Kind == row.Opaque && e.Type.Def.Cell != row.Null {
		if len(list) != 2 || slices.ContainsFunc(list, func(n *ast.Node) bool { return !isIndex(n) }) {
			fault.Refuse(e.At, "this subscript of an array with two dimensions", "write array[i][j]")
		}
		e, list = b.matrixRow(e, index(list[0].GetAIndices().Uidx, 0)), list[1:]
	}
	for k, n := range list {
		switch i := n.GetAIndices(); {
		case i == nil:
			e = b.field(e, n.GetString_().GetSval())
		case e.Type.Kind == row.JSONB && !i.IsSlice:
			e = b.Call("[]", e.At, e, b.Bind(i.Uidx))
		case e.Type.Kind != row.Array:
			defer Involve(e)
			fault.Throw(e.At, "cannot subscript or slice type %v", e.Type)
		case k+1 < len(list) && list[k+1].GetAIndices() != nil:
			b.site(e.At, row.Array).Check(row.ErrDimensions)
		case i.IsSlice:
			e = b.Call("[:]", e.At, e, index(i.Lidx, 1), index(i.Uidx, math.MaxInt32))
		default:
			e = b.Call("[]", e.At, e, index(i.Uidx, 0))
		}
	}
	return e
}

func isIndex(n *ast.Node) bool { return n.GetAIndices() != nil && !n.GetAIndices().IsSlice }

// fold computes an expression whose arguments are constants. It leaves it to run time if it fails where it may never be
// needed, or if the value is far longer than the arguments, so that a short script has a small plan.
func (b *Binder) fold(e *Expr) *Expr {
	most := 16 << 10
	for _, a := range e.Args {
		most += len(a.Value.S) + 16
		if a.Op != OpConst {
			return e
		}
	}
	var v row.Value
	err := fault.Try(func() { v = e.Compile(nil)(nil) })
	if err != nil && !b.isLazy {
		panic(err)
	}
	if err != nil || len(v.S) > most {
		return e
	}
	v.S = strings.Clone(v.S)
	return b.folded(e, v)
}
