package lower

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/steps"
)

// A joinCondition has the equalities of a join as the keys of each side, and its other conditions.
type joinCondition struct {
	keys        [2][]*expr.Expr
	matchesNull []bool
	rest        []*expr.Expr
}

func conditionOf(n *rel.Node, left stream) (on joinCondition) {
	own := rel.ColumnsOf(left.columns...)
	for _, c := range n.Cond {
		if l, r := rel.Equality(c, own); l != nil {
			on.keys[0], on.keys[1] = append(on.keys[0], l), append(on.keys[1], r)
			on.matchesNull = append(on.matchesNull, c.Op != "=")
		} else {
			on.rest = append(on.rest, c)
		}
	}
	return on
}

func (f *Flow) join(n *rel.Node, left, right stream) stream {
	on, isCorrected := f.withoutFallibleKeys(n, conditionOf(n, left), left, right)
	if f.packs(right) && isThreshold(n, on, left, right) {
		return f.threshold(n, on, left, right)
	}
	keys, rest := on.keys, on.rest
	d := &steps.Join{Kind: n.Join, Appends: [2]bool{!left.updates, !right.updates}, MatchesNull: on.matchesNull}
	both, query := stream{texts: map[expr.ID]string{}}, ""
	for i, in := range []stream{left, right} {
		d.Columns[i] = in.needed(n.Needed, rel.ColumnsOf(rest...))
		both.pass(in, d.Columns[i])
		query += " (" + strings.TrimSpace(in.list("", d.Columns[i])+in.mode()+in.list("by", keys[i])) + ")"
	}
	if slices.Contains(d.MatchesNull, true) {
		query += fmt.Sprint(" with nulls ", d.MatchesNull)
	}
	if n.Join != rel.Inner && rest != nil { // the condition of an inner join is left to the next step
		d.Cond, query, rest = rel.And(rest...), query+both.list("on", rest), nil
	}

	from, to, isBounded := interval(n, left, right)
	role := "join"
	if isBounded {
		role, query = "within", query+fmt.Sprintf(" from %v to %v", from, to)
	} else if f.packs(left, right) {
		d.IsPacked, query = true, query+packed
	}
	s := f.step(n.At, role, string(n.Join)+" join"+query, left, right)
	d.Query, f.hasFewerKeys[s.name] = s.query, isCorrected
	s.members = hash(s.members, left.list("by", keys[0]), right.list("by", keys[1]))
	if d.Cond != nil {
		s.members = hash(s.members, both.text(d.Cond))
	}
	d.IsLookup = n.Join == rel.Left && right.updates && isLookup(n.In[1], keys[1])
	l := s.admitting(d.Admission(0)).keyed(left, "left", keys[0], d.Columns[0])
	r := s.admitting(d.Admission(1)).keyed(right, "right", keys[1], d.Columns[1])
	var out stream
	if isBounded {
		out = s.output(d.Within(l, s.name, r, from, to, s.timed()))
	} else {
		s.warnOfJoin(n, left, right, keys[0] != nil)
		for i, in := range []stream{left, right} {
			if in.updates {
				s.warnOfSharedValue(n, on, i, d.Columns[i])
			}
		}
		s.isTimed = false
		if n.Join == rel.Mark {
			s.grows = left.grows
		}
		out = s.output(d.Add(l, s.name, r, s.stores(n.Join != rel.Inner)))
	}

	left.isTimed, right.isTimed = left.isTimed && n.Join != rel.Full, right.isTimed && n.Join == rel.Inner // or NULL
	out.carry(left, d.Columns[0], 0, max(to, 0))
	problem := steps.Problem{IsOfPair: true}
	if n.Join == rel.Mark {
		out.add(n.New[0], "exists")
		problem.Results = 1
	} else {
		out.carry(right, d.Columns[1], 0, max(-from, 0))
	}
	if d.Cond != nil {
		s.checked(&out, problem)
	}
	return out.where(rest)
}

// isLookup reports whether a node has at most one row for each key, even if its last conditions fail.
func isLookup(n *rel.Node, keys []*expr.Expr) bool {
	var unfiltered func(n *rel.Node) *rel.Node
	unfiltered = func(n *rel.Node) *rel.Node {
		switch n.Kind {
		case rel.Filter:
			return unfiltered(n.In[0])
		case rel.Map:
			return n.On(unfiltered(n.In[0]))
		}
		return n
	}
	return rel.IsUnique(unfiltered(n), keys)
}

func (s *step) warnOfJoin(n *rel.Node, left, right stream, hasKeys bool) {
	for _, name := range slices.Compact([]string{left.grows, right.grows}) {
		s.unbounded(name, "rows of %[1]s for ever; read recent(%[1]s, interval), join as_of(table, time), or join by "+
			"BETWEEN of event times")
	}
	if !hasKeys && n.Join != rel.Mark && !isOneRow(n.In[0]) && !isOneRow(n.In[1]) {
		s.g.Warn("", s.name+" compares all pairs of rows in one subtask; add an equality of its two sides")
	}
}

func isOneRow(n *rel.Node) bool {
	switch n.Kind {
	case rel.Map, rel.Filter:
		return isOneRow(n.In[0])
	case rel.Ref:
		return isOneRow(n.View.Node)
	}
	return n.Kind == rel.Unit || len(n.Exprs) == 0 && (n.Kind == rel.Group || n.Kind == rel.Top && n.Limit == 1)
}

// interval returns how much later than a left row its matches can be, if the condition of a join bounds that.
func interval(n *rel.Node, left, right stream) (from, to time.Duration, ok bool) {
	from, to = math.MinInt64, math.MaxInt64
	own := rel.ColumnsOf(left.columns...)
	for _, c := range n.Cond {
		a, op, b := rel.Comparison(c, own)
		if op == "" {
			continue
		}
		l, isLeftTimed := left.timing(a)
		r, isRightTimed := right.timing(b)
		if !isLeftTimed || !isRightTimed {
			continue
		}
		if op[0] != '>' {
			from = max(from, r.lo-l.hi)
		}
		if op[0] != '<' {
			to = min(to, r.hi-l.lo)
		}
	}
	if n.Join == rel.Mark && !n.IsAnti || from == math.MinInt64 || to == math.MaxInt64 {
		return 0, 0, false
	}
	return min(from, to), to, true
}

func (f *Flow) asOf(n *rel.Node, in stream) stream {
	if in.hasTable {
		fault.Refuse(n.At, "as_of for rows that update or are constant", "use a plain join")
	}
	query := "as of now"
	if n.Time != nil {
		query, in = "as of "+in.text(n.Time), f.retime(n, in, n.Time, "as_of")
	}
	table, columns, none := *f.read(n.Source).Table, in.needed(n.Needed), row.Nulls(len(n.New))
	if n.Time != nil { // rows wait as state
		query += in.list("", columns) + in.list("by", n.Exprs)
	}
	s := f.step(n.At, "as-of", query+" "+n.Source.Name+" "+declaration(n.Source), in)
	out := s.output(dataflow.AsOf(s.keyed(in, "in", n.Exprs, columns), s.name, table,
		func(c steps.Change, r row.Row, _ bool) (steps.Change, bool) {
			return steps.Change{Row: c.Row + cmp.Or(r, none), Weight: 1}, true
		}, version(ofQuery, s.digest), func(p *plan.Step) { p.RowStates = nil })) // a reset drops the waiting rows, too
	out.carry(in, columns, 0, 0)
	for i, c := range n.Source.Columns {
		out.add(n.New[i], n.Source.Name+"."+c.Name)
	}
	return out
}
