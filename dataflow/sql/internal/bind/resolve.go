package bind

import (
	"slices"
	"strconv"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
)

// table returns the innermost table with a name.
func (b *block) table(name string, at fault.Pos) alias {
	var seen []string
	for o := b; o != nil; o = o.parent {
		for _, a := range o.aliases {
			seen = append(seen, a.name)
			if a.name == name {
				return a
			}
		}
		if slices.ContainsFunc(o.columns, func(c named) bool { return c.name == name && c.Type.Kind.IsJSON() }) {
			fault.Throw(at, "%s is a column; read its fields as %[1]s->>'field'", name)
		}
	}
	if seen == nil {
		fault.Throw(at, "no table %q is visible here; add it to FROM, or make the subquery LATERAL", name)
	}
	fault.Throw(at, "no table %q is visible here; %s", name, choices(seen))
	return alias{}
}

// pick returns the column with a name, or nil.
func pick(columns []named, name string, at fault.Pos) (found *expr.Expr) {
	for _, c := range columns {
		if c.name != name {
			continue
		}
		if found != nil {
			fault.Throw(at, "column %q is ambiguous; write it with its table, or give the columns different names",
				name)
		}
		found = expr.Column(c.Column, c.Type, at)
	}
	return found
}

func (b *block) resolve(r *ast.ColumnRef) *expr.Expr {
	at, path, candidates := b.at(r), names(r.Fields), b.columns
	name := path[len(path)-1]
	switch {
	case len(path) > 2:
		fault.Refuse(at, "a name of three parts", "write table.column, and column->>'field' for a field of jsonb")
	case name == "" && len(path) == 2:
		return b.wholeRow(b.table(path[0], at), at)
	case name == "":
		fault.Throw(at, "* needs a table; add FROM")
	case len(path) == 2:
		candidates = b.table(path[0], at).columns
	}
	found := pick(candidates, name, at)
	for o := b.parent; found == nil && o != nil && len(path) == 1; o = o.parent {
		found = pick(o.columns, name, at)
	}
	if found != nil {
		return found
	}
	for o := b; o != nil && len(path) == 1; o = o.parent {
		for _, a := range o.aliases {
			if a.name == name {
				return b.wholeRow(a, at)
			}
		}
	}
	if candidates == nil {
		fault.Throw(at, "there is no column %q; a text needs single quotes", name)
	}
	fault.Throw(at, "there is no column %q; %s", name, choices(apply(candidates, func(c named) string {
		if c.name != strings.ToLower(c.name) {
			return strconv.Quote(c.name)
		}
		return c.name
	})))
	return nil
}
