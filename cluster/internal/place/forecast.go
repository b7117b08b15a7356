package place

import (
	"maps"
	"slices"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A Forecast keeps jobs that need a node at the same time from all choosing the same one.
//
// When a node is lost or drains, all its jobs look for a replacement before the cluster has recorded any choice. So
// each job sees the nodes as they will be when the jobs before it, in the order of their names, have chosen. Each node
// computes about the same forecast, so the leaders of jobs need not exchange their choices.
type Forecast struct {
	// Nodes has the nodes as they are now.
	Nodes []Node

	views map[string][]Node // by the name of a job that needs a node
}

// NewForecast returns the forecast for a cluster.
func NewForecast(c Cluster) Forecast {
	f := Forecast{Nodes: CountJobs(c.Nodes, c.Jobs), views: map[string][]Node{}}
	nodes := f.Nodes
	available := map[string]bool{}
	for _, n := range nodes {
		if !n.Draining && !n.Full {
			available[n.Name] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.Jobs)) {
		if j := c.Jobs[name]; mayNeedNode(j, available) {
			f.views[name] = nodes
			joining, leader := predictChoice(j, nodes)
			nodes = Assume(nodes, joining, leader)
		}
	}
	return f
}

// For returns the nodes among which a job chooses.
func (f Forecast) For(job string) []Node {
	if nodes, ok := f.views[job]; ok {
		return nodes
	}
	return f.Nodes
}

// mayNeedNode is a cheap test that spares most jobs a prediction.
func mayNeedNode(j *controlv1.Job, available map[string]bool) bool {
	r := j.Job
	isLeaving := func(name string) bool { return !available[name] }
	isNarrow := len(r.Nodes) < min(int(r.Width), len(available))
	return r.State == nodev1.Job_STATE_RUNNING &&
		(isNarrow || len(j.Refusals) > 0 || slices.ContainsFunc(r.Nodes, isLeaving))
}

// predictChoice returns the nodes that join a job next, and its next leader, or "" if that stays.
func predictChoice(j *controlv1.Job, all []Node) (joining []string, leader string) {
	if next := NextEpoch(j, all); next != nil {
		return Without(next.Nodes, j.Job.Nodes), ""
	}
	c, _ := NextChange(j, all, false)
	return []string{c.Add}, c.Successor
}

// CountJobs returns a copy of some nodes with the numbers of running jobs that each takes part in and leads.
func CountJobs(all []Node, jobs map[string]*controlv1.Job) []Node {
	parts, leads := map[string]int{}, map[string]int{}
	for _, j := range jobs {
		if j.Job.State == nodev1.Job_STATE_RUNNING {
			leads[j.Job.Lead]++
			for _, name := range j.Job.Nodes {
				parts[name]++
			}
		}
	}
	all = slices.Clone(all)
	for i, n := range all {
		all[i].Jobs, all[i].Leads = parts[n.Name], leads[n.Name]
	}
	return all
}

// Assume returns a copy of some nodes that counts a choice which the cluster has not recorded yet: a job joins some of
// them, and one leads it. The job takes a free CPU on each, because its load is not measured yet.
func Assume(all []Node, joining []string, leader string) []Node {
	all = slices.Clone(all)
	for i := range all {
		n := &all[i]
		n.Leads += oneIf(n.Name == leader)
		if slices.Contains(joining, n.Name) {
			n.Jobs++
			n.Free = max(n.Free-1, 0)
		}
	}
	return all
}
