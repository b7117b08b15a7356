//go:build linux

package nats

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// startCluster returns a fixture with a stream on three servers.
func startCluster(t *testing.T, kind broker.Kind, config jetstream.StreamConfig) (*fixture, broker.Cluster) {
	servers := broker.StartNATSCluster(t, kind)
	f := fixtureAt(t, servers[0].Address)
	f.server.URL = servers.Addresses()
	config.Name, config.Subjects = f.name, []string{f.name + ".>"}
	until(t, func() (bool, any) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		var err error
		f.stream, err = f.js.CreateStream(ctx, config)
		return err == nil, err
	})
	return f, servers
}

// replicatedQueue returns a work queue on three servers.
func replicatedQueue(t *testing.T, kind broker.Kind) (*fixture, broker.Cluster, Consumer) {
	f, servers := startCluster(t, kind,
		jetstream.StreamConfig{Replicas: 3, Retention: jetstream.WorkQueuePolicy, Duplicates: time.Hour})
	_, err := f.stream.CreateConsumer(t.Context(), jetstream.ConsumerConfig{Durable: "flow", AckWait: 5 * time.Second})
	must(t, err)
	return f, servers, f.server.Consumer(f.name, "flow")
}

// wantAll waits for the numbers up to last, each once and in any order.
func (b *bench) wantAll(last int) {
	b.t.Helper()
	b.until(func() (bool, any) { n := len(b.out.Values()); return n >= last, n })
	if got := slices.Sorted(slices.Values(b.out.Values())); !slices.Equal(got, span(1, last)) {
		b.t.Fatalf("got %d results, want 1 to %d", len(got), last)
	}
}

func TestReplicatedWorkQueue(t *testing.T) {
	t.Parallel()
	f, _, from := replicatedQueue(t, broker.NATS)
	f.publish("a", 1, 500)
	newBench(t).consume(from).wantAll(500)
}

// One flow writes and another reads, while the leaders step down, and then the stream's leader fails for good.
func TestLeaderFails(t *testing.T) {
	long.Only(t)
	for _, c := range []struct {
		kind    broker.Kind
		isQueue bool
		freezes bool
	}{
		{broker.NATS, true, false}, {broker.NATS, false, false}, {broker.NATS, true, true}, {broker.NATS, false, true},
		{broker.OldestNATS, true, false}, {broker.OldestNATS, false, false},
	} {
		t.Run(fmt.Sprintf("%s,queue=%v,freeze=%v", c.kind, c.isQueue, c.freezes), func(t *testing.T) {
			t.Parallel()
			var f *fixture
			var servers broker.Cluster
			var reader *bench
			if c.isQueue {
				var from Consumer
				f, servers, from = replicatedQueue(t, c.kind)
				reader = newBench(t).consume(from)
			} else {
				f, servers = startCluster(t, c.kind, jetstream.StreamConfig{Replicas: 3, Duplicates: time.Hour})
				reader = newBench(t).read(f.in())
			}
			const n = 3000
			through := func(round int, fault func()) {
				writer := newBench(t).write(span(round*n+1, (round+1)*n), f.out())
				reader.until(func() (bool, any) { got := len(reader.out.Values()); return got > round*n, got })
				fault()
				began := time.Now()
				must(t, writer.end())
				reader.wantAll((round + 1) * n)
				t.Log("all messages have come after", time.Since(began))
			}
			leader := func() (name string) {
				until(t, func() (bool, any) {
					ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
					defer cancel()
					info, err := f.stream.Info(ctx)
					if err == nil {
						name = info.Cluster.Leader
					}
					return name != "", err
				})
				return name
			}
			through(0, func() {
				subjects := []string{"$JS.API.STREAM.LEADER.STEPDOWN." + f.name}
				if c.isQueue {
					subjects = append(subjects, "$JS.API.CONSUMER.LEADER.STEPDOWN."+f.name+".flow")
				}
				for _, subject := range subjects {
					_, err := f.js.Conn().Request(subject, nil, patience)
					must(t, err)
				}
			})
			victim := servers[leader()[1]-'0']
			defer victim.Kill()
			fault := victim.Kill
			if c.freezes {
				fault = victim.Freeze
			}
			through(1, fault)
		})
	}
}

// One flow writes and another reads, while each server in turn is restarted.
func TestRollingRestart(t *testing.T) {
	long.Only(t)
	for _, replicas := range []int{1, 3} {
		t.Run(fmt.Sprint("replicas=", replicas), func(t *testing.T) {
			const n = 3000
			f, servers := startCluster(t, broker.NATS,
				jetstream.StreamConfig{Replicas: replicas, Duplicates: time.Hour})
			reader := newBench(t).read(f.in("out"))
			for i, server := range servers {
				must(t, newBench(t).write(span(1, 10), f.server.Subject(f.name+".other")).end())
				writer := newBench(t).write(span(i*n+1, (i+1)*n), f.out())
				reader.until(func() (bool, any) { got := len(reader.out.Values()); return got > i*n, got })
				server.Stop()
				server.Start()
				must(t, writer.end())
				reader.wantOutput(span(1, (i+1)*n))
				until(t, func() (bool, any) {
					ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
					defer cancel()
					_, err := f.out().DuplicateWindow(ctx)
					return err == nil, err
				})
			}
		})
	}
}
