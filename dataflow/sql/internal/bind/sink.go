package bind

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// Assign converts an expression to the type of a column.
func (c *Catalog) Assign(e *expr.Expr, column string, t row.Type) (cast *expr.Expr) {
	defer expr.Involve(e)
	if err := fault.Try(func() { cast = c.x.Cast(e, t, expr.Assignment) }); err != nil {
		fault.Throw(cmp.Or(err.At, c.start), "column %q: %w", column, err.Err)
	}
	return cast
}

// write adds a sink.
func (c *Catalog) write(s *rel.Sink) *rel.Sink {
	s.Changes = s.Options.OneOf("changes", "weights", "debezium")
	fault.Check(s.At, s.Options.Err())
	c.sinks = append(c.sinks, s)
	return s
}

// sinkOf adds a sink with the columns of a query.
func (c *Catalog) sinkOf(q rel.Query, name string, at fault.Pos, options []*ast.Node, byDefault string) *rel.Sink {
	s := &rel.Sink{At: at, Query: q}
	s.Table, s.Connector = c.connect(name, at, options, byDefault)
	for i, e := range q.Exprs {
		s.Columns = append(s.Columns, connector.Column{Name: q.Names[i], Type: e.Type})
	}
	return c.write(s)
}

func (c *Catalog) print(s *ast.SelectStmt) {
	name := "select"
	if c.selects++; c.selects > 1 {
		name += "-" + strconv.Itoa(c.selects)
	}
	c.sinkOf(c.typed(c.query(nil, s)), name, c.start, nil, "print").Use = rel.Printed
}

// createAs binds CREATE TABLE AS and CREATE MATERIALIZED VIEW. Other queries can read both as views.
func (c *Catalog) createAs(s *ast.CreateTableAsStmt) {
	at, byDefault := c.at(s.Into.Rel), ""
	if s.Objtype == ast.ObjectType_OBJECT_MATVIEW { // pg_dump prints each one WITH NO DATA
		byDefault = "serve"
	} else if s.Into.SkipData {
		fault.Refuse(at, "WITH NO DATA", "leave it out")
	}
	v := c.createView(s.Into.Rel, s.Into.ColNames, s.Query)
	sink := c.sinkOf(c.refer(v, at), v.Name, at, s.Into.Options, byDefault)
	if key, ok := sink.Options.Lookup("key"); ok {
		sink.Key = indexes(&sink.Table, apply(strings.Split(key, ","), strings.TrimSpace), at)
	}
	if sink.Use = useOf(sink, byDefault); sink.Use == rel.Kept && sink.Key == nil {
		sink.Key = v.Key
	}
}

func useOf(s *rel.Sink, byDefault string) rel.Use {
	switch name, _ := s.Options.Lookup("connector"); strings.ToLower(cmp.Or(name, byDefault)) {
	case "serve":
		return rel.Kept
	case "print", "discard":
		return rel.Printed
	}
	return rel.Written
}

// insert binds INSERT. Several into one table are a UNION ALL.
func (c *Catalog) insert(s *ast.InsertStmt) {
	at, t := c.at(s.Relation), c.tables[c.nameOf(s.Relation)]
	switch {
	case t == nil:
		fault.Throw(at, "there is no table %q to insert into; declare it before with CREATE TABLE", s.Relation.Relname)
	case s.OnConflictClause != nil:
		fault.Refuse(at, "ON CONFLICT", "leave it out: a table with a PRIMARY KEY follows the result of its query")
	case s.ReturningClause != nil || s.SelectStmt == nil:
		fault.Refuse(at, "INSERT with RETURNING or DEFAULT VALUES", "write INSERT INTO table SELECT ...")
	case len(t.columns) != len(t.Columns):
		fault.Refuse(at, "GENERATED in a table that is written", "compute the column in the query")
	}
	b := c.block(nil)
	b.with(s.WithClause)
	q := c.fit(b, t, s, at)
	switch {
	case t.isRead:
		fault.Throw(at, "the script reads %s, so it cannot write it; insert into another table", t.Name)
	case t.sink == nil:
		t.sink = c.write(&rel.Sink{Table: t.Table, Connector: t.Connector, At: at, Query: q})
		t.sink.Use = useOf(t.sink, "")
	default:
		t.sink.Query = c.unionAll(t.sink.Query, q, at)
	}
}

// fit returns the query of an INSERT with the columns of its table.
func (c *Catalog) fit(b *block, t *table, s *ast.InsertStmt, at fault.Pos) rel.Query {
	listed := t.names()
	if s.Cols != nil {
		listed = apply(s.Cols, func(n *ast.Node) string {
			if n.GetResTarget().Indirection != nil {
				fault.Refuse(c.at(n), "INSERT into a part of a column", "compute the whole value")
			}
			return n.GetResTarget().Name
		})
	}
	targets, inner := indexes(&t.Table, listed, at), c.block(b)
	inner.targets = apply(targets, func(i int) connector.Column { return t.Columns[i] })
	q := c.unnested(inner.query(s.SelectStmt.GetSelectStmt()))
	if len(q.Exprs) > len(targets) || s.Cols != nil && len(q.Exprs) < len(targets) {
		fault.Throw(at, "the query has %d columns, and INSERT takes %d; select %s",
			len(q.Exprs), len(targets), strings.Join(listed, ", "))
	}
	values := apply(t.columns, func(d declared) *expr.Expr { return cmp.Or(d.preset, null(d.self.Type)) })
	for i, e := range q.Exprs {
		values[targets[i]] = c.Assign(e, listed[i], t.Columns[targets[i]].Type)
	}
	return rel.Query{Node: q.Node, Exprs: values, Names: t.names()}
}
