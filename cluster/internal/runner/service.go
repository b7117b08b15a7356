package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/internal/status"
	"github.com/flyball-stream/flyball/cluster/node"
	"github.com/flyball-stream/flyball/dataflow/plan"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/proto/node/v1/nodev1connect"
	nodev1alpha "github.com/flyball-stream/flyball/proto/node/v1alpha"
)

// A service is the [api.Process] of a flow that runs outside a cluster. The methods of earlier releases ignore
// the name of the job.
type service struct {
	*Runner
}

// ListJobs lists the job of the program.
func (s service) ListJobs(context.Context, *nodev1.ListJobsRequest) (*nodev1.ListJobsResponse, error) {
	return &nodev1.ListJobsResponse{Jobs: []*nodev1.Job{s.describe(s.job.Stats())}}, nil
}

// GetJob describes the job of the program.
func (s service) GetJob(context.Context, *nodev1.GetJobRequest) (*nodev1.GetJobResponse, error) {
	return &nodev1.GetJobResponse{Job: s.describe(s.job.Stats())}, nil
}

// describe returns the record of the job.
func (s service) describe(now stats.Job) *nodev1.Job {
	r := &nodev1.Job{
		Name: cmp.Or(s.Name, now.Flow), Flow: now.Flow, Arguments: s.Arguments, State: nodev1.Job_STATE_RUNNING,
		Submitted: timestamppb.New(s.began), Moving: uint32(now.Moving),
		Figures: status.AddFigures(&nodev1.Figures{Since: timestamppb.New(s.began)}, &now),
	}
	if !s.isOver() {
		status.SetTrouble(r, &now)
		return r
	}
	r.State, r.Summary, r.Reason = nodev1.Job_STATE_ENDED, s.summary, s.unreadInput
	if s.err != nil {
		r.State = nodev1.Job_STATE_FAILED
		status.SetFailure(r, s.err)
	} else if s.stopped {
		r.State = nodev1.Job_STATE_STOPPED
	}
	return r
}

// Status returns the status of the job.
func (s service) Status(_ context.Context, q *nodev1.GetStatusRequest, _ bool) (*nodev1.Status, error) {
	m := s.LedJobs()[0]
	if q.Name != "" && q.Name != m.Job.Name {
		return nil, connect.NewError(connect.CodeNotFound, fmt.Errorf("no job %q; there is %s", q.Name, m.Job.Name))
	}
	if q.Trend {
		m.Trend = s.trend.Load().Samples()
	}
	return m, nil
}

// LedJobs returns the status of the job.
func (s service) LedJobs() []*nodev1.Status { return []*nodev1.Status{s.statusOf(s.job.Stats())} }

func (s service) statusOf(now stats.Job) *nodev1.Status {
	p := s.Plan
	if j, ok := jobAs[interface{ Plan() *plan.Plan }](s.Runner); ok { // a rescale changes the plan
		p = j.Plan()
	}
	return status.New(s.describe(now), &now, p, s.job.Bound(), s.Now())
}

// Manifest returns a checkpoint of the job.
func (s service) Manifest(_ context.Context, _ string, checkpoint uint64) (*snapshot.Manifest, error) {
	if j, ok := jobAs[interface{ Store() *snapshot.Store }](s.Runner); ok {
		return j.Store().Load(checkpoint)
	}
	return nil, snapshot.ErrNotFound
}

// Graph returns the graph of the job.
func (s service) Graph(context.Context, string) (*plan.Graph, error) { return s.Plan.Graph, nil }

// Readiness returns an error unless the job runs and has had no trouble since its latest checkpoint. A standby that
// could take over is ready, or a rolling deploy would never finish.
func (s service) Readiness() (warning string, err error) {
	switch now := s.job.Stats(); {
	case now.Trouble != "":
		return "", fmt.Errorf("flow %s: %s", now.Flow, now.Trouble)
	case now.Phase == stats.StandingBy:
		return "standing by: " + now.Failure, s.NodeReady()
	case now.Phase != stats.Running:
		return "", fmt.Errorf("flow %s is %s", now.Flow, now.Phase)
	}
	return "", s.NodeReady()
}

// errStopping is the reason why a program that stops is not ready, and ends a change.
var errStopping = errors.New("the flow is stopping")

// NodeReady returns an error if the program stops.
func (s service) NodeReady() error {
	if s.running.Err() != nil {
		return errStopping
	}
	return nil
}

// StopJob stops or drains the job and returns when it is over. It takes a cancel for a stop, and refuses to forget.
func (s service) StopJob(ctx context.Context, q *nodev1.StopJobRequest) (*nodev1.StopJobResponse, error) {
	if q.How == nodev1.StopJobRequest_HOW_FORGET {
		remedy := "it has no -state, so nothing is kept after a stop (stop -http ADDRESS)"
		if dir := s.Engine.Dir; dir != "" {
			remedy = "stop it (stop -http ADDRESS), then run the program on its machine with forget -state " +
				report.Quote(dir) + " and the flags of the flow"
		} else if s.Engine.Bucket != nil {
			remedy = "stop all its processes, then run the program with forget, its -copies-url and the flow's flags"
		}
		return nil, connect.NewError(connect.CodeFailedPrecondition, fmt.Errorf(
			"flow %s runs alone there and goes on, because only a cluster can forget a running job; %s",
			s.Plan.Graph.Flow, remedy))
	}
	if err := s.stopAndWait(ctx, q.How == nodev1.StopJobRequest_HOW_DRAIN); err != nil {
		return nil, err
	}
	return &nodev1.StopJobResponse{Job: s.describe(s.job.Stats())}, nil
}

// TakeSavepoint takes a checkpoint that is kept until it is deleted.
func (s service) TakeSavepoint(
	ctx context.Context, q *nodev1.TakeSavepointRequest,
) (*nodev1.TakeSavepointResponse, error) {
	job, err := s.Job()
	if err != nil {
		return nil, s.refuseChange(err)
	}
	id, err := job.Savepoint(ctx, q.Label)
	return &nodev1.TakeSavepointResponse{Checkpoint: id}, err
}

// RescaleJob changes the parallelism of the job. It goes on if the client stops waiting.
func (s service) RescaleJob(_ context.Context, q *nodev1.RescaleJobRequest) (*nodev1.RescaleJobResponse, error) {
	job, err := s.Job()
	if err != nil {
		return nil, s.refuseChange(err)
	}
	r, err := job.Rescale(s.running, int(q.Parallelism))
	if err != nil {
		return nil, s.refuseChange(err)
	}
	s.say(fmt.Sprint("the parallelism is now ", q.Parallelism), "parallelism", q.Parallelism)
	return &nodev1.RescaleJobResponse{Previous: uint32(r.Previous), RestartReason: r.Restarted}, nil
}

// BalanceJob balances the job once. It goes on if the client stops waiting.
func (s service) BalanceJob(context.Context, *nodev1.BalanceJobRequest) (*nodev1.BalanceJobResponse, error) {
	job, err := s.Job()
	if err != nil {
		return nil, s.refuseChange(err)
	}
	summary, err := job.Balance(s.running)
	if err != nil {
		return nil, s.refuseChange(err)
	}
	return &nodev1.BalanceJobResponse{Summary: summary}, nil
}

// refuseChange returns the error of a change, with a code that makes no client repeat it.
func (s service) refuseChange(err error) error {
	if errors.Is(err, context.Canceled) && s.running.Err() != nil {
		err = errStopping
	}
	return connect.NewError(connect.CodeFailedPrecondition, err)
}

// GetRow returns the committed row of a key.
func (s service) GetRow(ctx context.Context, q *nodev1.GetRowRequest) (*nodev1.GetRowResponse, error) {
	j, err := s.tableReader(q.Name, q.Table)
	if err != nil {
		return nil, err
	}
	return api.ReadRow(ctx, j, q)
}

// WatchTable opens the stream of a table.
func (s service) WatchTable(ctx context.Context, q *nodev1.WatchTableRequest) (api.TableStream, error) {
	j, err := s.tableReader(q.Name, q.Table)
	if err != nil {
		return nil, err
	}
	return api.WatchTable(ctx, j, q)
}

// tableReader returns the job for a request that names a table, and may name a job.
func (s service) tableReader(name, table string) (api.TableReader, error) {
	if own := s.name(); name != "" && name != own {
		return nil, connect.NewError(connect.CodeNotFound, fmt.Errorf("no job %q; there is %s", name, own))
	}
	job, err := s.Job()
	if err != nil {
		return nil, connect.NewError(connect.CodeUnavailable, err)
	}
	j, ok := job.(api.TableReader)
	if !ok {
		return nil, connect.NewError(connect.CodeNotFound, fmt.Errorf("no table %q", table))
	}
	return j, nil
}

// ReadLogs returns the log entries of the job, the oldest first.
func (s service) ReadLogs(_ context.Context, q *nodev1.ReadLogsRequest) (*nodev1.ReadLogsResponse, error) {
	entries, last := s.journal.Since(q.Read[""])
	return &nodev1.ReadLogsResponse{Entries: entries, Read: map[string]uint64{"": last}}, nil
}

// ListCheckpoints lists the checkpoints and savepoints of the job, the latest first.
func (s service) ListCheckpoints(
	context.Context, *nodev1.ListCheckpointsRequest,
) (*nodev1.ListCheckpointsResponse, error) {
	a := &nodev1.ListCheckpointsResponse{}
	job, err := s.Job()
	if err != nil {
		a.Warnings = append(a.Warnings, err.Error())
	}
	j, ok := job.(interface{ Store() *snapshot.Store })
	if !ok {
		return a, nil
	}
	last := s.job.Stats().Checkpoints.Last
	for _, info := range slices.Backward(j.Store().List()) {
		m, err := j.Store().Load(info.ID)
		if err != nil {
			if !errors.Is(err, snapshot.ErrNotFound) { // otherwise a later one has just replaced it
				a.Warnings = append(a.Warnings, err.Error())
			}
			continue
		}
		c := &nodev1.Checkpoint{
			Id: m.ID, Completed: timestamppb.New(m.Created), Savepoint: m.Kind == snapshot.Savepoint, Label: m.Label,
			Final: m.Final, Bytes: m.RestoredBytes(),
		}
		if m.ID == last.ID {
			c.DurationNanos = int64(last.Duration)
		}
		a.Checkpoints = append(a.Checkpoints, c)
	}
	return a, nil
}

// TuneJob controls the tuner of the job.
func (s service) TuneJob(_ context.Context, q *nodev1.TuneJobRequest) (*nodev1.TuneJobResponse, error) {
	job, err := s.Job()
	if err != nil {
		return nil, s.refuseChange(err)
	}
	j, ok := job.(*actors.Job)
	if !ok {
		return nil, connect.NewError(connect.CodeUnimplemented, errors.New("the job has no tuner"))
	}
	return node.Tune(j, q)
}

// RereadTables lets the sources of the job read tables again.
func (s service) RereadTables(
	ctx context.Context, q *nodev1alpha.RereadTablesRequest,
) (*nodev1alpha.RereadTablesResponse, error) {
	job, err := s.Job()
	if err != nil {
		return nil, s.refuseChange(err)
	}
	j, ok := job.(*actors.Job)
	if !ok {
		return nil, connect.NewError(connect.CodeUnimplemented, errors.New("the job has no sources"))
	}
	r, err := node.Reread(ctx, j, q)
	if errors.Is(err, actors.ErrNotRunning) {
		err = s.refuseChange(err)
	}
	return r, err
}

// InspectService implements [api.Inspectable].
func (s service) InspectService() nodev1connect.InspectServiceHandler {
	return api.Inspection{Job: s.inspected.Load}
}

// CheckInspection implements [api.Inspectable].
func (s service) CheckInspection(name string) error {
	if own := s.name(); name != "" && name != own {
		return connect.NewError(connect.CodeNotFound, fmt.Errorf("no job %q; there is %s", name, own))
	}
	job, err := s.Job()
	if err != nil {
		return s.refuseChange(err)
	}
	j, ok := job.(*actors.Job)
	if !ok {
		return connect.NewError(connect.CodeFailedPrecondition, errors.New("the job shows neither records nor state"))
	}
	s.inspected.Store(j)
	return nil
}
