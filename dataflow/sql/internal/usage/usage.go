// Package usage finds the operations of queries, and the source columns that they apply to. They tell whether a service
// would give another answer.
//
// It follows each output and each condition back to the sources. An expression that nothing reads has no uses.
package usage

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A Column names a column of a source.
type Column struct{ Table, Name string }

// Of returns the uses of the columns that some sinks depend on. Their queries must not be optimized.
func Of(sinks []*rel.Sink) map[Column][]dynamic.Use { return analyze(sinks).uses }

func analyze(sinks []*rel.Sink) *analysis {
	a := newAnalysis(&findings{uses: map[Column][]dynamic.Use{}})
	for _, s := range sinks {
		a.visit(s.Query.Node)
		a.all(s.Query.Exprs)
	}
	return a
}

type findings struct {
	uses       map[Column][]dynamic.Use
	operations []Operation
}

type analysis struct {
	*findings
	isVisited   map[*rel.Node]bool
	definitions map[expr.ID]func() value
}

func newAnalysis(f *findings) *analysis {
	return &analysis{findings: f, isVisited: map[*rel.Node]bool{}, definitions: map[expr.ID]func() value{}}
}

// define records how a column is computed. F is called when the column is first read. A node that passes a column on
// under the same ID does not change its definition.
func (a *analysis) define(column *expr.Expr, f func() value) {
	if a.definitions[column.Column] != nil {
		return
	}
	a.definitions[column.Column] = func() value {
		delete(a.definitions, column.Column) // f reads the column itself if it only passes on one without a definition
		v := f()
		a.definitions[column.Column] = func() value { return v }
		return v
	}
}

// visit defines the columns of a tree, and records the uses that decide which rows it has.
func (a *analysis) visit(n *rel.Node) {
	if a.isVisited[n] {
		return
	}
	a.isVisited[n] = true
	for _, in := range n.In {
		a.visit(in)
	}

	switch n.Kind {
	case rel.Scan, rel.AsOf: // a later node has the condition of as_of
		a.scan(n)
	case rel.Ref:
		a.view(n)
	case rel.Union:
		a.union(n)
	case rel.Expand:
		a.expand(n)
	case rel.Map, rel.Group:
		for i, e := range n.Exprs {
			a.define(n.New[i], func() value { return a.value(e) })
		}
	case rel.Top:
		a.top(n)
	}
	for i, c := range n.Calls {
		a.define(n.New[len(n.New)-len(n.Calls)+i], func() value {
			a.window(n, c)
			return a.call(c, n.Exprs)
		})
	}
	if n.Kind == rel.Group {
		a.groups("GROUP BY, DISTINCT or a set operation", n.At, n.Exprs)
	}

	if slices.Contains([]rel.Kind{rel.Group, rel.Top, rel.Over, rel.Window, rel.Dedupe}, n.Kind) {
		a.group(n.Exprs)
	}
	a.all(n.Cond)
	a.order(rel.Sorted(n.Order))
}

func (a *analysis) scan(n *rel.Node) {
	table := &instance{n.Source}
	for i, c := range n.Source.Columns {
		a.define(n.New[i], func() value {
			v := value{origins: []origin{{Column: Column{n.Source.Name, c.Name}}}, table: table, index: i}
			v.text.Collations = []Collation{{Column: v.origins[0].Column}}
			a.use(dynamic.Read, n.At, v)
			return v
		})
		if c.Type.Kind == row.Citext && slices.Contains(n.Source.Key, i) { // its rules decide which rows there are
			a.use(dynamic.Group, n.At, a.value(n.New[i]))
			a.note(Key, "the primary key", n.At, n.New[i])
		}
	}
}

// view defines the columns of a reference. Each reference has rows of its own.
func (a *analysis) view(n *rel.Node) {
	a.visit(n.View.Node)
	own := map[*instance]*instance{}
	for i, column := range n.New {
		a.define(column, func() value {
			v := a.value(n.View.Outputs()[i])
			if v.table != nil && own[v.table] == nil {
				own[v.table] = new(*v.table)
			}
			v.table = own[v.table]
			return v
		})
	}
}

func (a *analysis) union(n *rel.Node) {
	for i, column := range n.New {
		a.define(column, func() value {
			var all []value
			for _, branch := range n.Branches {
				all = append(all, a.value(branch[i]))
			}
			return oneOf(all...).with(anyOf(all...))
		})
	}
}

func (a *analysis) expand(n *rel.Node) {
	args, width := a.all(n.Exprs), len(n.Set.Types)
	if n.Set.Name == "generate_series" && n.Exprs[0].IsInstant() && n.Exprs[2].MayHaveDays() {
		a.use(dynamic.InZone, n.At, oneOf(args...))
	}
	texts := a.setCall(n.Set, n.At, n.Exprs, args)
	for i, column := range n.New[:width] {
		var v value
		if n.Set.Name == "values" {
			var all []value
			for values := range slices.Chunk(args, width) {
				all = append(all, values[i])
			}
			v = oneOf(all...).with(anyOf(all...))
		} else {
			v = a.apply(&expr.Expr{Op: n.Set.Name, At: n.At, Type: column.Type, Args: n.Exprs}, args).with(texts[i])
		}
		a.define(column, func() value { return v })
	}
}

// group records the keys of a grouping. Beside the primary key of their table, columns divide no group.
func (a *analysis) group(keys []*expr.Expr) {
	values := a.all(keys)
	for i, v := range values {
		if !v.isFixedBy(values) {
			a.useAs(dynamic.Group, keys[i], v)
		}
	}
}

func (a *analysis) order(keys []*expr.Expr) {
	for _, e := range keys {
		a.useAs(dynamic.Order, e, a.value(e))
	}
}

// call returns the value of an aggregate or a window function, for the groups or partitions of some keys.
func (a *analysis) call(c *rel.Call, keys []*expr.Expr) value {
	a.aggregate(c, keys)
	if c.Filter != nil {
		a.value(c.Filter)
	}
	a.order(rel.Sorted(c.Order))
	if c.Distinct {
		a.group(c.Args)
	}
	if c.Extreme != 0 && !c.IsOnly || c.Distinct && c.Fold != nil { // DISTINCT also sorts
		a.order(c.Args)
	}

	args := a.all(c.Args)
	if slices.Contains(operations[c.Name], dynamic.JSON) && slices.ContainsFunc(c.Args, (*expr.Expr).IsInstant) {
		a.use(dynamic.InZone, c.At, oneOf(args...))
	}
	e := &expr.Expr{Op: c.Name, At: c.At, Type: c.Type, Args: c.Args}
	return a.apply(e, args).with(a.noteCall(e, args))
}

// local returns the value of an aggregate within an expression.
func (a *analysis) local(l *rel.Local, args []value) value {
	inner := newAnalysis(a.findings)
	for i, column := range l.Outer {
		inner.define(column, func() value { return args[i] })
	}
	inner.visit(l.Rows)
	return inner.call(l.Call, nil)
}
