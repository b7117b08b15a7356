package rel

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// This file has the rules of planner 2 for joins.

// rewriteJoin is push for a join or a product.
func (o *optimizer) rewriteJoin(n *Node, cond []*expr.Expr) *Node {
	if ordered := o.orderJoins(n, cond); ordered != nil {
		return ordered
	}
	switch {
	case n.Kind == Cross, n.Join == Inner && !o.ordered[n]:
		return o.orderByKeys(n, cond)
	case isInner(n, cond):
		n = n.On(n.In...)
		n.Join = Inner
	}
	return o.pushJoin(n, cond)
}

// keysOf returns both sides of the equalities between two inputs.
func keysOf(left, right *Node, cond []*expr.Expr) (keys [2][]*expr.Expr) {
	own, others := left.Columns(), right.Columns()
	for _, c := range cond {
		if l, r := Equality(c, own); l != nil && others.Cover(r) {
			keys[0], keys[1] = append(keys[0], l), append(keys[1], r)
		}
	}
	return keys
}

func isProduct(n *Node) bool {
	return n.Kind == Cross || n.Kind == Join && n.Join == Inner || n.Kind == Filter && isProduct(n.In[0])
}

// factorsOf returns the inputs and the conditions of nested inner joins. A join with a condition that can fail stays
// whole, since in another order the condition would see other rows.
func factorsOf(n *Node) (inputs []*Node, cond []*expr.Expr) {
	for _, in := range n.In {
		if isProduct(in) && CannotFail(And(in.Cond...)) {
			more, inner := factorsOf(in)
			inputs, cond = append(inputs, more...), append(cond, inner...)
		} else {
			inputs = append(inputs, in)
		}
	}
	return inputs, append(cond, n.Cond...)
}

// A fanout says how much a join can multiply rows. Less is better.
type fanout int

const (
	toOne      fanout = iota // by a key of the new input
	fromOne                  // by a key of the rows so far
	fromPart                 // by a key of one of their inputs
	manyToMany               // by other equalities, or by the elements of an array
	allPairs
)

// fanoutOf rates the join of some parts, which are joined already, with one more input.
func fanoutOf(joined *Node, parts []*Node, in *Node, cond []*expr.Expr) fanout {
	keys := keysOf(joined, in, cond)
	if keys[0] == nil {
		if i, _ := findMembership([]*Node{joined, in}, cond); i >= 0 {
			return manyToMany
		}
		return allPairs
	}
	isKeyOf := func(n *Node) bool {
		own, _ := Split(keys[0], n.Columns().Cover)
		return own != nil && IsUnique(n, own)
	}
	switch {
	case IsUnique(in, keys[1]):
		return toOne
	case isKeyOf(joined):
		return fromOne
	case slices.ContainsFunc(parts, isKeyOf):
		return fromPart
	}
	return manyToMany
}

// orderByKeys is push for a product. It begins with the first input, and goes on with the first of the least fanout.
func (o *optimizer) orderByKeys(n *Node, outer []*expr.Expr) *Node {
	rest, cond := factorsOf(n)
	joined, parts, rest, cond := rest[0], []*Node{rest[0]}, rest[1:], append(cond, outer...)
	for len(rest) > 0 {
		known, _ := Split(cond, joined.Columns().Cover)
		best, least := 0, allPairs
		for i := 0; i < len(rest) && len(rest) > 1 && least != toOne; i++ {
			if f := fanoutOf(joined.Where(known...), parts, rest[i], cond); f < least {
				best, least = i, f
			}
		}
		in := rest[best]
		joined = &Node{Kind: Join, Join: Inner, At: in.At, In: []*Node{joined, in}}
		o.ordered[joined], parts, rest = true, append(parts, in), slices.Delete(rest, best, best+1)
	}
	return o.pushJoin(joined, cond)
}

// rejectsPadding reports whether the conditions above a left join make it an inner one. None may be able to fail,
// because those of an inner join move to its inputs.
func rejectsPadding(n *Node, cond []*expr.Expr) bool {
	padded := n.In[1].Columns()
	cond, _ = Split(cond, padded.Touch)
	return slices.ContainsFunc(cond, func(c *expr.Expr) bool { return isStrict(c, padded) }) &&
		CannotFail(And(slices.Concat(n.Cond, cond)...))
}

// isRedundant reports whether a node is a join that passes each left row once, and adds nothing that is needed.
func isRedundant(n *Node, needed Columns) bool {
	if n.Kind != Join || n.Join != Left {
		return n.Kind == Join && n.Join == Mark && !needed[n.New[0].Column]
	}
	for id := range n.In[1].Columns() {
		if needed[id] {
			return false
		}
	}
	return IsUnique(n.In[1], keysOf(n.In[0], n.In[1], n.Cond)[1])
}

// findMembership returns the index of a condition x = ANY (array) between two inputs, or -1, and the array's side.
func findMembership(in []*Node, cond []*expr.Expr) (index, side int) {
	isOf := func(e *expr.Expr, n *Node) bool { return n.Columns().Touch(e) && n.Columns().Cover(e) }
	for i, c := range cond {
		if c.Op != "= any" {
			continue
		}
		x, elem := c.Args[0].Type.Bare(), c.Args[1].Type.Element().Bare()
		isComparable := x == elem || x.Kind.IsInt() && elem.Kind.IsInt()
		for side := range in {
			if isComparable && isOf(c.Args[1], in[side]) && isOf(c.Args[0], in[1-side]) {
				return i, side
			}
		}
	}
	return -1, 0
}

// byElements returns a join by x = ANY (array) as one by an equality with the array's distinct elements, or nil.
//
// The rows of an outer side must not be repeated. If they have the array, its distinct values are joined with the other
// side, and the outer side finds its matches by the whole array.
func (p *Planner) byElements(j *Node) *Node {
	i, side := findMembership(j.In, j.Cond)
	if i < 0 || j.Join == Full || keysOf(j.In[0], j.In[1], j.Cond)[0] != nil {
		return nil
	}
	x, array := j.Cond[i].Args[0], j.Cond[i].Args[1]
	j = j.On(slices.Clone(j.In)...)
	j.Cond = slices.Clone(j.Cond)
	if j.Join == Inner || side == 1 {
		j.In[side], j.Cond[i] = p.unnest(j.In[side], x, array)
		return j
	}

	value := p.column(array.Type)
	arrays := &Node{Kind: Group, At: j.At, New: []*expr.Expr{value}, Exprs: []*expr.Expr{array}}
	elements, isMember := p.unnest(arrays.On(originOf(j.In[0], array)), x, value)
	j.In[1] = &Node{Kind: Join, Join: Inner, At: j.At, In: []*Node{elements, j.In[1]}, Cond: []*expr.Expr{isMember}}
	j.Cond[i] = logic.Call("=", j.At, array, value)
	return j
}

// originOf returns a part of a tree that has at least the values of an array that are not NULL.
func originOf(n *Node, array *expr.Expr) *Node {
	if (n.Kind == Join || n.Kind == Cross || n.Kind == Filter) && CannotFail(array) {
		for _, in := range n.In {
			if columns := in.Columns(); columns.Cover(array) && isStrict(array, columns) {
				return originOf(in, array)
			}
		}
	}
	return n
}

// unnest returns each row of a node with each distinct element of an array, and the condition that this equals x.
func (p *Planner) unnest(n *Node, x, array *expr.Expr) (*Node, *expr.Expr) {
	element := p.column(array.Type.Element())
	return &Node{
		Kind: Expand, Join: Inner, At: array.At, In: []*Node{n}, Exprs: []*expr.Expr{array},
		New: []*expr.Expr{element, p.NewColumn(row.Int8)}, Set: &expr.Set{Name: "distinct unnest", Each: eachDistinct},
	}, logic.Call("=", x.At, x, element)
}

func eachDistinct(args, out []row.Value, yield func()) {
	seen := map[row.Value]bool{}
	for v := range args[0].Elements {
		if key := row.Canonical(v); !v.IsNull() && !seen[key] {
			seen[key], out[0] = true, v
			yield()
		}
	}
}
