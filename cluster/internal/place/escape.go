package place

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// An error does not tell whether its cause is the job or the node, so the job finds out by moving. It bars the node on
// which it has failed, and begins an epoch in which that runs no tasks. A bar is a refusal, which all releases store
// and respect. It ends with the node's process, with the job's submission, or after [BarTime].
//
// A barred node stays in the job to serve its state, and then leaves as a draining one does. Replicas would not do: two
// bad nodes may keep each other's.
//
// Invariant: each escape bars another node or drops a barred one, and a third of the nodes stay without a bar. So an
// error that follows the job, such as a poison record's, fails it after a bounded number of epochs, and does not
// pile the state of a large cluster on one node.

// A Fault is a failure of a job on one of its nodes.
type Fault struct {
	Node, Cause string
	IsLast      bool // the job has no restart left
	HasOwnInput bool // a source reads other input on each node
}

// maxEarlyBars limits the nodes that a job bars while it has restarts left. Mostly a service is down for all nodes
// then, and moves are in vain.
const maxEarlyBars = 2

// Escape returns the epoch in which a job goes on after a fault, or nil if the fault counts as the job's own. It does
// for a program on trial, and if no other node could read the input. Dirs is needed only if the node is barred already.
func Escape(j *controlv1.Job, f Fault, usable []Node, dirs []StateDir) *controlv1.StartRun {
	r := j.Job
	if f.HasOwnInput || IsOnTrial(j) || !slices.Contains(r.Nodes, f.Node) {
		return nil
	}
	bar := RefusalOf(f.Node, f.Cause, usable)
	bar.FailedRun, bar.Early = r.Run, !f.IsLast
	wasBarred := slices.Contains(Barred(j, usable), f.Node)
	j = withRefusal(j, bar)

	barred, accepting := Barred(j, usable), Accepting(j, WithFreeDisk(j, Connected(j, usable)))
	if len(barred) > 2*len(accepting) || !f.IsLast && len(barred) > min(maxEarlyBars, len(accepting)) {
		return nil
	}
	working := ChooseNodes(j, Names(named(accepting, r.Nodes)), accepting)
	if len(working) == 0 {
		return nil
	}
	next := newEpoch(j, working, describeBar(bar))
	next.Nodes, next.Refusal = append(next.Nodes, Without(Names(named(usable, r.Nodes)), working)...), bar
	if wasBarred { // it fails even without tasks
		next.Nodes = Without(next.Nodes, []string{f.Node})
		next.Nodes = append(next.Nodes, NodesWithState(latestOf(j), dirs, next.Nodes, Names(accepting))...)
		if r.Width == 0 || !canRestore(latestOf(j), next.Nodes, dirs) { // only the node can commit its own files
			return nil
		}
	}
	return next
}

// withRefusal returns a copy of a job that has a refusal in place of the node's earlier one.
func withRefusal(j *controlv1.Job, r *controlv1.Refusal) *controlv1.Job {
	j = proto.CloneOf(j)
	j.Refusals = append(slices.DeleteFunc(j.Refusals, func(o *controlv1.Refusal) bool { return o.Node == r.Node }), r)
	return j
}

// canRestore reports whether some nodes have all state of the latest checkpoint, 0 for none.
func canRestore(latest uint64, nodes []string, dirs []StateDir) bool {
	isElsewhere := func(d StateDir) bool { return !slices.Contains(nodes, d.Node) }
	_, missing := Restorable(latest, slices.DeleteFunc(slices.Clone(dirs), isElsewhere))
	return !slices.Contains(missing, latest)
}

// Barred returns the names of the nodes on whose current processes a job has failed.
func Barred(j *controlv1.Job, all []Node) (names []string) {
	for _, n := range all {
		if findRefusal(j, n).GetFailedRun() != 0 {
			names = append(names, n.Name)
		}
	}
	return names
}

// HasEscaped reports whether the current epoch of a job follows one that had no restart left.
func HasEscaped(j *controlv1.Job) bool {
	return slices.ContainsFunc(j.GetRefusals(), func(r *controlv1.Refusal) bool {
		return r.FailedRun != 0 && r.FailedRun+1 == j.Job.Run && !r.Early
	})
}

// BarTime returns how long an epoch runs before it tries a node again, given how many bars the job has lifted before.
// It is 0 for a node without a bar. Only records show whether the node is repaired, so each try may cost restarts.
func BarTime(j *controlv1.Job, n Node, lifted int) time.Duration {
	const maxDoublings = 6
	switch r := findRefusal(j, n); {
	case r.GetFailedRun() == 0:
		return 0
	case r.Early:
		return time.Minute << min(lifted, maxDoublings)
	}
	return 10 * time.Minute << min(lifted, maxDoublings)
}

// DescribeBars says which nodes a job avoids and why, one on each line, or returns "".
func DescribeBars(j *controlv1.Job, all []Node) string {
	var lines []string
	for _, n := range named(all, Barred(j, all)) {
		lines = append(lines, describeBar(findRefusal(j, n)))
	}
	return strings.Join(lines, "\n")
}

func describeBar(r *controlv1.Refusal) string {
	return fmt.Sprintf("moved away from %s, where it failed: %s", r.Node, r.Reason)
}
