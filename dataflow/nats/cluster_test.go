//go:build linux

package nats

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/port"
)

// startCluster returns a fixture with a stream on three servers.
func startCluster(t *testing.T, config jetstream.StreamConfig) (*fixture, []*broker.Server) {
	var addresses, routes, urls []string
	for i := range 3 {
		addresses = append(addresses, fmt.Sprint("127.0.0.1:", port.Number(t)))
		routes = append(routes, fmt.Sprintf(`"nats://%s"`, addresses[i]))
	}
	var servers []*broker.Server
	for i, address := range addresses {
		servers = append(servers, broker.Start(t, broker.NATS, fmt.Sprint("server_name: n", i),
			fmt.Sprintf(`cluster { name: c, listen: %q, routes: [%s] }`, address, strings.Join(routes, ","))))
		urls = append(urls, servers[i].Address)
	}
	f := fixtureAt(t, urls[0])
	f.server.URL = urls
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

// One flow writes and another reads, while each server in turn is restarted.
func TestRollingRestart(t *testing.T) {
	long.Only(t)
	for _, replicas := range []int{1, 3} {
		t.Run(fmt.Sprint("replicas=", replicas), func(t *testing.T) {
			const n = 3000
			f, servers := startCluster(t, jetstream.StreamConfig{Replicas: replicas, Duplicates: time.Hour})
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
