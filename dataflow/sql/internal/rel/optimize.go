package rel

import (
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
)

// MaxNodes limits the operators of a query, with the views that are copied into it.
const MaxNodes = 5000

// Optimize returns a copy of a query with conditions as early as possible (predicate pushdown), with joins in place of
// products, and without the columns that nothing reads.
func (p *Planner) Optimize(q Query) Query {
	if p.Version >= 3 {
		q.written = q.Node
	}
	q.Node = p.newOptimizer().push(q.Node, nil)
	p.prune(q.Node, ColumnsOf(q.Exprs...))
	return q
}

// Optimized returns the query of a view that an optimized query refers to. It has all columns and no condition of its
// readers, so its state does not depend on them.
func (v *View) Optimized() Query { return *v.optimized }

// An optimizer pushes the conditions of one query or shared view.
type optimizer struct {
	*Planner
	nodes   int
	ordered map[*Node]bool // the joins that have their places
	keys    keyChecker
}

func (p *Planner) newOptimizer() *optimizer { return &optimizer{Planner: p, ordered: map[*Node]bool{}} }

// push returns a new tree for the rows of n for which some conditions are true.
func (o *optimizer) push(n *Node, cond []*expr.Expr) *Node {
	if o.nodes++; o.nodes > MaxNodes {
		fault.Throw(n.At, "the query has more than %d operators; divide it into views", MaxNodes)
	}
	var below []*expr.Expr
	switch n.Kind {
	case Unit, Scan:
		return n.On().Where(cond...)
	case Ref:
		if o.isCopied(n.View) {
			return o.push(n.View.Node.With(n.New, n.View.Outputs()...), cond)
		}
		return n.On().Where(cond...)
	case Filter:
		return o.push(n.In[0], slices.Concat(n.Cond, cond))
	case Cross:
		if o.rewrites(n) {
			return o.rewriteJoin(n, cond)
		}
		return o.push(order(n, cond), cond)
	case Join:
		if o.rewrites(n) {
			return o.rewriteJoin(n, cond)
		}
		return o.pushJoin(n, cond)
	case Union:
		return o.pushUnion(n, cond)
	case Map:
		below, cond = throughMap(n, cond)
	case Top:
		n, cond = limit(n, cond)
		if o.rewrites(n) {
			below, cond = throughKeys(n, cond)
		}
	case Group: // of a stream, a condition stays behind stored rows, so that another one can be filled from them
		if o.rewrites(n) {
			below, cond = throughKeys(n, cond)
			return o.aggregateEagerly(n.On(o.push(n.In[0], below))).Where(cond...)
		}
	case Over, Dedupe:
		keys, _ := Split(n.Exprs, func(e *expr.Expr) bool { return e.Op == expr.OpColumn && e.Type.HasOneForm() })
		if keys != nil {
			below, cond = Split(cond, ColumnsOf(keys...).Cover)
		}
	default:
		if n.Kind != Window || n.Windows.Func != "session" {
			cond, below = Split(cond, ColumnsOf(n.New...).Touch)
		}
	}
	return n.On(o.push(n.In[0], below)).Where(cond...)
}

// isCopied reports whether each reader of a view gets separate steps: if it has one reader or no state, or a ranking
// to which the readers give the limit.
func (o *optimizer) isCopied(v *View) bool {
	if o.hasOneReader(v) {
		return true
	}
	if v.optimized == nil {
		q := v.Query
		q.Node = o.newOptimizer().push(q.Node, nil)
		v.optimized = &q
		v.IsSettled = v.IsSettled || o.isWritten(v) && o.settlesRankings(v)
	}
	hasState := v.optimized.Node.Has(func(n *Node) bool {
		return !slices.Contains([]Kind{Unit, Scan, Ref, Filter, Map, Expand}, n.Kind) &&
			(n.Kind != Window || n.Windows.Func == "session")
	})
	return !hasState || !v.IsSettled && v.optimized.Node.Has(isUnlimited)
}

// hasOneReader reports whether a view is planned as a part of its only reader.
func (o *optimizer) hasOneReader(v *View) bool { return v.Name == "" && v.Refs == 1 || o.inlines(v) }

// throughMap divides conditions into those that can precede a Map, and the others. Only columns are substituted, so
// conditions do not grow; and expressions of the clock, because a comparison changes far less often than they do.
func throughMap(n *Node, cond []*expr.Expr) (below, above []*expr.Expr) {
	computed := Columns{}
	for i, c := range n.New {
		computed[c.Column] = n.Exprs[i].Op != expr.OpColumn
	}
	cond = slices.Clone(cond)
	for i := range cond {
		cond[i] = withClock(cond[i], n)
	}
	above, below = Split(cond, computed.Touch)
	for i, c := range below {
		below[i] = Substitute(c, n.New, n.Exprs)
	}
	return below, above
}

// maxWithClock limits the parts of a condition that withClock returns. Nested views could double them at each level.
const maxWithClock = 500

// withClock replaces the columns in a condition that a Map computes from the clock by their expressions.
func withClock(cond *expr.Expr, n *Node) *expr.Expr {
	timed, inputs := Columns{}, ColumnsOf(n.Exprs...)
	for i, c := range n.New {
		timed[c.Column] = n.Exprs[i].ReadsClock() && !inputs[c.Column]
	}
	if !timed.Touch(cond) {
		return cond
	}
	whole, parts := Substitute(cond, keep(n.New, n.New, timed), keep(n.Exprs, n.New, timed)), 0
	whole.Walk(func(*expr.Expr) { parts++ })
	if parts > maxWithClock {
		return cond
	}
	return whole
}

// graft returns the inner join of a constant node with another. Its conditions read the clock directly.
func graft(constant, other *Node, cond []*expr.Expr) *Node {
	if constant.Kind != Map || !constant.ReadsClock() {
		return constant.Graft(other).Where(cond...)
	}
	below, above := throughMap(constant, cond)
	return constant.On(graft(constant.In[0], other, below)).Where(above...)
}

func (o *optimizer) pushUnion(n *Node, cond []*expr.Expr) *Node {
	u := n.On()
	u.Branches = nil
	for i, in := range n.In {
		u.In = append(u.In, o.push(in.With(n.New, n.Branches[i]...), cond))
		u.Branches = append(u.Branches, n.New)
	}
	return u
}

// maxGrafted limits the values of a VALUES that each row of a join is compared with.
const maxGrafted = 256

func isSmall(n *Node) bool {
	return n.IsConstant() && !n.Has(func(n *Node) bool {
		return n.Kind == Expand && (n.Set.Name != "values" || len(n.Exprs) > maxGrafted)
	})
}

func (o *optimizer) pushJoin(n *Node, cond []*expr.Expr) *Node {
	j, left, right := n.On(), n.In[0], n.In[1]
	for n.Join == Mark && left.Kind == Filter { // such as the ON of an inner join
		left, cond = left.In[0], slices.Concat(left.Cond, cond)
	}
	var toLeft, toRight []*expr.Expr
	switch n.Join {
	case Inner:
		j.Cond, cond = slices.Concat(n.Cond, cond), nil
		toLeft, j.Cond = Split(j.Cond, left.Columns().Cover)
		toRight, j.Cond = Split(j.Cond, right.Columns().Cover)
	case Left, Mark:
		toLeft, cond = Split(cond, left.Columns().Cover)
		toRight, j.Cond = Split(j.Cond, right.Columns().Cover)
		j.IsAnti = n.Join == Mark && slices.ContainsFunc(cond, func(c *expr.Expr) bool {
			return c.Op == expr.OpNot && c.Args[0].Equal(n.New[0])
		})
	}
	if j.IsAnti && isAbsence(j.Cond, left) {
		early := j.On(left.In[0], right.Where(toRight...))
		return o.push(left.On(early, left.In[1]), slices.Concat(toLeft, cond))
	}
	if o.rewrites(n) {
		if equal := o.byElements(j.On(left.Where(toLeft...), right.Where(toRight...))); equal != nil {
			return o.pushJoin(equal, cond)
		}
	}
	j.In = []*Node{o.push(left, toLeft), o.push(right, toRight)}
	for i, in := range j.In {
		if n.Join == Inner && isSmall(in) && !j.In[1-i].Has(sharesColumnsWith(in)) {
			return graft(in, j.In[1-i], j.Cond)
		}
	}
	return j.Where(cond...)
}

// isAbsence reports whether the conditions of NOT EXISTS compare times, and need only the left input of the join before
// it. The subquery then goes first, while the rows may still have their event times.
func isAbsence(cond []*expr.Expr, before *Node) bool {
	if before.Kind != Join || before.Join != Inner && before.Join != Left {
		return false
	}
	return !slices.ContainsFunc(cond, before.In[1].Columns().Touch) &&
		slices.ContainsFunc(cond, func(c *expr.Expr) bool {
			return (c.Op == "<" || c.Op == "<=" || c.Op == ">" || c.Op == ">=") && c.Args[0].Type.Kind.IsTime()
		})
}

// sharesColumnsWith returns a test for another copy of a view that a node is made of.
func sharesColumnsWith(n *Node) func(*Node) bool {
	columns := n.Columns()
	return func(other *Node) bool { return slices.ContainsFunc(other.New, columns.Touch) }
}

// order turns a product into joins. The next input is the first that has an equality with those before.
func order(n *Node, cond []*expr.Expr) *Node {
	joined, rest := n.In[0], slices.Clone(n.In[1:])
	for len(rest) > 0 {
		have, wanted := joined.Columns(), []*expr.Expr(nil)
		for _, c := range cond {
			if _, other := Equality(c, have); other != nil {
				wanted = append(wanted, other)
			}
		}
		i := max(0, slices.IndexFunc(rest, func(in *Node) bool {
			return slices.ContainsFunc(wanted, in.Columns().Cover)
		}))
		joined = &Node{Kind: Join, Join: Inner, At: rest[i].At, In: []*Node{joined, rest[i]}}
		rest = slices.Delete(rest, i, i+1)
	}
	return joined
}

// limit turns conditions on a rank into its limit, and returns the rest.
func limit(n *Node, cond []*expr.Expr) (*Node, []*expr.Expr) {
	n = n.On(n.In...)
	_, cond = Split(cond, func(c *expr.Expr) bool {
		rank, op, bound := Comparison(c, ColumnsOf(n.New...))
		if op == "" || rank.Op != expr.OpColumn || bound.Op != expr.OpConst || bound.Value.IsNull() {
			return false
		}
		switch k := max(bound.Value.N, 0); op {
		case "=":
			n.Offset, n.Limit = max(n.Offset, k-1), min(n.Limit, k)
		case "<=":
			n.Limit = min(n.Limit, k)
		case "<":
			n.Limit = min(n.Limit, max(k-1, 0))
		default:
			return false
		}
		return true
	})
	return n, cond
}

// prune removes the columns and calls that nothing reads from a tree that push has made.
func (p *Planner) prune(n *Node, needed Columns) {
	for n.Kind == Join && p.rewrites(n) && isRedundant(n, needed) {
		*n = *n.In[0]
	}
	n.Needed = needed
	if p.isTrial && len(n.In) == 0 {
		return
	}
	switch n.Kind {
	case Scan:
		for i := range n.Source.Columns {
			c := &n.Source.Columns[i]
			c.IsUnused = c.IsUnused && !needed[n.New[i].Column]
		}
	case Ref:
		if v := n.View; !v.isPruned {
			v.isPruned = true
			p.prune(v.optimized.Node, v.stored())
		}
	case Top:
		pruneInherited(n)
	case Map:
		n.Exprs, n.New = keep(n.Exprs, n.New, needed), keep(n.New, n.New, needed)
	case Union:
		n.New = keep(n.New, n.New, needed)
		n.Branches = slices.Repeat([][]*expr.Expr{n.New}, len(n.In))
	case Group, Over:
		keys := len(n.New) - len(n.Calls)
		results := n.New[keys:]
		n.Calls, n.New = keep(n.Calls, results, needed), slices.Concat(n.New[:keys], keep(results, results, needed))
	}
	below := Columns{}
	if n.Kind > Group {
		below = maps.Clone(needed)
		for _, c := range n.New {
			delete(below, c.Column)
		}
	}
	below.Add(n.Uses()...)
	for _, in := range n.In {
		p.prune(in, below)
	}
}

// keep returns the elements whose columns are needed.
func keep[T any](all []T, columns []*expr.Expr, needed Columns) (kept []T) {
	for i, c := range columns {
		if needed[c.Column] {
			kept = append(kept, all[i])
		}
	}
	return kept
}
