package rel

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
)

// OftenFails reports whether an expression divides by a variable or parses a text.
func OftenFails(e *expr.Expr) bool {
	switch e.Op {
	case "/", "%", "mod":
		if e.Args[1].Op != expr.OpConst {
			return true
		}
	case expr.OpCast:
		if from := e.Args[0].Type.Kind; (from.IsString() || from.IsJSON()) && !e.Type.Kind.IsString() {
			return true
		}
	}
	return slices.ContainsFunc(e.Args, OftenFails)
}

// A keyChecker finds the keys of joins that often fail.
//
// An error in a condition counts only if its row reaches the result, but an error in a key counts at once. So a join
// with such a key must not get rows that the joins written before it would have removed.
type keyChecker struct {
	fallible Columns // whose values often fail
	seen     map[*Node]bool
}

// mayFail reports whether some conditions on the rows of a node have an equality that can be a key, and often fails.
func (k *keyChecker) mayFail(n *Node, cond []*expr.Expr) bool {
	if cond != nil {
		k.visit(n)
	}
	return slices.ContainsFunc(cond, func(c *expr.Expr) bool {
		isEquality := c.Op == "=" || c.Op == expr.OpNotDistinct || c.Op == "= any"
		return isEquality && len(ColumnsOf(c.Args[0])) > 0 && len(ColumnsOf(c.Args[1])) > 0 && k.isFallible(c)
	})
}

func (k *keyChecker) isFallible(e *expr.Expr) bool { return OftenFails(e) || k.fallible.Touch(e) }

// visit notes the fallible columns of a tree.
func (k *keyChecker) visit(n *Node) {
	if k.seen == nil {
		k.fallible, k.seen = Columns{}, map[*Node]bool{}
	}
	if k.seen[n] {
		return
	}
	k.seen[n] = true
	for _, in := range n.In {
		k.visit(in)
	}
	values := n.Exprs
	if n.Kind == Ref {
		k.visit(n.View.Node)
		values = n.View.Outputs()
	}
	isAnyFallible := slices.ContainsFunc(n.Uses(), k.isFallible)
	for i, c := range n.New {
		switch {
		case n.Kind == Map, n.Kind == Ref, n.Kind == Group && i < len(values):
			k.fallible[c.Column] = k.isFallible(values[i])
		default:
			k.fallible[c.Column] = isAnyFallible
		}
	}
}
