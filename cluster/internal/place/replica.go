package place

import (
	"fmt"
	"slices"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// ReplicaHolders returns some of the candidates that together have a replica of the state directory of each owner, with
// a checkpoint or a later one. It also returns the owners of which they have none.
func ReplicaHolders(owners, candidates []string, checkpoint uint64, all []StateDir) (holders, missing []string) {
	for _, owner := range owners {
		own := slices.IndexFunc(all, func(d StateDir) bool { return d.Own && d.Node == owner })
		replica := slices.IndexFunc(all, func(d StateDir) bool {
			isRecent := slices.ContainsFunc(d.Checkpoints, func(c Checkpoint) bool { return c.ID >= checkpoint })
			return own >= 0 && d.Store == all[own].Store && slices.Contains(candidates, d.Node) && isRecent
		})
		switch {
		case replica < 0:
			missing = append(missing, owner)
		case !slices.Contains(holders, all[replica].Node):
			holders = append(holders, all[replica].Node)
		}
	}
	return holders, missing
}

// IsSaved reports whether the nodes of the current epoch had all state of the latest checkpoint when it was taken.
// Until an epoch has completed its own checkpoint, it may need the replica of a lost node's state.
func IsSaved(j *controlv1.Job) bool {
	n := len(j.Checkpoints)
	if n == 0 {
		return true
	}
	latest := j.Checkpoints[n-1]
	return latest.Run == j.Job.Run && len(Without(j.Job.Nodes, latest.Holders)) == 0
}

// CheckJob returns nil if a job runs on all nodes that it can use, counting new nodes, and has saved its state there.
// Then it can lose another node. A job that does not run needs no nodes. The error may be that of [CheckRollout].
func CheckJob(j *controlv1.Job, all []Node) error {
	r := j.Job
	if err := CheckRollout(j, all, ""); err != nil || r.State != nodev1.Job_STATE_RUNNING {
		return err
	}
	for _, a := range Absences(j, all) {
		if slices.Contains(r.Nodes, a.Node) {
			return fmt.Errorf("job %s runs on %v, and %s %s", r.Name, r.Nodes, a.Node, a.Reason)
		}
	}
	if lost := Without(r.Nodes, Names(all)); len(lost) > 0 {
		return fmt.Errorf("job %s runs on %v, and %v cannot be reached", r.Name, r.Nodes, lost)
	}
	if next := NextEpoch(j, AllStable(all)); next != nil {
		return fmt.Errorf("job %s runs on %v, and is about to run on %v", r.Name, r.Nodes, next.Nodes)
	}
	for _, n := range SameProgram(j, all) {
		if refusal := findRefusal(j, n); refusal != nil {
			return fmt.Errorf("job %s runs without %s: %s; start that node again when this is fixed", r.Name, n.Name,
				refusal.Reason)
		}
	}
	if !IsSaved(j) && !IsQuiet(j) {
		return fmt.Errorf("job %s has completed no checkpoint yet since it last started or moved", r.Name)
	}
	return nil
}
