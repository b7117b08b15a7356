package api

import (
	"context"
	"errors"

	"connectrpc.com/connect"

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
		if err := p.CheckInspection(q.Any().(interface{ GetName() string }).GetName()); err != nil {
			return nil, err
		}
		a, err := next(ctx, q)
		if err != nil {
			return nil, s.server.convertError(ctx, err)
		}
		s.recordInspection(ctx, q.Any())
		return a, nil
	}
}

func (s services) recordInspection(ctx context.Context, q any) { _ = nodev1.Job{} }
