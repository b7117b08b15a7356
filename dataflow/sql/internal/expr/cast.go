package expr

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"
	"github.com/sqlc-dev/oliphant/parser"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr/builtin"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A Coercion says where a cast is made. Each allows the casts of those before it.
type Coercion int

// The coercions.
const (
	Implicit   Coercion = iota // for an argument
	Assignment                 // for a column
	Explicit                   // by CAST or ::
)

// ladders are the families of kinds. A kind is cast implicitly to those behind it, and the last one is preferred.
var ladders = [][]row.Kind{
	{row.Int2, row.Int4, row.Int8, row.Numeric, row.Float4, row.Float8},
	{row.Date, row.Timestamp, row.Timestamptz},
}

// family returns the preferred kind of k's family, and k's place in it.
func family(k row.Kind) (preferred row.Kind, rank int) {
	if k.IsString() {
		return row.Text, 0
	}
	for _, l := range ladders {
		if i := slices.Index(l, k); i >= 0 {
			return l[len(l)-1], i
		}
	}
	return k, 0
}

// coercions has the casts that do not follow from the families, with the least coercion that makes each.
var coercions = map[[2]row.Kind]Coercion{
	{row.Text, row.Citext}: Assignment, {row.Char, row.Citext}: Assignment, {row.Name, row.Citext}: Assignment,
	{row.Citext, row.Char}: Assignment, {row.Citext, row.Name}: Assignment, {row.Name, row.Char}: Assignment,
	{row.Int2, row.OID}: Implicit, {row.Int4, row.OID}: Implicit, {row.Int8, row.OID}: Implicit,
	{row.OID, row.Int4}: Assignment, {row.OID, row.Int8}: Assignment,
	{row.JSONText, row.JSONB}: Assignment, {row.JSONB, row.JSONText}: Assignment,
	{row.Time, row.Interval}: Implicit, {row.Interval, row.Time}: Assignment,
	{row.Timestamp, row.Time}: Assignment, {row.Timestamptz, row.Time}: Assignment,
}

func canCast(from, to row.Type, c Coercion) bool {
	if from.Kind == row.Array && to.Kind == row.Array {
		from, to = from.Element(), to.Element()
	}
	if least, ok := coercions[[2]row.Kind{from.Kind, to.Kind}]; ok {
		return c >= least
	}
	if from.Kind == to.Kind && from.Def != nil && to.Def != nil {
		return from.Def == to.Def || from.String() == "cidr" && to.Def == row.Opaques["inet"]
	}
	fromFamily, fromRank := family(from.Kind)
	toFamily, toRank := family(to.Kind)
	switch {
	case from.Kind == row.Null || fromFamily == toFamily && fromRank <= toRank:
		return true
	case fromFamily == toFamily || to.Kind.IsString():
		return c >= Assignment
	}
	return c == Explicit && builtin.Cast(from.Kind, to.Kind) != nil
}

// Cast converts an expression to a type. It returns e itself if nothing changes; unless the cast is explicit, also if
// it would only drop modifiers.
func (b *Binder) Cast(e *Expr, to row.Type, c Coercion) *Expr {
	from := e.Type
	if from == to || from.Bare() == to && c != Explicit {
		return e
	}
	defer Involve(e)
	checkOpaqueCast(e, to)
	switch x, y := cmp.Or(from.Elem, from.Kind), cmp.Or(to.Elem, to.Kind); {
	case x == row.Record && y == row.Record:
		fault.Refuse(e.At, "mixing rows whose fields differ in name or type", "list the fields, or use to_jsonb")
	case x.IsInt() && y == row.Bytea || x == row.Bytea && y.IsInt():
		fault.Refuse(e.At, "a cast between an integer and bytea", "use get_byte, or to_hex and decode")
	case !canCast(from, to, Explicit):
		fault.Throw(e.At, "cannot cast type %v to %v%s", from, to, castHint(from.Kind, to.Kind))
	case !canCast(from, to, c):
		fault.Throw(e.At, "the expression is of type %v, but %v is needed; cast it with ::%[2]v", from, to)
	}
	r := &Expr{Op: OpCast, Type: to, At: e.At, Args: []*Expr{e}}
	isCut := c == Explicit && to.Precision != 0 && to.Scalar().Kind.IsString()
	r.detail = b.zoneOf(r) + b.dateOrderOf(e, to)
	if isCut {
		r.detail = strings.TrimSpace("cut " + r.detail)
	}
	site, f := b.site(e.At, cmp.Or(to.Elem, to.Kind)), conversion(from, to, isCut)
	r.compile = func(_ *Expr, args []Eval) Eval { return compileOne(site, f, args[0]) }
	if from.Kind == row.Null && e.Op == OpConst { // a bad literal is a mistake even where it is never used
		return b.folded(r, r.Compile(nil)(nil))
	}
	return b.fold(r)
}

func (b *Binder) castAll(all []*Expr, to row.Type, c Coercion) []*Expr {
	defer Involve(all...)
	cast := make([]*Expr, len(all))
	for i, e := range all {
		cast[i] = b.Cast(e, to, c)
	}
	return cast
}

// conversion returns the function of a cast. IsCut says that a text which is too long is shortened.
func conversion(from, to row.Type, isCut bool) builtin.One {
	if to.Kind == row.Array {
		each := conversion(from.Element(), to.Element(), isCut)
		return func(c *builtin.Site, v row.Value) row.Value {
			if v.Kind.IsString() {
				var err error
				v, err = row.Parse(v.S, textType.Array(), nil)
				c.Check(err)
			}
			size := int64(0)
			return v.Map(func(e row.Value) row.Value {
				e = each(c, e)
				size += int64(len(e.S))
				c.Limit(size)
				return e
			})
		}
	}
	f := bareConversion(from, to)
	if to.Precision == 0 {
		return f
	}
	return func(c *builtin.Site, v row.Value) row.Value {
		v = f(c, v)
		if isCut {
			v.S = row.Prefix(v.S, int64(to.Precision))
		}
		v, err := row.Fit(v, to)
		c.Check(err)
		return v
	}
}

// bareConversion returns the function of a cast to a scalar type, without its modifiers.
func bareConversion(from, to row.Type) builtin.One {
	f := builtin.Cast(from.Kind, to.Kind)
	switch {
	case to.Kind == row.Enum || to.Kind == row.Opaque && to.Def.IsReadable():
		return func(c *builtin.Site, v row.Value) row.Value {
			v, err := c.DateOrder.Parse(v.S, to, c.Zone)
			c.Check(err)
			return v
		}
	case to.Kind == row.Opaque:
		return opaqueLiteral(to)
	case from.Kind == row.Opaque && from.Def.Name == "inet" && to.Kind != row.Name:
		return func(c *builtin.Site, v row.Value) row.Value { return f(c, row.TextOf(row.WithMask(v.S))) }
	}
	return f
}

// wider returns the one of two types to which the other is cast implicitly.
func wider(a, b row.Type) (row.Type, bool) {
	if canCast(b, a, Implicit) {
		return a.Bare(), true
	}
	return b.Bare(), canCast(a, b, Implicit)
}

// Common returns the type to which all the expressions are cast implicitly, as for UNION; text if none has a type. What
// names the construct in an error.
func (b *Binder) Common(what string, at fault.Pos, all ...*Expr) row.Type {
	defer Involve(all...)
	var t row.Type
	for i, e := range all {
		w, ok := wider(t, e.Type)
		if !ok {
			fault.Throw(cmp.Or(e.At, at), "%s types %v and %v cannot be matched; cast one of them", what, t, e.Type)
		}
		if i == 0 || t == e.Type {
			w = e.Type
		}
		t = w
	}
	return cmp.Or(t, textType)
}

// Type returns the type with a name.
func (b *Binder) Type(n *ast.TypeName) row.Type {
	t, unit := b.typeAndUnit(n)
	if unit != "" {
		fault.Refuse(b.Script.At(n.Location), "an interval type with fields", "use interval")
	}
	return t
}

// The bits of an interval's fields in its first modifier.
const allFields, minuteToSecond = 0x7fff, 1<<11 | 1<<12

var intervalFields = []struct {
	bit  int
	unit string
}{{2, "year"}, {1, "month"}, {3, "day"}, {10, "hour"}, {11, "minute"}, {12, "second"}}

// typeAndUnit also returns the last field of a type such as INTERVAL DAY TO HOUR.
func (b *Binder) typeAndUnit(n *ast.TypeName) (t row.Type, unit string) {
	name, at := nameOf(n.Names), b.Script.At(n.Location)
	t, ok := b.lookup(n.Names)
	if !ok || n.Setof {
		refuseType(name, at)
	}
	mods := n.Typmods
	next := func(least, most int32) int32 {
		v := mods[0].GetAConst().GetIval()
		mods = mods[1:]
		if v == nil || v.Ival < least || v.Ival > most {
			fault.Throw(at, "the modifier of %s must be an integer from %d to %d", name, least, most)
		}
		return v.Ival
	}
	if t.Kind == row.Interval && len(mods) > 0 {
		mask := next(0, allFields)
		if mask == minuteToSecond {
			fault.Refuse(at, "MINUTE TO SECOND", "name the units, as in interval '1 min 30 s'")
		}
		for _, f := range intervalFields {
			if mask != allFields && mask>>f.bit&1 != 0 {
				unit = f.unit
			}
		}
	}
	switch {
	case len(mods) == 0 && name == "varchar":
		b.types().hasVarchar = true
	case len(mods) == 0:
	case t.Kind == row.Opaque: // its values are only copied
		mods = nil
	case name == "varchar" || name == "bpchar":
		t.Precision = next(1, 10<<20)
	case t.Kind == row.Numeric:
		t.Precision = next(1, 1000)
		if len(mods) > 0 {
			t.Scale = int16(next(-1000, 1000))
		}
	case t.Kind == row.Timestamp || t.Kind == row.Timestamptz || t.Kind == row.Interval || t.Kind == row.Time:
		t.Precision = 1 + min(next(0, math.MaxInt32), 6)
	}
	if len(mods) > 0 {
		fault.Throw(at, "too many modifiers for type %s", name)
	}
	for range n.ArrayBounds {
		t = b.arrayOf(t, at)
	}
	return t, unit
}

// arrayOf returns the type of an array, or refuses it.
func (b *Binder) arrayOf(elem row.Type, at fault.Pos) row.Type {
	if elem.Kind == row.Array {
		b.site(at, row.Array).Check(row.ErrDimensions)
	}
	CheckElement(elem, at)
	return elem.Array()
}

// CheckElement refuses a third dimension, and the types whose arrays have another delimiter than the comma.
func CheckElement(t row.Type, at fault.Pos) {
	if t.Kind != row.Opaque {
		return
	}
	if t.Def.Cell != row.Null || slices.Contains([]string{"box", "geometry", "geography"}, t.Def.Name) {
		fault.Refuse(at, "an array of "+t.String(), "use a row for each value")
	}
}

func (b *Binder) typeCast(n *ast.TypeCast, at fault.Pos) *Expr {
	t, unit := b.typeAndUnit(n.TypeName)
	if t.Has(row.Opaque) && n.TypeName.Typmods != nil && !n.Arg.GetAConst().GetIsnull() {
		fault.Refuse(at, "a cast to "+t.String()+" with a modifier", "leave the cast out")
	}
	if list := n.Arg.GetAArrayExpr(); list != nil && t.Kind == row.Array {
		return b.array(list, b.Type(n.TypeName).Element())
	}
	e := b.Bind(n.Arg)
	if b.KeepsCasts && e.Type == t && cmp.Or(t.Elem, t.Kind) == row.Text {
		return b.fold(Custom(OpCast, t, e.At, func(args []Eval) Eval { return args[0] }, e))
	}
	if unit == "" || t.Kind == row.Array {
		return b.Cast(e, b.Type(n.TypeName), Explicit)
	}
	if e.Type.Kind == row.Null && !e.Value.IsNull() {
		v, err := row.ParseInterval(e.Value.S, unit)
		fault.Check(e.At, err)
		e = b.folded(&Expr{Op: OpCast, Type: t.Bare(), At: e.At, Args: []*Expr{e}}, v)
	}
	e = b.Cast(e, t, Explicit)
	if unit == "second" {
		return e
	}
	return b.Call("date_trunc", cmp.Or(at, e.At), Const(row.TextOf(unit), textType, at), e)
}

// OpIsValid begins the operation of pg_input_is_valid. Its definition is the type.
const OpIsValid = "is valid "

// isValid binds pg_input_is_valid, which reports whether a text can be read as a type.
func (b *Binder) isValid(at fault.Pos, text, name *Expr) *Expr {
	var t row.Type
	script := &fault.Script{Text: "SELECT NULL::" + b.Cast(name, textType, Implicit).Value.S}
	if tree, err := parser.ParseToTree(script.Text); err == nil {
		for _, target := range tree.Stmts[0].Stmt.GetSelectStmt().GetTargetList() {
			if cast := target.GetResTarget().GetVal().GetTypeCast(); cast != nil && target.GetResTarget().Name == "" {
				if err := fault.Try(func() { t = (&Binder{Script: script}).Type(cast.TypeName) }); err != nil {
					err.At = name.At
					panic(err)
				}
			}
		}
	}
	if t.Kind == row.Null {
		fault.Throw(name.At, "pg_input_is_valid needs the name of a type as a constant, such as 'integer'")
	}
	site, text := b.site(at, row.Bool), b.Cast(text, textType, Implicit)
	e := Custom(OpIsValid+t.String(), boolType, at, func(args []Eval) Eval {
		return compileOne(site, func(c *builtin.Site, v row.Value) row.Value {
			_, err := c.DateOrder.Parse(v.S, t, c.Zone)
			return row.BoolOf(err == nil)
		}, args[0])
	}, text)
	e.Definition, e.detail = t, b.dateOrderOf(text, t)
	return b.fold(e)
}
