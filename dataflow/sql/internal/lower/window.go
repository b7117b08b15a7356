package lower

import (
	"fmt"
	"iter"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/steps"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/windows"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// window adds the bounds of windows to rows. If a time is NULL or infinite, so are the bounds.
func (f *Flow) window(n *rel.Node, in stream) stream {
	w, kind := new(*n.Windows), n.Time.Type.Kind
	if w.Func == "session" {
		return f.sessions(n, f.retime(n, in, n.Time, "session"))
	}
	set := &expr.Set{Name: w.String(), Each: func(args, out []row.Value, yield func()) {
		if t := args[0]; t.IsNull() || t.N == math.MinInt64 || t.N == math.MaxInt64 {
			out[0], out[1] = t, t
			yield()
			return
		}
		w.Each(args[0].N, func(start, end int64) {
			out[0], out[1] = row.Value{Kind: kind, N: start}, row.Value{Kind: kind, N: end}
			yield()
		})
	}}
	out := in.then(&rel.Node{
		Kind: rel.Expand, At: n.At, Set: set, Exprs: []*expr.Expr{n.Time},
		New: append(slices.Clip(n.New), f.column(row.Int8)),
	})
	if t, ok := in.timing(n.Time); ok {
		_, most := w.Lengths()
		out.setTiming(n.New[0], timing{t.lo, t.hi + windows.Duration(most) - 1, w, false})
		out.setTiming(n.New[1], timing{t.lo - windows.Duration(most), t.hi - 1, w, true})
	}
	return out
}

// canMerge reports whether the windows of package dataflow can compute a Group of a Window. They add a row to one
// accumulator however many windows it is in, and merge those.
func canMerge(n, w *rel.Node, in stream) bool {
	bounds := rel.ColumnsOf(w.New...)
	ofBounds, keys := rel.Split(n.Exprs, bounds.Touch)
	t, ok := in.timing(w.Time)
	a := steps.NewAggregates(n.Calls, false)
	switch {
	case !ok || !t.isExact() || !w.Windows.IsFixed() || a.KeepsValues() || slices.ContainsFunc(a.Inputs, bounds.Touch):
		return false
	case ofBounds == nil || !areAmong(ofBounds, w.New):
		return false
	case w.Windows.Func == "session":
		return areAmong(keys, w.Exprs) && areAmong(w.Exprs, keys)
	}
	return w.Windows.Func != "cumulate" || areAmong(w.New[1:], ofBounds)
}

// withSessionEnd returns a Group that has the end of a session as a key if its other keys determine that. The start
// does not say when a session closes.
func withSessionEnd(n, w *rel.Node) *rel.Node {
	if w.Windows.Func != "session" || !areAmong(slices.Concat(w.Exprs, w.New[:1]), n.Exprs) ||
		areAmong(w.New, n.Exprs) {
		return n
	}
	n = n.On(w)
	n.Exprs, n.New = slices.Concat(w.New[1:], n.Exprs), slices.Concat(w.New[1:], n.New)
	return n
}

func areAmong(some, all []*expr.Expr) bool {
	return !slices.ContainsFunc(some, func(e *expr.Expr) bool { return !slices.ContainsFunc(all, e.Equal) })
}

func specOf(w *windows.Spec) window.Spec {
	size, step, offset := windows.Duration(w.Size), windows.Duration(w.Step), windows.Duration(w.Offset)
	switch w.Func {
	case "hop":
		return window.Sliding(size, step).WithOffset((offset%step + step) % step)
	case "cumulate":
		return window.Cumulative(size, step).WithOffset((offset%size + size) % size)
	case "session":
		return window.Session(size)
	}
	return window.Tumbling(size).WithOffset((offset%size + size) % size)
}

func (f *Flow) mergedWindows(n, w *rel.Node, in stream) stream {
	g, kind := f.grouping(n, in, rel.ColumnsOf(w.New...)), w.Time.Type.Kind
	s := f.step(n.At, "window", g.query+in.list("in "+w.Windows.String()+" of", []*expr.Expr{w.Time}), in)
	windowed := dataflow.Window(s.keyed(in, "in", g.keys, g.aggregates.Inputs), specOf(w.Windows))
	panes := dataflow.Aggregate(windowed, s.name, g.aggregates.Mergeable(s.query), version(ofQuery, s.digest))
	out := g.output(s, dataflow.Map(panes, s.name+"/out", func(p dataflow.Pane[row.Row, row.Row]) steps.Change {
		return withBounds(p.Key, p.Value, kind, p.Start, p.End)
	}))
	out.addBounds(w, in)
	return out
}

// sessions keeps the rows of a session until it ends.
func (f *Flow) sessions(n *rel.Node, in stream) stream {
	columns, kind := in.needed(n.Needed), n.Time.Type.Kind
	s := f.step(n.At, "session",
		n.Windows.String()+" of "+in.text(n.Time)+in.list("by", n.Exprs)+in.list("with", columns), in)
	rows := agg.On(func(c steps.Change) row.Row { return row.Row(strings.Clone(string(c.Row))) }, agg.List[row.Row]())
	rows.Name = s.query
	windowed := dataflow.Window(s.keyed(in, "in", n.Exprs, columns), specOf(n.Windows))
	panes := dataflow.Aggregate(windowed, s.name, rows, version(ofQuery, s.digest), dataflow.AnyOrder())
	out := s.output(dataflow.FlatMap(panes, s.name+"/out",
		func(p dataflow.Pane[row.Row, []row.Row]) iter.Seq[steps.Change] {
			return func(yield func(steps.Change) bool) {
				for _, r := range p.Value {
					if !yield(withBounds("", r, kind, p.Start, p.End)) {
						return
					}
				}
			}
		}))
	out.pass(in, columns)
	out.addBounds(n, in)
	return out
}

func withBounds(key, values row.Row, kind row.Kind, start, end time.Time) steps.Change {
	b := append(append(make([]byte, 0, 128), key...), values...)
	b = row.Append(row.Append(b, row.Value{Kind: kind, N: start.UnixMicro()}),
		row.Value{Kind: kind, N: end.UnixMicro()})
	return steps.Change{Row: row.Row(b), Weight: 1}
}

// addBounds adds the bounds of a window that has closed. The event time is its last instant.
func (s *stream) addBounds(w *rel.Node, in stream) {
	end, text := timing{-1, -1, new(*w.Windows), true}, fmt.Sprintf("%v(%s)", w.Windows, in.text(w.Time))
	s.add(w.New[0], text+".start")
	s.add(w.New[1], text+".end")
	s.setTiming(w.New[1], end)
	if w.Windows.Func != "session" {
		s.setTiming(w.New[0], end.start())
	}
}

func (f *Flow) dedupe(n *rel.Node, in stream) stream {
	in.needTime(n.At, "dedupe")
	columns := in.needed(n.Needed)
	s := f.step(n.At, "dedupe", "dedupe"+in.list("by", n.Exprs)+in.list("with", columns), in)
	out := s.output(dataflow.Dedupe(s.keyed(in, "in", n.Exprs, columns), s.name, n.Span, dataflow.InOrder(),
		version(ofQuery, s.digest)))
	out.carry(in, columns, 0, 0)
	return out
}

func (f *Flow) recent(n *rel.Node, in stream) stream {
	in.needTime(n.At, "recent")
	columns := in.needed(n.Needed)
	s := f.step(n.At, "recent", "recent "+n.Span.String()+in.list("with", columns), in)
	s.grows = ""
	out := s.output(steps.Recent(s.keyed(in, "in", steps.Whole(columns), nil), s.name, s.query, n.Span, s.stores(true),
		func(p *plan.Step) { p.ByEventTime = true }))
	out.pass(in, columns)
	return out
}
