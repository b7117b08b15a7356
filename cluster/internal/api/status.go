package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/internal/redact"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// GetStatus returns the status of a job. If the job has no stats, a client gets its record and the reason. Another node
// gets the error, and asks the next leader or uses its own record.
func (s services) GetStatus(ctx context.Context, q *nodev1.GetStatusRequest) (*nodev1.GetStatusResponse, error) {
	m, err := s.Status(ctx, q, false)
	if err != nil && Caller(ctx) == "" && connect.CodeOf(err) != connect.CodeNotFound {
		m, err = s.recordOnly(ctx, q.Name, err)
	}
	return &nodev1.GetStatusResponse{Status: m}, err
}

// recordOnly returns the status of a job whose stats are unavailable for a reason.
func (s services) recordOnly(ctx context.Context, name string, why error) (*nodev1.Status, error) {
	r, err := s.GetJob(ctx, &nodev1.GetJobRequest{Name: name})
	if err != nil {
		return nil, err
	}
	if connect.CodeOf(why) == connect.CodeUnimplemented {
		why = fmt.Errorf("node %s leads job %s, and runs a release of Flyball without a status; upgrade it", r.Job.Lead,
			name)
	}
	m := &nodev1.Status{Job: r.Job, Time: timestamppb.New(env.Clock{}.Wall()), Unavailable: Plain(why).Error()}
	return statusFor(ctx, s.withSickNodes(m)), nil
}

// Times between two messages of WatchStatus.
const (
	defaultPeriod = time.Second
	minPeriod     = 100 * time.Millisecond
)

// WatchStatus sends the status of a job until it is over.
func (s services) WatchStatus(
	ctx context.Context, q *nodev1.WatchStatusRequest, stream *connect.ServerStream[nodev1.WatchStatusResponse],
) error {
	period := cmp.Or(time.Duration(q.PeriodNanos), defaultPeriod)
	if period < minPeriod {
		return connect.NewError(connect.CodeInvalidArgument,
			fmt.Errorf("watch job %s: a period of %v: want %v or more", q.Name, period, minPeriod))
	}
	w := watch{services: s, request: q, period: period, stream: stream}
	if err := w.run(ctx); !errors.Is(err, errOver) {
		return s.server.convertError(ctx, err)
	}
	return nil
}

// A watch is one call of WatchStatus.
type watch struct {
	services
	request *nodev1.WatchStatusRequest
	period  time.Duration
	stream  *connect.ServerStream[nodev1.WatchStatusResponse]
}

// errOver ends a watch that has sent the status of a job that is over.
var errOver = errors.New("the job is over")

// run relays the stream of the job's leader as long as there is one, and otherwise sends what GetStatus returns. So
// the caller's stream outlasts leaders, and tells why there is none.
func (w watch) run(ctx context.Context) error {
	waiting, cancel := w.server.closings.during(ctx)
	defer cancel()
	for ; ; env.Wait(waiting, w.period) {
		isLast := waiting.Err() != nil // a program shuts its server down when its job is over
		if err := w.relay(ctx); err != nil {
			return err
		}
		r, err := w.GetStatus(ctx, &nodev1.GetStatusRequest{Name: w.request.Name})
		if err == nil {
			err = w.send(r.Status)
		}
		if err != nil {
			return err
		}
		if isLast {
			return connect.NewError(connect.CodeUnavailable, errors.New("the server is stopping"))
		}
	}
}

// relay passes on the stream of another node that leads the job. It returns nil if there is no such node, or when its
// stream breaks.
func (w watch) relay(ctx context.Context) error {
	leader, err := w.Leader(ctx, w.request.Name)
	if leader == nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	from, err := NodeClient(leader).WatchStatus(ctx, w.request)
	if err != nil {
		cancel()
		return nil
	}
	defer func() {
		cancel() // first, so that Close does not read on
		_ = from.Close()
	}()
	for from.Receive() {
		if err := w.send(statusFor(ctx, from.Msg().Status)); err != nil {
			return err
		}
	}
	return nil
}

func (w watch) send(m *nodev1.Status) error {
	if err := w.stream.Send(&nodev1.WatchStatusResponse{Status: redact.Message(m)}); err != nil {
		return err
	}
	if isOver(m.GetJob()) {
		return errOver
	}
	return nil
}

func isOver(j *nodev1.Job) bool { return j.GetState() > nodev1.Job_STATE_WAITING }
