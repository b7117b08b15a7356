package node

import (
	"github.com/flyball-stream/flyball/cluster/internal/place"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// commitObstacle returns the function [actors.Epoch.CommitObstacle] of an epoch.
func commitObstacle(n *Node, r *nodev1.Job) func() string {
	return func() string {
		var older []string
		for _, m := range n.members.Nodes() {
			if !m.Logs {
				older = append(older, m.Name)
			}
		}
		leader, _ := n.control.Leader()
		return place.CommitObstacle(n.control.State().GetJobs()[r.Name], r.Run, leader != "", older)
	}
}
