package expr

import (
	"slices"
	"strconv"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr/builtin"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// Call applies an operator, a built-in function or one of the operations from [OpAnd] on, with implicit casts.
func (b *Binder) Call(op string, at fault.Pos, args ...*Expr) *Expr {
	defer Involve(args...)
	if e := b.logic(op, at, slices.Clone(args)); e != nil {
		return e
	}
	if IsSet(op) {
		fault.Refuse(at, op+" in this place", "it returns rows, so call it in FROM")
	}
	s, args, t := b.resolve(op, at, args)
	site := b.site(at, t.Kind)
	e := Custom(op, t, at, func(args []Eval) Eval { return compile(s, new(*site), args) }, args...)
	if !isOperator(op) || t.Kind != row.Bool && t.Kind != row.Interval {
		e.detail = b.zoneOf(e)
	}
	if e = b.fold(e); e.Op != OpConst {
		if values := sample(s, args); values != nil {
			compile(s, site, constants(values))(nil)
		}
	}
	return e
}

func (b *Binder) site(at fault.Pos, result row.Kind) *builtin.Site {
	return &builtin.Site{At: at, Zone: b.Zone, Kind: result, DateOrder: b.DateOrder}
}

// zoneOf returns the name of the zone, unless it is UTC or e has nothing to do with a timestamptz.
func (b *Binder) zoneOf(e *Expr) string {
	readsRange := e.Op == OpCast && e.Type.Def == row.Opaques["tstzrange"]
	if b.Zone.String() != "UTC" && (readsRange || e.IsInstant() || slices.ContainsFunc(e.Args, (*Expr).IsInstant)) {
		return b.Zone.String()
	}
	return ""
}

// sample returns harmless arguments for a call whose patterns are constants, and else nil. A call with them finds the
// mistakes in the patterns before the job runs, and leaves them compiled in the site.
func sample(s *builtin.Signature, args []*Expr) (values []row.Value) {
	if s.Patterns == nil {
		return nil
	}
	for _, a := range args {
		values = append(values, row.Value{Kind: a.Type.Kind, N: row.BoolOf(a.Type.Kind.IsInt()).N})
	}
	for _, i := range s.Patterns {
		if values[i] = args[i].Value; values[i].IsNull() {
			return nil
		}
	}
	return values
}

func constants(values []row.Value) (all []Eval) {
	for _, v := range values {
		all = append(all, func([]row.Value) row.Value { return v })
	}
	return all
}

func compile(s *builtin.Signature, c *builtin.Site, args []Eval) Eval {
	args, isStrict := slices.Concat(args, constants(s.Defaults)), !s.TakesNulls
	switch f := s.Func.(type) {
	case builtin.One:
		return compileOne(c, f, args[0])
	case builtin.Words:
		return compileWords(c, f, args[0], args[1])
	case builtin.Two:
		left, right := args[0], args[1]
		return func(values []row.Value) row.Value {
			x, y := left(values), right(values)
			if (x.IsNull() || y.IsNull()) && isStrict {
				return row.Value{}
			}
			v := f(c, x, y)
			c.Limit(int64(len(v.S)))
			return v
		}
	}
	f, in := s.Func.(builtin.Many), make([]row.Value, len(args))
	return func(values []row.Value) row.Value {
		for i, a := range args {
			in[i] = a(values)
		}
		if isStrict && slices.ContainsFunc(in, row.Value.IsNull) {
			return row.Value{}
		}
		v := f(c, in)
		c.Limit(int64(len(v.S)))
		return v
	}
}

// compileOne and its like are not inlined, because Go would then not inline the calls in their closures.
//
//go:noinline
func compileOne(c *builtin.Site, f builtin.One, arg Eval) Eval {
	return func(values []row.Value) row.Value {
		v := arg(values)
		if !v.IsNull() {
			v = f(c, v)
			c.Limit(int64(len(v.S)))
		}
		return v
	}
}

//go:noinline
func compileWords(c *builtin.Site, f builtin.Words, left, right Eval) Eval {
	return func(values []row.Value) row.Value {
		x, y := left(values), right(values)
		if x.IsNull() || y.IsNull() {
			return row.Value{}
		}
		return row.Value{Kind: c.Kind, N: f(c, x.N, y.N)}
	}
}

func (b *Binder) callUser(name string, f Func, at fault.Pos, args []*Expr) *Expr {
	if len(args) != len(f.Args) {
		fault.Throw(at, "wrong number of arguments; the function is %s", describe(name, f.Args))
	}
	for i, a := range args {
		args[i] = b.Cast(a, f.Args[i], Implicit)
	}
	// The quotes keep the name apart from all built-in operations.
	e := Custom(strconv.Quote(name), f.Result, at, func(args []Eval) Eval {
		in := make([]row.Value, len(args))
		return func(values []row.Value) row.Value {
			for i, a := range args {
				in[i] = a(values)
			}
			v, err := f.Call(in)
			if err != nil {
				fault.Throw(at, "%s: %w", name, err)
			}
			return v
		}
	}, args...)
	e.detail = f.Result.String()
	return e
}

// A Set is a call of a function that returns rows.
type Set struct {
	Name    string
	Args    []*Expr
	Columns []string // "" is named by the alias
	Types   []row.Type
	// Parts has the calls whose rows it puts side by side, or is nil.
	Parts []*Set
	// Each sets out and calls yield for each row. It is safe for concurrent use.
	Each func(args, out []row.Value, yield func())
}

// IsSet reports whether a function returns rows.
func IsSet(name string) (ok bool) {
	if all := builtin.All()[name]; all != nil {
		_, ok = all[0].Func.(builtin.Rows)
	}
	return ok
}

// Set binds a call of a function for which [IsSet] holds.
func (b *Binder) Set(name string, at fault.Pos, args ...*Expr) *Set {
	defer Involve(args...)
	if name == "unnest" && len(args) > 1 {
		fault.Refuse(at, "unnest of several arrays", "subscript them with generate_series(1, cardinality(array))")
	}
	s, args, t := b.resolve(name, at, args)
	if t.Kind == row.Record {
		fault.Refuse(at, "unnest of an array of rows", "use jsonb_agg and jsonb_to_recordset")
	}
	set := &Set{Name: name, Args: args, Columns: []string{""}, Types: []row.Type{t}}
	if strings.Contains(name, "_each") {
		set.Columns, set.Types = []string{"key", "value"}, []row.Type{textType, t}
	} else if strings.Contains(name, "_array_elements") {
		set.Columns[0] = "value"
	}
	f, site, last := s.Func.(builtin.Rows), b.site(at, t.Kind), len(set.Types)-1
	if values := sample(s, args); values != nil {
		f(site, append(values, s.Defaults...), func(string, row.Value) {})
	}
	set.Each = func(args, out []row.Value, yield func()) {
		if s.TakesNulls || !slices.ContainsFunc(args, row.Value.IsNull) {
			f(new(*site), append(slices.Clip(args), s.Defaults...), func(key string, v row.Value) {
				out[0] = row.TextOf(key)
				out[last] = v
				yield()
			})
		}
	}
	if name == "generate_series" {
		args[0] = b.InZone(args[0])
	}
	return set
}

// InZone returns an expression with the value of e whose text names the time zone, if e is a timestamptz. It is for the
// argument of a set or an aggregate whose result depends on the zone.
func (b *Binder) InZone(e *Expr) *Expr {
	r := Custom(OpCast, e.Type, e.At, func(args []Eval) Eval { return args[0] }, e)
	if r.detail = b.zoneOf(r); r.detail == "" {
		return e
	}
	return r
}
