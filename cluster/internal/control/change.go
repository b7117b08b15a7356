package control

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// ChangeFormat is the version of the rules that every node must know before a job changes within its epoch.
const ChangeFormat = 4

// applyFormat4 adds changes of a job within its epoch.
func applyFormat4(s *controlv1.State, c *controlv1.Command) error {
	if change := c.GetChangeJob(); change != nil {
		return changeJob(s, change)
	}
	return applyFormat3(s, c)
}

// changeJob changes the nodes, the leader or the parallelism of a running job. Only its leader may.
func changeJob(s *controlv1.State, c *controlv1.ChangeJob) error {
	j := s.Jobs[c.Name]
	switch {
	case len(c.Nodes) == 0:
		return fmt.Errorf("change job %s: it has no nodes", c.Name)
	case !isRunning(j) || j.Job.Run != c.Run:
		return staleError("change", c.Name, j, c.Run)
	case j.Job.Lead != c.ExpectLead && slices.Equal(j.Job.Nodes, c.Nodes): // it was handed over before
		return nil
	case j.Job.Lead != c.ExpectLead:
		return fmt.Errorf("change job %s: %w: %s leads it and not %s", c.Name, ErrStale, j.Job.Lead, c.ExpectLead)
	}

	j.Refusals = slices.DeleteFunc(j.Refusals, func(r *controlv1.Refusal) bool {
		return r.Node == c.Accepts || r.Node == c.Refusal.GetNode()
	})
	if c.Refusal != nil {
		j.Refusals = append(j.Refusals, proto.CloneOf(c.Refusal))
	}
	r := j.Job
	if r.Lead != c.Nodes[0] {
		r.HandedOver = r.Run
	}
	r.Lead, r.Nodes, r.Reason = c.Nodes[0], slices.Clone(c.Nodes), c.Reason
	r.RestartReason = c.RestartReason
	r.Parallelism, r.Width = c.Parallelism, c.Width
	return nil
}
