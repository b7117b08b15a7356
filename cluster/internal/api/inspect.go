package api

import (
	"context"
	"errors"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/cluster/internal/access"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/proto/node/v1/nodev1connect"
)

// Inspectable is a [Process] that shows the records and the state of its jobs.
type Inspectable interface {
	InspectService() nodev1connect.InspectServiceHandler
	// CheckInspection returns an error if requests about a job must not reach that service.
	CheckInspection(job string) error
}

// registerInspect adds the service that shows records and state. These are the user's data, and keys must come back as
// they are. So unlike other answers they are not searched for passwords.
func (s services) registerInspect(mux *router) {
	var service nodev1connect.InspectServiceHandler = nodev1connect.UnimplementedInspectServiceHandler{}
	if p, ok := s.Process.(Inspectable); ok {
		service = p.InspectService()
	}
	mux.Handle(nodev1connect.NewInspectServiceHandler(service, connect.WithReadMaxBytes(MaxRequest),
		connect.WithInterceptors(connect.UnaryInterceptorFunc(s.interceptInspection))))
}

func (s services) interceptInspection(next connect.UnaryFunc) connect.UnaryFunc {
	return func(ctx context.Context, q connect.AnyRequest) (connect.AnyResponse, error) {
		p, ok := s.Process.(Inspectable)
		if !ok {
			return nil, connect.NewError(connect.CodeFailedPrecondition, errors.New("the job does not run here; the "+
				"command state reads the checkpoints of a state directory (-state DIR)"))
		}
		job := q.Any().(interface{ GetName() string }).GetName()
		if err := p.CheckInspection(job); err != nil {
			return nil, err
		}
		a, err := next(ctx, q)
		if err != nil {
			return nil, s.server.convertError(ctx, err)
		}
		if e := inspectionEvent(q.Any()); e != nil {
			e.Caller = access.Of(ctx).Who
			s.server.Record(ctx, job, e)
		}
		return a, nil
	}
}

// inspectionEvent returns the event for a request that shows users' data, or nil. It has no key.
func inspectionEvent(request any) *nodev1.JobEvent {
	e := &nodev1.JobEvent{Kind: nodev1.JobEvent_KIND_STATE_READ}
	switch q := request.(type) {
	case *nodev1.TapRequest:
		e.Kind, e.Action, e.Step, e.Summary = nodev1.JobEvent_KIND_TAP, "Tap", q.Step, "step "+q.Step+" was tapped"
	case *nodev1.ListDroppedRequest:
		e.Kind, e.Action, e.Step = nodev1.JobEvent_KIND_TAP, "ListDropped", q.Step
		e.Summary = "dropped records were read"
	case *nodev1.GetStateRequest:
		e.Action, e.Step, e.Summary = "GetState", q.Step, "state of step "+q.Step+" was read"
	case *nodev1.ListStateKeysRequest:
		e.Action, e.Step, e.Summary = "ListStateKeys", q.Step, "keys of step "+q.Step+" were listed"
	default:
		return nil
	}
	return e
}
