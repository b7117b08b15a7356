package node

import (
	"compress/gzip"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/internal/history"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	historyv1alpha "github.com/flyball-stream/flyball/proto/history/v1alpha"
	"github.com/flyball-stream/flyball/proto/history/v1alpha/historyv1alphaconnect"
)

// The leader of a job copies its history to the nodes that have replicas of its state. A node answers from a copy
// only while the original is out of reach. So a node that asks all others gets each part once, in any release.

// copiesRoot begins the path of each request about copies. No route of the public API has it.
const copiesRoot = "/state/history"

const (
	// lastCopyTime is how long the end of an epoch waits for the last update of the copies.
	lastCopyTime = time.Second
	// originTime is how long a node may take to say that it has the original of a copy.
	originTime = time.Second
)

// withCopyService adds the service for copies of histories to a handler of requests from other nodes.
func withCopyService(n *Node, others http.Handler) http.Handler {
	mux := http.NewServeMux()
	path, h := historyv1alphaconnect.NewCopyServiceHandler(copyService{n}, connect.WithCompressMinBytes(1<<10))
	mux.Handle(copiesRoot+path, http.StripPrefix(copiesRoot, h))
	mux.Handle("/", others)
	return mux
}

// sharedGzip gives all clients one pool of compressors, which take a megabyte each.
var sharedGzip = connect.WithAcceptCompression("gzip",
	func() connect.Decompressor { return &gzip.Reader{} }, func() connect.Compressor { return gzip.NewWriter(nil) })

func copyClient(n *Node, peer string) historyv1alphaconnect.CopyServiceClient {
	return historyv1alphaconnect.NewCopyServiceClient(&http.Client{Transport: peerTransport{n, peer}},
		"http://node"+copiesRoot, sharedGzip, connect.WithSendGzip(), connect.WithCompressMinBytes(1<<10))
}

// copyService is a node as a [historyv1alphaconnect.CopyServiceHandler].
type copyService struct{ n *Node }

// store returns the node's history of the job with an identity.
func (s copyService) store(identity string) (*history.Store, error) {
	for name, j := range s.n.control.State().GetJobs() {
		if j.Identity == identity && s.n.ctx.Err() == nil {
			return s.n.job(name).openHistory(), nil
		}
	}
	return nil, connect.NewError(connect.CodeNotFound, errors.New("it does not know the job"))
}

func (s copyService) GetOrigin(
	_ context.Context, q *historyv1alpha.GetOriginRequest,
) (*historyv1alpha.GetOriginResponse, error) {
	store, err := s.store(q.Job)
	if err != nil {
		return nil, err
	}
	return &historyv1alpha.GetOriginResponse{Origin: store.Origin()}, nil
}

func (s copyService) UpdateCopy(
	ctx context.Context, q *historyv1alpha.UpdateCopyRequest,
) (*historyv1alpha.UpdateCopyResponse, error) {
	store, err := s.store(q.Job)
	if err != nil {
		return nil, err
	}
	return store.UpdateCopy(ctx, q)
}

// hasOriginal reports whether the node from which a copy has come still answers for it.
func (s copyService) hasOriginal(ctx context.Context, identity string, c history.Copy) bool {
	isThere := func(other place.Node) bool { return other.Name == c.Node && other.Lost == "" }
	if c.Node == s.n.Link.Name || !slices.ContainsFunc(s.n.knownNodes(), isThere) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, originTime)
	defer cancel()
	a, err := copyClient(s.n, c.Node).GetOrigin(ctx, &historyv1alpha.GetOriginRequest{Job: identity})
	return a.GetOrigin() == c.Origin || connect.CodeOf(err) == connect.CodeUnimplemented // it has an earlier release
}

// startCopying copies the history of an epoch's job until stop is called. With isLast, stop sends the rest.
func startCopying(e *epoch) (stop func(isLast bool)) {
	n, name := e.job.node, e.record().Name
	s := &history.Sender{Store: e.job.openHistory(), Job: n.control.State().GetJobs()[name].GetIdentity()}
	s.Keepers = func() map[string]history.Keeper {
		keepers := map[string]history.Keeper{}
		for _, node := range n.stores.ReplicaNodes(name) {
			keepers[node] = copyClient(n, node)
		}
		return keepers
	}

	running, stopRunning := context.WithCancel(context.Background())
	ending, end := context.WithCancel(context.Background())
	go func() { // the node does not wait for it, because the disk may hang
		defer end()
		s.Run(running)
		if ending.Err() == nil {
			s.Update(ending)
		}
	}()
	return func(isLast bool) {
		defer end()
		if !isLast {
			end()
		}
		stopRunning()
		env.Wait(ending, lastCopyTime)
	}
}
