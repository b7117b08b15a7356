package expr

import (
	"cmp"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr/builtin"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// maxArgs is the most arguments of a function, as in PostgreSQL.
const maxArgs = 100

func isOperator(name string) bool { return strings.Trim(name, "+-*/<>=~!@#%^&|`?") == "" }

// resolve chooses a signature. It returns the arguments with their casts, and the type of the result.
func (b *Binder) resolve(name string, at fault.Pos, args []*Expr) (*builtin.Signature, []*Expr, row.Type) {
	if builtin.All()[name] == nil {
		b.refuseName(name, at)
	}
	if len(args) > maxArgs {
		fault.Throw(at, "cannot pass more than %d arguments to a function", maxArgs)
	}
	types := make([]row.Type, len(args))
	for i, a := range args {
		types[i] = a.Type.Bare()
	}
	refuseOverload(name, at, types)
	b.refuseVarchar(name, at, args)
	matched := typesToMatch(name, args)
	found := candidates(name, overloads(name, matched), matched)
	if len(found) != 1 {
		throwMismatch(name, at, types, found)
	}
	s := found[0]
	elem, ok := accepts(s, types)
	if !ok {
		throwMismatch(name, at, types, nil)
	}
	needsType := name == "to_jsonb" || name == "to_json" || name == "array_to_string" ||
		!s.TakesNulls && slices.Contains(s.Args, row.Type{Kind: row.Array, Elem: builtin.Elem})
	if needsType && elem.Kind == row.Null && types[0].Kind == row.Null {
		fault.Throw(at, "%s cannot determine the type of a literal; cast it", name)
	}
	actual := func(t, given row.Type) row.Type {
		switch {
		case t.Kind == builtin.Elem:
			return cmp.Or(elem, textType)
		case t.Elem == builtin.Elem:
			return cmp.Or(elem, textType).Array()
		case t.Kind >= builtin.Any:
			return cmp.Or(given, textType)
		}
		return b.defined(t, types, at)
	}
	cast, result := make([]*Expr, len(args)), actual(s.Result, row.Type{})
	for i, a := range args {
		cast[i] = b.Cast(a, actual(s.Arg(i), a.Type), Implicit)
		if s.Arg(i).Def == nil { // otherwise the function knows the type
			cast[i] = admit(name, result, cast[i])
		}
	}
	return s, cast, result
}

// typesToMatch returns the types of arguments as signatures have them. Only opaque ones keep their definition.
func typesToMatch(name string, args []*Expr) []row.Type {
	types := make([]row.Type, len(args))
	for i, a := range args {
		types[i] = row.Type{Kind: a.Type.Kind, Elem: a.Type.Elem}
		if a.Type.Kind == row.Opaque {
			types[i].Def = a.Type.Def
		}
		if comparesChar(name, args) && a.Type.Kind == row.Text && a.Type.Precision > 0 { // unlike text, varchar yields
			types[i].Kind = row.Char
		}
	}
	return types
}

// comparesChar reports whether a call is a comparison with an operand of type char(n).
func comparesChar(name string, args []*Expr) bool {
	return slices.Contains([]string{"=", "<>", "<", "<=", ">", ">="}, name) &&
		slices.ContainsFunc(args, func(e *Expr) bool { return e.Type.Kind == row.Char })
}

// refuseVarchar refuses to compare char(n) with a value that may be text or varchar. PostgreSQL counts the trailing
// spaces of only the first, but the two are one type here. It prints the comparisons of views with explicit casts.
func (b *Binder) refuseVarchar(name string, at fault.Pos, args []*Expr) {
	mayHaveSpaces := func(e *Expr) bool {
		return e.Type == textType && (e.Op != OpConst || strings.HasSuffix(e.Value.S, " "))
	}
	if b.types().hasVarchar && comparesChar(name, args) && slices.ContainsFunc(args, mayHaveSpaces) {
		fault.Refuse(at, "comparing char(n) with text or with varchar without a length",
			"cast both sides to bpchar to ignore trailing spaces, or both to text")
	}
}

// defined adds the definition to a type of a signature, from the first argument of its kind.
func (b *Binder) defined(t row.Type, args []row.Type, at fault.Pos) row.Type {
	if t.Def != nil {
		return t
	}
	switch t.Kind {
	case row.Citext, row.Ltree:
		return b.types().extension(t.Kind, "")
	case row.Enum, row.Opaque, row.Record:
		i := slices.IndexFunc(args, func(a row.Type) bool { return a.Kind == t.Kind })
		if i < 0 {
			fault.Throw(at, "a literal cannot be of type %v here; pass a column, or ROW(...)", t)
		}
		return args[i]
	}
	return t
}

// overloads returns the signatures that compete for some types. One for a special kind, such as json or citext, does
// only if an argument has that kind or there is no other. So they make no call with literals ambiguous.
func overloads(name string, types []row.Type) []*builtin.Signature {
	all := builtin.All()[name]
	isMissing := func(t row.Type) bool {
		return t.Kind >= row.Enum && t.Kind < builtin.Any &&
			!slices.ContainsFunc(types, func(arg row.Type) bool { return arg.Kind == t.Kind })
	}
	kept := slices.DeleteFunc(slices.Clone(all), func(s *builtin.Signature) bool {
		return slices.ContainsFunc(s.Args, isMissing)
	})
	if len(kept) == 0 {
		return all
	}
	return kept
}

// accepts reports whether a signature takes some types, and returns the type bound to [builtin.Elem].
func accepts(s *builtin.Signature, types []row.Type) (elem row.Type, ok bool) {
	ok = len(types) == len(s.Args) || s.IsVariadic && len(types) > len(s.Args)
	for i := 0; ok && i < len(types); i++ {
		switch t, want := types[i], s.Arg(i); {
		case want.Kind == builtin.Any, want.Kind == builtin.Scalar && t.Kind != row.Array:
		case want.Kind == builtin.Elem && t.Kind != row.Array:
			elem, ok = wider(elem, t)
		case want.Elem == builtin.Elem && t.Kind == row.Array:
			elem, ok = wider(elem, t.Element())
		default:
			ok = canCast(t, want, Implicit)
		}
	}
	return elem, ok
}

// candidates returns the best signatures for some types, by the rules of the chapter "Type Conversion" in PostgreSQL's
// manual. It changes types.
func candidates(name string, all []*builtin.Signature, types []row.Type) (found []*builtin.Signature) {
	isInfix := isOperator(name) && len(types) == 2
	if i := slices.Index(types, row.Type{Kind: row.Float4}); isInfix && i >= 0 && name != "||" {
		// PostgreSQL has operators for mixed types. Only those of real differ from a cast to the wider type.
		if other := types[1-i].Kind; other != row.Null && other != row.Float4 {
			types[i].Kind = row.Float8
		}
	}
	alike := slices.Repeat([]row.Type{cmp.Or(types...)}, len(types)) // if literals are like the other arguments
	canBeAlike := !slices.ContainsFunc(types, func(t row.Type) bool { return t.Kind != row.Null && t != alike[0] })
	for _, s := range all {
		if slices.Equal(s.Args, types) || isInfix && canBeAlike && slices.Equal(s.Args, alike) {
			return []*builtin.Signature{s}
		}
		if _, ok := accepts(s, types); ok {
			found = append(found, s)
		}
	}
	found = best(found, len(types), func(s *builtin.Signature, i int) bool { return s.Arg(i) == types[i] })
	found = best(found, len(types), func(s *builtin.Signature, i int) bool {
		preferred, _ := family(types[i].Kind)
		return s.Arg(i) == types[i] || s.Arg(i) == row.Type{Kind: preferred}
	})
	if wanted, ok := forLiterals(found, types); ok {
		found = best(found, len(types), func(s *builtin.Signature, i int) bool { return s.Arg(i).Kind == wanted[i] })
	}
	return best(found, 1, func(s *builtin.Signature, _ int) bool {
		_, ok := accepts(s, alike)
		return ok && canBeAlike
	})
}

// Overloads returns the signatures of a function that fit some arguments best.
func Overloads(all []*builtin.Signature, args []*Expr) []*builtin.Signature {
	types := make([]row.Type, len(args))
	for i, a := range args {
		types[i] = a.Type.Bare()
	}
	return candidates("function", all, types)
}

// best returns the signatures for which most of n arguments are good.
func best(all []*builtin.Signature, n int, isGood func(s *builtin.Signature, i int) bool) (kept []*builtin.Signature) {
	most := 0
	for _, s := range all {
		score := 0
		for i := range n {
			if isGood(s, i) {
				score++
			}
		}
		if score > most {
			most, kept = score, nil
		}
		if score == most {
			kept = append(kept, s)
		}
	}
	return kept
}

// forLiterals returns the preferred kind of each argument without a type: text if a signature takes it, and else that
// of the family on which all agree.
func forLiterals(all []*builtin.Signature, types []row.Type) (wanted []row.Kind, ok bool) {
	wanted = make([]row.Kind, len(types))
	for i, t := range types {
		if t.Kind != row.Null {
			continue
		}
		families := map[row.Kind]bool{}
		for _, s := range all {
			wanted[i], _ = family(s.Arg(i).Kind)
			families[wanted[i]] = true
		}
		if families[row.Text] {
			wanted[i] = row.Text
		} else if len(families) > 1 {
			return nil, false
		}
	}
	return wanted, true
}
