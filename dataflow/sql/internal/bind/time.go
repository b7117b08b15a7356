package bind

import (
	"slices"
	"strings"
	"time"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/windows"
)

// timeFuncs has the forms of the functions for time.
var timeFuncs = map[string]string{
	"tumble":   "tumble(table, time column, size [, offset])",
	"hop":      "hop(table, time column, slide, size [, offset])",
	"cumulate": "cumulate(table, time column, step, size [, offset])",
	"session":  "session(table, time column, gap [, key ...])",
	"dedupe":   "dedupe(table, interval, key ...)",
	"recent":   "recent(table, interval)",
	"as_of":    "[LEFT] JOIN as_of(table, time) ON key = ...",
}

const (
	maxSpan    = 20 * 366 * windows.Day // sums of a few fit into a time.Duration
	maxWindows = 100_000                // of one row
)

// span returns a constant interval in microseconds. A day has 24 hours.
func (b *block) span(n *ast.Node, what string, least int64) int64 {
	v := b.constant(n, what, intervalType)
	months, days, micros := v.Interval()
	if months != 0 {
		fault.Refuse(b.at(n), what+" of months or years", "give it in days")
	}
	if sum := float64(days)*windows.Day + float64(micros); v.IsNull() || sum < float64(least) || sum > maxSpan {
		fault.Throw(b.at(n), "%s is out of range; use a positive interval of up to 20 years", what)
	}
	return int64(days)*windows.Day + micros
}

// wantArgs checks the number of arguments of a function for time.
func (b *block) wantArgs(f *ast.FuncCall, least, most int) {
	if len(f.Args) < least || len(f.Args) > most || f.AggDistinct || f.AggOrder != nil || f.FuncVariadic {
		fault.Throw(b.at(f), "%s has another form; write %s", funcName(f), timeFuncs[funcName(f)])
	}
}

// argument binds the table that a function takes: a name, a subquery, or another such function.
func (b *block) argument(n *ast.Node) item {
	path, f := names(n.GetColumnRef().GetFields()), n.GetFuncCall()
	switch {
	case f != nil && timeFuncs[funcName(f)] != "":
		return b.timeFunction(f, nil)
	case n.GetSubLink().GetSubLinkType() == ast.SubLinkType_EXPR_SUBLINK:
		return b.itemOf(b.Catalog.query(b, n.GetSubLink().Subselect.GetSelectStmt()), "", nil)
	case len(path) == 2:
		return b.itemOf(b.block(nil).relation(qualified(path[0], path[1]), b.at(n)), path[1], nil)
	case len(path) != 1:
		fault.Throw(b.at(n), "the first argument is not a table; give its name, or a query in parentheses")
	}
	return b.itemOf(b.relation(path[0], b.at(n)), path[0], nil)
}

// timeFunction binds a function for time other than as_of. Without an alias it has the name of its table.
func (b *block) timeFunction(f *ast.FuncCall, a *ast.Alias) item {
	b.wantArgs(f, 2, maxColumns)
	in, name := b.argument(f.Args[0]), funcName(f)
	inner, q := b.seeing(in.scope), in.query()
	n := &rel.Node{At: b.at(f), In: []*rel.Node{in.node}}
	switch name {
	case "as_of":
		b.wantArgs(f, 0, 0)
	case "recent":
		b.wantArgs(f, 2, 2)
		n.Kind, n.Span = rel.Recent, windows.Duration(inner.span(f.Args[1], "the interval", 1))
	case "dedupe":
		b.wantArgs(f, 3, maxColumns)
		n.Kind, n.Span = rel.Dedupe, windows.Duration(inner.span(f.Args[1], "the interval", 1))
		n.Exprs = inner.keys(f.Args[2:])
	default:
		inner.window(n, f)
		for i, bound := range []string{"window_start", "window_end"} { // they replace an earlier window's columns
			if old := slices.Index(q.Names, bound); old >= 0 {
				q.Names, q.Exprs = slices.Delete(q.Names, old, old+1), slices.Delete(q.Exprs, old, old+1)
			}
			q.Names, q.Exprs = append(q.Names, bound), append(q.Exprs, n.New[i])
		}
	}
	q.Node = n
	if in.aliases != nil {
		name = in.aliases[0].name
	}
	return b.itemOf(q, name, a)
}

func (b *block) keys(nodes []*ast.Node) []*expr.Expr {
	return apply(b.bindAll(nodes, "a key", 0), func(e *expr.Expr) *expr.Expr {
		if e.Op == expr.OpConst {
			fault.Throw(e.At, "the key is a constant; write the name of a column without single quotes")
		}
		return e
	})
}

// window makes n the operator of tumble, hop, cumulate or session.
func (b *block) window(n *rel.Node, f *ast.FuncCall) {
	w := &windows.Spec{Func: funcName(f)}
	n.Kind, n.Windows, n.Time = rel.Window, w, b.bind(f.Args[1], w.Func, 0)
	if n.Time.Type.Kind == row.Date {
		n.Time = b.x.Cast(n.Time, row.Type{Kind: row.Timestamp}, expr.Implicit)
	}
	if !isTime(n.Time.Type) {
		defer expr.Involve(n.Time)
		fault.Throw(b.at(f.Args[1]), "the second argument is no timestamp; write %s", timeFuncs[w.Func])
	}
	bound := row.Type{Kind: n.Time.Type.Kind}
	n.New = []*expr.Expr{b.column(bound, n.At), b.column(bound, n.At)}

	switch w.Func {
	case "session":
		b.wantArgs(f, 3, maxColumns)
		w.Size, n.Exprs = b.span(f.Args[2], "the gap", 1), b.keys(f.Args[3:])
	case "tumble":
		b.wantArgs(f, 3, 4)
		b.windowSize(n, f.Args[2:])
	default:
		b.wantArgs(f, 4, 5)
		w.Step = b.span(f.Args[2], "the step", 1)
		b.windowSize(n, f.Args[3:])
		if _, most := w.Lengths(); w.Months == 0 && w.Step > w.Size || most/w.Step > maxWindows {
			fault.Throw(n.At, "the size must be from 1 to %d steps; write %s", maxWindows, timeFuncs[w.Func])
		}
		if w.Func == "cumulate" && w.Size%w.Step != 0 {
			fault.Throw(n.At, "the size is no multiple of the step; change one of them")
		}
	}
}

// windowSize binds the size of windows, and their offset if they have one.
func (b *block) windowSize(n *rel.Node, args []*ast.Node) {
	w := n.Windows
	months, days, micros := b.constant(args[0], "the size", intervalType).Interval()
	if months > 0 && months <= 240 && days == 0 && micros == 0 && w.Func != "hop" {
		w.Months = int64(months)
	} else {
		w.Size = b.span(args[0], "the size", 1)
	}
	if len(args) > 1 {
		w.Offset = b.span(args[1], "the offset", -maxSpan)
	}
	isOfDays := micros == 0 && (w.Func != "hop" || w.Step%windows.Day == 0)
	if isOfDays && n.Time.Type.Kind == row.Timestamptz && b.Zone != time.UTC {
		w.Zone = b.Zone
		if w.Offset%windows.Day != 0 {
			fault.Refuse(b.at(args[1]), "an offset of hours for days in a time zone",
				"subtract it from the time column")
		}
	}
}

// asOf binds a join with the version of a table at a time.
func (b *block) asOf(j *ast.JoinExpr, left item, f *ast.FuncCall) item {
	b.wantArgs(f, 1, 2)
	at, path := b.at(f), names(f.Args[0].GetColumnRef().GetFields())
	name := strings.Join(path, ".")
	if len(path) == 2 {
		name = qualified(path[0], path[1])
	}
	t := b.tables[name]
	if t == nil || t.Key == nil || b.relation(name, at).Node.Kind != rel.Scan {
		fault.Throw(at, "as_of takes a table with a PRIMARY KEY, and no view; declare one, or use a plain join")
	}
	if j.Jointype != ast.JoinType_JOIN_INNER && j.Jointype != ast.JoinType_JOIN_LEFT {
		fault.Refuse(at, "as_of in a RIGHT or FULL JOIN", "write "+timeFuncs["as_of"])
	}
	n := &rel.Node{
		Kind: rel.AsOf, At: at, In: []*rel.Node{left.node}, Source: &t.Source, New: b.columnsLike(t.stored()),
	}
	if len(f.Args) == 2 {
		n.Time = b.seeing(left.scope).bind(f.Args[1], "as_of", 0)
	}
	if t.Preload = t.time < 0; t.Preload {
		n.Time = nil
	} else if n.Time == nil {
		b.wantArgs(f, 2, 2)
	} else if n.Time.Type.Kind != t.columns[t.time].self.Type.Kind && b.Zone != time.UTC {
		defer expr.Involve(n.Time, t.columns[t.time].self)
		fault.Throw(at, "the two event times differ in type; make both timestamptz")
	}

	q, a := rel.Query{Node: n, Exprs: t.from(n.New), Names: t.names()}, j.Rarg.GetRangeFunction().Alias
	right := b.itemOf(q, path[len(path)-1], a)
	on, cond := b.joinCondition(j, left, right)
	for _, i := range t.Key {
		key := keyFor(n.New[i], cond, left.node.Columns())
		if key == nil {
			defer expr.Involve(n.New[i])
			fault.Throw(at, "as_of finds rows by their primary key; add to ON that %s equals a %v of the left side",
				t.Columns[i].Name, n.New[i].Type)
		}
		n.Exprs = append(n.Exprs, key)
	}
	on.node = right.node
	if j.Jointype == ast.JoinType_JOIN_INNER {
		on.where(cond)
		return b.merged(j, on.node, left, right)
	}
	q = right.query()
	matches := b.column(boolType, at)
	q.Node = q.Node.With([]*expr.Expr{matches}, rel.And(cond...))
	q.Exprs = apply(q.Exprs, func(e *expr.Expr) *expr.Expr {
		return b.x.Call(expr.OpCase, at, matches, e, null(e.Type))
	})
	right = b.itemOf(q, name, a)
	right.aliases[0].isOptional = true
	return b.merged(j, right.node, left, right)
}

// keyFor returns the expression on some columns that a condition equates with a column of a key, or nil.
func keyFor(column *expr.Expr, cond []*expr.Expr, others rel.Columns) *expr.Expr {
	isInteger := func(e *expr.Expr) bool { return e.Type.Kind >= row.Int2 && e.Type.Kind <= row.Int8 }
	for _, c := range cond {
		own, op, key := rel.Comparison(c, rel.ColumnsOf(column))
		switch {
		case op != "=" || !others.Cover(key):
		case own.Equal(column), own.Op == expr.OpCast && own.Args[0].Equal(column) && own.Type == column.Type:
			return key
		case own.Op == expr.OpCast && own.Args[0].Equal(column) && isInteger(own) && isInteger(column):
			// A cast would fail for a value that is out of range, and so matches nothing.
			return expr.Custom("key", column.Type, key.At, func(args []expr.Eval) expr.Eval {
				return func(values []row.Value) row.Value {
					return row.Value{Kind: column.Type.Kind, N: args[0](values).N}
				}
			}, key)
		}
	}
	return nil
}
