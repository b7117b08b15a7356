//go:build linux

package redis

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/brokers/internal/drivertest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/port"
)

func sentinelURL(path string, addresses ...string) string {
	return "redis+sentinel://" + strings.Join(addresses, ",") + "/" + path
}

// startSentinel starts a Sentinel that has a view, and never begins a failover.
func startSentinel(t *testing.T, v view, settings ...string) *broker.Server {
	host, port, _ := net.SplitHostPort(v.address)
	return broker.Start(t, broker.Sentinel, append(settings,
		fmt.Sprintf("sentinel monitor main %s %s 9", host, port), fmt.Sprint("sentinel config-epoch main ", v.epoch))...)
}

func TestSentinelLogin(t *testing.T) {
	t.Parallel()
	server := broker.Start(t, broker.Redis, "user flow on >data ~* +@stream +multi +exec +exists +ping +select")
	sentinel := startSentinel(t, view{address: server.Address}, "requirepass watch")
	f := newFixture(t, server.Address)
	s := Server{URL: sentinelURL("main/3", port.Reserve(t), sentinel.Address), User: "flow"}
	s.Password, _ = drivertest.Secret(t, "data")
	drivertest.WantDenied(t, f.Probe(s.Stream(f.Name)), "Sentinels' own")
	s.SentinelPassword, _ = drivertest.Secret(t, "watch")
	f.Publish(s.Stream(f.Name), drivertest.Messages("a"))
	f.Subscribe(s.Stream(f.Name)).Want("a")
	f.Subscribe(Server{URL: "redis://" + server.Address + "/3"}.Stream(f.Name)).Want("a")
}

func TestSentinelMistakes(t *testing.T) {
	t.Parallel()
	server := broker.Start(t, broker.Redis, fmt.Sprint("replicaof 127.0.0.1 ", port.Number(t)))
	sentinel := startSentinel(t, view{address: server.Address}).Address
	step := drivertest.New(t)
	for url, want := range map[string]string{
		"redis://" + sentinel:                  "is a Sentinel",
		"redis://" + sentinel + "," + sentinel: "redis+sentinel://",
		sentinelURL("", sentinel):              "/MASTER",
		sentinelURL("main/x", sentinel):        "/MASTER/DATABASE",
		sentinelURL("other", sentinel):         "name of their master",
		sentinelURL("main", server.Address):    "ports of Sentinels",
		sentinelURL("main", sentinel):          "it is a replica",
	} {
		drivertest.WantError(t, step.Probe(Server{URL: url}.Stream("a")), want)
	}
}

// The deposed primary goes on as if nothing had happened, and so does one Sentinel.
func TestNewestSentinelWins(t *testing.T) {
	t.Parallel()
	old, promoted := broker.Start(t, broker.Redis), broker.Start(t, broker.Redis)
	stale, current := startSentinel(t, view{old.Address, 1}), startSentinel(t, view{promoted.Address, 2})
	current.Freeze()
	f := newFixture(t, promoted.Address)
	f.add(1, 2)
	stream := Server{URL: sentinelURL("main", stale.Address, current.Address)}.Stream(f.Name)
	c, p := f.Subscribe(stream), f.Connect(stream)
	current.Thaw()
	drivertest.WantError(t, c.Failure(), "have made "+promoted.Address)
	var err error
	for err == nil {
		err = p.Publish(t.Context(), drivertest.Messages("lost"))
	}
	drivertest.WantError(t, err, "have made "+promoted.Address)
	f.Subscribe(stream).Want("1")
}

func TestSentinelFailover(t *testing.T) {
	long.Only(t)
	t.Parallel()
	for name, fail := range map[string]func(t *testing.T, primary, sentinel *broker.Server){
		"killed": func(_ *testing.T, primary, _ *broker.Server) { primary.Kill() },
		"frozen": func(_ *testing.T, primary, sentinel *broker.Server) {
			sentinel.Freeze()
			primary.Freeze()
		},
		"planned": func(t *testing.T, _, sentinel *broker.Server) {
			newFixture(t, sentinel.Address).do("SENTINEL", "FAILOVER", broker.MasterName)
		},
	} {
		t.Run(name, func(t *testing.T) {
			servers, sentinels := broker.StartRedisCluster(t)
			f := newFixture(t, servers[0].Address)
			stream := Server{URL: sentinelURL(broker.MasterName, sentinels.Addresses()...)}.Stream(f.Name)
			f.Publish(stream, drivertest.Messages("a", "b", "c"))
			c := f.Subscribe(stream)
			c.Want("a", "b")
			c.Ack(1)
			f.awaitReplica()

			fail(t, servers[0], sentinels[0])
			if err := c.Failure(); operator.IsPermanent(err) || errors.Is(err, context.DeadlineExceeded) {
				t.Error(err)
			}
			c = f.Subscribe(stream)
			f.Publish(stream, drivertest.Messages("d"))
			c.Want("b", "c", "d")
			if n := newFixture(t, servers[1].Address).do("XLEN", f.Name); n != int64(4) {
				t.Errorf("the new primary has %d entries, want 4", n)
			}
			f.WantNoTrouble()
		})
	}
}
