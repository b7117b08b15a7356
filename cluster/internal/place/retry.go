package place

import (
	"slices"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// EndsProcesses is the kind of the failure of a job that has ended processes of nodes.
const EndsProcesses = "process"

// Retrier returns the node that submits a failed job again under its own program, or "" if none does. A job is tried
// once under each program, when more nodes run that than the one under which it has failed. The old program of a failed
// trial needs only one node. A job that a user has asked to end is not tried again. One that has ended processes
// waits until all nodes have the program: more deaths would fail the trials of other jobs, and so the update.
func Retrier(j *controlv1.Job, all []Node) (name string) {
	r := j.Job
	if r.State != nodev1.Job_STATE_FAILED || r.Failure.GetStopping() || r.Build == "" {
		return ""
	}
	most := len(withBuild(all, r.Build))
	if r.Failure.GetKind() == EndsProcesses {
		most = len(all) - 1
	}
	for _, n := range all {
		if !n.Stable || n.Full || n.Build == r.Build || slices.Contains(r.FailedBuilds, n.Build) ||
			hasFailed(j.Trial, n.Build) {
			continue
		}
		if AwaitsOldBuild(j) && n.Build == j.Trial.OldBuild {
			return n.Name
		}
		if same := len(withBuild(all, n.Build)); same > most && !n.Draining {
			name, most = n.Name, same
		}
	}
	return name
}
