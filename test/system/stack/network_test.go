//go:build system

package stack

import (
	"net"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/test/kit/simnet"
)

// newNetwork returns a network with a little jitter, which loses one datagram in ten.
func newNetwork(r stream) *simnet.Network {
	return &simnet.Network{
		Latency: func() time.Duration { return time.Duration(50_000 + r.IntN(200_000)) },
		Loses:   func() bool { return r.IntN(10) == 0 },
	}
}

// An impairment delays what some machines send to others.
type impairment struct {
	from, to []*machine
	delay    time.Duration
}

// held is the delay of a way on which nothing arrives.
const held = forever

// impair delays what some machines send to others, for some time.
func (w *world) impair(from, to []*machine, delay, d time.Duration) {
	x := &impairment{from, to, delay}
	w.impairments = append(w.impairments, x)
	w.setWays(x)
	w.later(d, func() {
		w.impairments = slices.DeleteFunc(w.impairments, func(other *impairment) bool { return other == x })
		w.setWays(x)
	})
}

// setWays gives each way of an impairment the longest delay that it has now.
func (w *world) setWays(of *impairment) {
	for _, from := range of.from {
		for _, to := range of.to {
			var delay time.Duration
			for _, x := range w.impairments {
				if from != to && slices.Contains(x.from, from) && slices.Contains(x.to, to) {
					delay = max(delay, x.delay)
				}
			}
			if delay == held {
				w.network.Cut(from.ip, to.ip)
			} else {
				w.network.Delay(from.ip, to.ip, delay)
			}
		}
	}
}

// part lets nothing pass between two groups of machines for some time.
func (w *world) part(a, b []*machine, d time.Duration) {
	w.impair(a, b, held, d)
	w.impair(b, a, held, d)
}

// replicate returns a connection on which a replica travels as fast as the disk of its keeper takes it. The keeper
// itself cannot wait for its disk, because it holds a mutex.
func (w *world) replicate(from *process, to string, c net.Conn) net.Conn {
	from.senders.Add(1)
	return &replicaConn{Conn: c, w: w, sender: from, keeper: w.processAt(to).machine}
}

type replicaConn struct {
	net.Conn
	w        *world
	sender   *process
	keeper   *machine
	deadline atomic.Pointer[time.Time] // of writes
	isClosed atomic.Bool
}

func (c *replicaConn) Write(b []byte) (int, error) {
	if d := c.w.ailmentOf(c.keeper).delay; d > 0 {
		c.w.count("replica is slow")
		time.Sleep(d)
	}
	for c.w.ailmentOf(c.keeper).hangs && !c.isClosed.Load() {
		if t := c.deadline.Load(); t != nil && !t.IsZero() && time.Until(*t) <= 0 {
			return 0, os.ErrDeadlineExceeded
		}
		time.Sleep(step / 2)
	}
	return c.Conn.Write(b)
}

func (c *replicaConn) SetDeadline(t time.Time) error {
	c.deadline.Store(&t)
	return c.Conn.SetDeadline(t)
}

func (c *replicaConn) SetWriteDeadline(t time.Time) error {
	c.deadline.Store(&t)
	return c.Conn.SetWriteDeadline(t)
}

func (c *replicaConn) Close() error {
	if !c.isClosed.Swap(true) {
		c.sender.senders.Add(-1)
	}
	return c.Conn.Close()
}
