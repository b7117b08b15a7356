package api

import (
	"context"
	"net/http"

	"github.com/flyball-stream/flyball/cluster/internal/report"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	nodev1alpha "github.com/flyball-stream/flyball/proto/node/v1alpha"
)

// A Process runs jobs: a node, or a program that runs one flow alone. Methods with a request and a response are those
// of the services in proto/node. Any goroutine may call them.
type Process interface {
	ListJobs(context.Context, *nodev1.ListJobsRequest) (*nodev1.ListJobsResponse, error)
	GetJob(context.Context, *nodev1.GetJobRequest) (*nodev1.GetJobResponse, error)
	// Status returns the status of a running job with its stats, or an error. If patient is set, it waits while the
	// job changes its leader. The code Unimplemented says that the leader runs a release without a status.
	Status(ctx context.Context, q *nodev1.GetStatusRequest, patient bool) (*nodev1.Status, error)
	// LedJobs returns the status of each running job that this process leads.
	LedJobs() []*nodev1.Status

	StopJob(context.Context, *nodev1.StopJobRequest) (*nodev1.StopJobResponse, error)
	TakeSavepoint(context.Context, *nodev1.TakeSavepointRequest) (*nodev1.TakeSavepointResponse, error)
	RescaleJob(context.Context, *nodev1.RescaleJobRequest) (*nodev1.RescaleJobResponse, error)
	BalanceJob(context.Context, *nodev1.BalanceJobRequest) (*nodev1.BalanceJobResponse, error)
	TuneJob(context.Context, *nodev1.TuneJobRequest) (*nodev1.TuneJobResponse, error)
	RereadTables(context.Context, *nodev1alpha.RereadTablesRequest) (*nodev1alpha.RereadTablesResponse, error)

	GetRow(context.Context, *nodev1.GetRowRequest) (*nodev1.GetRowResponse, error)
	// WatchTable opens a stream, which outlasts the context. The caller must close it.
	WatchTable(context.Context, *nodev1.WatchTableRequest) (TableStream, error)

	// Readiness is the answer to /readyz: nil if all jobs are well, and a node may be lost.
	Readiness() (warning string, err error)
	// NodeReady is the answer to /readyz/node: nil if this process does its part.
	NodeReady() error
}

// A Cluster does what only a node can do.
type Cluster interface {
	SubmitJob(context.Context, *nodev1.SubmitJobRequest) (*nodev1.SubmitJobResponse, error)
	ApplyJob(context.Context, *nodev1.ApplyJobRequest) (*nodev1.ApplyJobResponse, error)
	OpenJob(context.Context, *nodev1.OpenJobRequest) (*nodev1.OpenJobResponse, error)
	CloseJob(context.Context, *nodev1.CloseJobRequest) (*nodev1.CloseJobResponse, error)

	Listings
	DeleteCheckpoint(context.Context, *nodev1.DeleteCheckpointRequest) (*nodev1.DeleteCheckpointResponse, error)

	// ListNodes lists this node first.
	ListNodes(context.Context, *nodev1.ListNodesRequest) (*nodev1.ListNodesResponse, error)
	RemoveNode(context.Context, *nodev1.RemoveNodeRequest) (*nodev1.RemoveNodeResponse, error)
	DrainNode(context.Context, *nodev1.DrainNodeRequest) (*nodev1.DrainNodeResponse, error)

	// Leader returns a transport to the node that leads a job, or nil if that is this node or none.
	Leader(ctx context.Context, job string) (http.RoundTripper, error)
	NodeMetrics() report.NodeMetrics
}

// Listings lists the log and the checkpoints of a job. A program that runs alone may have it, too.
type Listings interface {
	ReadLogs(context.Context, *nodev1.ReadLogsRequest) (*nodev1.ReadLogsResponse, error)
	ListCheckpoints(context.Context, *nodev1.ListCheckpointsRequest) (*nodev1.ListCheckpointsResponse, error)
}
