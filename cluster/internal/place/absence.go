package place

import (
	"cmp"
	"fmt"
	"slices"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// Absences says why nodes do not take part in a running job, in the order of the nodes. A reason is the rest of a
// sentence that begins with the node's name.
func Absences(j *controlv1.Job, all []Node) (absences []*nodev1.Absence) {
	r := j.GetJob()
	if r.GetState() != nodev1.Job_STATE_RUNNING {
		return nil
	}

	// A job moves to new nodes after its next checkpoint. Pretend that it has just taken one, to learn which nodes it
	// will use.
	saved := &controlv1.Job{Job: r, Refusals: j.Refusals, Checkpoints: []*controlv1.Checkpoint{
		{Id: 1, Run: r.Run, Holders: r.Nodes},
	}}
	next, build := NextEpoch(saved, AllStable(all)), buildOf(j, all)
	for _, n := range all {
		disconnected := slices.IndexFunc(all, func(o Node) bool {
			return slices.Contains(r.Nodes, o.Name) && Disconnected(n, o)
		})
		refusal, why := findRefusal(j, n), ""
		switch {
		case n.Lost != "":
			why = "cannot be reached: " + n.Lost
		case n.Build != build:
			why = fmt.Sprintf("runs another program (build %.6s, the job's is %.6s); build once with -trimpath and "+
				"copy the binary, see the manual on clusters", n.Build, build)
		case slices.Contains(r.Nodes, n.Name):
			continue
		case n.Draining:
			why = "is drained; undo that (drain -undo), or start it again"
		case refusal.GetFailedRun() != 0:
			why = fmt.Sprintf("made the job fail: %s; start that node again when this is fixed", refusal.Reason)
		case refusal != nil:
			why = fmt.Sprintf("refused: %s; start that node again when this is fixed", refusal.Reason)
		case n.Full:
			why = "has a full disk; make room for its directory (-data)"
		case disconnected >= 0:
			why = fmt.Sprintf("and %s do not reach each other", all[disconnected].Name)
		case next != nil && slices.Contains(next.Nodes, n.Name):
			why = "has joined, and the job is about to use it"
		default:
			why = fmt.Sprintf("is not needed: the job is on %d nodes, which is as many as it can use", len(r.Nodes))
		}
		absences = append(absences, &nodev1.Absence{Node: n.Name, Reason: why, Refused: refusal != nil})
	}
	return absences
}

// AllStable returns the nodes as they will be if they stay.
func AllStable(nodes []Node) []Node {
	nodes = slices.Clone(nodes)
	for i := range nodes {
		nodes[i].Stable = true
	}
	return nodes
}

// SameProgram returns the nodes that can be reached and run the program of a job. If the job is nil, it returns the
// nodes with the program that most nodes run.
func SameProgram(j *controlv1.Job, all []Node) []Node {
	build := buildOf(j, all)
	return slices.DeleteFunc(slices.Clone(all), func(n Node) bool { return n.Lost != "" || n.Build != build })
}

// buildOf returns the program of a job: the one that most of its nodes run, because these have its state. While nodes
// get another program one after the other, the job follows when half of its nodes have it. If as many nodes of the job
// run two programs, the one counts that more nodes of the cluster run. A job that has lost its nodes waits rather than
// go to a program that its trial has rejected.
func buildOf(j *controlv1.Job, all []Node) (build string) {
	reached := slices.DeleteFunc(slices.Clone(all), func(n Node) bool { return n.Lost != "" })
	ofJob, ofCluster := map[string]int{}, map[string]int{} // how many nodes run each program
	for _, n := range reached {
		ofCluster[n.Build]++
		if slices.Contains(j.GetJob().GetNodes(), n.Name) {
			ofJob[n.Build]++
		}
	}
	for _, n := range reached {
		if cmp.Or(ofJob[n.Build]-ofJob[build], ofCluster[n.Build]-ofCluster[build]) > 0 {
			build = n.Build
		}
	}
	if t := j.GetTrial(); ofJob[build] == 0 && rejects(t) && build == t.Build {
		return t.OldBuild
	}
	return build
}
