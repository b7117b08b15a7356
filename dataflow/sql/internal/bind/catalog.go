// Package bind turns the statements of a script into queries of package rel. It resolves names, checks types, and
// rewrites subqueries as joins. Its functions throw their errors; see package fault.
package bind

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A Catalog holds the declarations of one flow.
type Catalog struct {
	Connectors map[string]connector.Connector
	Funcs      map[string]expr.Func
	Warn       func(at fault.Pos, text string)
	// IsWhole says that the flow has one script and no other queries, so sources may skip columns.
	IsWhole bool
	// Uses is as in [connector.Table], and KeepsCasts as in [expr.Binder].
	Uses       func(table, column string) []dynamic.Use
	KeepsCasts bool
	// Notes is as in [expr.Binder].
	Notes *expr.Notes
	// IsFormer reports whether queries inherit no order, as in release 0.5.0. It is called only where that matters.
	IsFormer func() bool

	// The settings of SET.
	Zone             *time.Location
	DateOrder        row.DateOrder
	Drops, IsBounded bool
	Planner          plan.Planner // see UsePlanner

	tables        map[string]*table
	views         map[string]*rel.View
	functions     map[string][]*function
	types         expr.Types
	inlined       int  // parts of their bodies, in all calls
	isCatching    bool // errors of the function that is being bound may be caught
	lastID        expr.ID
	selects       int
	hasBegun      bool // there has been a statement other than SET
	wantedPlanner int

	schemas      map[string]string // of the tables and views whose names were written with one
	unusedOrders []fault.Pos       // each ORDER BY that nothing has depended on so far
	inferences   inferences

	// The script and the statement that are being bound.
	x     *expr.Binder // without a hook
	start fault.Pos
	sinks []*rel.Sink
}

// NewCatalog returns an empty catalog.
func NewCatalog() *Catalog {
	c := &Catalog{
		Funcs: map[string]expr.Func{}, Zone: time.UTC, tables: map[string]*table{}, views: map[string]*rel.View{},
		functions: map[string][]*function{}, schemas: map[string]string{}, inferences: inferences{},
	}
	c.UsePlanner(0)
	return c
}

// binder returns a binder for the expressions of a script.
func (c *Catalog) binder(s *fault.Script) *expr.Binder {
	return &expr.Binder{Script: s, Zone: c.Zone, DateOrder: c.DateOrder, Funcs: c.Funcs, Types: &c.types, Notes: c.Notes}
}

// HasCollateC reports whether an expression has the clause COLLATE "C".
func (c *Catalog) HasCollateC() bool { return c.types.HasCollateC() }

func (c *Catalog) enter(s *fault.Script, raw *ast.RawStmt) {
	c.x, c.start = c.binder(s), s.At(raw.StmtLocation)
	c.hasBegun = c.hasBegun || raw.Stmt.GetVariableSetStmt() == nil
}

// at returns the position of a node, or else of its statement.
func (c *Catalog) at(n proto.Message) fault.Pos {
	return cmp.Or(c.x.Script.At(offsetOf(n.ProtoReflect())), c.start)
}

// column returns a new column. From has the expressions that may have decided its type.
func (c *Catalog) column(t row.Type, at fault.Pos, from ...*expr.Expr) *expr.Expr {
	if c.lastID++; c.lastID > maxIDs {
		fault.Throw(at, "the queries use more than %d columns in all; divide the script into jobs", maxIDs)
	}
	column := expr.Column(c.lastID, t, at)
	c.inferences.derive(column, from)
	return column
}

// columnsLike returns a new column for each expression.
func (c *Catalog) columnsLike(all []*expr.Expr) (columns []*expr.Expr) {
	for _, e := range all {
		columns = append(columns, c.column(e.Type, e.At, e))
	}
	return columns
}

// Script binds the statements of a script, and returns their sinks.
func (c *Catalog) Script(s *fault.Script) []*rel.Sink {
	c.sinks = nil
	for _, raw := range parse(s) {
		c.enter(s, raw)
		switch n := raw.Stmt.Node.(type) {
		case *ast.Node_VariableSetStmt:
			c.set(n.VariableSetStmt)
		case *ast.Node_CreateStmt:
			c.createTable(n.CreateStmt)
		case *ast.Node_ViewStmt:
			c.checkViewOptions(n.ViewStmt.Options)
			c.createView(n.ViewStmt.View, n.ViewStmt.Aliases, n.ViewStmt.Query)
		case *ast.Node_CreateTableAsStmt:
			c.createAs(n.CreateTableAsStmt)
		case *ast.Node_CreateFunctionStmt:
			c.createFunction(n.CreateFunctionStmt)
		case *ast.Node_CreateEnumStmt, *ast.Node_CreateDomainStmt, *ast.Node_DefineStmt, *ast.Node_CompositeTypeStmt,
			*ast.Node_CreateRangeStmt:
			c.x.Declare(raw.Stmt, c.start)
		case *ast.Node_InsertStmt:
			c.insert(n.InsertStmt)
		case *ast.Node_SelectStmt:
			c.print(n.SelectStmt)
		case *ast.Node_ImportForeignSchemaStmt:
			fault.Refuse(c.start, "IMPORT in a Go flow", "use the declarations that flyball-sql plan -expand prints")
		default:
			words := append(strings.Fields(strings.ToUpper(s.Text[raw.StmtLocation:])), "")
			if words[0] == "CREATE" {
				words[0] += " " + words[1]
			}
			fault.Refuse(c.start, strings.TrimSuffix(words[0], ";"),
				"a script has SET, CREATE TABLE, CREATE [MATERIALIZED] VIEW, CREATE FUNCTION, CREATE TYPE, "+
					"CREATE DOMAIN, IMPORT FOREIGN SCHEMA, INSERT and SELECT")
		}
	}
	if !c.IsWhole { // later queries may depend on them
		c.unusedOrders = nil
	}
	c.warnOfUnusedOrders()
	return c.sinks
}

// Query binds a script that is one query, as a view.
func (c *Catalog) Query(name string, s *fault.Script) rel.Query {
	all := parse(s)
	if len(all) != 1 || all[0].Stmt.GetSelectStmt() == nil {
		fault.Throw(s.At(0), "the text is not one query; pass other statements to Exec")
	}
	c.enter(s, all[0])
	v := c.createView(&ast.RangeVar{Relname: name}, nil, all[0].Stmt)
	c.warnOfUnusedOrders()
	return c.refer(v, c.start)
}

// isoStyle matches the only style of output that may precede the order in a value of datestyle.
var isoStyle = regexp.MustCompile(`(?i)^iso *, *`)

func (c *Catalog) set(s *ast.VariableSetStmt) {
	if c.hasBegun {
		fault.Throw(c.start, "a setting applies to the whole script; put SET before all other statements")
	}
	if len(s.Args) != 1 || s.Args[0].GetAConst() == nil {
		fault.Refuse(c.start, "this form of SET", "write SET name = 'value'")
	}
	at, value := c.at(s.Args[0]), row.Format(c.x.Bind(s.Args[0]).Value, time.UTC)
	oneOf := func(values ...string) string {
		if !slices.Contains(values, strings.ToLower(value)) {
			fault.Throw(at, "%s cannot be %q; %s", s.Name, value, choices(values))
		}
		return strings.ToLower(value)
	}
	switch strings.ToLower(s.Name) {
	case "timezone":
		zone, err := time.LoadLocation(value) // here CET is the zone, and not the abbreviation
		if err != nil && (strings.Contains(value, "/") || strings.EqualFold(value, "utc")) {
			zone, err = row.Zone(value)
		}
		if err != nil || value == "" || strings.HasPrefix(strings.ToLower(value), "local") {
			fault.Throw(at, "time zone %q is unknown; use a name such as 'Europe/Berlin' or 'UTC'", value)
		}
		c.Zone = zone
	case "datestyle":
		orders := map[string]row.DateOrder{"mdy": row.MDY, "dmy": row.DMY, "ymd": row.YMD}
		value = isoStyle.ReplaceAllString(value, "")
		c.DateOrder = orders[oneOf("mdy", "dmy", "ymd")]
	case "on_error":
		c.Drops = oneOf("fail", "drop") == "drop"
	case "state":
		c.IsBounded = oneOf("bounded", "unbounded") == "bounded"
	case "planner":
		version, _ := strconv.Atoi(oneOf("1", "2", "3"))
		c.setPlanner(version, at)
	default:
		fault.Throw(c.start, "there is no setting %q; use one of: datestyle, on_error, planner, state, timezone",
			s.Name)
	}
}

// unused returns a name that no table or view has.
func (c *Catalog) unused(name string, at fault.Pos) string {
	if c.tables[name] != nil || c.views[name] != nil {
		fault.Throw(at, "%q exists already; choose another name", name)
	}
	return name
}

// checkViewOptions accepts the options of PostgreSQL's views. They concern rights and writes, and change no row.
func (c *Catalog) checkViewOptions(options []*ast.Node) {
	for _, n := range options {
		switch n.GetDefElem().Defname {
		case "security_barrier", "security_invoker", "check_option":
		default:
			fault.Refuse(c.start, "a view with options", "to write or serve its rows, use CREATE MATERIALIZED VIEW")
		}
	}
}

func (c *Catalog) createView(r *ast.RangeVar, columns []*ast.Node, query *ast.Node) *rel.View {
	if query.GetSelectStmt() == nil {
		fault.Refuse(c.start, "a table from another statement than SELECT", "write the query")
	}
	v := &rel.View{Name: c.newName(r), Query: c.typed(c.query(nil, query.GetSelectStmt()))}
	v.Names = rename(v.Names, columns, c.at(r))
	for i, name := range v.Names {
		if slices.Index(v.Names, name) < i {
			fault.Throw(c.at(r), "%s has two columns %q; give each its own name with AS", v.Name, name)
		}
	}
	c.views[v.Name] = hide(v, rel.Sorted(v.Ordering.Sorts))
	return v
}

// refer returns a query that reads a view.
func (c *Catalog) refer(v *rel.View, at fault.Pos) rel.Query {
	v.Refs++
	n := &rel.Node{Kind: rel.Ref, At: at, View: v, New: c.columnsLike(v.Outputs())}
	return rel.Query{
		Node: n, Exprs: slices.Clone(n.New[:len(v.Exprs)]), Names: v.Names, Key: v.Key,
		Ordering: renamed(through(v.Ordering, v), v.Outputs(), n.New),
	}
}

// rename returns names of which the first are replaced by aliases.
func rename(old []string, aliases []*ast.Node, at fault.Pos) []string {
	if len(aliases) > len(old) {
		fault.Throw(at, "there are %d names for %d columns; remove the others", len(aliases), len(old))
	}
	return append(names(aliases), old[len(aliases):]...)
}

var (
	boolType     = row.Type{Kind: row.Bool}
	bigintType   = row.Type{Kind: row.Int8}
	textType     = row.Type{Kind: row.Text}
	intervalType = row.Type{Kind: row.Interval}
)

func integer(n int64) *expr.Expr { return expr.Const(row.IntOf(n), bigintType, fault.Pos{}) }

func null(t row.Type) *expr.Expr { return expr.Const(row.Value{}, t, fault.Pos{}) }

// known makes text of a literal whose type nothing has decided.
func (c *Catalog) known(e *expr.Expr) *expr.Expr {
	if e.Type.Kind == row.Null {
		return c.x.Cast(e, textType, expr.Implicit)
	}
	return e
}

// typed applies known to the output of a query.
func (c *Catalog) typed(q rel.Query) rel.Query {
	q.Exprs = apply(q.Exprs, c.known)
	return q
}

func apply[T, U any](all []T, f func(T) U) (results []U) {
	for _, x := range all {
		results = append(results, f(x))
	}
	return results
}
