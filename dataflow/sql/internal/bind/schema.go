package bind

import (
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
)

// qualified returns the name by which a script knows an object of a schema.
func qualified(schema, name string) string {
	if schema == "" || schema == "public" {
		return name
	}
	return schema + "." + name
}

// nameOf returns the name of a table or view.
func (c *Catalog) nameOf(r *ast.RangeVar) string {
	if r.Catalogname != "" {
		fault.Refuse(c.at(r), "a name with a database", "write schema.table")
	}
	return qualified(r.Schemaname, r.Relname)
}

// newName returns the name of a table or view that is being declared.
func (c *Catalog) newName(r *ast.RangeVar) string {
	name := c.unused(c.nameOf(r), c.at(r))
	c.schemas[name] = r.Schemaname
	return name
}

// StepName returns the name of a table or view with escapes for control characters, which no step may have.
func StepName(name string) string {
	if strings.ContainsFunc(name, unicode.IsControl) {
		return strconv.Quote(name)
	}
	return name
}

// relationOf returns the rows of a name in FROM. A name with a schema never refers to a CTE.
func (b *block) relationOf(r *ast.RangeVar) rel.Query {
	if r.Schemaname != "" {
		b = b.block(nil)
	}
	return b.relation(b.nameOf(r), b.at(r))
}

// TakesTable reports whether the first argument of a function in FROM is a table.
func TakesTable(f *ast.FuncCall) bool {
	return len(f.GetArgs()) > 0 && timeFuncs[funcName(f)] != ""
}

// dropSchemasOfColumns rewrites schema.table.column as table.column. That keeps its meaning if nothing else in the
// statement is called as the table is.
func dropSchemasOfColumns(s *fault.Script, raw *ast.RawStmt) {
	var columns []*ast.ColumnRef
	meanings := map[string][]string{} // the tables that a name stands for; "" for anything else
	Inspect(raw, func(n proto.Message) bool {
		switch n := n.(type) {
		case *ast.ColumnRef:
			if len(n.Fields) == 3 {
				columns = append(columns, n)
			}
		case *ast.Alias:
			meanings[n.Aliasname] = append(meanings[n.Aliasname], "")
		case *ast.CommonTableExpr:
			meanings[n.Ctename] = append(meanings[n.Ctename], "")
		case *ast.RangeVar:
			if n.Alias == nil && n != raw.Stmt.GetViewStmt().GetView() && n != raw.Stmt.GetInsertStmt().GetRelation() {
				meanings[n.Relname] = append(meanings[n.Relname], qualified(n.Schemaname, n.Relname))
			}
		case *ast.IntoClause:
			return false
		}
		return true
	})
	for _, r := range columns {
		path := names(r.Fields)
		table, all := qualified(path[0], path[1]), meanings[path[1]]
		if !slices.Contains(all, table) {
			continue
		}
		if slices.ContainsFunc(all, func(other string) bool { return other != table }) {
			fault.Refuse(s.At(r.Location), "telling two tables "+path[1]+" apart by their schemas",
				"give each an alias")
		}
		r.Fields = r.Fields[1:]
	}
}
