//go:build linux

package redis

import (
	"cmp"
	"fmt"
	"net"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/brokers/internal/drivertest"
	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

func forEachVersion(t *testing.T, test func(*testing.T, broker.Kind)) {
	t.Parallel()
	for _, kind := range []broker.Kind{broker.Redis, broker.OldestRedis} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			test(t, kind)
		})
	}
}

func TestTrimmedEntriesAreCounted(t *testing.T) {
	forEachVersion(t, func(t *testing.T, kind broker.Kind) {
		f := newFixture(t, broker.Shared(t, kind))
		f.add(1, 11)
		f.do("XTRIM", f.Name, "MINID", 5)
		c := f.Subscribe(f.stream)
		c.Want("5", "6", "7")
		f.do("XTRIM", f.Name, "MINID", 8)
		c.Want("8")
		f.WantCount("trimmed", 0) // neither those before the first start, nor those that the flow holds

		c.Ack(1)
		c.Leave()
		f.do("XTRIM", f.Name, "MINID", 10)
		c = f.Subscribe(f.stream)
		c.Want("10")
		f.WantCount("trimmed", 4) // three pending, and one unread
		f.wantPending(f.Name, 1)

		f.add(11, 21)
		f.do("XTRIM", f.Name, "MAXLEN", 0)
		for range 3 {
			_, err := c.Receive(t.Context(), 10)
			drivertest.Must(t, err)
		}
		f.add(21, 25)
		c.Want("21")
		f.WantCount("trimmed", 14)

		f.do("XDEL", f.Name, "23-0")
		c.Want("22")
		c.Want("24")
		f.WantCount("trimmed", 15)
	})
}

func TestDeletingReadEntriesIsNoLoss(t *testing.T) {
	forEachVersion(t, func(t *testing.T, kind broker.Kind) {
		f := newFixture(t, broker.Shared(t, kind))
		f.add(1, 4)
		f.do("XGROUP", "CREATE", f.Name, "workers", "$")
		c := f.Subscribe(f.stream.Group("workers"))
		for i := 4; i < 20; i += 2 {
			f.do("XTRIM", f.Name, "MAXLEN", 0)
			f.add(i, i+2)
			for id := i; id < i+2; id++ {
				c.Want(fmt.Sprint(id))
				c.Ack(1)
				f.do("XDEL", f.Name, id)
			}
		}
		f.WantNoTrouble()
	})
}

// read takes and acknowledges the entries from a number to just before another.
func read(c *drivertest.Consumer, from, to int) {
	c.Want(drivertest.Numbers(from, to)...)
	c.Ack(to - from)
}

// forgetHistory lets the next consumer begin as in a new process.
func (f *fixture) forgetHistory() { histories.Delete([2]string{f.Name, f.Name}) }

// awaitReplica waits until a replica has all writes.
func (f *fixture) awaitReplica() {
	f.t.Helper()
	drivertest.Must(f.t, wait.Until(nil, func() (bool, any) {
		pipe := f.client.Pipeline() // WAIT covers the writes of its own connection
		pipe.Incr(f.t.Context(), "writes")
		replicas := pipe.Do(f.t.Context(), "WAIT", 1, 100)
		_, err := pipe.Exec(f.t.Context())
		return replicas.Val() == int64(1), err
	}))
}

func TestTrimmingIsCountedThroughRestarts(t *testing.T) {
	forEachVersion(t, func(t *testing.T, kind broker.Kind) {
		for _, variant := range []string{"new process", "no scripts"} {
			t.Run(variant, func(t *testing.T) {
				server := broker.Start(t, kind, "user flow on nopass ~* +@stream +multi +exec +exists +ping")
				f := newFixture(t, server.Address)
				if variant == "no scripts" {
					f.stream.server.User = "flow"
					f.stream.server.Password, _ = drivertest.Secret(t, "any")
				}
				restart := func(c *drivertest.Consumer) *drivertest.Consumer {
					c.Leave()
					server.Kill()
					server.Start()
					if variant == "new process" {
						f.forgetHistory()
					}
					return f.Subscribe(f.stream)
				}
				f.do("XADD", f.Name, "MAXLEN", 0, "0-1", "data", 0) // so the group has a count, which gets stale
				c := f.Subscribe(f.stream)
				f.add(1, 31)
				read(c, 1, 21)
				c = restart(c)
				f.do("XTRIM", f.Name, "MINID", 21)
				read(c, 21, 24)
				f.WantCount("trimmed", 0)

				c = restart(c)
				f.do("XTRIM", f.Name, "MINID", 26)
				read(c, 26, 28)
				f.WantCount("trimmed", 2)
				c = restart(c)
				f.do("XTRIM", f.Name, "MINID", 28)
				read(c, 28, 31)
				f.WantCount("trimmed", 2)
			})
		}
	})
}

func TestFailoverToAReplicaThatHasLagged(t *testing.T) {
	forEachVersion(t, func(t *testing.T, kind broker.Kind) {
		old := broker.Start(t, kind, "repl-diskless-sync-delay 0")
		host, port, _ := net.SplitHostPort(old.Address)
		replica := broker.Start(t, kind, fmt.Sprint("replicaof ", host, " ", port))
		f, promoted := newFixture(t, old.Address), newFixture(t, replica.Address)
		promoted.Step = f.Step
		f.awaitReplica()
		c := f.Subscribe(f.stream)
		f.add(1, 21)
		read(c, 1, 6)
		c.Want(drivertest.Numbers(6, 11)...)
		f.awaitReplica()
		promoted.do("REPLICAOF", "NO", "ONE")
		c.Ack(5)
		f.add(21, 24)
		read(c, 11, 24)
		c.Leave()

		// The new primary trims entries that the flow has, and gives the IDs of lost ones to others.
		promoted.do("XTRIM", f.Name, "MINID", 15)
		promoted.do("XADD", f.Name, 21, "data", "other")
		c = f.Subscribe(promoted.stream.server.Stream(f.Name))
		c.Want(append(drivertest.Numbers(15, 21), "other")...)
		c.Ack(7)
		promoted.wantPending(f.Name, 0)
		f.WantNoTrouble()
	})
}

func TestPendingEntriesThatAreDeleted(t *testing.T) {
	forEachVersion(t, func(t *testing.T, kind broker.Kind) {
		for _, group := range []string{"", "workers"} {
			f := newFixture(t, broker.Shared(t, kind))
			f.add(1, 7)
			c := f.Subscribe(f.stream.Group(group))
			c.Want(drivertest.Numbers(1, 7)...)
			f.do("XTRIM", f.Name, "MINID", 3)
			f.do("XDEL", f.Name, 4)
			drivertest.Must(t, c.Extend(t.Context(), []any{"1-0", "2-0", "3-0", "4-0", "5-0", "6-0"}))
			c.Ack(1)
			c.Leave()
			f.do("XDEL", f.Name, 6)
			f.add(7, 8)
			c = f.Subscribe(f.stream.Group(group))
			c.Want("3", "5", "7")
			c.Ack(3)
			f.wantPending(cmp.Or(group, f.Name), 0)
			f.AwaitTrouble("trimmed or deleted")
		}
	})
}
