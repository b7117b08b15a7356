//go:build linux

package broker

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/wait"
)

// A Cluster has servers that belong to one test. They may still be electing a leader when they listen.
type Cluster []*Server

// Addresses returns the address of each server.
func (c Cluster) Addresses() (all []string) {
	for _, s := range c {
		all = append(all, s.Address)
	}
	return all
}

// Start starts all servers that are stopped. It starts them together, because one may wait for its peers.
func (c Cluster) Start() {
	for _, s := range c {
		if s.group == 0 {
			s.launch()
		}
	}
	for _, s := range c {
		s.await()
	}
}

// Stop stops all servers, one after the other.
func (c Cluster) Stop() {
	for _, s := range c {
		s.Stop()
	}
}

// Kill ends all servers at once.
func (c Cluster) Kill() {
	for _, s := range c {
		s.Kill()
	}
}

func newCluster(t testing.TB, kind Kind, size int) (c Cluster) {
	for range size {
		c = append(c, newServer(t, kind))
	}
	return c
}

// StartNATSCluster starts three servers of the kind NATS or OldestNATS, whose names are n0, n1 and n2.
func StartNATSCluster(t testing.TB, kind Kind, settings ...string) Cluster {
	t.Helper()
	c := newCluster(t, kind, 3)
	var routes []string
	for _, s := range c {
		routes = append(routes, fmt.Sprintf(`"nats://127.0.0.1:%s"`, s.ports[1]))
	}
	for i, s := range c {
		s.Configure(append([]string{
			fmt.Sprint("server_name: n", i),
			fmt.Sprintf(`cluster { name: c, listen: "127.0.0.1:%s", routes: [%s] }`, s.ports[1], strings.Join(routes, ",")),
		}, settings...)...)
	}
	c.Start()
	return c
}

// StartRabbitMQCluster starts three nodes of the kind RabbitMQ or RabbitMQMQTT, whose names are n0@localhost and so on.
func StartRabbitMQCluster(t testing.TB, kind Kind, settings ...string) Cluster {
	t.Helper()
	mapper := Start(t, portMapper)
	c := newCluster(t, kind, 3)
	peers := []string{"cluster_formation.peer_discovery_backend = classic_config"}
	for i := range c {
		peers = append(peers, fmt.Sprintf("cluster_formation.classic_config.nodes.%d = n%d@localhost", i+1, i))
	}
	for i, s := range c {
		s.Configure(append(peers, settings...)...)
		s.write(".erlang.cookie", "TESTS")
		s.write("environment", fmt.Sprintf("RABBITMQ_NODENAME=n%d@localhost\nERL_EPMD_PORT=%s\n", i, mapper.ports[0]))
	}
	c.Start()
	return c
}

// MasterName is the name under which the Sentinels of [StartRedisCluster] know their primary.
const MasterName = "main"

// StartRedisCluster starts a primary, its replica, and three Sentinels. These begin a failover when the primary has not
// answered for two seconds. It returns when they know each other and the replica, so that a failover can succeed.
func StartRedisCluster(t testing.TB, settings ...string) (servers, sentinels Cluster) {
	t.Helper()
	servers, sentinels = newCluster(t, Redis, 2), newCluster(t, Sentinel, 3)
	host, port, _ := net.SplitHostPort(servers[0].Address) // it is valid
	settings = append([]string{"repl-diskless-sync-delay 0"}, settings...)
	servers[0].Configure(settings...)
	servers[1].Configure(append(settings, fmt.Sprintf("replicaof %s %s", host, port))...)
	servers.Start()
	for _, s := range sentinels {
		s.Configure(
			fmt.Sprintf("sentinel monitor %s %s %s 2", MasterName, host, port),
			fmt.Sprintf("sentinel down-after-milliseconds %s 2000", MasterName),
			fmt.Sprintf("sentinel failover-timeout %s 5000", MasterName))
	}
	sentinels.Start()
	for _, s := range sentinels {
		s.awaitAnswer("INFO sentinel", "sentinels=3")
		s.awaitAnswer("SENTINEL REPLICAS "+MasterName, "master-link-status\r\n$2\r\nok")
	}
	return servers, sentinels
}

// awaitAnswer repeats a command of Redis until its answer contains a text.
func (s *Server) awaitAnswer(command, text string) {
	s.t.Helper()
	err := wait.Until(s.ended, func() (bool, any) {
		c, err := net.Dial("tcp", s.Address)
		if err != nil {
			return false, err
		}
		defer c.Close()
		fmt.Fprintf(c, "%s\r\n", command)
		_ = c.(*net.TCPConn).CloseWrite() // so the server hangs up after its answer
		answer, err := io.ReadAll(c)
		return strings.Contains(string(answer), text), err
	})
	if err != nil {
		s.t.Fatalf("%s does not answer %s with %q: %v\n%s", s.kind, command, text, err, s.Log())
	}
}
