package node

import (
	"context"
	"fmt"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/cluster/internal/api"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/proto/node/v1/nodev1connect"
)

// inspections is the InspectService of a node. The leader of a job asks its other nodes, which run the same program.
type inspections struct{ node *Node }

// InspectService implements [api.Inspectable].
func (b backend) InspectService() nodev1connect.InspectServiceHandler { return inspections{b.Node} }

// CheckInspection implements [api.Inspectable]. The service looks for the job itself.
func (backend) CheckInspection(string) error { return nil }

// inspect has the leader of a job answer a request: another node by ask, or this one by here.
func inspect[Q interface{ GetName() string }, A any](
	ctx context.Context, n *Node, q Q,
	ask func(api.Client, context.Context, Q) (A, error), here func(api.Inspection, context.Context, Q) (A, error),
) (A, error) {
	ctx, cancel := context.WithTimeout(ctx, api.RowTime)
	defer cancel()
	a, err := askRunning(ctx, n, q, ask, func(e *epoch) (A, error) {
		return here(api.Inspection{Job: func() *actors.Job { return e.flow }}, ctx, q)
	})
	if connect.CodeOf(err) == connect.CodeUnimplemented {
		err = connect.NewError(connect.CodeFailedPrecondition, fmt.Errorf("job %s is led by node %s, whose release of "+
			"Flyball shows neither records nor state; upgrade the nodes of the job", q.GetName(),
			n.job(q.GetName()).currentRecord().Lead))
	}
	return a, err
}

// ListInspectable lists the steps of a job.
func (x inspections) ListInspectable(
	ctx context.Context, q *nodev1.ListInspectableRequest,
) (*nodev1.ListInspectableResponse, error) {
	return inspect(ctx, x.node, q, api.Client.ListInspectable, api.Inspection.ListInspectable)
}

// Tap reads a tap.
func (x inspections) Tap(ctx context.Context, q *nodev1.TapRequest) (*nodev1.TapResponse, error) {
	return inspect(ctx, x.node, q, api.Client.Tap, api.Inspection.Tap)
}

// ListDropped lists the latest dropped records.
func (x inspections) ListDropped(
	ctx context.Context, q *nodev1.ListDroppedRequest,
) (*nodev1.ListDroppedResponse, error) {
	return inspect(ctx, x.node, q, api.Client.ListDropped, api.Inspection.ListDropped)
}

// GetState reads the state of a key.
func (x inspections) GetState(ctx context.Context, q *nodev1.GetStateRequest) (*nodev1.GetStateResponse, error) {
	return inspect(ctx, x.node, q, api.Client.GetState, api.Inspection.GetState)
}

// ListStateKeys lists keys.
func (x inspections) ListStateKeys(
	ctx context.Context, q *nodev1.ListStateKeysRequest,
) (*nodev1.ListStateKeysResponse, error) {
	return inspect(ctx, x.node, q, api.Client.ListStateKeys, api.Inspection.ListStateKeys)
}
