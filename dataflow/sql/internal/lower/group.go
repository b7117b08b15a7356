package lower

import (
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/aggregate"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/steps"
)

func (f *Flow) group(n *rel.Node) stream {
	var in stream
	if w := n.In[0]; w.Kind != rel.Window {
		in = f.lower(w)
	} else if in = f.lower(w.In[0]); canMerge(n, w, in) {
		return f.mergedWindows(n, w, in)
	} else {
		n = withSessionEnd(n, w)
		in = f.window(w, in)
	}

	g, closer := f.grouping(n, in, nil), in.closerOf(n.Exprs)
	packs := closer == nil && f.packs(in)
	if packs {
		g.aggregates.Pack()
		g.query += packed
	}
	s := f.step(n.At, "group", g.query+in.mode()+closer.String(), in)
	s.members = hash(s.members, in.list("by", g.keys))
	d := &steps.Group{
		Query: s.query, Aggregates: g.aggregates, IsGlobal: len(n.Exprs) == 0, Defers: packs, Closing: closer.closing(),
	}
	option := s.timed()
	if closer == nil {
		option = s.stores(true)
		if g.aggregates.KeepsValues() {
			s.unbounded(in.grows, "values of %[1]s for ever; group by a window, or read recent(%[1]s, interval)")
		} else if !d.IsGlobal {
			s.unbounded(in.grows, "each group of %[1]s for ever; if new keys keep coming, group by a window, or read "+
				"recent(%[1]s, interval)")
		}
	}
	if d.IsGlobal {
		s.grows = ""
	}
	out := g.output(s, d.Add(s.admitting(steps.AdmitAll).keyed(in, "in", g.keys, g.aggregates.Inputs), s.name, option))
	for i, key := range n.Exprs {
		closer.apply(&out, n.New[i], in, key)
	}
	return out
}

// A grouping has the keys and aggregates of a step, and the columns that it makes of them.
type grouping struct {
	query      string
	keys       []*expr.Expr
	aggregates *steps.Aggregates
	columns    []*expr.Expr
	texts      []string
}

// grouping describes a Group without the keys that read some columns.
func (f *Flow) grouping(n *rel.Node, in stream, without rel.Columns) (g grouping) {
	calls, results := slices.Clone(n.Calls), slices.Clone(n.New[len(n.Exprs):])
	for i, key := range n.Exprs {
		if without.Touch(key) {
			continue
		}
		column := n.New[i]
		if !key.Type.HasOneForm() {
			sample := aggregate.Func{Name: steps.Sample, Args: []*expr.Expr{key}}
			if key.Type.HasSpellings() { // the group must show one that a row still has
				sample.Extreme = -1
			}
			calls = append(calls, &rel.Call{Func: sample})
			results, column = append(results, column), f.column(key.Type.Kind)
		}
		g.keys, g.columns, g.texts = append(g.keys, key), append(g.columns, column), append(g.texts, in.text(key))
	}
	for i, c := range calls {
		g.columns, g.texts = append(g.columns, results[i]), append(g.texts, in.call(c))
	}
	g.query, g.aggregates = in.calls(n.Calls)+in.list("by", g.keys), steps.NewAggregates(calls, in.updates)
	return g
}

func (g grouping) output(s *step, from steps.Stream) stream {
	out := s.output(from)
	for i, column := range g.columns {
		out.add(column, g.texts[i])
	}
	s.checked(&out, steps.Problem{Results: len(g.columns) - len(g.keys)})
	return out
}

func (f *Flow) top(n *rel.Node, in stream) stream {
	closer, showsRank := in.closerOf(n.Exprs), n.Needed[n.New[0].Column]
	columns := in.needed(n.Needed)
	query := fmt.Sprintf("%s from %d to %d", n.Rank, n.Offset+1, n.Limit) +
		in.list("with", columns) + in.list("by", n.Exprs) + in.order(n.Order) + in.mode() + closer.String()
	d := &steps.Top{
		Order: n.Order, Rank: n.Rank, Offset: n.Offset, Limit: n.Limit,
		ShowsRank: showsRank, Appends: !in.updates, IsPacked: f.packs(in), Closing: closer.closing(),
	}
	add := d.Add
	switch {
	case d.IsPacked:
		query += packed
	case d.NeedsOnlyBest() && f.catalog.Planner.Version >= 3:
		query, add = query+" in place", d.AddBest
	case d.NeedsOnlyBest():
		f.savings.add(bestInPlace, f.owner)
	}
	s := f.step(n.At, "top", query, in)
	d.Query = s.query
	option := s.timed()
	if closer == nil {
		option = s.stores(true)
		if in.updates || len(n.Exprs) > 0 {
			s.unbounded(in.grows,
				"rows for each key of %[1]s for ever; if new keys keep coming, partition by a window, "+
					"or read recent(%[1]s, interval)")
		}
	}
	if len(n.Exprs) == 0 {
		s.grows = ""
	}
	if f.catalog.Planner.Version >= 3 && d.Appends { // AdmitSorted clears the order of a flawed row, but not its columns
		d.OrderColumns = indexesOf(rel.Sorted(n.Order), columns)
	}
	values := columns
	if d.OrderColumns == nil {
		values = append(rel.Sorted(n.Order), columns...)
	}
	rows := s.admitting(steps.AdmitSorted(n.Exprs, values, len(n.Order))).keyed(in, "in", n.Exprs, values)
	out := s.output(add(rows, s.name, option))
	out.pass(in, columns)
	if showsRank {
		out.add(n.New[0], n.Rank+"()")
	}
	for _, c := range columns {
		closer.apply(&out, c, in, c)
	}
	return out
}

// indexesOf returns the index of each expression among some columns, or nil if one is missing.
func indexesOf(all, columns []*expr.Expr) (indexes []int) {
	for _, e := range all {
		i := slices.IndexFunc(columns, e.Equal)
		if i < 0 {
			return nil
		}
		indexes = append(indexes, i)
	}
	return indexes
}
