package place

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A Node may run a job.
type Node struct {
	Name, Zone  string
	Started     int64    // when its process started
	CPUs        int      // 0 until it has said how many
	Free        float64  // CPUs that have not been in use lately
	Jobs, Leads int      // running jobs in which it takes part, and which it leads
	Stable      bool     // it has been there for some time, see [Uptimes]
	Full        bool     // its disk is full
	Draining    bool     // it hands its work to others
	Unreachable []string // names of nodes that it does not reach
	Build       string   // of its program
	Tries       bool     // it knows the rules of trials, and state has replicas
	Lost        string   // why it cannot be reached, "" if it can
}

// NextEpoch returns the epoch that is to follow the current one of a job. It returns nil if the job runs where it
// should, or cannot go on.
func NextEpoch(j *controlv1.Job, all []Node) *controlv1.StartRun {
	r := j.Job
	if r.State != nodev1.Job_STATE_RUNNING {
		return nil
	}

	// Nodes of the job stay as long as they can, and others must have been there for some time.
	usable := WithFreeDisk(j, Connected(j, SameProgram(j, all)))
	lost := Without(r.Nodes, Names(usable))
	remaining := Without(r.Nodes, lost)
	nodes := ChooseNodes(j, remaining, slices.DeleteFunc(Accepting(j, usable), func(n Node) bool {
		return !n.Stable && !slices.Contains(remaining, n.Name)
	}))
	joined := nodes[len(remaining):]

	// A job that has lost all its nodes cannot go on, because its replicas were on them. Only a job with a single
	// node has its replicas on others. Such a job can also move from the last node with an old program to those with
	// a new one. A job without a checkpoint has no state to lose.
	canLoseAll := len(joined) > 0 && (len(r.Nodes) == 1 || len(j.Checkpoints) == 0)
	switch {
	case len(lost)+len(joined) == 0: // nothing has changed
		return nil
	case len(remaining) == 0 && !canLoseAll:
		return nil
	case len(lost) == 0 && (len(j.Checkpoints) == 0 || !IsSaved(j)): // the next epoch would repeat the work of this one
		return nil
	case len(lost) > 0:
		return newEpoch(j, nodes, whyLost(lost, all))
	}
	return newEpoch(j, nodes, strings.Join(joined, ", ")+" joined")
}

// whyLost says why a job goes on without some of its nodes.
func whyLost(lost []string, all []Node) string {
	var gone, full, other []string
	for _, name := range lost {
		i := slices.IndexFunc(all, func(n Node) bool { return n.Name == name })
		disconnected := func(n Node) bool { return Disconnected(n, all[i]) }
		switch {
		case i < 0 || all[i].Lost != "" || slices.ContainsFunc(all, disconnected):
			gone = append(gone, name)
		case all[i].Full:
			full = append(full, name)
		default:
			other = append(other, name)
		}
	}
	var parts []string
	for _, p := range []struct {
		reason string
		names  []string
	}{{"lost ", gone}, {"no room on the disk of ", full}, {"another program on ", other}} {
		if len(p.names) > 0 {
			parts = append(parts, p.reason+strings.Join(p.names, ", "))
		}
	}
	return strings.Join(parts, "; ")
}

// newEpoch returns the next epoch of a job on some nodes. The first node that has the latest checkpoint leads: one that
// has just joined may not have it.
func newEpoch(j *controlv1.Job, nodes []string, why string) *controlv1.StartRun {
	if n := len(j.Checkpoints); n > 0 {
		without := Without(nodes, j.Checkpoints[n-1].Holders)
		nodes = append(Without(nodes, without), without...)
	}
	return &controlv1.StartRun{Name: j.Job.Name, ExpectRun: j.Job.Run, Lead: nodes[0], Nodes: nodes, Reason: why}
}

// ChooseNodes adds nodes to the current nodes of a job, until it has as many as it should. The job keeps all nodes that
// it has, because each may have a part of its state. It adds draining nodes only if there is no other.
func ChooseNodes(j *controlv1.Job, has []string, usable []Node) (nodes []string) {
	nodes = slices.Clone(has)
	want := cmp.Or(int(j.Job.Width), len(usable))
	zones, others := map[string]int{}, []Node{} // how many nodes the job has in each zone
	for _, n := range usable {
		if slices.Contains(has, n.Name) {
			zones[n.Zone]++
		} else {
			others = append(others, n)
		}
	}
	if len(has) > 0 || len(staying(others)) > 0 {
		others = staying(others)
	}
	for len(nodes) < want && len(others) > 0 {
		next := slices.MaxFunc(others, func(a, b Node) int {
			return slices.Compare(rank(j, a, zones, want), rank(j, b, zones, want))
		})
		nodes = append(nodes, next.Name)
		others = slices.DeleteFunc(others, func(n Node) bool { return n.Name == next.Name })
		zones[next.Zone]++
	}
	return nodes
}

// AddProposed is like [ChooseNodes], but adds only usable nodes that another node has proposed, and that do not drain.
func AddProposed(j *controlv1.Job, has, proposed []string, usable []Node) []string {
	return ChooseNodes(j, has, slices.DeleteFunc(staying(usable), func(n Node) bool {
		return !slices.Contains(proposed, n.Name) && !slices.Contains(has, n.Name)
	}))
}

// zoneLimit returns how many of a job's nodes should be in one zone at most. With more, some replicas would have to
// stay in the zone, or pile up on the few nodes outside it.
func zoneLimit(width int) int { return (width + 1) / 2 }

// rank returns how good a node is for a job of some width that has nodes in some zones. The first difference between
// two ranks counts. Each job counts as one busy CPU at least, because the load of a new one is not measured yet.
func rank(j *controlv1.Job, n Node, zones map[string]int, width int) []int {
	last := len(j.Checkpoints) - 1
	hasState := last >= 0 && slices.Contains(j.Checkpoints[last].Holders, n.Name)
	free := int(math.Round(min(n.Free, float64(n.CPUs-n.Jobs))))
	return []int{oneIf(hasState), oneIf(zones[n.Zone] < zoneLimit(width)), free, -n.Jobs, -zones[n.Zone]}
}

// ChooseLeader returns the one of some nodes that leads the fewest jobs, or the first of several such.
func ChooseLeader(names []string, all []Node) string {
	nodes := named(all, names)
	if len(nodes) == 0 {
		return names[0]
	}
	return slices.MinFunc(nodes, func(a, b Node) int { return a.Leads - b.Leads }).Name
}

// LedBy returns the nodes of a job with a leader first.
func LedBy(leader string, nodes []string) []string {
	return append([]string{leader}, Without(nodes, []string{leader})...)
}

// oneIf converts a condition to a part of a rank.
func oneIf(b bool) int {
	if b {
		return 1
	}
	return 0
}

// Names returns the names of some nodes.
func Names(nodes []Node) (all []string) {
	for _, n := range nodes {
		all = append(all, n.Name)
	}
	return all
}

// Without returns the names that are not among others, in their order.
func Without(names, others []string) (rest []string) {
	for _, name := range names {
		if !slices.Contains(others, name) {
			rest = append(rest, name)
		}
	}
	return rest
}

// Disconnected reports whether two nodes do not reach each other. If only one of them says so, the other one may be
// dead, and is then missing among the nodes that are there.
func Disconnected(a, b Node) bool {
	return slices.Contains(a.Unreachable, b.Name) && slices.Contains(b.Unreachable, a.Name)
}

// Connected returns nodes that all reach each other, as the tasks of a job must. Of two disconnected nodes it leaves
// one out: it prefers nodes of the job, and among these the leader.
func Connected(j *controlv1.Job, all []Node) (connected []Node) {
	nodes := j.GetJob().GetNodes()
	position := func(n Node) uint { return uint(slices.Index(nodes, n.Name)) } // the greatest for other nodes
	for _, n := range slices.SortedStableFunc(slices.Values(all), func(a, b Node) int {
		return cmp.Compare(position(a), position(b))
	}) {
		if !slices.ContainsFunc(connected, func(o Node) bool { return Disconnected(n, o) }) {
			connected = append(connected, n)
		}
	}
	return connected
}

// Met has the names of the nodes of which a process has learned that they are there, or that they have ended. It may
// win an election before it has met all, as in a rolling update, and must not take the others for lost.
type Met map[string]bool

// Knows reports whether the process can tell which of some nodes are lost.
func (m Met) Knows(names []string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return !m[name] })
}

// Width returns how many nodes a flow is to have, 0 for all nodes. It is the number of subtasks of the widest step,
// however many splits these read, and not below a minimum. A flow needs all nodes if each has input or output of its
// own.
func Width(p *plan.Plan, minimum int) uint32 {
	if LocatedSource(p.Graph) != "" || LocatedSink(p.Graph) != "" {
		return 0
	}
	for _, v := range p.Vertices {
		minimum = max(minimum, v.Parallelism)
	}
	return uint32(minimum)
}

// LocatedSource returns the name of a step that reads other input on each node, "" if there is none.
func LocatedSource(g *plan.Graph) string {
	for _, s := range g.Steps {
		if s.Source != nil && operator.IsLocated(s.Source.Source) {
			return s.Name
		}
	}
	return ""
}

// LocatedSink returns the name of a step that writes to the machine that it runs on, "" if there is none.
func LocatedSink(g *plan.Graph) string {
	for _, s := range g.Steps {
		if operator.IsLocated(s.Sink) {
			return s.Name
		}
	}
	return ""
}
