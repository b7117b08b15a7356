package bind

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/steps"
)

// A table is a declared table. Its first use makes it a source or a sink.
type table struct {
	rel.Source
	columns []declared // as written, with the generated ones
	time    int        // index in columns of the event time, or -1
	isRead  bool
	sink    *rel.Sink
}

// A declared is a column of a table.
type declared struct {
	name              string
	self              *expr.Expr // stands for the column in generated
	generated, preset *expr.Expr // either may be nil
}

func (t *table) names() []string { return apply(t.columns, func(d declared) string { return d.name }) }

// stored returns the columns that the connector has.
func (t *table) stored() (all []*expr.Expr) {
	for _, d := range t.columns {
		if d.generated == nil {
			all = append(all, d.self)
		}
	}
	return all
}

// Input declares a table that a Go flow provides. If timeColumn is not empty, it has the records' event times.
func (c *Catalog) Input(s rel.Source, timeColumn string) {
	t := &table{Source: s, isRead: true}
	for _, column := range s.Columns {
		t.columns = append(t.columns, declared{name: column.Name, self: c.column(column.Type, s.At)})
	}
	t.time = slices.Index(t.names(), timeColumn)
	c.tables[c.unused(s.Name, s.At)] = t
}

func (c *Catalog) createTable(s *ast.CreateStmt) {
	at := c.at(s.Relation)
	if s.InhRelations != nil || s.Partspec != nil || s.OfTypename != nil {
		fault.Refuse(at, "a table with INHERITS, PARTITION or OF", "list its columns")
	}
	if len(s.TableElts) == 0 || len(s.TableElts) > maxColumns {
		fault.Throw(at, "a table has from 1 to %d columns; declare those that the queries use", maxColumns)
	}
	t := &table{time: -1}
	t.At = at
	t.Table, t.Connector = c.connect(c.newName(s.Relation), at, s.Options, "")
	for _, n := range s.TableElts {
		if d := n.GetColumnDef(); d != nil {
			c.declare(t, d)
		} else if n.GetConstraint() == nil {
			fault.Refuse(c.at(n), "LIKE in CREATE TABLE", "list the columns")
		}
	}
	c.inferences.declare(t)
	for _, n := range s.TableElts {
		if k := n.GetConstraint(); k != nil {
			c.constrain(t, k, names(k.Keys))
		}
		for _, k := range n.GetColumnDef().GetConstraints() {
			c.constrain(t, k.GetConstraint(), []string{n.GetColumnDef().Colname})
		}
	}
	c.tables[t.Name] = t
}

func (c *Catalog) declare(t *table, d *ast.ColumnDef) {
	if slices.Contains(t.names(), d.Colname) {
		fault.Throw(c.at(d), "%s has two columns %q; remove one", t.Name, d.Colname)
	}
	if d.CollClause != nil {
		fault.Refuse(c.at(d.CollClause), "COLLATE", "leave it out; text sorts by its bytes")
	}
	column := declared{name: d.Colname, self: c.column(c.x.Type(d.TypeName), c.at(d))}
	if slices.ContainsFunc(d.Constraints, func(n *ast.Node) bool {
		return n.GetConstraint().Contype == ast.ConstrType_CONSTR_GENERATED
	}) {
		column.generated = column.self // until all columns are known
	} else {
		t.Columns = append(t.Columns, connector.Column{Name: d.Colname, Type: column.self.Type})
	}
	t.columns = append(t.columns, column)
}

func (c *Catalog) constrain(t *table, k *ast.Constraint, columns []string) {
	switch at := c.at(k); k.Contype {
	case ast.ConstrType_CONSTR_NULL:
	case ast.ConstrType_CONSTR_PRIMARY:
		if t.Key != nil {
			fault.Throw(at, "%s has two primary keys; write one as PRIMARY KEY (a, b)", t.Name)
		}
		t.Key = indexes(&t.Table, columns, at)
		fallthrough
	case ast.ConstrType_CONSTR_NOTNULL:
		for _, i := range indexes(&t.Table, columns, at) {
			t.Columns[i].NotNull = true
		}
	case ast.ConstrType_CONSTR_DEFAULT:
		d := &t.columns[slices.Index(t.names(), columns[0])]
		d.preset = c.Assign(c.block(nil).bind(k.RawExpr, "DEFAULT", 0), d.name, d.self.Type)
	case ast.ConstrType_CONSTR_GENERATED:
		b, d := c.block(nil), &t.columns[slices.Index(t.names(), columns[0])]
		for i, self := range t.stored() {
			b.columns = append(b.columns, named{t.Columns[i].Name, self})
		}
		d.generated = c.Assign(b.bind(k.RawExpr, "GENERATED", 0), d.name, d.self.Type)
	case ast.ConstrType_CONSTR_ATTR_NOT_ENFORCED:
		fault.Refuse(at, "NOT ENFORCED", "leave it out")
	default:
		fault.Refuse(at, "the constraint "+strings.TrimPrefix(k.Contype.String(), "CONSTR_"),
			"leave it out; a table has PRIMARY KEY, NOT NULL, DEFAULT and GENERATED")
	}
}

// indexes returns the indexes of columns.
func indexes(t *connector.Table, columns []string, at fault.Pos) (all []int) {
	have := apply(t.Columns, func(c connector.Column) string { return c.Name })
	for _, name := range columns {
		i := find(have, name)
		if i < 0 {
			fault.Throw(at, "%s has no stored column %q; %s", t.Name, name, choices(have))
		}
		if slices.Contains(all, i) {
			fault.Throw(at, "column %q is listed twice; remove one", name)
		}
		all = append(all, i)
	}
	return all
}

// find returns the index of a name that may be from an option, where the parser has not made it lower case.
func find(all []string, name string) int {
	if i := slices.Index(all, name); i >= 0 {
		return i
	}
	return slices.Index(all, strings.ToLower(name))
}

// connect returns a table without columns, and the connector that its options name.
func (c *Catalog) connect(
	name string, at fault.Pos, options []*ast.Node, byDefault string,
) (connector.Table, connector.Connector) {
	if len(c.Connectors) == 0 {
		fault.Throw(at, "a Go flow has no connectors for SQL; use sql.Input, sql.Stream and sql.Table")
	}
	o := OptionsOf(at, options)
	known := slices.Sorted(maps.Keys(c.Connectors))
	kind := c.Connectors[cmp.Or(o.OneOf("connector", known...), byDefault)]
	if kind == nil {
		fault.Check(at, o.Fail("connector", "%s has none; add WITH (connector = '...'), and %s", name, choices(known)))
	}
	onError := o.OneOf("on_error", "fail", "drop")
	fault.Check(at, o.Err())
	return connector.Table{
		Name: name, Schema: c.schemas[name], Step: StepName(name), Options: o, Zone: c.Zone, Uses: c.Uses,
		Drops: onError == "drop" || onError == "" && c.Drops,
	}, kind
}

// OptionsOf returns the options of the table at a position. It refuses secrets.
func OptionsOf(at fault.Pos, options []*ast.Node) *connector.Options {
	o := &connector.Options{At: at}
	for _, n := range options {
		d := n.GetDefElem()
		x := connector.Option{
			Name: strings.TrimPrefix(d.Defnamespace+"."+d.Defname, "."), Value: valueOf(d),
			At: cmp.Or(at.Script.At(offsetOf(d.ProtoReflect())), at),
		}
		if slices.ContainsFunc(o.List, func(other connector.Option) bool { return other.Name == x.Name }) {
			fault.Check(at, o.Fail(x.Name, "it is given twice; remove one"))
		}
		o.List = append(o.List, x)
	}
	fault.Check(at, o.CheckSecrets())
	return o
}

func valueOf(d *ast.DefElem) string {
	switch v := d.Arg.GetNode().(type) {
	case nil:
		return "true"
	case *ast.Node_Integer:
		return strconv.Itoa(int(v.Integer.Ival))
	case *ast.Node_Float:
		return v.Float.Fval
	case *ast.Node_TypeName: // a word without quotes
		return strings.TrimPrefix(strings.Join(names(v.TypeName.Names), "."), "pg_catalog.")
	case *ast.Node_List: // an operator
		return strings.Join(names(v.List.Items), ".")
	}
	return d.Arg.GetString_().GetSval()
}

// read makes a table a source.
func (c *Catalog) read(t *table, at fault.Pos) {
	if t.sink != nil {
		fault.Throw(at, "the script writes %s, so it cannot read it; make the query a view, and read that", t.Name)
	}
	if t.isRead {
		return
	}
	t.isRead = true
	for _, d := range t.columns {
		if d.preset != nil {
			fault.Refuse(d.self.At, "DEFAULT in a table that is read", "use coalesce in the query")
		}
	}
	for i := range t.Columns { // the rows of a table with a key are stored for later queries, too
		t.Columns[i].IsUnused = c.IsWhole && t.Key == nil && !connector.HasBags(t.Connector)
	}
	if name, ok := t.Options.Lookup("event_time"); ok {
		c.readTime(t, name)
	}
	for _, name := range []string{"disorder", "idle", "advance", "max_ahead"} {
		if _, ok := t.Options.Lookup(name); ok && t.time < 0 {
			fault.Check(at, t.Options.Fail(name, "%s has no event time; add event_time = 'column'", t.Name))
		}
	}
	fault.Check(at, t.Options.Err())
}

// readTime applies the options for event time.
func (c *Catalog) readTime(t *table, column string) {
	o := t.Options
	if t.time = find(t.names(), column); t.time < 0 {
		fault.Check(t.At, o.Fail("event_time", "%s has no column %q; %s", t.Name, column, choices(t.names())))
	}
	e := cmp.Or(t.columns[t.time].generated, t.columns[t.time].self)
	if !isTime(e.Type) {
		defer expr.Involve(e)
		fault.Check(t.At,
			o.Fail("event_time", "%s is %v; use a timestamp or timestamptz, which may be computed, as in "+
				"at timestamptz GENERATED ALWAYS AS (to_timestamp(millis / 1000.0))", column, e.Type))
	}
	t.Disorder, _ = o.Duration("disorder")
	t.Idle, _ = o.Duration("idle")
	t.MaxAhead, _ = o.Duration("max_ahead")
	if d, ok := o.Duration("advance"); ok {
		t.Advance = &d
	}
	if (t.Advance != nil || t.MaxAhead > 0) && e.Type.Kind == row.Timestamp && c.Zone != time.UTC {
		fault.Check(t.At,
			o.Fail("event_time", "advance and max_ahead compare %s with the clock; make it timestamptz", column))
	}
	stored, reads := t.stored(), rel.ColumnsOf(e)
	for i, self := range stored {
		t.Columns[i].IsUnused = t.Columns[i].IsUnused && !reads[self.Column]
		if self == e {
			t.Columns[i].NotNull, t.Columns[i].IsEventTime = true, true
		}
	}
	t.EventTime = steps.TimeOf(e, stored)
}

func isTime(t row.Type) bool { return t.Kind == row.Timestamp || t.Kind == row.Timestamptz }

// scan returns the rows of a table.
func (c *Catalog) scan(t *table, at fault.Pos) rel.Query {
	c.read(t, at)
	n := &rel.Node{Kind: rel.Scan, At: at, Source: &t.Source, New: c.columnsLike(t.stored())}
	q := rel.Query{Node: n, Exprs: t.from(n.New), Names: t.names()}
	if t.time >= 0 && t.Key == nil {
		n.Clock = q.Exprs[t.time]
	}
	return q
}

// from returns all columns of a table, given the stored ones.
func (t *table) from(columns []*expr.Expr) []*expr.Expr {
	stored := t.stored()
	return apply(t.columns, func(d declared) *expr.Expr {
		return rel.Substitute(cmp.Or(d.generated, d.self), stored, columns)
	})
}
