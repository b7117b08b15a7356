package api

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/access"
	"github.com/flyball-stream/flyball/cluster/internal/layout"
	"github.com/flyball-stream/flyball/cluster/internal/overview"
	"github.com/flyball-stream/flyball/cluster/internal/redact"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/dataflow/plan"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// GetAccess returns the rights of the caller.
func (s services) GetAccess(ctx context.Context, _ *nodev1.GetAccessRequest) (*nodev1.GetAccessResponse, error) {
	g := access.Of(ctx)
	a := &nodev1.GetAccessResponse{
		View: true, Inspect: g.Has(access.Inspect), Records: g.Has(access.Records), Operate: g.Has(access.Operate),
		WhyNoRecords: g.WhyNot(access.Records), WhyNoOperate: g.WhyNot(access.Operate),
		Alone: s.server.Cluster == nil, Name: s.server.Name, Release: s.server.Release,
		Program: "flyball", Connection: "-to " + s.server.Address,
	}
	if s.server.IsEmbedded {
		a.Program, a.Connection = "", ""
		return a, nil
	}
	if path, err := os.Executable(); err == nil {
		a.Program = report.Quote(filepath.Base(path))
	}
	if a.Alone {
		a.Connection = "-http " + s.server.Address
	}
	if s.server.Guard.TLS {
		a.Connection += " -ca AUTHORITIES.pem"
	}
	switch {
	case s.server.Guard.Token != "":
		a.Connection += " -token TOKEN"
	case s.server.Guard.TLS:
		a.Connection += " -cert CERTIFICATE.pem -key KEY.pem"
	}
	return a, nil
}

// statusTime is how long the console waits for the leader of a job. After that it says that there is no answer.
const statusTime = 10 * time.Second

// anyStatus returns the status of a job, which has only its record if it does not run or its leader does not answer.
func (s services) anyStatus(ctx context.Context, name string) (*nodev1.Status, error) {
	waiting, cancel := context.WithTimeout(ctx, statusTime)
	defer cancel()
	m, err := s.Status(waiting, &nodev1.GetStatusRequest{Name: name}, false)
	if err != nil && connect.CodeOf(err) != connect.CodeNotFound {
		return s.recordOnly(ctx, name, err)
	}
	return m, err
}

// runningStatus returns the status of a job with its stats.
func (s services) runningStatus(ctx context.Context, name string) (*nodev1.Status, error) {
	m, err := s.anyStatus(ctx, name)
	switch {
	case err != nil || m.Stats != nil:
		return m, err
	case isOver(m.Job):
		return nil, publicErrorf(connect.CodeFailedPrecondition, "job %s does not run", m.Job.Name)
	}
	return nil, publicErrorf(connect.CodeUnavailable, "job %s has no figures at present: %s", m.Job.Name, m.Unavailable)
}

// GetOverview says whether a job is well.
func (s services) GetOverview(ctx context.Context, q *nodev1.GetOverviewRequest) (*nodev1.GetOverviewResponse, error) {
	if q.At != nil {
		return s.overviewAt(ctx, q)
	}
	m, err := s.anyStatus(ctx, q.Name)
	if err != nil {
		return nil, err
	}
	m = withoutPasswords(m)
	o := overview.Of(m)
	for _, f := range o.Findings {
		f.Remedy = s.server.Annotate(f.Remedy)
	}
	return &nodev1.GetOverviewResponse{Overview: o, Job: m.Job, Submission: submissionOf(m.Job)}, nil
}

// withoutPasswords masks passwords before long texts are cut, which could leave a password without the @ behind it.
func withoutPasswords(m *nodev1.Status) *nodev1.Status { return redact.Message(m) }

// GetPlan returns the plan of a job with its layout.
func (s services) GetPlan(ctx context.Context, q *nodev1.GetPlanRequest) (*nodev1.GetPlanResponse, error) {
	m, err := s.runningStatus(ctx, q.Name)
	if err != nil {
		if plan := s.pastPlan(ctx, q.Name); plan != nil {
			m, err = &nodev1.Status{Plan: plan}, nil
		}
	}
	if err != nil {
		return nil, err
	}
	return &nodev1.GetPlanResponse{Plan: m.Plan, Layout: layout.Of(m.Plan), Version: overview.PlanVersion(m.Plan)}, nil
}

// vertexOf returns the status of a running job, and the vertex that has a name or a step with that name.
func (s services) vertexOf(ctx context.Context, job, name string) (*nodev1.Status, *nodev1.Plan_Vertex, error) {
	m, err := s.runningStatus(ctx, job)
	if err != nil {
		return nil, nil, err
	}
	v := overview.FindVertex(m.Plan, name)
	if v == nil {
		return nil, nil, publicErrorf(connect.CodeNotFound, "job %s has no step %.100q; the command plan lists them",
			m.Job.Name, name)
	}
	return m, v, nil
}

// GetVertex returns the details of a vertex.
func (s services) GetVertex(ctx context.Context, q *nodev1.GetVertexRequest) (*nodev1.GetVertexResponse, error) {
	m, v, err := s.vertexOf(ctx, q.Name, q.Vertex)
	if err != nil {
		return nil, err
	}
	return overview.Vertex(m, v), nil
}

// ListSubtasks lists the subtasks of a vertex.
func (s services) ListSubtasks(
	ctx context.Context, q *nodev1.ListSubtasksRequest,
) (*nodev1.ListSubtasksResponse, error) {
	m, v, err := s.vertexOf(ctx, q.Name, q.Vertex)
	if err != nil {
		return nil, err
	}
	return overview.Subtasks(m, v, q), nil
}

// GetTuner describes the tuner of a job.
func (s services) GetTuner(ctx context.Context, q *nodev1.GetTunerRequest) (*nodev1.GetTunerResponse, error) {
	m, err := s.runningStatus(ctx, q.Name)
	if err != nil {
		return nil, err
	}
	return &nodev1.GetTunerResponse{Tuner: m.Stats.Tuning}, nil
}

// Manifests is implemented by a [Process] that runs jobs.
type Manifests interface {
	// Manifest returns a checkpoint of a job that this process leads.
	Manifest(ctx context.Context, job string, checkpoint uint64) (*snapshot.Manifest, error)
}

// Graphs is implemented by a [Process] that runs jobs.
type Graphs interface {
	// Graph returns the graph of a job that this process leads.
	Graph(ctx context.Context, job string) (*plan.Graph, error)
}

// sourceOf returns the connector of a source, or nil.
func (s services) sourceOf(ctx context.Context, job, step string) any {
	if graphs, ok := s.Process.(Graphs); ok {
		if g, err := graphs.Graph(ctx, job); err == nil && g.Step(step) != nil {
			return g.Step(step).Source.Source
		}
	}
	return nil
}

// ListSplits lists the splits of a source, as the latest checkpoint has them.
func (s services) ListSplits(ctx context.Context, q *nodev1.ListSplitsRequest) (*nodev1.ListSplitsResponse, error) {
	leader, err := s.Leader(ctx, q.Name)
	if err != nil {
		return nil, err
	}
	if leader != nil && Caller(ctx) == "" {
		return NodeClient(leader).ListSplits(ctx, q)
	}
	m, err := s.runningStatus(ctx, q.Name)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(m.Plan.Steps, func(s *nodev1.Plan_Step) bool { return s.Source && s.Name == q.Step }) {
		return nil, publicErrorf(connect.CodeNotFound, "job %s has no source %.100q; the command plan lists them",
			m.Job.Name, q.Step)
	}
	last := m.Stats.Checkpoints.GetLast()
	manifests, ok := s.Process.(Manifests)
	if !ok || last.GetId() == 0 {
		return &nodev1.ListSplitsResponse{}, nil
	}
	manifest, err := manifests.Manifest(ctx, q.Name, last.Id)
	if err != nil { // a later checkpoint may have replaced it
		return nil, connect.NewError(connect.CodeUnavailable, err)
	}
	return overview.Splits(s.sourceOf(ctx, q.Name, q.Step), manifest.SplitsOf(q.Step), last, q), nil
}

// maxAsked is the number of jobs whose leaders are asked at the same time.
const maxAsked = 16

// GetCluster returns all jobs with their verdicts, and all nodes.
func (s services) GetCluster(ctx context.Context, _ *nodev1.GetClusterRequest) (*nodev1.GetClusterResponse, error) {
	var nodes *nodev1.ListNodesResponse
	var err error
	var asked sync.WaitGroup
	if s.server.Cluster != nil {
		asked.Go(func() { nodes, err = s.ListNodes(ctx, &nodev1.ListNodesRequest{}) })
	}
	jobs, trouble := s.ListJobs(ctx, &nodev1.ListJobsRequest{})
	all := s.statuses(ctx, jobs.GetJobs())
	asked.Wait()
	if err != nil {
		return nil, err
	}

	a := overview.Cluster(all, nodes.GetNodes())
	for _, j := range a.Jobs {
		j.Submission = submissionOf(j.Job)
	}
	if trouble == nil {
		_, trouble = s.Readiness()
	}
	if trouble != nil {
		a.Trouble = describe(trouble)
	}
	if isViewer(ctx) {
		a = redact.Private(a)
	}
	return a, nil
}

// statuses returns the status of each job that still exists.
func (s services) statuses(ctx context.Context, jobs []*nodev1.Job) []*nodev1.Status {
	all, slots := make([]*nodev1.Status, len(jobs)), make(chan struct{}, maxAsked)
	var asked sync.WaitGroup
	for i, j := range jobs {
		slots <- struct{}{}
		asked.Go(func() {
			defer func() { <-slots }()
			if m, err := s.anyStatus(ctx, j.Name); err == nil {
				all[i] = withoutPasswords(m)
			}
		})
	}
	asked.Wait()
	return slices.DeleteFunc(all, func(m *nodev1.Status) bool { return m == nil })
}
