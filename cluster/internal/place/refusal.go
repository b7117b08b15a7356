package place

import (
	"fmt"
	"slices"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// EpochWithout returns the epoch that follows one in which a node refuses to take part. It returns nil if fewer nodes
// would be left than refuse: then the leader may be wrong.
func EpochWithout(j *controlv1.Job, node, why string, usable []Node) *controlv1.StartRun {
	r := RefusalOf(node, why, usable)
	j = withRefusal(j, r)
	accepting := Accepting(j, usable)
	left := Without(j.Job.Nodes, Without(j.Job.Nodes, Names(accepting)))
	if len(left) == 0 || len(accepting) < len(usable)-len(accepting) {
		return nil
	}
	next := newEpoch(j, ChooseNodes(j, left, accepting), fmt.Sprintf("%s refused: %s", node, why))
	next.Refusal = r
	return next
}

// RefusalOf returns the refusal of the current process of a node.
func RefusalOf(node, why string, all []Node) *controlv1.Refusal {
	r := &controlv1.Refusal{Node: node, Reason: why}
	for _, n := range all {
		if n.Name == node {
			r.StartedUnixNanos = n.Started
		}
	}
	return r
}

// Accepting returns the nodes that have not refused to take part in a job since they were started.
func Accepting(j *controlv1.Job, nodes []Node) []Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n Node) bool { return findRefusal(j, n) != nil })
}

func findRefusal(j *controlv1.Job, n Node) *controlv1.Refusal {
	for _, r := range j.GetRefusals() {
		if r.Node == n.Name && r.StartedUnixNanos == n.Started {
			return r
		}
	}
	return nil
}
