//go:build linux

package queues

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/queue"
	"github.com/flyball-stream/flyball/test/kit/broker"
)

// Nodes are the servers of a broker's cluster. The methods with an oracle concern its place.
type nodes interface {
	// all returns the servers, whether or not they run.
	all() broker.Cluster
	// address returns the hosts of a client's URL.
	address() string
	// leader returns the server that leads the input.
	leader(*oracle) *broker.Server
	// crash kills a server.
	crash(*oracle, *broker.Server)
	// changeLeaders returns when the input and the output have other leaders. All servers stay up. If it takes
	// long to begin, it calls load meanwhile.
	changeLeaders(o *oracle, load func())
	// mend starts the servers that are down, and waits until any one of them may fail.
	mend(*oracle)
	// held returns the number of messages in the output, or of unacknowledged ones in the input.
	held(o *oracle, name string) int
}

// peers are nodes that all have the same role.
type peers struct{ servers broker.Cluster }

func (p peers) all() broker.Cluster               { return p.servers }
func (p peers) address() string                   { return strings.Join(p.servers.Addresses(), ",") }
func (p peers) crash(_ *oracle, s *broker.Server) { s.Kill() }

// named returns the server with a name such as n0 or n0@localhost.
func (p peers) named(name string) *broker.Server { return p.servers[name[1]-'0'] }

var natsClusters = []*connector{
	{
		name: "nats-cluster-stream", startNodes: startNATSNodes, dial: anyHost(dialReplicatedNATS),
		target: func(p place) queue.Target { return p.nats().Subject(p.Out) },
	},
	{
		name: "nats-cluster-queue", startNodes: startNATSNodes, dial: anyHost(dialReplicatedNATSQueue),
		lease: 3 * time.Second, reorders: true,
		queue:  func(p place) queue.Queue { return p.nats().Consumer(p.In, durable) },
		target: func(p place) queue.Target { return p.nats().Subject(p.Out) },
	},
}

// clusters are the rows that need a cluster of their own.
var clusters = slices.Concat(natsClusters, []*connector{
	{
		name: "rabbitmq-cluster", startNodes: startRabbitNodes, dial: anyHost(dialQuorumQueues), isQuorum: true,
		queue:  func(p place) queue.Queue { return p.rabbitMQ().Queue(p.In) },
		target: func(p place) queue.Target { return p.rabbitMQ().Exchange("", p.Out) },
	},
	{
		name: "mqtt-cluster", startNodes: startMQTTNodes, dial: anyHost(dialMQTT), isQuorum: true,
		queue:  func(p place) queue.Queue { return p.mqtt().Topics(p.In) },
		target: func(p place) queue.Target { return p.mqtt().Topic(p.Out) },
	},
	{
		name: "redis-sentinel", startNodes: startRedisNodes, dial: anyHost(dialSentinel),
		queue:  func(p place) queue.Queue { return p.sentinels().Stream(p.In) },
		target: func(p place) queue.Target { return p.sentinels().Stream(p.Out) },
	},
})

// anyHost returns a dialer for hosts that are separated by commas. It takes the first that answers.
func anyHost(dial dialer) dialer {
	return func(ctx context.Context, hosts string) (client, error) {
		var errs []error
		for address := range strings.SplitSeq(hosts, ",") {
			c, err := dial(ctx, address)
			if err == nil {
				return c, nil
			}
			errs = append(errs, err)
		}
		return nil, errors.Join(errs...)
	}
}

// connectedTo returns those servers to which a process has a connection.
func connectedTo(t testing.TB, pid int, servers broker.Cluster) broker.Cluster {
	t.Helper()
	table, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/tcp", pid))
	if err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // the pattern is valid
	isOpen := map[string]bool{}
	for _, file := range files {
		target, _ := os.Readlink(file) // it may have been closed
		isOpen[target] = true
	}
	isConnected := map[string]bool{}
	for line := range strings.Lines(string(table)) {
		const remote, state, inode, established = 2, 3, 9, "01"
		if f := strings.Fields(line); f[state] == established && isOpen["socket:["+f[inode]+"]"] {
			_, hex, _ := strings.Cut(f[remote], ":")
			port, _ := strconv.ParseUint(hex, 16, 16) // the kernel has printed it
			isConnected[fmt.Sprint("127.0.0.1:", port)] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(servers), func(s *broker.Server) bool { return !isConnected[s.Address] })
}
