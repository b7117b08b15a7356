package restore

import (
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// OrderFor returns an order with only as much of its checkpoint as a host needs: the segments of the key groups that it
// restores, the splits and tokens that are bound to it, and the watermarks and schemas. The leader's host needs all.
func OrderFor(host string, order message.Deploy, p *plan.Plan) message.Deploy {
	if order.Restored == nil || host == order.Leader {
		return order
	}
	members, index := map[string]plan.Members{}, slices.Index(order.Hosts, host)
	for _, v := range p.Vertices {
		for _, s := range v.Steps {
			members[p.Graph.Steps[s].Name] = order.Assignment.Vertices[v.ID]
		}
	}

	m, hasSchema := *order.Restored, map[[2]string]bool{}
	m.Tasks, m.Tuning, m.Progress, m.Excerpt = slices.Clone(m.Tasks), nil, nil, &snapshot.Excerpt{}
	for i := range m.Tasks {
		t := &m.Tasks[i]
		t.Splits = filter(t.Splits, func(s *snapshot.SplitOffset) bool { return s.Host == host })
		t.Commits = filter(t.Commits, func(c *snapshot.PendingCommit) bool { return c.Host == host })
		t.States = nil
		for _, s := range order.Restored.Tasks[i].States {
			of, name := members[s.Step], [2]string{s.Step, s.State}
			s.Segments = filter(s.Segments, func(r *snapshot.Ref) bool {
				return int(r.KeyGroup) < len(of.Owners) && of.Tasks[of.Owners[r.KeyGroup]].Host == index
			})
			if len(s.Segments) > 0 || !hasSchema[name] {
				t.States, hasSchema[name] = append(t.States, s), true
			}
		}
	}
	order.Restored = &m
	return order
}

// filter returns a new slice of the elements for which keep is true.
func filter[T any](all []T, keep func(*T) bool) (kept []T) {
	for i := range all {
		if keep(&all[i]) {
			kept = append(kept, all[i])
		}
	}
	return kept
}

// IsElsewhere reports whether a step has state of some key groups, which are in ascending order, in another store than
// this host's own.
func (r *Restored) IsElsewhere(step string, groups []int) bool {
	for ref := range r.Runs.All() {
		if ref.Step == step && ref.Store != r.Store.ID() {
			if _, found := slices.BinarySearch(groups, int(ref.KeyGroup)); found {
				return true
			}
		}
	}
	return false
}
