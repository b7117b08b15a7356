package link

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/wire/wiretest"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	linkv1 "github.com/flyball-stream/flyball/proto/link/v1"
	"github.com/flyball-stream/flyball/test/kit/authority"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/simnet"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A couple is two nodes on a network in memory. Node a dials b.
type couple struct {
	t        *testing.T
	net      simnet.Network
	machines map[string]*simnet.Host
	networks map[string]*Network
	hosts    map[string]*wiretest.Host
	wrap     func(net.Conn) net.Conn // for the connections that nodes dial; may be nil
}

var other = map[string]string{"a": "b", "b": "a"}

func newCouple(t *testing.T, wrap func(net.Conn) net.Conn) *couple {
	c := &couple{t: t, wrap: wrap, machines: map[string]*simnet.Host{}, networks: map[string]*Network{},
		hosts: map[string]*wiretest.Host{}}
	c.start("b")
	c.start("a")
	for name, h := range c.hosts {
		h.Await(other[name], func(p wiretest.Peer) bool { return p.Joined == 1 })
	}
	return c
}

func (c *couple) start(name string) {
	m := c.net.Host(name)
	n, err := New(Config{
		Name: name, Address: name, Peers: map[string]string{other[name]: other[name]}, Insecure: true, Listen: m.Listen,
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := m.Dial(ctx, network, address)
			if err == nil && c.wrap != nil {
				conn = c.wrap(conn)
			}
			return conn, err
		},
	})
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() {
		n.Close()
		c.net.Close()
	})
	c.machines[name], c.networks[name], c.hosts[name] = m, n, wiretest.Serve(n)
}

// send sends frames in both directions.
func (c *couple) send(first, count int) {
	for name, n := range c.networks {
		wiretest.Send(n.Peer(other[name]), 1, first, count)
	}
}

// checkWhole waits for a number of frames on both nodes. They must come in order and once, in the first session.
func (c *couple) checkWhole(count int) {
	c.t.Helper()
	checkWhole(c.t, c.hosts, count)
}

func checkWhole(t *testing.T, hosts map[string]*wiretest.Host, count int) {
	t.Helper()
	for name, h := range hosts {
		var got wiretest.Peer
		h.Await(other[name], func(p wiretest.Peer) bool { got = p; return p.Items >= count || p.Lost > 0 })
		if got.Items != count || got.Lost > 0 {
			t.Errorf("%s: got %+v, want %d frames and no loss", name, got, count)
		}
		h.Check(t)
	}
}

// awaitLoss returns why a node loses the other one for the first time, and how long that takes from now.
func (c *couple) awaitLoss(name string) (took time.Duration, why error) {
	began := time.Now()
	c.hosts[name].Await(other[name], func(p wiretest.Peer) bool { why = p.Why; return p.Lost > 0 })
	return time.Since(began), why
}

// expectHits fails the test unless some points are reached from now on.
func expectHits(t *testing.T, points ...string) {
	before := failpoint.Hits()
	t.Cleanup(func() {
		for _, p := range points {
			if failpoint.Hits()[p] == before[p] {
				t.Errorf("%s was not reached", p)
			}
		}
	})
}

// TestPauses silences the network for less than the tolerance, again and again, while frames are on their way.
func TestPauses(t *testing.T) {
	for name, fault := range map[string]func(*simnet.Network){
		"both ways": func(n *simnet.Network) { n.Cut("a", "b"); n.Cut("b", "a") },
		"from a":    func(n *simnet.Network) { n.Cut("a", "b") },
		"from b":    func(n *simnet.Network) { n.Cut("b", "a") },
		"with a reset": func(n *simnet.Network) {
			n.Cut("a", "b")
			n.Cut("b", "a")
			time.AfterFunc(time.Millisecond, func() { n.Reset("a", "b") }) // when the frames are on their way
		},
	} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				expectHits(t, "link.resumed", "link.repeated")
				c := newCouple(t, nil)
				pauses := []time.Duration{
					time.Second, 4 * time.Second, 6 * time.Second, times.Tolerance, times.Tolerance,
				}
				for i, pause := range pauses {
					time.Sleep(time.Second + 123*time.Millisecond)
					fault(&c.net)
					c.send(8*i, 8)
					time.Sleep(pause)
					c.net.Heal()
					c.checkWhole(8 * (i + 1))
				}
			})
		})
	}
}

// A brittleConn breaks after a number of bytes in either direction. It loses the rest of what was on its way.
type brittleConn struct {
	net.Conn
	left atomic.Int64
}

func (c *brittleConn) Read(b []byte) (int, error)  { return c.use(b, c.Conn.Read) }
func (c *brittleConn) Write(b []byte) (int, error) { return c.use(b, c.Conn.Write) }

func (c *brittleConn) use(b []byte, call func([]byte) (int, error)) (int, error) {
	n, err := call(b[:min(int64(len(b)), max(c.left.Load(), 0))])
	if c.left.Add(-int64(n)) <= 0 {
		_ = c.Close()
		return n, syscall.ECONNRESET
	}
	return n, err
}

// TestResets breaks each connection after a random number of bytes, so within heads, parts and repetitions. It uses
// sockets, and runs under the race detector.
func TestResets(t *testing.T) {
	long.Gate(t)
	ca := authority.New(t)
	for _, secure := range []bool{false, true} {
		var mu sync.Mutex
		random, hosts := rand.New(rand.NewPCG(1, 2)), map[string]*wiretest.Host{}
		for _, n := range connect(t, func(c *Config) {
			if secure {
				c.TLS = issue(t, ca, c.Name)
			}
			c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				raw, err := (&net.Dialer{}).DialContext(ctx, network, address)
				if err != nil {
					return nil, err
				}
				mu.Lock()
				defer mu.Unlock()
				conn := &brittleConn{Conn: raw}
				conn.left.Store(16<<10 + random.Int64N(2<<20))
				return conn, nil
			}
		}, "a", "b") {
			hosts[n.Name()] = wiretest.Serve(n)
		}

		const channels, count = 3, 32
		before := failpoint.Hits()["link.resumed"]
		for name, h := range hosts {
			h.Await(other[name], func(p wiretest.Peer) bool { return p.Joined > 0 })
		}
		for name, h := range hosts {
			for channel := range uint32(channels) {
				wiretest.Send(h.Network.Peer(other[name]), channel, 0, count)
			}
		}
		checkWhole(t, hosts, channels*count)
		if n := failpoint.Hits()["link.resumed"] - before; n < 20 {
			t.Errorf("the sessions were resumed %d times, want many", n)
		}
	}
}

// A faultyConn passes bytes at a rate, or drops them.
type faultyConn struct {
	net.Conn
	rate    int          // bytes a second, 0 for any
	dropped *atomic.Bool // may be nil
}

func (c faultyConn) Read(b []byte) (n int, err error) {
	for {
		n, err = c.Conn.Read(b[:min(len(b), 4<<10)])
		if err != nil || c.passes(n) {
			return n, err
		}
	}
}

func (c faultyConn) Write(b []byte) (n int, err error) {
	for rest := b; len(rest) > 0 && err == nil; rest = rest[n:] {
		if n = min(len(rest), 4<<10); c.passes(n) {
			_, err = c.Conn.Write(rest[:n])
		}
	}
	return len(b), err
}

func (c faultyConn) passes(n int) bool {
	if c.rate > 0 {
		time.Sleep(time.Duration(n) * time.Second / time.Duration(c.rate))
	}
	return c.dropped == nil || !c.dropped.Load()
}

// TestSlowLink sends in both directions at 16 KiB a second, at which one frame takes a minute.
func TestSlowLink(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newCouple(t, func(c net.Conn) net.Conn { return faultyConn{Conn: c, rate: 16 << 10} })
		c.send(0, 8)
		c.checkWhole(8)
	})
}

// TestForgottenConnection drops all bytes of the connection for frames, as a firewall does that has forgotten it. New
// connections work.
func TestForgottenConnection(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		expectHits(t, "link.stalled")
		var dials atomic.Int32
		var dropped atomic.Bool
		c := newCouple(t, func(c net.Conn) net.Conn {
			if dials.Add(1) == 2 {
				return faultyConn{Conn: c, dropped: &dropped}
			}
			return c
		})
		time.Sleep(time.Second)
		dropped.Store(true)
		c.send(0, 8)
		c.checkWhole(8)
	})
}

// TestBacklogIsBounded lets frames arrive, and none of their acknowledgments.
func TestBacklogIsBounded(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newCouple(t, nil)
		c.net.Cut("b", "a")
		c.send(0, 80)
		time.Sleep(time.Second)
		size := func() (n int) {
			l := c.networks["a"].peer("b").session.Load().data
			l.update(func() { n = l.backlog.size })
			return n
		}
		if n := size(); n < maxBacklog || n > maxBacklog+4*maxPart {
			t.Errorf("the backlog has %d bytes, want about %d", n, maxBacklog)
		}
		c.net.Heal()
		c.checkWhole(80)
		time.Sleep(time.Second)
		if n := size(); n != 0 {
			t.Errorf("the backlog of an idle link has %d bytes", n)
		}
	})
}

// TestLossesWithoutWait checks the evidence on which a node does not wait for the tolerance.
func TestLossesWithoutWait(t *testing.T) {
	for _, test := range []struct {
		name  string
		fault func(c *couple, victim string)
		want  error
		limit time.Duration
	}{
		{"killed", func(c *couple, victim string) { c.machines[victim].Stop(false) }, syscall.ECONNREFUSED, 0},
		{"killed in a pause", func(c *couple, victim string) {
			c.net.Cut(victim, other[victim])
			time.Sleep(times.Tolerance - 2*time.Second)
			c.machines[victim].Stop(false)
			c.net.Heal()
		}, syscall.ECONNREFUSED, 0},
		{"started again", func(c *couple, victim string) {
			c.net.Cut(victim, other[victim])
			c.net.Cut(other[victim], victim)
			c.machines[victim].Stop(false)
			time.Sleep(time.Second)
			c.start(victim)
			c.net.Heal()
		}, ErrRestarted, 0},
		{"killed behind a proxy", func(c *couple, victim string) {
			l, _ := c.net.Host("proxy").Listen("tcp", victim)
			c.t.Cleanup(func() { l.Close() })
			go func() {
				for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
					_ = conn.Close()
				}
			}()
			c.machines[victim].Stop(false)
		}, ErrGone, times.Answer + beat},
	} {
		for _, victim := range []string{"a", "b"} {
			t.Run(test.name+" "+victim, func(t *testing.T) {
				virtual.Test(t, func(t *testing.T) {
					c := newCouple(t, nil)
					time.Sleep(time.Second)
					test.fault(c, victim)
					took, why := c.awaitLoss(other[victim])
					if took > test.limit+2*minRetryWait || !errors.Is(why, test.want) {
						t.Errorf("lost after %v for %v, want %v within %v", took, why, test.want, test.limit)
					}
				})
			})
		}
	}
}

// TestEarlierRelease links with a node that cannot resume. It must get no signal that it does not know, its frames must
// leave no backlog, and the end of a connection must end the session.
func TestEarlierRelease(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		w := newWorld(t, "a", "b")
		w.networks["a"].Close()
		control, data := w.dialB(), w.dialB()
		answer := w.exchangeHello(control, func(h *linkv1.Hello) { h.Pair = 9 })
		w.exchangeHello(data, func(h *linkv1.Hello) { h.Pair, h.Data = 9, true })
		if answer.Session != 0 || answer.Refusal != nil {
			t.Fatalf("got the answer %v, want one without a session", answer)
		}
		b := w.hosts["b"]
		b.Await("a", func(p wiretest.Peer) bool { return p.Joined == 2 })

		const count = 40 // more than a backlog
		wiretest.Send(b.Network.Peer("a"), 1, 0, count)
		in, parts := newConn(data, data).in, assembly{}
		for frames := 0; frames < count; {
			i, last, err := parts.next(in)
			if err != nil || i.kind > frameKind {
				t.Fatalf("got a part of kind %d, %v", i.kind, err)
			}
			if last && i.kind == frameKind {
				frames++
			}
		}

		w.change("a", func(p *site) { p.dead = true }) // so that no refusal tells
		began := time.Now()
		data.(*end).out.close()
		b.Await("a", func(p wiretest.Peer) bool { return p.Lost == 2 })
		if took := time.Since(began); took > 0 {
			t.Errorf("lost after %v, want at once", took)
		}
	})
}
