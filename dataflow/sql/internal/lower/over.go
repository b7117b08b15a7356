package lower

import (
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/aggregate"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/steps"
)

// isAnalytic reports whether a node adds window functions, and keeps all rows.
func isAnalytic(n *rel.Node) bool {
	return n.Kind == rel.Over || n.Kind == rel.Top && n.Limit == rel.NoLimit
}

// analytics adds the steps for a run of such nodes. They follow event time for as long as they can.
func (f *Flow) analytics(n *rel.Node) stream {
	var run []*rel.Node
	needed := n.Needed
	for ; isAnalytic(n); n = n.In[0] {
		if n.Calls != nil || n.Kind == rel.Top && n.Needed[n.New[0].Column] {
			run = slices.Insert(run, 0, n.Checked())
		}
	}
	s := f.lower(n)
	for len(run) > 0 {
		switch n := run[0]; {
		case n.Kind == rel.Top && s.closerOf(n.Exprs) != nil:
			s, run = f.top(n, s), run[1:]
		case n.Frame != rel.NoFrame && isByTime(n, s):
			s, run = f.over(f.paired(withRankCall(n)), s), run[1:]
		default:
			s, run = f.partition(run, s, needed)
		}
	}
	return s
}

// withRankCall returns a node in which the ranking of a Top is a call.
func withRankCall(n *rel.Node) *rel.Node {
	if n.Kind == rel.Top {
		n = n.On(n.In...)
		n.Calls = []*rel.Call{{Func: aggregate.Func{Name: n.Rank}}}
		n.Frame = rel.Frame{IsRows: true, Before: rel.NoLimit}
	}
	return n
}

// windowOrder returns the order that a window was written with.
func windowOrder(n *rel.Node) []rel.Sort { return n.Order[:len(n.Order)-n.Inherited] }

// mergeWindows returns one node for all nodes of a run with the first one's window, and the other nodes. All its
// calls then break ties alike, as in PostgreSQL.
func mergeWindows(run []*rel.Node) (merged *rel.Node, rest []*rel.Node) {
	own, computed := windowOrder(run[0]), rel.Columns{}
	merged = &rel.Node{Kind: rel.Over, At: run[0].At, Exprs: run[0].Exprs, Order: own}
	inherit := func(order []rel.Sort, n int) {
		if n > merged.Inherited {
			merged.Order, merged.Inherited = slices.Concat(own, order[len(order)-n:]), n
		}
	}
	for _, n := range run {
		isAlike := slices.EqualFunc(n.Exprs, merged.Exprs, (*expr.Expr).Equal) &&
			slices.EqualFunc(windowOrder(n), own, rel.Sort.Equal) && !slices.ContainsFunc(n.Uses(), computed.Touch)
		computed.Add(n.New...)
		if !isAlike {
			rest = append(rest, n)
			continue
		}
		inherit(n.Order, n.Inherited)
		for _, c := range withRankCall(n).Calls {
			inherit(c.Order, c.Inherited)
			merged.Calls = append(merged.Calls, &rel.Call{Func: c.Func, At: c.At, Filter: c.Filter, Extent: c.Extent})
		}
		merged.New = append(merged.New, n.New...)
	}
	return merged, rest
}

// partition adds the step for the first window of a run, and returns the nodes that are left.
func (f *Flow) partition(run []*rel.Node, in stream, needed rel.Columns) (stream, []*rel.Node) {
	n, rest := mergeWindows(run)
	later := rel.Columns{}
	for _, other := range rest {
		later.Add(other.Uses()...)
	}
	var calls []string
	for _, c := range n.Calls {
		calls = append(calls, in.call(c)+c.Extent.String())
	}
	columns, peers := in.needed(needed, later), len(windowOrder(n))
	window := " over" + in.list("by", n.Exprs) + in.order(n.Order[:peers]) + ";" + in.order(n.Order[peers:])
	s := f.step(n.At, "partition", strings.Join(calls, " ")+window+in.list("with", columns), in)
	d := &steps.Partition{Query: s.query, Order: n.Order, Peers: peers, Aggregates: steps.NewAggregates(n.Calls, true)}
	s.unbounded(in.grows, "each row of %[1]s for ever; order by event time with a frame that ends at the current row, "+
		"or read recent(%[1]s, interval)")
	s.warnOfWindow(n)
	values := slices.Concat(rel.Sorted(n.Order), d.Aggregates.Inputs, columns)
	rows := s.admitting(steps.AdmitSorted(n.Exprs, values, len(n.Order))).keyed(in, "in", n.Exprs, values)
	out := s.output(d.Add(rows, s.name, s.stores(true)))
	out.pass(in, columns)
	for i, call := range calls {
		out.add(n.New[i], call+window)
	}
	s.checked(&out, steps.Problem{Results: len(n.Calls)})
	return out, rest
}

// isByTime reports whether the order of a node begins with event time.
func isByTime(n *rel.Node, in stream) bool {
	if len(n.Order) == 0 || n.Order[0].Descending {
		return false
	}
	_, ok := in.timing(n.Order[0].Expr)
	return ok && in.isTimed && !in.updates
}

// over adds the step for window functions by event time.
func (f *Flow) over(n *rel.Node, in stream) stream {
	in = f.retime(n, in, n.Order[0].Expr, "OVER")
	columns, frame := in.needed(n.Needed), fmt.Sprintf(" %d microseconds", n.Frame.Before)
	if n.Frame.IsRows {
		frame = fmt.Sprintf(" %d rows", n.Frame.Before)
	}
	window := " over" + frame + in.list("by", n.Exprs) + in.order(n.Order)
	s := f.step(n.At, "over", in.calls(n.Calls)+window+in.list("with", columns), in)
	isEndless := n.Frame.Before == rel.NoLimit
	d := &steps.Over{
		Query: s.query, Order: n.Order, Frame: n.Frame, Aggregates: steps.NewAggregates(n.Calls, !isEndless),
	}
	if len(n.Exprs) > 0 && (n.Frame.IsRows || isEndless) || isEndless && d.Aggregates.KeepsValues() {
		s.unbounded(in.grows,
			"a frame for each key of %[1]s for ever; if new keys keep coming, use RANGE interval PRECEDING")
	}
	values := slices.Concat(rel.Sorted(n.Order), d.Aggregates.Inputs, columns)
	out := s.output(d.Add(s.keyed(in, "in", n.Exprs, values), s.name, s.timed()))
	out.carry(in, columns, 0, 0)
	for i, c := range n.Calls {
		out.add(n.New[i], in.call(c)+window)
	}
	s.checked(&out, steps.Problem{Results: len(n.Calls)})
	return out
}
