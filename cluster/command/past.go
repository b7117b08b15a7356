package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"

	"connectrpc.com/connect"
	"github.com/urfave/cli/v3"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/access"
	apiserver "github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/cluster/internal/history"
	"github.com/flyball-stream/flyball/cluster/node"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	nodev1alpha "github.com/flyball-stream/flyball/proto/node/v1alpha"
)

func (a *app) consoleCommand() *cli.Command {
	return &cli.Command{
		Name: "console", Usage: "serve the console for the history in -state DIR, without running the flow",
		Flags:  append(a.flags("state", "http", "allow-host", "view-token"), flags([]*param{a.tokenFlag()}, "")...),
		Action: a.serveConsole,
	}
}

// serveConsole executes the command console. It serves until it is interrupted.
func (a *app) serveConsole(ctx context.Context, _ *cli.Command) error {
	if err := a.needState(); err != nil {
		return err
	}
	a.settings.HTTP = cmp.Or(a.settings.HTTP, "127.0.0.1:0")
	guard, err := a.serverGuard()
	if err != nil {
		return err
	}
	h, err := openPast(ctx, a.settings.State)
	if err != nil {
		return fmt.Errorf("console: %w", err)
	}
	l, err := net.Listen("tcp", a.settings.HTTP)
	if err != nil {
		return fmt.Errorf("console: listen (-http): %w", err)
	}

	guard.ReadOnly = true
	server := apiserver.New(apiserver.Config{
		Process: pastRun{h}, Histories: h, Name: h.Job, Address: browsable(l.Addr()), Release: node.Release(),
		Guard: guard, Log: a.logger(),
	})
	ctx, done := a.interruptible(ctx)
	defer done()
	context.AfterFunc(ctx, func() { _ = server.Close() })
	a.printf("the history of %s is at http://%s/; interrupt to end", h.Job, server.Address)
	if guard.IsOpen() && !access.IsLoopback(l.Addr().String()) {
		a.warn(fmt.Sprintf("anyone who reaches %s can read it; give it a token (-token env:NAME), or listen at "+
			"localhost (-http)", a.settings.HTTP))
	}
	return server.Serve(l)
}

// openPast opens the history in a state directory, or in the directory of a job on a node. It locks and changes
// nothing.
func openPast(ctx context.Context, dir string) (h apiserver.OwnHistory, err error) {
	if _, err := os.ReadDir(dir); err != nil {
		return h, fmt.Errorf("read the history (-state): %w", err)
	}
	found, _ := fs.Glob(os.DirFS(dir), snapshot.HistoryDir+"*") // fails only for an invalid pattern
	if len(found) == 0 {
		return h, fmt.Errorf("%s has no history; name the state directory of a flow that has run with this release, "+
			"or jobs/NAME in the directory of a node (-state)", dir)
	}
	h.Store = history.Open(history.Config{Dir: filepath.Join(dir, slices.Max(found)), ReadOnly: true})
	last, err := h.Store.ReadMoment(ctx, &nodev1.ReadMomentRequest{})
	h.Job = cmp.Or(last.GetJob(), filepath.Base(dir))
	return h, err
}

// A pastRun is the [apiserver.Process] of the command console. It knows its job from the history alone.
type pastRun struct{ apiserver.OwnHistory }

// errPast refuses a request that needs the job itself.
func errPast() error {
	return connect.NewError(connect.CodeFailedPrecondition,
		errors.New("this server only reads the history in a directory; ask the program that runs the flow (-http)"))
}

// endStates has the states of jobs by the outcomes in their histories. Any other outcome is a stop.
var endStates = map[string]nodev1.Job_State{
	"ended": nodev1.Job_STATE_ENDED, "failed": nodev1.Job_STATE_FAILED, "canceled": nodev1.Job_STATE_CANCELED,
}

// GetJob describes the job as its latest events and its last sample do.
func (p pastRun) GetJob(ctx context.Context, _ *nodev1.GetJobRequest) (*nodev1.GetJobResponse, error) {
	last, err := p.Store.ReadMoment(ctx, &nodev1.ReadMomentRequest{})
	if err != nil {
		return nil, err
	}
	list, err := p.Store.ListEvents(ctx, &nodev1.ListEventsRequest{Limit: 1000, Kinds: []nodev1.JobEvent_Kind{
		nodev1.JobEvent_KIND_STARTED, nodev1.JobEvent_KIND_ENDED,
		nodev1.JobEvent_KIND_FAILED, nodev1.JobEvent_KIND_LOST,
	}})
	if err != nil {
		return nil, err
	}

	t := last.Overview.GetTiles()
	j := &nodev1.Job{Name: p.Job, Flow: last.Flow, State: nodev1.Job_STATE_RUNNING, Figures: &nodev1.Figures{
		RecordsRead: uint64(t.GetRecordsRead()), RecordsWritten: uint64(t.GetRecordsWritten()),
		Watermark: t.GetWatermark(), StateBytes: uint64(t.GetStateBytes()),
		Restarts: uint64(last.Overview.GetRestarts()),
	}}
	for _, e := range list.Events {
		switch e.Kind {
		case nodev1.JobEvent_KIND_ENDED:
			j.State, j.Ended = cmp.Or(endStates[e.Summary], nodev1.Job_STATE_STOPPED), e.Time
		case nodev1.JobEvent_KIND_LOST:
			j.State, j.Ended, j.Reason = nodev1.Job_STATE_FAILED, e.Time, e.Summary
		case nodev1.JobEvent_KIND_FAILED:
			if j.State == nodev1.Job_STATE_FAILED && j.Reason == "" {
				j.Reason, j.Failure = e.Detail, cmp.Or(e.Failure, &nodev1.Failure{Step: e.Step})
			}
		default:
			j.Submitted, j.Figures.Since = e.Time, e.Time
			return &nodev1.GetJobResponse{Job: j}, nil
		}
	}
	return &nodev1.GetJobResponse{Job: j}, nil
}

// ListJobs lists the job.
func (p pastRun) ListJobs(ctx context.Context, _ *nodev1.ListJobsRequest) (*nodev1.ListJobsResponse, error) {
	a, err := p.GetJob(ctx, nil)
	return &nodev1.ListJobsResponse{Jobs: []*nodev1.Job{a.GetJob()}}, err
}

// Status refuses: the server has no stats.
func (p pastRun) Status(ctx context.Context, q *nodev1.GetStatusRequest, _ bool) (*nodev1.Status, error) {
	_, err := p.History(ctx, q.Name)
	return nil, cmp.Or(err, errPast())
}

// LedJobs returns no job.
func (pastRun) LedJobs() []*nodev1.Status { return nil }

// Readiness returns nil.
func (pastRun) Readiness() (warning string, err error) { return "", nil }

// NodeReady returns nil.
func (pastRun) NodeReady() error { return nil }

// StopJob refuses.
func (pastRun) StopJob(context.Context, *nodev1.StopJobRequest) (*nodev1.StopJobResponse, error) {
	return nil, errPast()
}

// TakeSavepoint refuses.
func (pastRun) TakeSavepoint(context.Context, *nodev1.TakeSavepointRequest) (*nodev1.TakeSavepointResponse, error) {
	return nil, errPast()
}

// RescaleJob refuses.
func (pastRun) RescaleJob(context.Context, *nodev1.RescaleJobRequest) (*nodev1.RescaleJobResponse, error) {
	return nil, errPast()
}

// BalanceJob refuses.
func (pastRun) BalanceJob(context.Context, *nodev1.BalanceJobRequest) (*nodev1.BalanceJobResponse, error) {
	return nil, errPast()
}

// TuneJob refuses.
func (pastRun) TuneJob(context.Context, *nodev1.TuneJobRequest) (*nodev1.TuneJobResponse, error) {
	return nil, errPast()
}

// RereadTables refuses.
func (pastRun) RereadTables(
	context.Context, *nodev1alpha.RereadTablesRequest,
) (*nodev1alpha.RereadTablesResponse, error) {
	return nil, errPast()
}

// GetRow refuses.
func (pastRun) GetRow(context.Context, *nodev1.GetRowRequest) (*nodev1.GetRowResponse, error) {
	return nil, errPast()
}

// WatchTable refuses.
func (pastRun) WatchTable(context.Context, *nodev1.WatchTableRequest) (apiserver.TableStream, error) {
	return nil, errPast()
}
