package rel

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
)

// Detours counts the joins of an optimized query that store rows of facts which another order of joins would not: those
// that look up the dimension of a dimension, or a filtered dimension after one that removes nothing. It serves advice,
// and shapes no state.
func Detours(q Query) int {
	c := detourCounter{lookups: map[*Node]*lookup{}, isVisited: map[*View]bool{}}
	c.visit(q.Node)
	return c.detours
}

// A lookup is a join in which each row of the facts matches at most one row of a dimension, and not the other way round.
type lookup struct {
	facts, dimension *Node
	keys             []*expr.Expr // of the facts
	isFiltered       bool
}

type detourCounter struct {
	detours   int
	lookups   map[*Node]*lookup
	isVisited map[*View]bool
}

func (c *detourCounter) visit(n *Node) {
	if n.Kind == Ref && !c.isVisited[n.View] {
		c.isVisited[n.View] = true
		c.visit(n.View.Optimized().Node)
	}
	for _, in := range n.In {
		c.visit(in)
	}
	if c.lookups[n] = lookupOf(n); c.lookups[n] != nil && c.isDetour(c.lookups[n]) {
		c.detours++
	}
}

// isDetour reports whether a lookup would better come before one in its facts.
func (c *detourCounter) isDetour(l *lookup) bool {
	for n := l.facts; n.Kind == Filter || n.Kind == Map || n.Kind == Join; {
		earlier := c.lookups[n]
		if earlier == nil {
			n = n.In[0]
			continue
		}
		if earlier.dimension.Columns().Cover(And(l.keys...)) || l.isFiltered && !earlier.isFiltered {
			return true
		}
		n = earlier.facts
	}
	return false
}

// lookupOf returns the lookup that a node is, or nil.
func lookupOf(n *Node) *lookup {
	if n.Kind != Join || n.Join != Inner && n.Join != Left {
		return nil
	}
	keys := n.Equalities()
	if keys[0] == nil {
		return nil
	}
	isUnique := []bool{IsUnique(n.In[0], keys[0]), IsUnique(n.In[1], keys[1])}
	side := slices.Index(isUnique, true)
	if isUnique[0] == isUnique[1] || n.Join == Left && side == 0 {
		return nil
	}
	isFiltered := n.Join == Inner && n.In[side].Has(func(in *Node) bool { return in.Kind == Filter })
	return &lookup{facts: n.In[1-side], dimension: n.In[side], keys: keys[1-side], isFiltered: isFiltered}
}
