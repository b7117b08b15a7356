//go:build linux

package queues

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/flyball-stream/flyball/test/kit/broker"
)

// redisNodes are a primary, its replica and their Sentinels.
//
// A failover loses what the primary has confirmed and not replicated yet, which the oracle could not tell from a loss
// by the flow. So the primary first stops answering writes until its replica has caught up, and the Sentinels begin no
// failover but those of the test.
type redisNodes struct {
	servers, sentinels broker.Cluster
	primary, replica   *broker.Server
}

func startRedisNodes(t testing.TB) nodes {
	servers, sentinels := broker.StartRedisCluster(t)
	n := &redisNodes{servers, sentinels, servers[0], servers[1]}
	n.setPatience(t, time.Hour)
	return n
}

func (n *redisNodes) all() broker.Cluster           { return slices.Concat(n.servers, n.sentinels) }
func (n *redisNodes) address() string               { return strings.Join(n.sentinels.Addresses(), ",") }
func (n *redisNodes) leader(*oracle) *broker.Server { return n.primary }

// awaitReply repeats a command until the server answers with a text in its reply, which it returns.
func awaitReply(t testing.TB, s *broker.Server, want string, command ...any) (reply string) {
	t.Helper()
	db := redis.NewClient(&redis.Options{Addr: s.Address, Protocol: 2, MaxRetries: -1, ReadTimeout: 3 * time.Minute})
	defer db.Close()
	until(t, nil, fmt.Sprintf("%q in the reply of %s to %v", want, s.Address, command), func() (bool, any) {
		value, err := db.Do(t.Context(), command...).Result()
		reply = fmt.Sprint(value)
		return err == nil && strings.Contains(reply, want), err
	})
	return reply
}

// setPatience sets the silence of the primary after which the Sentinels begin a failover.
func (n *redisNodes) setPatience(t testing.TB, d time.Duration) {
	for _, s := range n.sentinels {
		awaitReply(t, s, "OK", "SENTINEL", "SET", broker.MasterName, "down-after-milliseconds", d.Milliseconds())
	}
}

// failOver pauses the writes of the primary, calls begin, and waits until all Sentinels name the other server.
func (n *redisNodes) failOver(t testing.TB, begin func()) {
	awaitReply(t, n.primary, "OK", "CLIENT", "PAUSE", time.Hour.Milliseconds(), "WRITE")
	_, offset, _ := strings.Cut(awaitReply(t, n.primary, "role:master", "INFO", "replication"), "master_repl_offset:")
	offset, _, _ = strings.Cut(offset, "\n")
	awaitReply(t, n.replica, "slave_repl_offset:"+offset, "INFO", "replication")

	begin()
	n.primary, n.replica = n.replica, n.primary
	_, port, _ := net.SplitHostPort(n.primary.Address) // it is valid
	for _, s := range n.sentinels {
		awaitReply(t, s, port, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", broker.MasterName)
	}
}

func (n *redisNodes) crash(o *oracle, s *broker.Server) {
	if s != n.primary {
		s.Kill()
		return
	}
	n.failOver(o.t, func() {
		s.Kill()
		n.setPatience(o.t, 2*time.Second)
	})
	n.setPatience(o.t, time.Hour)
}

// changeLeaders leaves the old primary paused, so a flow has to learn of the new one from the Sentinels.
func (n *redisNodes) changeLeaders(o *oracle, _ func()) {
	n.failOver(o.t, func() { awaitReply(o.t, n.sentinels[0], "OK", "SENTINEL", "FAILOVER", broker.MasterName) })
}

// mend demotes an old primary itself, because its pause also holds up the commands of the Sentinels.
func (n *redisNodes) mend(o *oracle) {
	n.all().Start()
	host, port, _ := net.SplitHostPort(n.primary.Address) // it is valid
	awaitReply(o.t, n.replica, "OK", "REPLICAOF", host, port)
	awaitReply(o.t, n.replica, "OK", "CONFIG", "REWRITE")
	awaitReply(o.t, n.replica, "OK", "CLIENT", "UNPAUSE")
	awaitReply(o.t, n.primary, "state=online", "INFO", "replication")
	for _, s := range n.sentinels {
		awaitReply(o.t, s, "master-link-status ok", "SENTINEL", "REPLICAS", broker.MasterName)
		awaitReply(o.t, s, "OK 3 usable", "SENTINEL", "CKQUORUM", broker.MasterName)
	}
}

func (n *redisNodes) held(o *oracle, name string) (count int) {
	o.do(func(ctx context.Context) error {
		c := o.client.(replicatedRedisClient)
		if name == o.In {
			var err error
			count, err = c.unacknowledged(ctx, name)
			return err
		}
		length, err := c.db.XLen(ctx, name).Result()
		count = int(length)
		return err
	})
	return count
}
