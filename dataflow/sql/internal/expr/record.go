package expr

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr/builtin"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// OpRow makes a record of its arguments.
const OpRow = "row"

// Row returns a record. Without names, its fields are f1, f2 and so on.
func (b *Binder) Row(at fault.Pos, names []string, values []*Expr) *Expr {
	fields, args := make([]row.Field, len(values)), make([]*Expr, len(values))
	for i, e := range values {
		args[i] = b.Cast(e, cmp.Or(e.Type, textType), Implicit)
		fields[i] = row.Field{Name: "f" + strconv.Itoa(i+1), Type: args[i].Type.Bare()}
		if names != nil {
			fields[i].Name = names[i]
		}
		if depthOf(e.Type) == maxRowDepth {
			fault.Refuse(at, fmt.Sprintf("a row with more than %d levels", maxRowDepth), "convert some with to_jsonb")
		}
	}
	site := b.site(at, row.Record)
	t := b.types().intern(row.Type{Kind: row.Record, Def: &row.Definition{Fields: fields}})
	e := Custom(OpRow, t, at, func(args []Eval) Eval {
		var buf []byte
		return func(values []row.Value) row.Value {
			buf = buf[:0]
			for i, a := range args {
				buf = row.AppendField(buf, fields[i].Name, a(values))
				site.Limit(int64(len(buf)))
			}
			return row.Value{Kind: row.Record, S: string(buf)}
		}
	}, args...)
	e.detail = t.Identity()
	if len(e.detail) > maxRowType {
		fault.Refuse(at, "a row with so many nested fields", "convert some with to_jsonb")
	}
	return e
}

// maxRowDepth bounds the nesting of records, each level of which doubles the quotes in their text.
const maxRowDepth = 4

// maxRowType bounds the bytes that describe the type of a record, which nesting would multiply.
const maxRowType = 256 << 10

func depthOf(t row.Type) (depth int) {
	if t.Scalar().Kind != row.Record {
		return 0
	}
	for _, f := range t.Def.Fields {
		depth = max(depth, depthOf(f.Type))
	}
	return depth + 1
}

// rowArgs binds the arguments of ROW, among which t.* stands for the columns of t.
func (b *Binder) rowArgs(nodes []*ast.Node) (args []*Expr) {
	for _, n := range nodes {
		e, path := b.Bind(n), n.GetColumnRef().GetFields()
		if len(path) == 0 || path[len(path)-1].GetAStar() == nil || e.Type.Kind != row.Record {
			args = append(args, e)
			continue
		}
		for i := range e.Type.Def.Fields {
			args = append(args, b.fieldAt(e, i))
		}
	}
	return args
}

// field binds (e).name.
func (b *Binder) field(e *Expr, name string) *Expr {
	if e.Type.Kind != row.Record {
		fault.Refuse(e.At, "a field of a composite value", "use jsonb, and value ->> 'field'")
	}
	if name == "" {
		fault.Refuse(e.At, "(row).*", "list its fields, as in (row).name")
	}
	i := slices.IndexFunc(e.Type.Def.Fields, func(f row.Field) bool { return f.Name == name })
	if i < 0 {
		fault.Throw(e.At, "the row has no field %q; those of ROW are f1, f2 and so on", name)
	}
	return b.fieldAt(e, i)
}

func (b *Binder) fieldAt(e *Expr, i int) *Expr {
	if e.Op == OpRow {
		return e.Args[i]
	}
	t := e.Type.Def.Fields[i].Type
	site := b.site(e.At, t.Kind)
	return Custom("field "+strconv.Itoa(i+1), t, e.At, func(args []Eval) Eval {
		field := func(_ *builtin.Site, v row.Value) row.Value { return row.Row(v.S).At(2*i + 1) }
		return compileOne(site, field, args[0])
	}, e)
}

// nullTest binds IS NULL and IS NOT NULL. For a row they hold if they do for each field.
func (b *Binder) nullTest(n *ast.NullTest, at fault.Pos) *Expr {
	tests, isNot := b.fields(n.Arg), n.Nulltesttype == ast.NullTestType_IS_NOT_NULL
	if n.Arg.GetRowExpr().GetArgs() == nil && tests[0].Type.Kind == row.Record {
		return recordTest(tests[0], !isNot, at)
	}
	for i, e := range tests {
		tests[i] = b.negated(isNot, b.Call(OpIsNull, at, e))
	}
	return b.Call(OpAnd, at, tests...)
}

func recordTest(e *Expr, wantsNull bool, at fault.Pos) *Expr {
	op := map[bool]string{true: "all null", false: "none null"}[wantsNull]
	return Custom(op, boolType, at, func(args []Eval) Eval {
		return func(values []row.Value) row.Value {
			v := args[0](values)
			for _, field := range v.Fields {
				if field.IsNull() != wantsNull {
					return row.BoolOf(false)
				}
			}
			return row.BoolOf(wantsNull || !v.IsNull())
		}
	}, e)
}

// IsRecordSet reports whether a function takes its columns from a list of definitions.
func IsRecordSet(name string) bool {
	name = strings.TrimSuffix(name, "set")
	return name == "json_to_record" || name == "jsonb_to_record"
}

// RecordSet binds a call of a function for which [IsRecordSet] holds.
func (b *Binder) RecordSet(name string, at fault.Pos, args []*Expr, definitions []*ast.Node) *Set {
	if len(args) != 1 || definitions == nil {
		fault.Throw(at, "write FROM %s(value) AS name(column type, ...)", name)
	}
	set, input := &Set{Name: name}, row.Type{Kind: builtin.Kinds[name[:strings.IndexByte(name, '_')]]}
	var columns []row.Field
	for _, n := range definitions {
		f := row.Field{Name: n.GetColumnDef().Colname, Type: b.Type(n.GetColumnDef().TypeName)}
		checkOpaqueCast(Const(row.Value{}, textType, at), f.Type)
		if n.GetColumnDef().CollClause != nil && b.Notes != nil {
			b.Notes.IgnoredCollations = append(b.Notes.IgnoredCollations, at)
		}
		columns, set.Columns, set.Types = append(columns, f), append(set.Columns, f.Name), append(set.Types, f.Type)
	}

	// The text of the argument names all else that the rows depend on.
	arg := Custom(OpCast, input, at, func(args []Eval) Eval { return args[0] }, b.Cast(args[0], input, Implicit))
	result := row.Type{Kind: row.Record, Def: &row.Definition{Fields: columns}}
	arg.detail, arg.isZoned = result.Identity()+" "+b.Zone.String(), result.Has(row.Timestamptz)
	arg.detail += b.dateOrderOf(arg, result)
	set.Args = []*Expr{arg}

	site, isOfArray := b.site(at, row.Record), strings.HasSuffix(name, "set")
	set.Each = func(args, out []row.Value, yield func()) {
		if isOfArray {
			site.PopulateEach(cmp.Or(args[0], row.JSONTextOf("[]")), columns, out, yield)
			return
		}
		site.Populate(cmp.Or(args[0], row.JSONTextOf("{}")), columns, out)
		yield()
	}
	return set
}
