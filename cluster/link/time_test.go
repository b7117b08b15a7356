package link

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/wire/wiretest"
	linkv1 "github.com/flyball-stream/flyball/proto/link/v1"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// TestSilentPeer disconnects a node without closing its connections, as if its cable was pulled. The others must lose
// it soon after the tolerance, keep each other, and find it again.
func TestSilentPeer(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		w := newWorld(t, "a", "b", "c")
		a, c := w.hosts["a"], w.hosts["c"]

		w.change("b", func(p *site) { p.dead = true })
		began := time.Now()
		session := w.networks["a"].Session("b")
		time.Sleep(times.Tolerance)
		if s := w.networks["a"].Peers()[0]; !s.Connected || s.Unreachable || s.Silence < times.Tolerance-time.Second {
			t.Errorf("after %v: got %+v, want b to be silent and connected", time.Since(began), s)
		}

		a.Await("b", func(p wiretest.Peer) bool {
			if p.Lost == 1 && (!errors.Is(p.Why, ErrSilent) || !strings.Contains(p.Why.Error(), "b at host-b")) {
				t.Errorf("lost for %v, want ErrSilent with name and address", p.Why)
			}
			return p.Lost == 1
		})
		if took := time.Since(began); (took - times.Loss).Abs() > beat {
			t.Errorf("lost after %v, want %v", took, times.Loss)
		}
		if s := w.networks["a"].Peers()[0]; !s.Unreachable || !errors.Is(context.Cause(session), ErrSilent) {
			t.Errorf("got %+v and the cause %v, want b to be unreachable at once", s, context.Cause(session))
		}

		c.Await("b", func(p wiretest.Peer) bool { return p.Lost == 1 })
		time.Sleep(time.Minute)
		if s := w.networks["a"].Peers()[0]; s.Connected || s.Why == nil || !s.Unreachable {
			t.Errorf("got %+v, want the reason for which b is not connected", s)
		}

		w.change("b", func(p *site) { p.dead = false })
		a.Await("b", func(p wiretest.Peer) bool { return p.Joined == 2 })
		c.Await("a", func(p wiretest.Peer) bool {
			if p.Lost > 0 {
				t.Error("c has lost a, which was connected all the time")
			}
			return true
		})
		w.check()
	})
}

// TestForget makes nodes forget one that is lost and one that is connected. They must no longer dial the lost one
// until they meet it again, and must keep the connected one.
func TestForget(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		w := newWorld(t, "a", "b", "c")
		a, network := w.hosts["a"], w.networks["a"]

		w.change("c", func(p *site) { p.dead = true })
		for _, name := range []string{"a", "b"} {
			w.hosts[name].Await("c", func(p wiretest.Peer) bool { return p.Lost == 1 })
			w.networks[name].Forget("c")
		}

		network.Forget("b")
		if all := network.Peers(); len(all) != 1 || all[0].Name != "b" {
			t.Errorf("got the peers %v, want only b", all)
		}

		time.Sleep(10 * time.Second)
		before := 0
		w.change("c", func(p *site) { before = p.dials })
		time.Sleep(time.Minute)
		w.change("c", func(p *site) {
			if p.dials != before {
				t.Errorf("the forgotten node was dialed %d times", p.dials-before)
			}
			p.dead = false
		})

		if _, err := network.Meet(t.Context(), "host-c"); err != nil {
			t.Fatal(err)
		}
		a.Await("c", func(p wiretest.Peer) bool { return p.Joined == 2 })
	})
}

// TestStuckPeer sends frames to a node that answers pings and reads no frames. It must be lost when the patience
// ends, and frames to another node must not wait for it.
func TestStuckPeer(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		w := newWorld(t, "a", "b", "c")
		a, c := w.hosts["a"], w.hosts["c"]

		release := w.hosts["b"].Hold()
		began := time.Now()
		wiretest.Send(a.Network.Peer("b"), 1, 0, 100)
		wiretest.Send(a.Network.Peer("c"), 1, 0, 100)
		c.Await("a", func(p wiretest.Peer) bool { return p.Items == 100 })
		if took := time.Since(began); took > 0 {
			t.Errorf("frames to c have waited for b: %v", took)
		}

		a.Await("b", func(p wiretest.Peer) bool {
			if p.Lost == 1 && !errors.Is(p.Why, ErrStuck) {
				t.Errorf("lost for %v, want ErrStuck", p.Why)
			}
			return p.Lost == 1
		})
		if took := time.Since(began); (took - times.Patience).Abs() > 2*beat {
			t.Errorf("lost after %v, want %v", took, times.Patience)
		}

		release()
		a.Await("b", func(p wiretest.Peer) bool { return p.Joined == 2 })
		w.check()
	})
}

// TestRestartedPeer stops a node for a while and starts it again with another build.
func TestRestartedPeer(t *testing.T) {
	for _, name := range []string{"a", "b"} { // a dials, b is dialed
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				w := newWorld(t, "a", "b")
				other := map[string]string{"a": "b", "b": "a"}[name]
				w.networks[name].Close()
				w.hosts[other].Await(name, func(p wiretest.Peer) bool { return p.Lost == 1 })
				w.change(name, func(p *site) { p.dials = 0 })
				time.Sleep(50 * time.Millisecond)
				if why := w.networks[other].Peers()[0].Why; !errors.Is(why, syscall.ECONNREFUSED) {
					t.Errorf("got %v, want ECONNREFUSED", why)
				}
				time.Sleep(time.Minute)
				if n := w.sites[name].dials; name == "b" && (n < 60 || n > 125) {
					t.Errorf("%s was dialed %d times in a minute, want 60 to 125", name, n)
				}
				w.start(name, func(c *Config) { c.Build = "new" })
				w.hosts[other].Await(name, func(p wiretest.Peer) bool { return p.Joined == 2 })
				if s := w.networks[other].Peers()[0]; !s.Connected || s.Build != "new" || s.Why != nil {
					t.Errorf("got %+v, want the new build", s)
				}
				w.check()
			})
		})
	}
}

// TestReplacedSession connects again as a peer whose old connections are still open. The old session must end before
// the new one begins.
func TestReplacedSession(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		w := newWorld(t, "a", "b")
		w.exchangeHello(w.dialB(), func(h *linkv1.Hello) { h.Pair = 9 })
		w.exchangeHello(w.dialB(), func(h *linkv1.Hello) { h.Pair, h.Data = 9, true })
		w.hosts["b"].Await("a", func(p wiretest.Peer) bool {
			if p.Lost == 1 && !errors.Is(p.Why, ErrReplaced) {
				t.Errorf("lost for %v, want ErrReplaced", p.Why)
			}
			return p.Joined == 2
		})
		w.check()
	})
}

// TestActivity checks sequences of beats. In each, a lane has parts that wait, and hears (h), gets an acknowledgment
// (a), gets a part (p), gets a new connection (n), or none of these (-). In an idle beat (i) no part waits.
func TestActivity(t *testing.T) {
	for beats, want := range map[string][2]int{ // silent and stuck beats
		"iii": {0, 0}, "a---": {3, 3}, "a--h": {0, 3}, "a--a-": {1, 1}, "ahhp": {0, 0}, "ahnpp": {0, 4},
		"ahnapp": {0, 0}, "hhi": {0, 0},
	} {
		var a activity
		var o observation
		for _, b := range beats {
			o.heard, o.waits, o.interrupted = b != '-', b != 'i', b == 'n'
			switch b {
			case 'a':
				o.acked++
			case 'p':
				o.received++
			}
			a.observe(o)
		}
		if got := [2]int{int(a.silent / beat), int(a.stuck / beat)}; got != want {
			t.Errorf("%s: got %v, want %v", beats, got, want)
		}
	}
}

// TestLose ends a link by Lose. The receiver must lose the peer at once.
func TestLose(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		w := newWorld(t, "a", "b")
		w.change("b", func(p *site) { p.dead = true })
		began, why := time.Now(), errors.New("it burns")
		w.networks["a"].Lose("b", why)
		w.networks["a"].Lose("b", why)
		w.hosts["a"].Await("b", func(p wiretest.Peer) bool { return p.Lost == 1 && errors.Is(p.Why, why) })
		if took := time.Since(began); took > 10*time.Millisecond {
			t.Errorf("the peer was lost after %v, want at once", took)
		}
	})
}
