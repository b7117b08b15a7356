package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/cluster/tiers"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A tierService measures the places in which a node keeps state.
type tierService struct {
	n *Node
	// turn has an element during a measurement, which another one would disturb. SendCheckpoint takes no turn, because
	// two nodes that measure at the same time would wait for each other.
	turn chan struct{}
}

// newTierService removes what the measurements of a killed process have left.
func newTierService(n *Node) tierService {
	tiers.RemoveAbandoned(n.Dir, 0)
	if err := tiers.RemoveReplicas(n.stores.Receiver()); err != nil {
		n.Log.Warn("something is left of a measurement of tiers", "err", err)
	}
	return tierService{n, make(chan struct{}, 1)}
}

// places returns the node's directory, a replica of another node's state if there is one, and the shared directory.
func (s tierService) places() []tiers.Place {
	n, name := s.n, "node "+s.n.Link.Name
	all := []tiers.Place{tiers.Dir{Name: name, Path: n.Dir, SpillPath: n.SpillDir}}
	if owner := s.replicaOwner(); owner != "" {
		all = append(all, tiers.Replica{
			Name: name + ", replica of " + owner, Dir: n.Dir, Receiver: n.stores.Receiver(),
			Send: func(ctx context.Context, replica string, bytes int64) (tiers.Checkpoint, error) {
				return s.askToSend(ctx, owner, &nodev1.SendCheckpointRequest{Replica: replica, Bytes: bytes})
			},
		})
	}
	if dir := n.Cluster.CopiesDir; dir != "" {
		all = append(all, tiers.Shared{Name: name + ", shared " + dir, Path: dir, Local: n.Dir})
	}
	return all
}

// replicaOwner returns a node that would send its replica to this one, or else any other node, or "".
func (s tierService) replicaOwner() (owner string) {
	self, nodes := s.n.Link.Name, s.n.usableNodes()
	slices.SortFunc(nodes, func(a, b place.Node) int { return cmp.Compare(a.Name, b.Name) })
	keepers := place.ChooseKeepers(nodes, nodes, 1)
	for i, name := range place.Names(nodes) {
		if name != self && (owner == "" || slices.Contains(keepers[i], self)) {
			owner = name
		}
	}
	return owner
}

// ListTiers describes the tiers of the node.
func (s tierService) ListTiers(context.Context, *nodev1.ListTiersRequest) (*nodev1.ListTiersResponse, error) {
	var r tiers.Report
	hasJobs := slices.ContainsFunc(s.n.allJobs(), func(j *job) bool { return j.currentStore() != nil })
	for _, p := range s.places() {
		t := p.Describe()
		if hasJobs {
			t.Notes = append(t.Notes, "the node runs jobs, and their CPU time counts, too")
		}
		r.Tiers = append(r.Tiers, t)
	}
	text, err := json.Marshal(r)
	return &nodev1.ListTiersResponse{Json: string(text)}, err
}

// MeasureTier makes one measurement.
func (s tierService) MeasureTier(
	ctx context.Context, q *nodev1.MeasureTierRequest,
) (*nodev1.MeasureTierResponse, error) {
	places := s.places()
	i := slices.IndexFunc(places, func(p tiers.Place) bool { return p.Describe().Name == q.Tier })
	if i < 0 {
		return nil, connect.NewError(connect.CodeNotFound,
			fmt.Errorf("the node has no tier %q; if nodes have come or gone, measure again", q.Tier))
	}
	spiller, spills := places[i].(tiers.Spiller)
	if q.Bytes <= 0 || q.Misses && !spills {
		return nil, connect.NewError(connect.CodeInvalidArgument,
			errors.New("want more than 0 bytes, and misses only of a tier that spills"))
	}
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}

	var text string
	var err error
	if q.Misses {
		text, err = encodeMeasured(spiller.Misses(ctx, q.Bytes))
	} else {
		text, err = encodeMeasured(places[i].Checkpoint(ctx, q.Bytes))
	}
	return &nodev1.MeasureTierResponse{Json: text}, err
}

func encodeMeasured(v any, err error) (string, error) {
	if err != nil {
		return "", connect.NewError(connect.CodeFailedPrecondition, err)
	}
	text, err := json.Marshal(v)
	return string(text), err
}

// askToSend lets another node take a checkpoint with a replica on this one.
func (s tierService) askToSend(
	ctx context.Context, owner string, q *nodev1.SendCheckpointRequest,
) (c tiers.Checkpoint, err error) {
	a, err := s.n.apiOf(owner).SendCheckpoint(ctx, q)
	if err != nil {
		return c, fmt.Errorf("node %s: %w", owner, api.Plain(err))
	}
	err = json.Unmarshal([]byte(a.Json), &c)
	return c, err
}

// SendCheckpoint takes a checkpoint with a replica on the calling node.
func (s tierService) SendCheckpoint(
	ctx context.Context, q *nodev1.SendCheckpointRequest,
) (*nodev1.SendCheckpointResponse, error) {
	caller := api.Caller(ctx)
	if caller == "" {
		return nil, connect.NewError(connect.CodePermissionDenied, errors.New("only nodes call it; use MeasureTier"))
	}
	sender := tiers.Sender{
		Dir: s.n.Dir, Dial: func(ctx context.Context) (net.Conn, error) { return storesView{s.n}.Dial(ctx, caller) },
	}
	text, err := encodeMeasured(sender.Send(ctx, q.Replica, q.Bytes))
	return &nodev1.SendCheckpointResponse{Json: text}, err
}
