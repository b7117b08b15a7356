package host

import (
	"context"
	"slices"

	"github.com/flyball-stream/flyball/actors/internal/connector"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// StartLeader starts the actor that leads an attempt on this host. Receive handles its messages. Stop stops it and
// waits for it.
func (h *Host) StartLeader(order *message.Deploy, receive func(msg any)) (stop func(), err error) {
	g := newActorGroup(h.system)
	_, err = g.start(leaderName(order.Generation), h.labels(), h.onLeaderPanic, receive, func() {})
	return g.stop, err
}

// Connect starts the sources and sinks of an attempt on the leader's host, before the attempt recovers its sinks and
// deploys its tasks. They belong to the host until Disconnect.
func (h *Host) Connect(ctx context.Context, order *message.Deploy) (err error) {
	h.connectors, err = h.connect(ctx, order)
	return err
}

// ConnectorReport returns the waits and counters of the sources and sinks. It may be called between Connect and
// Disconnect.
func (h *Host) ConnectorReport() (r message.Report) {
	h.connectors.Report(&r)
	return r
}

// Disconnect ends the sources and sinks that Connect has started.
func (h *Host) Disconnect() {
	if h.connectors != nil {
		h.connectors.End()
	}
}

func (h *Host) connect(ctx context.Context, order *message.Deploy) (*connector.Set, error) {
	at := operator.Site{
		Flow: h.graph.Flow, State: order.State, Generation: uint64(order.Generation), Kept: order.Kept,
		Host: h.Name, Interval: h.Interval, Rereads: order.Rereads, Job: order.Job, Bucket: h.BucketURL,
		Spill: connector.NewSpill(h.Dir, h.Guard, h.BucketURL, order.Generation, h.Log), Consent: order.Consent,
	}
	if order.Restored != nil {
		at.Restored = order.Restored.ID
	}
	if order.Joins { // the attempt's own checkpoints would look as if it had resumed from an older one
		at.Kept = slices.DeleteFunc(slices.Clone(at.Kept), func(n uint64) bool { return n > at.Restored })
	}
	_, settings, err := h.Compile(order.Parallelism, order.Hosts)
	if err != nil {
		return nil, err
	}
	at.CommitGap = settings.CommitGap
	return connector.Start(ctx, connector.Config{
		Graph: h.graph, Site: at, Restored: order.Restored, Buffers: settings.Buffers,
		Dir: h.Dir, Log: h.Log, Tracer: h.Tracer, Now: h.Clock.Wall,
		Fail: func(err *message.TaskError) { h.SendLeader(order, message.Failed{Err: err}) },
	})
}
