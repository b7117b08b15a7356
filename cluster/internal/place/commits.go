package place

import (
	"fmt"
	"slices"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// CommitObstacle returns why an epoch of a job must not commit between checkpoints, or "". Older has the nodes whose
// release cannot read a commit log.
//
// A job may go to any node, so one older node is a way back to its release. The way back from a trial leads to a
// checkpoint, which commits would pass without the cluster knowing. And a node that has no leader would not learn that
// its job has been canceled.
func CommitObstacle(j *controlv1.Job, epoch uint64, hasLeader bool, older []string) string {
	switch {
	case len(older) > 0:
		return fmt.Sprintf("node %s runs a release without a commit log", slices.Min(older))
	case IsOnTrial(j):
		return "its build is on trial"
	case !hasLeader:
		return "the cluster has no leader"
	case j.GetJob().GetRun() > epoch:
		return "it is about to start on other nodes"
	}
	return ""
}
