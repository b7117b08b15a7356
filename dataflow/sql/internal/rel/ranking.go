package rel

// settlesRankings reports whether the readers of a view that a sink has share its steps, although it has a ranking
// without a limit. Its stored rows can then fill them, while a copy on a stream would begin empty.
//
// They do if its result needs such a ranking of rows without event time, and from planner 3 on also if it needs none.
// They copy other rankings without a limit, as in the stored plans of earlier releases.
func (p *Planner) settlesRankings(v *View) bool {
	if !v.optimized.Node.Has(isUnlimited) {
		return false
	}
	trial := *p
	trial.isTrial = true
	tree := trial.Optimize(v.Query).Node
	isNeeded := func(n *Node) bool { return isUnlimited(n) && n.Needed[n.New[0].Column] }
	return p.Version >= 3 && !tree.Has(isNeeded) ||
		tree.Has(func(n *Node) bool { return isNeeded(n) && !readsEventTime(n, map[*View]bool{}) })
}

func isUnlimited(n *Node) bool { return n.Kind == Top && n.Limit == NoLimit }

// readsEventTime reports whether a tree reaches a table with event time, except through views that have been seen.
func readsEventTime(n *Node, seen map[*View]bool) bool {
	return n.Has(func(n *Node) bool {
		if n.Kind == Ref && !seen[n.View] {
			seen[n.View] = true
			return readsEventTime(n.View.Node, seen)
		}
		return n.Kind == Scan && n.Source.EventTime != nil
	})
}
