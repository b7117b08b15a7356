package place

import (
	"fmt"
	"slices"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// A Change is the next step by which the leader of a running job changes its nodes. At most one field is set.
type Change struct {
	Add    string // a node that joins the job
	Remove string // a node that leaves it, and does not lead it
	// Successor is the node that leads next, because the leader leaves.
	Successor string
	// Upgrade has the nodes with another program on which the job goes on after a stop.
	Upgrade []string
}

// NextChange returns the next step towards the nodes that a running job should have. It reports false if the job has
// them, or must wait: for a lost node, which [NextEpoch] replaces, or for a node to go to. Upgrades says whether the
// job may go on with another program.
//
// Draining and barred nodes leave.
//
// Nodes join before others leave, and the leader leaves last. Before a trial the job leaves the draining nodes, so
// that its way back needs only nodes that stay. While it has that way, nothing changes, because a change takes a
// checkpoint.
func NextChange(j *controlv1.Job, all []Node, upgrades bool) (Change, bool) {
	r := j.Job
	usable := WithFreeDisk(j, Connected(j, SameProgram(j, all)))
	if len(Without(r.Nodes, Names(usable))) > 0 || canGoBack(j, all) {
		return Change{}, false
	}
	leaving := Without(r.Nodes, Without(Names(staying(usable)), Barred(j, usable)))
	remaining := Without(r.Nodes, leaving)
	if next := Successors(j, all); upgrades && len(next) > 0 {
		areStable := !slices.ContainsFunc(next, func(n Node) bool { return !n.Stable })
		if !MayTry(j, all) || len(remaining) == 0 || len(leaving) == 0 && areStable {
			return Change{Upgrade: Names(next)}, true
		}
	}

	// A node with its own input or output joins only with an epoch. The replacement of a node need not be stable.
	candidates := slices.DeleteFunc(staying(Accepting(j, usable)), func(n Node) bool {
		return !slices.Contains(remaining, n.Name) && (r.Width == 0 || !n.Stable && len(leaving) == 0)
	})
	switch joining := ChooseNodes(j, remaining, candidates)[len(remaining):]; {
	case len(joining) > 0:
		return Change{Add: joining[0]}, true
	case len(leaving) == 0 || len(remaining) == 0:
		return Change{}, false
	}
	if others := Without(leaving, []string{r.Lead}); len(others) > 0 {
		return Change{Remove: others[0]}, true
	}
	return Change{Successor: ChooseLeader(remaining, all)}, true
}

// staying returns the nodes that are not draining.
func staying(nodes []Node) []Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n Node) bool { return n.Draining })
}

// Successors returns the nodes with another program that should take over a job. They do so when too few nodes with the
// job's program are left, and more nodes run the other one, unless that has failed its trial. A job that cannot have a
// trial stays until one of its nodes drains.
func Successors(j *controlv1.Job, all []Node) (most []Node) {
	r, t, own := j.Job, j.Trial, SameProgram(j, all)
	left := len(staying(Accepting(j, own)))
	isLeaving := slices.ContainsFunc(own, func(n Node) bool { return n.Draining && slices.Contains(r.Nodes, n.Name) })
	if len(own) == 0 || !isLeaving && !MayTry(j, all) || r.Width > 0 && left >= int(r.Width) {
		return nil
	}

	byBuild := map[string][]Node{}
	for _, n := range staying(all) {
		if n.Lost != "" || n.Full || n.Build == own[0].Build || hasFailed(t, n.Build) {
			continue
		}
		byBuild[n.Build] = append(byBuild[n.Build], n)
		same := byBuild[n.Build]
		// The nodes that an update has not reached yet do not get the job back merely because new ones are lost.
		isRest := !isLeaving && t.GetState() == passed && n.Build == t.OldBuild && len(same) <= len(t.OldNodes)
		if len(same) > max(left, len(most)) && !isRest {
			most = same
		}
	}
	return most
}

// StrandedEpoch returns the epoch in which a job goes on with its successors, without a trial, because its own program
// lacks a part of its state. It could not start to hand itself over, and the update would wait for that. StrandedEpoch
// returns nil if the job has no successors, or has rejected them.
func StrandedEpoch(j *controlv1.Job, all []Node, dirs []StateDir) *controlv1.StartRun {
	successors := Successors(j, all)
	if len(successors) == 0 || isRejected(j, all) {
		return nil
	}
	needed := NodesWithState(latestOf(j), dirs, nil, Names(successors))
	return newEpoch(j, ChooseNodes(j, needed, successors),
		fmt.Sprintf("a part of its state is only on nodes with build %.6s", successors[0].Build))
}

// UpgradeEpoch returns the epoch in which a job goes on with another program. Needed are the successors that have
// replicas of its state.
func UpgradeEpoch(j *controlv1.Job, successors []Node, needed []string) *controlv1.StartRun {
	nodes := ChooseNodes(j, needed, successors)
	return &controlv1.StartRun{
		Name: j.Job.Name, ExpectRun: j.Job.Run, Lead: nodes[0], Nodes: nodes,
		Reason: fmt.Sprintf("stopped at a checkpoint to go on with build %.6s", successors[0].Build),
	}
}

// CheckDrain returns an error if a running job has no node to go to when the draining ones have left it.
func CheckDrain(j *controlv1.Job, all []Node) error {
	usable := staying(Accepting(j, WithFreeDisk(j, SameProgram(j, all))))
	if j.Job.Width == 0 {
		usable = slices.DeleteFunc(usable, func(n Node) bool { return !slices.Contains(j.Job.Nodes, n.Name) })
	}
	switch {
	case len(usable) > 0 || len(Successors(j, all)) > 0:
		return nil
	case isRejected(j, all):
		return fmt.Errorf("job %s: %s", j.Job.Name, DescribeTrial(j, all))
	}
	return fmt.Errorf("no other node can run job %s; start one, or stop the job", j.Job.Name)
}
