package api

import (
	"context"
	"net/http"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/cluster/internal/overview"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/internal/status"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/proto/node/v1/nodev1connect"
	"github.com/flyball-stream/flyball/proto/node/v1alpha/nodev1alphaconnect"
)

// services implements all Connect services. Most methods are those of the process and of the cluster.
type services struct {
	Process
	Cluster
	server *Server
}

func (s *Server) services() services {
	if s.Cluster == nil {
		return services{s.Process, noCluster{process: s.Process}, s}
	}
	return services{s.Process, s.Cluster, s}
}

// noCluster is the Cluster of a program that runs alone. It refuses requests with the code Unimplemented, except for
// those of [Listings] if its process has them.
type noCluster struct {
	process Process
	nodev1connect.UnimplementedNodeServiceHandler
	nodev1connect.UnimplementedAdminServiceHandler
	nodev1connect.UnimplementedScaleServiceHandler
	nodev1connect.UnimplementedDeployServiceHandler
}

func (c noCluster) ReadLogs(ctx context.Context, q *nodev1.ReadLogsRequest) (*nodev1.ReadLogsResponse, error) {
	if r, ok := c.process.(Listings); ok {
		return r.ReadLogs(ctx, q)
	}
	return c.UnimplementedNodeServiceHandler.ReadLogs(ctx, q)
}

func (c noCluster) ListCheckpoints(
	ctx context.Context, q *nodev1.ListCheckpointsRequest,
) (*nodev1.ListCheckpointsResponse, error) {
	if r, ok := c.process.(Listings); ok {
		return r.ListCheckpoints(ctx, q)
	}
	return c.UnimplementedAdminServiceHandler.ListCheckpoints(ctx, q)
}

func (noCluster) Leader(context.Context, string) (http.RoundTripper, error) { return nil, nil }

func (noCluster) NodeMetrics() report.NodeMetrics { return report.NodeMetrics{} }

// register adds the services. Each of their methods needs a row in [rights].
func (s services) register(mux *router) {
	options := connect.WithHandlerOptions(connect.WithReadMaxBytes(MaxRequest),
		connect.WithInterceptors(connect.UnaryInterceptorFunc(s.server.intercept),
			connect.UnaryInterceptorFunc(s.interceptAction)))
	mux.Handle(nodev1connect.NewNodeServiceHandler(s, options))
	mux.Handle(nodev1connect.NewAdminServiceHandler(s, options))
	mux.Handle(nodev1connect.NewScaleServiceHandler(s, options))
	mux.Handle(nodev1connect.NewTuneServiceHandler(s, options))
	mux.Handle(nodev1connect.NewTierServiceHandler(s.server.Tiers, options))
	mux.Handle(nodev1connect.NewDeployServiceHandler(s, options))
	mux.Handle(nodev1connect.NewHistoryServiceHandler(s, options))
	mux.Handle(nodev1connect.NewStatusServiceHandler(s, options))
	mux.Handle(nodev1connect.NewConsoleServiceHandler(s, options))
	mux.Handle(nodev1alphaconnect.NewSourceServiceHandler(s, options))
	mux.Handle(nodev1alphaconnect.NewExportServiceHandler(s, options))
}

// TakeSavepoint checks the label, and takes the savepoint.
func (s services) TakeSavepoint(
	ctx context.Context, q *nodev1.TakeSavepointRequest,
) (*nodev1.TakeSavepointResponse, error) {
	if err := report.CheckLabel(q.Label); err != nil {
		return nil, connect.NewError(connect.CodeInvalidArgument, err)
	}
	return s.Process.TakeSavepoint(ctx, q)
}

// statusToExplain returns the status of a job. It waits for a leader, unless this node knows why none answers.
func (s services) statusToExplain(ctx context.Context, q *nodev1.GetStatusRequest) (*nodev1.Status, error) {
	m, err := s.Status(ctx, q, false)
	if code := connect.CodeOf(err); err == nil || code != connect.CodeAborted && code != connect.CodeUnavailable {
		return m, err
	}
	if m, err := s.recordOnly(ctx, q.Name, err); err == nil && len(m.LostVoters)+len(m.SilentNodes) > 0 {
		return m, nil
	}
	return s.Status(ctx, q, true)
}

// ExplainJob renders the status of a job. A leader of an earlier release has no status, and renders the text itself.
func (s services) ExplainJob(ctx context.Context, q *nodev1.ExplainJobRequest) (*nodev1.ExplainJobResponse, error) {
	job := &nodev1.GetStatusRequest{}
	if s.server.Cluster != nil { // a program that runs alone has always ignored the name
		job.Name = q.Name
	}
	m, err := s.statusToExplain(ctx, job)
	if connect.CodeOf(err) == connect.CodeUnimplemented && !isViewer(ctx) { // that text has keys and errors
		if leader, _ := s.Leader(ctx, q.Name); leader != nil {
			return NodeClient(leader).ExplainJob(ctx, q)
		}
		m, err = s.Status(ctx, job, true) // this node has just taken over
	}
	if err != nil && connect.CodeOf(err) != connect.CodeNotFound && s.lostVoters() != nil {
		m, err = s.recordOnly(ctx, q.Name, err)
	}
	if err != nil {
		return nil, err
	}
	text, json := s.server.explain(m)
	return &nodev1.ExplainJobResponse{Text: text, Json: json}, nil
}

// explain returns the answer of the command why. It begins with the sentence of the overview.
func (s *Server) explain(m *nodev1.Status) (text, json string) {
	o := overview.Of(m)
	v := report.Verdict{Word: overview.Word(o.Verdict), Sentence: o.Sentence, Record: overview.RecordOf(m)}
	for _, a := range m.Job.GetAbsences() {
		if a.Refused {
			v.Without = append(v.Without, a.Node+": "+a.Reason)
		}
	}
	return report.Explain(status.Stats(m), v)
}
