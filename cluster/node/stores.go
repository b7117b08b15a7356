package node

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"path/filepath"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/cluster/internal/stores"
	"github.com/flyball-stream/flyball/cluster/link"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// newStores returns the manager of a node's replicas.
func newStores(n *Node) (*stores.Manager, error) {
	return stores.New(n.ctx, stores.Config{
		Name: n.Link.Name, Build: n.build, Dir: filepath.Join(n.Dir, "copies"), Listener: n.network.Listen("replica"),
		Replicas: n.Cluster.Copies, SharedDir: n.Cluster.CopiesDir, Timeouts: n.timeouts,
		Jobs: storesView{n}, Peers: storesView{n}, Local: storesView{n}, Go: n.running.Go, Log: n.Log,
	})
}

// storesView implements [stores.Jobs], [stores.Peers] and [stores.Local].
type storesView struct{ n *Node }

func (v storesView) State() *controlv1.State { return v.n.control.State() }

func (v storesView) Dir(name, identity string) string { return v.n.stateDir(name, identity) }

func (v storesView) Store(name string) *snapshot.Store { return v.n.job(name).currentStore() }

func (v storesView) HasTrouble(name string) bool {
	e := v.n.job(name).ledEpoch()
	return e != nil && e.flow.Stats().Trouble != ""
}

func (v storesView) Lock(ctx context.Context, name string) (func(), error) {
	return v.n.job(name).acquire(ctx)
}

func (v storesView) Members() (nodes []place.Node) {
	for _, m := range v.n.members.Nodes() {
		node := place.Node{
			Name: m.Name, Zone: m.Zone, Build: m.Build, Full: m.Full, Draining: m.Draining, Started: m.Started,
			Tries: v.n.tries(m),
		}
		if v.n.hasEnded(m.Name) {
			node.Lost = "its process has ended"
		}
		nodes = append(nodes, node)
	}
	return nodes
}

func (v storesView) Reachable() []place.Node { return v.n.reachableNodes() }

func (v storesView) Met() []string { return v.n.peerNames() }

func (v storesView) Dial(ctx context.Context, node string) (net.Conn, error) {
	m, ok := v.n.findMember(node)
	if !ok {
		return nil, fmt.Errorf("node %s has left the cluster", node)
	}
	session := v.n.network.Session(node)
	if session == nil {
		return nil, fmt.Errorf("node %s is not connected", node)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(session, cancel)()
	c, err := v.n.network.OpenNamed(ctx, "replica", node, v.n.reachableAddress(m.Address))
	if err != nil {
		return nil, err
	}
	return link.Bind(session, v.n.Simulation.replicate(node, c)), nil
}

func (v storesView) Transport(node string) http.RoundTripper { return peerTransport{v.n, node} }

func (v storesView) Draining() bool { return v.n.draining.Load() }

func (v storesView) ObserveDisk(err error) { v.n.disk.observe(err) }

func (v storesView) CheckDisk() error {
	if v.n.disk.works() {
		return nil
	}
	return fmt.Errorf("its disk has failed: %w", context.Cause(v.n.disk.failed))
}

func (v storesView) CheckResume(ctx context.Context, j *controlv1.Job, checkpoint uint64) error {
	return v.n.checkResume(ctx, j, checkpoint)
}
