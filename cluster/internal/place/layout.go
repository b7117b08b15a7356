package place

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A Cluster is all that placement depends on.
type Cluster struct {
	Nodes  []Node // that can be reached, sorted by name
	Jobs   map[string]*controlv1.Job
	Copies int // replicas of each part of a job's state

	fixed map[string]time.Time // has the names of jobs that do not move merely for a better layout; see [Pacer]
}

// A Layout says where everything in a cluster should be.
type Layout struct {
	Cluster Cluster
	// Jobs has the nodes of each running job, the leader first.
	Jobs map[string][]string
	// Moves lead to these nodes, in this order. They do not include the replacement of nodes that are lost, full or
	// draining, nor the growth of a job that is too narrow, which [NextEpoch] and [NextChange] do at once.
	Moves []Move
}

// A Move improves the layout by a change of one job. If it only has a Leader, the old one stays in the job.
type Move struct {
	Job    string
	Add    string // a node that joins first, or ""
	Remove string // a node that leaves, or ""
	Leader string // the next leader, "" if it stays the same
	Why    string
}

// Fits reports whether a job still has the nodes and the leader for which m was made.
func (m Move) Fits(r *nodev1.Job) bool {
	has := func(name string) bool { return slices.Contains(r.Nodes, name) }
	if m.Remove == "" {
		return has(m.Leader) && m.Leader != r.Lead
	}
	keepsWidth := m.Add != "" || len(r.Nodes) > int(r.Width)
	return keepsWidth && has(m.Remove) && !has(m.Add) && (m.Remove == r.Lead) == (m.Leader != "") &&
		(m.Leader == "" || m.Leader == m.Add || has(m.Leader))
}

// Arrange returns the layout that a cluster should have. It starts from the current one, and changes that only as far
// as these rules demand, in this order:
//
//  1. A job has as many nodes as its width, among those that stay and take it.
//  2. No zone has more than half of a job's nodes, rounded up, if nodes of other zones have room.
//  3. No job runs on a node that has more jobs for each CPU than another node would have with it.
//  4. The leader of a job leads at most two jobs more than each other node of the job.
//
// Votes and replicas follow from the result; see [Layout.Voters] and [Layout.Keepers].
//
// Arrange ends, because each move lowers the first of these four sums that it changes: surplus nodes, nodes above the
// limit of their zone, jobs × (jobs + 1) ÷ CPUs of each node, and the square of the jobs that each node leads. For the
// same reason a cluster that makes the moves comes to rest. Measured load only forbids moves, and never causes one.
func Arrange(c Cluster) Layout { return arrange(c, math.MaxInt) }

// arrange is Arrange, but stops after some moves.
func arrange(c Cluster, moves int) Layout {
	a := newArrangement(c)
	for _, j := range a.jobs {
		a.complete(j)
	}
	if isSettled(c.Nodes) {
		for len(a.moves) < moves && (a.trim() || a.spreadZones() || a.spreadJobs() || a.spreadLeaders()) {
		}
	}

	l := Layout{Cluster: c, Jobs: map[string][]string{}, Moves: a.moves}
	for _, j := range a.jobs {
		l.Jobs[j.Job.Job.Name] = j.nodes
	}
	return l
}

// Voters returns the servers that should vote, given all of them with the leader first and the current voters next.
func (l Layout) Voters(servers []string) []string {
	return Names(ChooseVoters(staying(named(l.Cluster.Nodes, servers))))
}

// Keepers returns, for each node of a job, the nodes that should keep the replicas of its state.
func (l Layout) Keepers(job string) map[string][]string {
	j := &controlv1.Job{Job: &nodev1.Job{Nodes: l.Jobs[job], Width: l.Cluster.Jobs[job].Job.Width}}
	keepers := map[string][]string{}
	for _, name := range l.Jobs[job] {
		keepers[name] = TargetsOf(name, j, l.Cluster.Nodes, l.Cluster.Copies, false).Wanted()
	}
	return keepers
}

// named returns the nodes with some names, in the order of these.
func named(all []Node, names []string) (nodes []Node) {
	for _, name := range names {
		if i := slices.IndexFunc(all, func(n Node) bool { return n.Name == name }); i >= 0 {
			nodes = append(nodes, all[i])
		}
	}
	return nodes
}

// isSettled reports whether the nodes that stay have been there for some time, have said how many CPUs they have, and
// run the same program. Otherwise an update or a fault is under way, and a move might be in vain.
func isSettled(nodes []Node) bool {
	nodes = staying(nodes)
	return !slices.ContainsFunc(nodes, func(n Node) bool { return !n.Stable || n.CPUs == 0 || n.Build != nodes[0].Build })
}

// An arrangement is a layout in the making.
type arrangement struct {
	nodes  []Node // that may take jobs, with their counts of jobs so far
	byName map[string]*Node
	jobs   []*placed
	on     map[string][]*placed // the jobs that may move, by the name of a node
	moves  []Move
}

// placed is a running job in an arrangement.
type placed struct {
	*controlv1.Job
	nodes   []string // the leader first
	mayMove bool
}

func newArrangement(c Cluster) *arrangement {
	a := &arrangement{byName: map[string]*Node{}, on: map[string][]*placed{}}
	a.nodes = slices.DeleteFunc(staying(c.Nodes), func(n Node) bool { return n.Full })
	for i := range a.nodes {
		a.nodes[i].Jobs, a.nodes[i].Leads = 0, 0
		a.byName[a.nodes[i].Name] = &a.nodes[i]
	}
	for _, name := range slices.Sorted(maps.Keys(c.Jobs)) {
		j := c.Jobs[name]
		if j.Job.State != nodev1.Job_STATE_RUNNING {
			continue
		}
		// Before its first checkpoint an epoch may need the replicas of an earlier one, or may be about to fail.
		hasCheckpoint := len(j.Checkpoints) > 0 && j.Checkpoints[len(j.Checkpoints)-1].Run == j.Job.Run
		p := &placed{Job: j, mayMove: hasCheckpoint && c.fixed[name].IsZero() && j.Job.Width > 0 && !IsOnTrial(j)}
		a.jobs = append(a.jobs, p)
		a.put(p, slices.DeleteFunc(slices.Clone(j.Job.Nodes), func(name string) bool { return a.byName[name] == nil }))
	}
	return a
}

// put changes the nodes of a job.
func (a *arrangement) put(j *placed, nodes []string) {
	for i, name := range j.nodes {
		a.byName[name].Jobs--
		a.byName[name].Leads -= oneIf(i == 0)
		a.on[name] = slices.DeleteFunc(a.on[name], func(other *placed) bool { return other == j })
	}
	j.nodes = nodes
	for i, name := range nodes {
		a.byName[name].Jobs++
		a.byName[name].Leads += oneIf(i == 0)
		if j.mayMove {
			a.on[name] = append(a.on[name], j)
		}
	}
}

// complete gives a job the nodes that it lacks. It makes no other move until it has them.
func (a *arrangement) complete(j *placed) {
	r := j.Job.Job
	if len(j.nodes) == len(r.Nodes) && len(r.Nodes) >= min(cmp.Or(int(r.Width), len(a.nodes)), len(a.nodes)) {
		return
	}
	if nodes := ChooseNodes(j.Job, j.nodes, Accepting(j.Job, a.nodes)); !slices.Equal(nodes, r.Nodes) {
		j.mayMove = false
		a.put(j, nodes)
	}
}

// move records a move of a job from one node to another, which may be nil.
func (a *arrangement) move(j *placed, from, to *Node, why string) {
	m, nodes := Move{Job: j.Job.Job.Name, Remove: from.Name, Why: why}, Without(j.nodes, []string{from.Name})
	if to != nil {
		m.Add, nodes = to.Name, append(nodes, to.Name)
	}
	if from.Name == j.nodes[0] {
		m.Leader = a.leastLeading(nodes).Name
		nodes = LedBy(m.Leader, nodes)
	}
	a.put(j, nodes)
	a.moves = append(a.moves, m)
}

func (a *arrangement) leastLeading(names []string) *Node {
	return a.byName[slices.MinFunc(names, func(x, y string) int { return a.byName[x].Leads - a.byName[y].Leads })]
}

// inZone returns how many nodes a job has in a zone.
func (a *arrangement) inZone(j *placed, zone string) (n int) {
	for _, name := range j.nodes {
		n += oneIf(a.byName[name].Zone == zone)
	}
	return n
}

// takes reports whether a job can get a node.
func takes(j *placed, n *Node) bool {
	return !slices.Contains(j.nodes, n.Name) && findRefusal(j.Job, *n) == nil
}

// compareLoad compares the jobs for each CPU that two nodes would have with some more jobs.
func compareLoad(x *Node, moreOnX int, y *Node, moreOnY int) int {
	return cmp.Compare((x.Jobs+moreOnX)*y.CPUs, (y.Jobs+moreOnY)*x.CPUs)
}

// byLoad returns the nodes from the best one for another job to the worst.
func (a *arrangement) byLoad() (nodes []*Node) {
	for i := range a.nodes {
		nodes = append(nodes, &a.nodes[i])
	}
	slices.SortStableFunc(nodes, func(x, y *Node) int { return compareLoad(x, 1, y, 1) })
	return nodes
}

// leastNeeded returns the node that a job gives up first: the one with the most load in its largest zone. The leader
// comes last among equals.
func (a *arrangement) leastNeeded(j *placed) *Node {
	names := append(slices.Clone(j.nodes[1:]), j.nodes[0])
	above := func(n *Node) int { return max(0, a.inZone(j, n.Zone)-zoneLimit(int(j.Job.Job.Width))) }
	return a.byName[slices.MaxFunc(names, func(first, second string) int {
		x, y := a.byName[first], a.byName[second]
		return cmp.Or(cmp.Compare(above(x), above(y)), compareLoad(x, 0, y, 0))
	})]
}

// Each of the following methods makes one move for its rule of [Arrange], and reports whether there was one.

func (a *arrangement) trim() bool {
	for _, j := range a.jobs {
		if j.mayMove && len(j.nodes) > int(j.Job.Job.Width) {
			a.move(j, a.leastNeeded(j), nil, "it has more nodes than it can use")
			return true
		}
	}
	return false
}

func (a *arrangement) spreadZones() bool {
	if !slices.ContainsFunc(a.nodes, func(n Node) bool { return n.Zone != a.nodes[0].Zone }) {
		return false
	}
	for _, j := range a.jobs {
		limit, zones := zoneLimit(int(j.Job.Job.Width)), map[string]int{}
		isCrowded := false
		for _, name := range j.nodes {
			zone := a.byName[name].Zone
			zones[zone]++
			isCrowded = isCrowded || zones[zone] > limit
		}
		if !j.mayMove || !isCrowded {
			continue
		}
		for _, to := range a.byLoad() {
			if zones[to.Zone] < limit && takes(j, to) && a.hasRoom(to) {
				a.move(j, a.leastNeeded(j), to, "most of its nodes are in one zone")
				return true
			}
		}
	}
	return false
}

// hasRoom reports whether a node would have at most twice its share of jobs with another one, or just two. Otherwise
// the first node of a new zone, or the last one of a failing zone, would get all jobs of the cluster.
func (a *arrangement) hasRoom(n *Node) bool {
	jobs, cpus := 0, 0
	for _, other := range a.nodes {
		jobs, cpus = jobs+other.Jobs, cpus+other.CPUs
	}
	return n.Jobs < 2 || (n.Jobs+1)*cpus <= 2*jobs*n.CPUs
}

func (a *arrangement) spreadJobs() bool {
	nodes := a.byLoad()
	for _, from := range slices.Backward(nodes) {
		for _, to := range nodes {
			if from.Jobs < 2 || compareLoad(to, 1, from, 0) >= 0 {
				break
			}
			if to.Free+1 <= from.Free { // few jobs may be much work
				continue
			}
			if j := a.jobToMove(from, to); j != nil {
				a.move(j, from, to, "node "+from.Name+" has more than its share of jobs")
				return true
			}
		}
	}
	return false
}

// jobToMove returns a job that may move between two nodes, or nil. It prefers one that the first node leads if that
// leads more jobs than the second, and otherwise one that it does not.
func (a *arrangement) jobToMove(from, to *Node) (some *placed) {
	for _, j := range a.on[from.Name] {
		if !takes(j, to) || to.Zone != from.Zone && a.inZone(j, to.Zone) >= zoneLimit(int(j.Job.Job.Width)) {
			continue
		}
		if (j.nodes[0] == from.Name) == (from.Leads > to.Leads+1) {
			return j
		}
		some = cmp.Or(some, j)
	}
	return some
}

// leaderSlack is how many more jobs than another node of a job its leader may lead. It is above one, because a leader
// hands a job over by leaving it, so its state moves there and back.
const leaderSlack = 2

func (a *arrangement) spreadLeaders() bool {
	var best *placed
	gap := leaderSlack
	for _, j := range a.jobs {
		if !j.mayMove {
			continue
		}
		if d := a.byName[j.nodes[0]].Leads - a.leastLeading(j.nodes).Leads; d > gap {
			best, gap = j, d
		}
	}
	if best == nil {
		return false
	}
	next := a.leastLeading(best.nodes).Name
	a.moves = append(a.moves, Move{
		Job: best.Job.Job.Name, Leader: next, Why: "node " + best.nodes[0] + " leads more than its share of jobs",
	})
	a.put(best, LedBy(next, best.nodes))
	return true
}
