package overview

import (
	"cmp"
	"slices"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// urgency lists the verdicts in the order in which they need attention.
var urgency = []nodev1.Verdict{
	nodev1.Verdict_VERDICT_FAILED, nodev1.Verdict_VERDICT_UNKNOWN, nodev1.Verdict_VERDICT_RESTARTING,
	nodev1.Verdict_VERDICT_WAITING, nodev1.Verdict_VERDICT_BEHIND, nodev1.Verdict_VERDICT_STARTING,
	nodev1.Verdict_VERDICT_KEEPS_UP, nodev1.Verdict_VERDICT_STANDING_BY, nodev1.Verdict_VERDICT_STOPPED,
	nodev1.Verdict_VERDICT_ENDED,
}

// Cluster sums up all jobs and nodes.
func Cluster(jobs []*nodev1.Status, nodes []*nodev1.Node) *nodev1.GetClusterResponse {
	a := &nodev1.GetClusterResponse{}
	for _, m := range jobs {
		o := Of(m)
		o.Findings, o.Vertices, o.Edges, o.Gauges = o.Findings[:min(1, len(o.Findings))], nil, nil, nil
		a.Jobs = append(a.Jobs, &nodev1.GetClusterResponse_JobSummary{Job: m.Job, Overview: o})
	}
	slices.SortFunc(a.Jobs, func(a, b *nodev1.GetClusterResponse_JobSummary) int {
		return cmp.Or(slices.Index(urgency, a.Overview.Verdict)-slices.Index(urgency, b.Overview.Verdict),
			cmp.Compare(severityOf(b.Overview), severityOf(a.Overview)), cmp.Compare(a.Job.Name, b.Job.Name))
	})
	for _, n := range nodes {
		a.Nodes = append(a.Nodes, summarize(n, jobs))
	}
	return a
}

func severityOf(o *nodev1.Overview) nodev1.Finding_Severity {
	if len(o.Findings) == 0 {
		return note
	}
	return o.Findings[0].Severity
}

func summarize(n *nodev1.Node, jobs []*nodev1.Status) *nodev1.GetClusterResponse_NodeSummary {
	s := &nodev1.GetClusterResponse_NodeSummary{Node: n}
	for _, m := range jobs {
		if isOver(m.Job) || !slices.Contains(m.Job.Nodes, n.Name) {
			continue
		}
		s.Jobs = append(s.Jobs, m.Job.Name)
		if m.Job.Lead == n.Name {
			s.Leads = append(s.Leads, m.Job.Name)
		}
		for _, t := range m.Stats.GetTasks() {
			if cmp.Or(t.Host, m.Job.Lead) == n.Name {
				s.Tasks++
			}
		}
	}
	return s
}
