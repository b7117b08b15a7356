// Package builtin has the operators, functions and casts of SQL as tables of signatures. They work on values, and throw
// their errors; see package fault.
package builtin

import (
	"cmp"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

type value = row.Value

// The kinds of arguments that take several types.
const (
	Any    row.Kind = 32 + iota
	Scalar          // any but an array
	Elem            // the common type of all such arguments; also as the element of an array
)

// A Signature is one form of an operator or a function.
type Signature struct {
	Name   string
	Args   []row.Type
	Result row.Type
	// Defaults are passed behind the arguments.
	Defaults []row.Value
	// Patterns has the indexes of arguments such as a regular expression or a unit, which are valid or not whatever the
	// others are.
	Patterns   []int
	IsVariadic bool // the last argument repeats
	TakesNulls bool // otherwise the result is NULL if an argument is
	// Func is a [One], a [Two], a [Words], a [Many] or a [Rows].
	Func any
}

type (
	// One is a function of one argument.
	One = func(c *Site, a row.Value) row.Value
	// Two is a function of two arguments.
	Two = func(c *Site, a, b row.Value) row.Value
	// Words is a faster [Two], for values that are all in their field N.
	Words = func(c *Site, a, b int64) int64
	// Many is a function of any number of arguments.
	Many = func(c *Site, a []row.Value) row.Value
	// Rows is a function that returns a set. It yields values, with keys if they are the members of an object.
	Rows = func(c *Site, a []row.Value, yield func(key string, v row.Value))
)

// A table maps declarations to functions. A declaration looks like
//
//	name alias(text, text!, int4=1, any...) result nulls
//
// where "!" marks a pattern, "=" a default, and "nulls" a function that takes them. Alternatives such as int4|int8 make
// a signature for each, and T repeats the choice.
type table map[string]any

// All returns the signatures by their names.
var All = sync.OnceValue(func() map[string][]*Signature {
	all := map[string][]*Signature{}
	alternatives := regexp.MustCompile(`[\w\[\]]+(\|[\w\[\]]+)+`)
	groups := strings.NewReplacer("ints", "int2|int4|int8", "floats", "float4|float8",
		"stamps", "timestamp|timestamptz")
	for _, t := range []table{
		comparisons(), integers, floats, numerics, intervals, times, templates, texts, byteas, matchers, jsonbs, arrays,
		sets, characters(), citexts(), ltrees, timesOfDay, jsons, ranges(), addresses, numberTemplates,
	} {
		for _, declaration := range slices.Sorted(maps.Keys(t)) {
			names, form, _ := strings.Cut(groups.Replace(declaration), "(")
			for kind := range strings.SplitSeq(alternatives.FindString(form), "|") {
				form := strings.ReplaceAll(alternatives.ReplaceAllString(form, "T"), "T", kind)
				for name := range strings.FieldsSeq(names) {
					all[name] = append(all[name], declare(name, form, t[declaration])...)
				}
			}
		}
	}
	return all
})

// declare returns a signature for each number of arguments that a declaration allows.
func declare(name, form string, f any) (all []*Signature) {
	s := Signature{Name: name, Func: f}
	form, s.TakesNulls = strings.CutSuffix(form, " nulls")
	args, result, _ := strings.Cut(form, ") ")
	args, s.IsVariadic = strings.CutSuffix(args, "...")
	s.Result = typeOf(result)
	for i, arg := range strings.FieldsFunc(args, func(r rune) bool { return r == ',' }) {
		arg, text, hasDefault := strings.Cut(arg, "=")
		t := typeOf(strings.Trim(arg, " !"))
		if hasDefault {
			all = append(all, new(s))
		}
		for _, shorter := range all {
			shorter.Defaults = append(shorter.Defaults, new(Site).must(row.Parse(text, t, nil)))
		}
		s.Args = append(s.Args, t)
		if strings.HasSuffix(arg, "!") {
			s.Patterns = append(s.Patterns, i)
		}
	}
	return append(all, &s)
}

// Kinds has the kinds by their names in PostgreSQL's catalog.
var Kinds = map[string]row.Kind{
	"bool": row.Bool, "int2": row.Int2, "int4": row.Int4, "int8": row.Int8, "float4": row.Float4, "float8": row.Float8,
	"numeric": row.Numeric, "text": row.Text, "varchar": row.Text, "bytea": row.Bytea, "uuid": row.UUID,
	"date": row.Date, "timestamp": row.Timestamp, "timestamptz": row.Timestamptz, "interval": row.Interval,
	"jsonb": row.JSONB, "json": row.JSONText, "bpchar": row.Char, "name": row.Name, "oid": row.OID, "time": row.Time,
}

// definedKinds has the kinds whose types have a definition. In a signature they stand for the type of an argument.
var definedKinds = map[string]row.Kind{
	"enum": row.Enum, "citext": row.Citext, "ltree": row.Ltree, "opaque": row.Opaque, "record": row.Record,
}

func typeOf(name string) row.Type {
	if elem, ok := strings.CutSuffix(name, "[]"); ok {
		return typeOf(elem).Array()
	}
	if d := row.Opaques[name]; d != nil {
		return row.Type{Kind: row.Opaque, Def: d}
	}
	if i := slices.Index([]string{"any", "scalar", "elem"}, name); i >= 0 {
		return row.Type{Kind: Any + row.Kind(i)}
	}
	return row.Type{Kind: cmp.Or(Kinds[name], definedKinds[name])}
}

// Arg returns the type of the argument with an index.
func (s *Signature) Arg(i int) row.Type { return s.Args[min(i, len(s.Args)-1)] }

// A Site is a call in a script. Only one goroutine may use it; others take copies.
type Site struct {
	At        fault.Pos
	Zone      *time.Location
	Kind      row.Kind // of the result
	DateOrder row.DateOrder

	pattern, flags string
	compiled       any // from pattern and flags; it is safe for concurrent use
}

// cached returns the result of compile, which it calls only if the pattern or the flags changed since the last call.
func cached[T any](c *Site, pattern, flags string, compile func() T) T {
	if c.compiled == nil || c.pattern != pattern || c.flags != flags {
		c.compiled, c.pattern, c.flags = compile(), pattern, flags
	}
	return c.compiled.(T)
}

// Check throws err unless it is nil; as a refusal if it is a [row.Unsupported].
func (c *Site) Check(err error) {
	if err != nil {
		_, isRefusal := errors.AsType[row.Unsupported](err)
		panic(&fault.Error{At: c.At, Err: err, IsRefusal: isRefusal})
	}
}

// Limit throws if a size in bytes exceeds the limit for values.
func (c *Site) Limit(size int64) {
	if size > row.MaxSize {
		c.Check(row.ErrSize)
	}
}

func (c *Site) must(v value, err error) value {
	c.Check(err)
	return v
}

func (c *Site) need(ok bool, otherwise string) {
	if !ok {
		c.fail(otherwise)
	}
}

// needAs is need for an error that functions can catch. PostgreSQL must fail as well, with that SQLSTATE.
func (c *Site) needAs(ok bool, state, otherwise string) {
	if !ok {
		c.failAs(state, otherwise)
	}
}

//go:noinline
func (c *Site) failAs(state, cause string) { c.Check(row.WithStates(errors.New(cause), state)) }

//go:noinline
func (c *Site) fail(cause string) { fault.Throw(c.At, "%s", cause) }

//go:noinline
func (c *Site) overflow() { c.Check(c.Kind.OutOfRange()) }

// exact returns n, or throws that the result is out of range.
func (c *Site) exact(n int64, ok bool) int64 {
	if !ok {
		c.overflow()
	}
	return n
}

func identity(_ *Site, a value) value { return a }

func swapped(f Two) Two { return func(c *Site, a, b value) value { return f(c, b, a) } }

func comparisons() table {
	t := table{}
	for op, holds := range map[string][3]bool{
		"<": {true, false, false}, "=": {false, true, false}, ">": {false, false, true},
		">=": {false, true, true}, "<>": {true, false, true}, "<=": {true, true, false},
	} {
		t[op+"(bool|ints|date|stamps|time|oid, T) bool"] = func(_ *Site, a, b int64) int64 {
			return row.BoolOf(holds[1+cmp.Compare(a, b)]).N
		}
		const others = "floats|numeric|text|bytea|uuid|interval|jsonb|elem[]|enum|citext|bpchar|ltree|opaque|record"
		t[op+"("+others+", T) bool"] = func(_ *Site, a, b value) value {
			return row.BoolOf(holds[1+row.Compare(a, b)])
		}
	}
	return t
}
