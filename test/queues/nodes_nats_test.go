//go:build linux

package queues

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/flyball-stream/flyball/test/kit/broker"
)

type natsNodes struct{ peers }

func startNATSNodes(t testing.TB) nodes {
	return natsNodes{peers{broker.StartNATSCluster(t, broker.NATS)}}
}

// A raftGroup replicates a stream, or a consumer of it.
type raftGroup struct{ stream, consumer string }

func groupsOf(o *oracle) []raftGroup {
	groups := []raftGroup{{o.In, ""}, {o.Out, ""}}
	if o.queue != nil {
		groups = append(groups, raftGroup{o.In, durable})
	}
	return groups
}

func jetStreamOf(o *oracle) jetstream.JetStream {
	if c, ok := o.client.(natsQueueClient); ok {
		return c.js
	}
	return o.client.(natsClient).js
}

// inspect waits until g has a leader. It returns the members, and the number of messages that are held.
func (g raftGroup) inspect(o *oracle) (members *jetstream.ClusterInfo, held int) {
	o.t.Helper()
	o.do(func(ctx context.Context) error {
		if g.consumer == "" {
			s, err := jetStreamOf(o).Stream(ctx, g.stream)
			if err != nil {
				return err
			}
			members, held = s.CachedInfo().Cluster, int(s.CachedInfo().State.Msgs)
		} else {
			c, err := jetStreamOf(o).Consumer(ctx, g.stream, g.consumer)
			if err != nil {
				return err
			}
			members = c.CachedInfo().Cluster
		}
		if members == nil || members.Leader == "" {
			return fmt.Errorf("%v has no leader", g)
		}
		return nil
	})
	return members, held
}

func (g raftGroup) leader(o *oracle) string {
	o.t.Helper()
	members, _ := g.inspect(o)
	return members.Leader
}

func (n natsNodes) leader(o *oracle) *broker.Server { return n.named(raftGroup{o.In, ""}.leader(o)) }

func (natsNodes) changeLeaders(o *oracle, _ func()) {
	for _, g := range groupsOf(o) {
		subject := "$JS.API.STREAM.LEADER.STEPDOWN." + g.stream
		if g.consumer != "" {
			subject = "$JS.API.CONSUMER.LEADER.STEPDOWN." + g.stream + "." + g.consumer
		}
		old := g.leader(o)
		until(o.t, nil, fmt.Sprint("another leader of ", g), func() (bool, any) {
			o.do(func(ctx context.Context) error {
				_, err := jetStreamOf(o).Conn().RequestWithContext(ctx, subject, nil)
				return err
			})
			return g.leader(o) != old, nil
		})
	}
}

func (n natsNodes) mend(o *oracle) {
	n.servers.Start()
	for _, g := range groupsOf(o) {
		until(o.t, nil, fmt.Sprint("the replicas of ", g), func() (bool, any) {
			members, _ := g.inspect(o)
			lags := slices.ContainsFunc(members.Replicas, func(p *jetstream.PeerInfo) bool { return !p.Current })
			return len(members.Replicas) == 2 && !lags, len(members.Replicas)
		})
	}
}

// held relies on a work queue, which deletes what is acknowledged.
func (natsNodes) held(o *oracle, name string) int {
	_, n := raftGroup{name, ""}.inspect(o)
	return n
}
