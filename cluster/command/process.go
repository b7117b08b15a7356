package command

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"slices"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/access"
	apiserver "github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/cluster/internal/journal"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/internal/status"
	"github.com/flyball-stream/flyball/cluster/node"
	"github.com/flyball-stream/flyball/dataflow/plan"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// listen starts the API server if -http is set. The function that it returns stops the server.
func (r *runner) listen() (closeServer func(), err error) {
	if r.settings.HTTP == "" {
		r.announceTables(nil)
		return func() {}, nil
	}
	l, err := net.Listen("tcp", r.settings.HTTP)
	if err != nil {
		return nil, fmt.Errorf("serve metrics and status (-http): %w", err)
	}

	server, done := r.newServer(), make(chan struct{})
	server.Address = browsable(l.Addr())
	go func() {
		defer close(done)
		if err := server.Serve(l); err != nil {
			r.say("the status server stopped: %v", err)
		}
	}()
	r.say("console and status at http://%s/", browsable(l.Addr()))
	r.announceTables(l.Addr())
	if r.guard.IsOpen() && !access.IsLoopback(l.Addr().String()) {
		stop := "stop the flow and "
		if r.guard.ReadOnly {
			stop = ""
		}
		r.warn(fmt.Sprintf("anyone who reaches %s can %sread its metrics and keys; give it a token "+
			"(-token env:NAME), or listen at localhost (-http)", r.settings.HTTP, stop))
	}

	return func() {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		_ = server.Shutdown(ctx) // the run is over either way
		<-done
	}, nil
}

func (r *runner) newServer() *apiserver.Server {
	r.trend.Store(&report.Trend{})
	return apiserver.New(apiserver.Config{
		Process: service{runner: r, began: r.now()}, Name: r.plan.Graph.Flow, Log: r.logger(),
		Guard: r.guard, Release: node.Release(), Histories: ownHistory{r.plan.Graph.Flow, r.history},
	})
}

// browsable returns the address of a listener for a client on the same machine, which cannot ask all addresses.
func browsable(a net.Addr) string {
	if tcp, ok := a.(*net.TCPAddr); ok && tcp.IP.IsUnspecified() {
		return fmt.Sprint("localhost:", tcp.Port)
	}
	return a.String()
}

// A service is the [apiserver.Process] of a program that runs one flow alone. The methods of earlier releases ignore
// the name of the job.
type service struct {
	*runner
	began time.Time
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
		Name: now.Flow, Flow: now.Flow, Arguments: s.arguments(), State: nodev1.Job_STATE_RUNNING,
		Submitted: timestamppb.New(s.began), Moving: uint32(now.Moving),
		Figures: status.AddFigures(&nodev1.Figures{Since: timestamppb.New(s.began)}, &now),
	}
	select {
	case <-s.over:
	default:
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
func (s service) LedJobs() []*nodev1.Status {
	now, p := s.job.Stats(), s.plan
	if j, ok := s.job.(interface{ Plan() *plan.Plan }); ok { // a rescale changes the plan
		p = j.Plan()
	}
	return []*nodev1.Status{status.New(s.describe(now), &now, p, s.job.Bound(), s.now())}
}

// Manifest returns a checkpoint of the job.
func (s service) Manifest(_ context.Context, _ string, checkpoint uint64) (*snapshot.Manifest, error) {
	if j, ok := s.job.(interface{ Store() *snapshot.Store }); ok {
		return j.Store().Load(checkpoint)
	}
	return nil, snapshot.ErrNotFound
}

// Graph returns the graph of the job.
func (s service) Graph(context.Context, string) (*plan.Graph, error) { return s.plan.Graph, nil }

// Readiness returns an error unless the job runs and has had no trouble since its latest checkpoint.
func (s service) Readiness() (warning string, err error) {
	switch now := s.job.Stats(); {
	case now.Trouble != "":
		return "", fmt.Errorf("flow %s: %s", now.Flow, now.Trouble)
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
		if dir := s.settings.State; dir != "" {
			remedy = "stop it (stop -http ADDRESS), then run the program on its machine with forget -state " +
				report.Quote(dir) + " and the flags of the flow"
		}
		return nil, connect.NewError(connect.CodeFailedPrecondition, fmt.Errorf(
			"flow %s runs alone there and goes on, because only a cluster can forget a running job; %s",
			s.plan.Graph.Flow, remedy))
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
	id, err := s.job.Savepoint(ctx, q.Label)
	return &nodev1.TakeSavepointResponse{Checkpoint: id}, err
}

// RescaleJob changes the parallelism of the job. It goes on if the client stops waiting.
func (s service) RescaleJob(_ context.Context, q *nodev1.RescaleJobRequest) (*nodev1.RescaleJobResponse, error) {
	r, err := s.job.Rescale(s.running, int(q.Parallelism))
	if err != nil {
		return nil, s.refuseChange(err)
	}
	s.say("the parallelism is now %d", q.Parallelism)
	return &nodev1.RescaleJobResponse{Previous: uint32(r.Previous), RestartReason: r.Restarted}, nil
}

// BalanceJob balances the job once. It goes on if the client stops waiting.
func (s service) BalanceJob(context.Context, *nodev1.BalanceJobRequest) (*nodev1.BalanceJobResponse, error) {
	summary, err := s.job.Balance(s.running)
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

// stopAndWait stops or drains the job on request and returns its error when it is over.
func (r *runner) stopAndWait(ctx context.Context, drain bool) error {
	if !drain {
		r.requestStop("stop requested: stopping with a final checkpoint")
	} else if r.running.Err() == nil {
		r.drained.Store(true)
		r.job.Drain()
		r.say("drain requested: ending the input here")
	}

	select {
	case <-r.over:
		return r.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// announceTables prints the URL of each served table. The address is that of the API server, nil if there is none.
func (r *runner) announceTables(address net.Addr) {
	for _, name := range r.plan.Graph.ServedTables() {
		if address == nil {
			r.warn(fmt.Sprintf("nobody can read table %q, because the run listens at no address; give it one, such as "+
				"-http localhost:8080", name))
			continue
		}
		r.say("table %s at http://%s/tables/%s/KEY", name, address, url.PathEscape(name))
		if r.settings.Interval < 0 && r.settings.Batch == 0 {
			r.warn(fmt.Sprintf("table %q shows only what a checkpoint has committed, and the run takes none before "+
				"its end; set an interval (-interval)", name))
		}
	}
}

// GetRow returns the committed row of a key.
func (s service) GetRow(ctx context.Context, q *nodev1.GetRowRequest) (*nodev1.GetRowResponse, error) {
	if flow := s.plan.Graph.Flow; q.Name != "" && q.Name != flow {
		return nil, connect.NewError(connect.CodeNotFound, fmt.Errorf("no job %q; there is %s", q.Name, flow))
	}
	j, ok := s.job.(apiserver.RowReader)
	if !ok {
		return nil, connect.NewError(connect.CodeNotFound, fmt.Errorf("no table %q", q.Table))
	}
	return apiserver.ReadRow(ctx, j, q)
}

// findUnreadInput returns a warning about the input that a drain left unread, judged by the job's last checkpoint. It
// returns "" if everything was read, or if the job was not drained.
func (r *runner) findUnreadInput() string {
	j, ok := r.job.(interface{ Store() *snapshot.Store })
	if !ok || !r.drained.Load() {
		return ""
	}
	checkpoints := j.Store().List()
	if len(checkpoints) == 0 {
		return ""
	}
	m, err := j.Store().Load(checkpoints[len(checkpoints)-1].ID)
	if err != nil {
		return fmt.Sprintf("the drain may have left input unread: %v", err)
	}
	return report.UnreadInput(m)
}

// jobLogger returns the logger of the job. With -http it also keeps the latest entries for clients.
func (r *runner) jobLogger() *slog.Logger {
	if r.settings.HTTP == "" {
		return r.logger()
	}
	r.journal = journal.New("", r.now())
	return slog.New(slog.NewMultiHandler(r.logger().Handler(), r.journal.Handler()))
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
	j, ok := s.job.(interface{ Store() *snapshot.Store })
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
