package node

import (
	"context"
	"net"
	"net/http"
	"slices"

	"github.com/flyball-stream/flyball/actors/host"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/access"
	"github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/dataflow/plan"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// serve begins to answer clients and other nodes.
func (n *Node) serve() {
	b := backend{n, health{n}, tables{n}, replication{n}}
	hosts := slices.Concat([]string{n.Link.Name, n.Link.Address, n.Cluster.Address}, n.Cluster.Join, n.Hosts)
	guard := access.Guard{
		Token: n.Token, TLS: n.Link.TLS != nil, Hosts: hosts,
		Limits: access.Limits{
			ViewToken: n.ViewToken, ReadToken: n.ReadToken, Inspect: n.Inspect, ReadOnly: n.ReadOnly,
		},
	}
	n.server = api.New(api.Config{
		Process: b, Cluster: b, Name: n.Link.Name, Address: n.Addr().String(),
		Internal: withCopyService(n, n.stores.Handler()), Guard: guard, Release: Release(), Context: n.ctx, Log: n.Log,
		Tiers: newTierService(n), Histories: histories{n},
	})

	nodes := n.network.Listen(apiService)
	serving := make(chan struct{}) // requests use n.exchange, and may arrive before it is set
	n.exchange = host.NewExchange(n.network, func(_ context.Context, peer string, q message.HTTP) message.HTTP {
		<-serving
		return n.server.AnswerBuffered(peer, q)
	})
	close(serving)

	accept := func(serve func(net.Listener) error, l net.Listener) {
		err := serve(l)
		if n.ctx.Err() == nil {
			n.Log.Error("stopped answering requests", "err", err)
		}
	}
	n.running.Go(func() { accept(n.server.Serve, n.network.Others()) })
	n.running.Go(func() { accept(n.server.ServeNodes, nodes) })
}

// A backend is a node as its server sees it: an [api.Process] and an [api.Cluster].
type backend struct {
	*Node
	health
	tables
	replication
}

// Status returns the status of a running job, from its leader.
func (b backend) Status(ctx context.Context, q *nodev1.GetStatusRequest, patient bool) (*nodev1.Status, error) {
	ask := askLeader[*nodev1.GetStatusRequest, *nodev1.GetStatusResponse]
	if patient {
		ask = askLeaderUntilAnswered
	}
	get := unlessSilent(b.Node, api.Client.GetStatus)
	a, err := ask(ctx, b.Node, q, get, func(e *epoch) (*nodev1.GetStatusResponse, error) {
		return &nodev1.GetStatusResponse{Status: e.status(q.Trend)}, nil
	})
	return a.GetStatus(), err
}

// Manifest returns a checkpoint of a job that the node leads.
func (b backend) Manifest(ctx context.Context, name string, checkpoint uint64) (*snapshot.Manifest, error) {
	j, err := b.findJob(ctx, name)
	if err != nil {
		return nil, err
	}
	e, err := j.awaitLedEpoch(ctx)
	if err != nil {
		return nil, err
	}
	return e.flow.Store().Load(checkpoint)
}

// Graph returns the graph of a job that the node leads.
func (b backend) Graph(ctx context.Context, name string) (*plan.Graph, error) {
	j, err := b.findJob(ctx, name)
	if err != nil {
		return nil, err
	}
	e, err := j.awaitLedEpoch(ctx)
	if err != nil {
		return nil, err
	}
	return e.flow.Plan().Graph, nil
}

// LostVoters implements [api.Quorum].
func (b backend) LostVoters() []string { return b.Node.control.LostVoters() }

// LedJobs returns the status of each running job that the node leads.
func (b backend) LedJobs() (all []*nodev1.Status) {
	for _, j := range b.allJobs() {
		if e := j.ledEpoch(); e != nil {
			all = append(all, e.status(false))
		}
	}
	return all
}

// Leader returns a transport to the node that leads a job, or nil if that is this node or none.
func (b backend) Leader(ctx context.Context, name string) (http.RoundTripper, error) {
	j, err := b.findJob(ctx, name)
	if err != nil {
		return nil, err
	}
	leader, err := j.otherLeader(ctx)
	if leader == "" {
		return nil, err
	}
	return peerTransport{b.Node, leader}, nil
}
