package api

import (
	"context"
	"errors"
	"fmt"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/cluster/internal/access"
	"github.com/flyball-stream/flyball/cluster/internal/history"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// Histories finds the histories of jobs.
type Histories interface {
	// History returns the history of a job, whether it runs or not. It waits only if the job is unknown.
	History(ctx context.Context, job string) (history.Whole, error)
	// JobsOn returns the names of the jobs that run on a node, without waiting.
	JobsOn(node string) []string
}

// An OwnHistory is the history of the only job of a process.
type OwnHistory struct {
	Job   string
	Store *history.Store
}

// History implements [Histories].
func (h OwnHistory) History(_ context.Context, job string) (history.Whole, error) {
	if job != "" && job != h.Job || h.Store == nil {
		return history.Whole{}, connect.NewError(connect.CodeNotFound, fmt.Errorf("no job %q; there is %s", job, h.Job))
	}
	return history.Whole{Own: h.Store}, nil
}

// JobsOn implements [Histories].
func (OwnHistory) JobsOn(string) []string { return nil }

// Record adds an event to the history of a job. It does not wait. It does nothing for a request that another node has
// passed on, because that node records it.
func (s *Server) Record(ctx context.Context, job string, e *nodev1.JobEvent) {
	if s.Histories == nil || Caller(ctx) != "" {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	cancel()
	if w, err := s.Histories.History(ctx, job); err == nil {
		w.Own.Record(e)
	}
}

type historyRequest interface {
	GetName() string
	GetOwn() bool
}

// askHistory calls a method of a job's history.
func askHistory[Q historyRequest, A any](
	ctx context.Context, s *Server, q Q, method func(history.Part, context.Context, Q) (A, error),
) (a A, _ error) {
	if s.Histories == nil {
		return a, connect.NewError(connect.CodeNotFound, errors.New("this server keeps no history"))
	}
	w, err := s.Histories.History(ctx, q.GetName())
	if err != nil {
		return a, err
	}
	var part history.Part = w
	if q.GetOwn() {
		part = w.Local()
	}
	switch a, err = method(part, ctx, q); {
	case errors.Is(err, history.ErrRequest):
		err = connect.NewError(connect.CodeInvalidArgument, err)
	case errors.Is(err, history.ErrNoSample):
		err = connect.NewError(connect.CodeNotFound, err)
	}
	return a, err
}

// ReadHistory returns the figures of a job over time.
func (s services) ReadHistory(ctx context.Context, q *nodev1.ReadHistoryRequest) (*nodev1.ReadHistoryResponse, error) {
	return askHistory(ctx, s.server, q, history.Part.ReadHistory)
}

// ReadMoment returns the overview and the plan of a job at a time.
func (s services) ReadMoment(ctx context.Context, q *nodev1.ReadMomentRequest) (*nodev1.ReadMomentResponse, error) {
	return askHistory(ctx, s.server, q, history.Part.ReadMoment)
}

// ListEvents lists the events of a job.
func (s services) ListEvents(ctx context.Context, q *nodev1.ListEventsRequest) (*nodev1.ListEventsResponse, error) {
	return askHistory(ctx, s.server, q, history.Part.ListEvents)
}

// ListCheckpointRuns lists the checkpoints that a job has begun.
func (s services) ListCheckpointRuns(
	ctx context.Context, q *nodev1.ListCheckpointRunsRequest,
) (*nodev1.ListCheckpointRunsResponse, error) {
	return askHistory(ctx, s.server, q, history.Part.ListCheckpointRuns)
}

// overviewAt returns the overview of a job at a time in the past, with its present record.
func (s services) overviewAt(ctx context.Context, q *nodev1.GetOverviewRequest) (*nodev1.GetOverviewResponse, error) {
	past, err := s.ReadMoment(ctx, &nodev1.ReadMomentRequest{Name: q.Name, At: q.At})
	if err != nil {
		return nil, err
	}
	a, err := s.GetOverview(ctx, &nodev1.GetOverviewRequest{Name: q.Name})
	if err == nil {
		a.Overview = past.Overview
	}
	return a, err
}

// pastPlan returns the plan with which a job has run last, or nil.
func (s services) pastPlan(ctx context.Context, name string) *nodev1.Plan {
	m, _ := s.ReadMoment(ctx, &nodev1.ReadMomentRequest{Name: name}) // the caller has a better error
	return m.GetPlan()
}

// recordAction records an action with each job that it concerns. The function that it returns records its failure.
func (s services) recordAction(ctx context.Context, a action) (failed func(why string)) {
	jobs := []string{a.job}
	switch h := s.server.Histories; {
	case h != nil && a.node != "":
		jobs = h.JobsOn(a.node)
	case s.server.Cluster == nil: // a program that runs alone ignores the name
		jobs = []string{""}
	}
	record := func(summary, detail string) {
		for _, job := range jobs {
			s.server.Record(ctx, job, &nodev1.JobEvent{
				Kind: nodev1.JobEvent_KIND_ACTION, Action: a.method, Caller: access.Of(ctx).Who, Summary: summary,
				Detail: detail,
			})
		}
	}
	record(a.summary+" requested", "")
	return func(why string) { record(a.summary+" has failed", why) }
}
