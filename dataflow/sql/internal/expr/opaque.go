package expr

import (
	"fmt"
	"net/netip"
	"regexp"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr/builtin"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// checkOpaqueCast refuses a cast from or to an opaque type, unless the text decides its result.
func checkOpaqueCast(e *Expr, to row.Type) {
	from := e.Type.Scalar()
	switch to = to.Scalar(); {
	case to.Kind.IsString():
		CheckText(e)
	case from.Kind != row.Opaque && to.Kind != row.Opaque, from.Kind == row.Null:
	case from.Kind.IsString() && to.Def.IsReadable(), from.String() == "cidr" && to.Def == row.Opaques["inet"]:
	default:
		fault.Refuse(e.At, fmt.Sprintf("a cast from %v to %v", from, to),
			"let the database compute the result in another column")
	}
}

// printedForms match literals of opaque types that PostgreSQL prints as they are written.
var printedForms = map[string]*regexp.Regexp{
	"char":     regexp.MustCompile(`^[ -~]?$`),
	"varbit":   regexp.MustCompile(`^[01]*$`),
	"macaddr":  regexp.MustCompile(`^[0-9a-f]{2}(:[0-9a-f]{2}){5}$`),
	"tsvector": regexp.MustCompile(`^$`),
	"hstore":   regexp.MustCompile(`^$`),
}

// isPrinted reports whether PostgreSQL is known to print a literal of a type as it is written.
func isPrinted(literal, typeName string) bool {
	if typeName != "cidr" {
		return printedForms[typeName] != nil && printedForms[typeName].MatchString(literal)
	}
	p, err := netip.ParsePrefix(literal)
	address, _ := row.Parse(literal, row.Type{Kind: row.Opaque, Def: row.Opaques["inet"]}, nil)
	return err == nil && p == p.Masked() && row.WithMask(address.S) == literal
}

// opaqueLiteral returns the conversion of a literal to a type that is not readable. A value must have the text that
// PostgreSQL would print.
func opaqueLiteral(to row.Type) builtin.One {
	return func(c *builtin.Site, v row.Value) row.Value {
		if !isPrinted(v.S, to.Def.Name) {
			fault.Refuse(c.At, fmt.Sprintf("the literal %.40q of type %v", v.S, to), "read the value from a table")
		}
		return row.Value{Kind: row.Opaque, S: v.S}
	}
}

// Matrix returns the type of an array with two dimensions, given the type of its rows. It is opaque but for subscripts.
func (b *Binder) Matrix(rows row.Type, at fault.Pos) row.Type {
	if rows.Def != nil || rows.Elem == row.Timestamptz {
		fault.Refuse(at, "an array of arrays of "+rows.Element().String(), "use jsonb_agg")
	}
	d := &row.Definition{Name: rows.Bare().String() + "[]", Cell: rows.Elem}
	return b.types().intern(row.Type{Kind: row.Opaque, Def: d})
}

// matrixRow returns a row of an array with two dimensions.
func (b *Binder) matrixRow(e, index *Expr) *Expr {
	t := row.Type{Kind: e.Type.Def.Cell}.Array()
	return Custom("[]", t, e.At, func(args []Eval) Eval {
		return func(values []row.Value) row.Value {
			text, ok := args[0](values).MatrixRow(args[1](values).N)
			if !ok {
				return row.Value{}
			}
			v, err := row.Parse(text, t, nil)
			fault.Check(e.At, err)
			return v
		}
	}, e, index)
}
