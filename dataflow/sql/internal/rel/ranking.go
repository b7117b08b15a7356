package rel

// ranksAllRows reports whether a view's result needs a ranking without a limit, of rows that have no event time.
//
// If a sink has that result, other readers share its steps, whose stored rows can fill them. They copy other rankings
// without a limit, as in the stored plans of earlier releases.
func (p *Planner) ranksAllRows(v *View) bool {
	if !v.optimized.Node.Has(isUnlimited) {
		return false
	}
	trial := *p
	trial.isTrial = true
	return trial.Optimize(v.Query).Node.Has(func(n *Node) bool {
		return isUnlimited(n) && n.Needed[n.New[0].Column] && !readsEventTime(n, map[*View]bool{})
	})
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
