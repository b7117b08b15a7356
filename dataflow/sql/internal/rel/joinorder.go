package rel

import (
	"cmp"
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
)

// The order of joins in planner 3
//
// A join stores both inputs. So lines JOIN orders JOIN customers JOIN nations, from left to right, stores the lines
// three times. If each dimension is first joined with its own dimensions, the lines are stored once.
//
// That needs no statistics. A relation refers to another if each of its rows matches at most one row there, by a key.
// Their join has at most the rows of the first, which are stored in any order. So all such joins come first, from the
// ends of the references to the facts, and then the joins that can multiply rows.
//
// Ties are broken by the names of tables. The written order decides only between two uses of one table.

// maxOrdered limits the factors that are ordered together, which takes cubic time.
const maxOrdered = 64

// orderJoins is push for an inner or a left join, or a product. It returns nil if their order cannot be changed freely.
func (o *optimizer) orderJoins(n *Node, outer []*expr.Expr) *Node {
	if o.Version < 3 || o.ordered[n] || countJoins(n) >= maxOrdered || o.keys.mayFail(n, outer) {
		return nil
	}
	p := o.productOf(n, outer)
	if len(p.factors) < 2 || len(p.factors) > maxOrdered {
		return nil
	}
	g := newJoinGraph(p.factors, append(p.cond, outer...))
	for len(g.parts) > 1 {
		joined := g.join(g.next())
		o.ordered[joined.node] = !joined.hasJoins
	}
	return o.pushJoin(g.parts[0].node, g.cond)
}

// countJoins returns the number of joins on the path to the first table of a tree.
func countJoins(n *Node) (count int) {
	for ; n.Kind == Join || n.Kind == Filter; n = n.In[0] {
		if n.Kind == Join {
			count++
		}
	}
	return count
}

// A link says how one part of a join graph can be joined with another. The better ones come first.
type link int

const (
	reference link = iota // each row matches at most one
	sibling               // by a key of a table in one of them, as two tables with a common dimension
	equality              // by other equalities, or by the elements of an array
	outerMany             // a left join that can multiply rows
	bound                 // a comparison with one row; each change of that may change all matches
	filtered              // all pairs, of which a condition removes some, or from which a later join takes its key
	unrelated
	impossible // for now
)

// A joinGraph has the parts that remain to be joined.
type joinGraph struct {
	parts []*joinPart // in the written order
	cond  []*expr.Expr
}

// A joinPart is a factor in a graph.
type joinPart struct {
	*factor
	name    string    // of its first table in the alphabet, or of the part whose rows it has
	at      fault.Pos // of the same part
	filters int       // estimates how many rows its conditions remove; more is fewer rows
	links   map[*joinPart]link
	facts   *facts // nil until they are needed
}

func newJoinGraph(factors []*factor, cond []*expr.Expr) *joinGraph {
	g := &joinGraph{cond: cond}
	for _, f := range factors {
		p := &joinPart{factor: f, name: firstTable(f.node), at: f.node.At}
		if f.isRequired() {
			p.filters = g.filtersOf(p)
		}
		g.add(len(g.parts), p)
	}
	return g
}

// add inserts a part, and links it with the others.
func (g *joinGraph) add(index int, p *joinPart) {
	p.links = map[*joinPart]link{}
	for _, other := range g.parts {
		p.links[other], other.links[p] = g.linkOf(p, other), g.linkOf(other, p)
	}
	g.parts = slices.Insert(g.parts, index, p)
}

// linkOf rates the join of a with b on the right.
func (g *joinGraph) linkOf(a, b *joinPart) link {
	if !b.isRequired() {
		return g.outerLinkOf(a, b)
	}
	if !a.isRequired() {
		return impossible
	}
	between, _ := Split(g.cond, func(c *expr.Expr) bool {
		return a.columns.Touch(c) && b.columns.Touch(c) && isCovered(c, a.columns, b.columns)
	})
	if between == nil {
		if slices.ContainsFunc(g.cond, func(c *expr.Expr) bool { return hasKeyOfBoth(c, a.columns, b.columns) }) {
			return filtered
		}
		return unrelated
	}
	keys := b.keysIn(between)
	membership, _ := findMembership([]*Node{a.node, b.node}, between)
	switch isToOne := g.isUnique(b, keys); {
	case isToOne && (keys != nil || isConstant(b.node)):
		return reference
	case isToOne:
		return bound
	case keys != nil || membership >= 0:
		return equality
	}
	return filtered
}

// hasKeyOfBoth reports whether a side of an equality needs the columns of two sets, and no others.
func hasKeyOfBoth(cond *expr.Expr, a, b Columns) bool {
	return cond.Op == "=" && slices.ContainsFunc(cond.Args, func(side *expr.Expr) bool {
		return a.Touch(side) && b.Touch(side) && isCovered(side, a, b)
	})
}

// isConstant is [Node.IsConstant] for a node that may refer to a view.
func isConstant(n *Node) bool { return n.IsConstant() || n.Kind == Ref && isConstant(n.View.Node) }

// outerLinkOf rates a LEFT JOIN b.
func (g *joinGraph) outerLinkOf(a, b *joinPart) link {
	if slices.ContainsFunc(b.on, func(c *expr.Expr) bool { return !isCovered(c, a.columns, b.columns) }) {
		return impossible
	}
	isLookup := func(p *joinPart) bool { return g.isUnique(p, p.keysIn(p.on)) }
	if a.isRequired() && !isLookup(b) {
		return outerMany
	}
	// (x LEFT JOIN a) LEFT JOIN b is x LEFT JOIN (a LEFT JOIN b) if the padding of a matches nothing in b.
	isStrictInA := func(c *expr.Expr) bool { return isStrict(c, a.columns) }
	if a.isRequired() || slices.ContainsFunc(b.on, isStrictInA) && isLookup(a) && isLookup(b) {
		return reference
	}
	return impossible
}

// keysIn returns the part's sides of the equalities with others.
func (p *joinPart) keysIn(cond []*expr.Expr) (keys []*expr.Expr) {
	for _, c := range cond {
		if own, _ := Equality(c, p.columns); own != nil {
			keys = append(keys, own)
		}
	}
	return keys
}

// isUnique is [IsUnique] for the rows of a part that pass its own conditions.
func (g *joinGraph) isUnique(p *joinPart, keys []*expr.Expr) bool {
	if p.facts == nil {
		cond := p.on
		if p.isRequired() {
			cond = g.cond
		}
		own, _ := Split(cond, p.columns.Cover)
		p.facts = (&prover{isLiteral: true}).factsOf(p.node.Where(own...))
	}
	return p.facts.isKey(p.facts.attributesOf(keys))
}

// filtersOf estimates how selective a required factor is. An equality counts twice, and so does a constant.
func (g *joinGraph) filtersOf(p *joinPart) (n int) {
	own, _ := Split(g.cond, func(c *expr.Expr) bool { return p.columns.Touch(c) && p.columns.Cover(c) })
	p.node.walk(map[*View]bool{}, func(in *Node) {
		if in.Kind == Filter {
			own = append(own, in.Cond...)
		}
	})
	for _, c := range own {
		n++
		if c.Op == "=" {
			n++
		}
	}
	if isConstant(p.node) {
		n += 2
	}
	return n
}

// next returns the parts that are joined next, as the left and the right input.
func (g *joinGraph) next() (left, right *joinPart) {
	heights := map[*joinPart]int{}
	// compare orders two joins with the same link.
	compare := func(a, b, x, y *joinPart) int {
		byName := cmp.Or(cmp.Compare(a.name, x.name), cmp.Compare(b.name, y.name))
		if a.links[b] != reference {
			return cmp.Or(cmp.Compare(x.filters+y.filters, a.filters+b.filters), byName)
		}
		return cmp.Or(cmp.Compare(g.heightOf(a, heights), g.heightOf(x, heights)), cmp.Compare(y.rank(), b.rank()), byName)
	}
	for _, a := range g.parts {
		for _, b := range g.parts {
			switch {
			case a == b || a.links[b] == impossible:
			case left == nil, a.links[b] < left.links[right], a.links[b] == left.links[right] && compare(a, b, left, right) < 0:
				left, right = a, b
			}
		}
	}
	return left, right
}

// rank orders the dimensions of one table: the highest removes the most rows, and a left join removes none.
func (p *joinPart) rank() int {
	if !p.isRequired() {
		return -1
	}
	return p.filters
}

// heightOf returns the length of the longest chain of references from a part. Mutual references do not count.
func (g *joinGraph) heightOf(p *joinPart, known map[*joinPart]int) int {
	if height, ok := known[p]; ok {
		return height
	}
	known[p] = 0 // ends a cycle
	height := 0
	for _, to := range g.parts {
		if to != p && p.links[to] == reference && to.links[p] != reference {
			height = max(height, 1+g.heightOf(to, known))
		}
	}
	known[p] = height
	return height
}

// join replaces two parts by their join, and returns it. An inner join gets its conditions when these are pushed.
func (g *joinGraph) join(a, b *joinPart) *joinPart {
	n := &Node{Kind: Join, Join: Inner, At: b.at, In: []*Node{a.node, b.node}}
	if !b.isRequired() {
		n.Join, n.Cond = Left, b.on
	}
	joined := &joinPart{
		factor: &factor{n, maps.Clone(a.columns), a.on, a.hasJoins},
		name:   a.name, at: a.at, filters: a.filters + b.filters,
	}
	maps.Copy(joined.columns, b.columns)

	first := min(slices.Index(g.parts, a), slices.Index(g.parts, b))
	g.parts = slices.DeleteFunc(g.parts, func(p *joinPart) bool { return p == a || p == b })
	g.add(first, joined)
	for other, l := range joined.links {
		if l == equality && min(a.links[other], b.links[other], other.links[a], other.links[b]) <= sibling {
			joined.links[other], other.links[joined] = sibling, min(sibling, other.links[joined])
		}
	}
	return joined
}

// isCovered reports whether an expression reads only the columns of two sets.
func isCovered(e *expr.Expr, a, b Columns) bool {
	if e.Op == expr.OpColumn {
		return a[e.Column] || b[e.Column]
	}
	return !slices.ContainsFunc(e.Args, func(arg *expr.Expr) bool { return !isCovered(arg, a, b) })
}

// firstTable returns the name of the table behind a tree that comes first in the alphabet, or "".
func firstTable(n *Node) (first string) {
	n.walk(map[*View]bool{}, func(n *Node) {
		if n.Kind == Scan && (first == "" || n.Source.Name < first) {
			first = n.Source.Name
		}
	})
	return first
}
