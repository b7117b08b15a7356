package member

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// started numbers the processes, for Node.Started.
var started atomic.Int64

// TestNodesFindEachOther starts nodes with the same addresses in several orders.
func TestNodesFindEachOther(t *testing.T) {
	for _, order := range []string{"abcde", "edcba", "cebad"} {
		t.Run(order, func(t *testing.T) {
			virtual.TestOrLive(t, func(t *testing.T) {
				w := newWorld(t)
				var all []*List
				for _, name := range order {
					all = append(all, w.start(string(name), nil))
				}
				awaitNames(t, "abcde", all...)
			})
		})
	}
}

func TestDeathIsNoticedSoon(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		w := newWorld(t)
		a, b, c, d := w.start("a", nil), w.start("b", nil), w.start("c", nil), w.start("d", nil)
		awaitNames(t, "abcd", a, b, c, d)
		died := time.Now()
		if err := d.Close(); err != nil {
			t.Error(err)
		}
		awaitNames(t, "abc", a, b, c)
		if took := time.Since(died); took > 3*time.Second && !virtual.Race {
			t.Errorf("the death was noticed after %v", took)
		}
	})
}

// TestLeaveIsNoticedAtOnce also lets the node return.
func TestLeaveIsNoticedAtOnce(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		w := newWorld(t)
		a, b, c, d := w.start("a", nil), w.start("b", nil), w.start("c", nil), w.start("d", nil)
		awaitNames(t, "abcd", a, b, c, d)
		left := time.Now()
		if err := d.Leave(t.Context()); err != nil {
			t.Error(err)
		}
		awaitNames(t, "abc", a, b, c)
		if took := time.Since(left); took > 500*time.Millisecond && !virtual.Race {
			t.Errorf("the leave was noticed after %v", took)
		}
		awaitNames(t, "abcd", w.start("d", nil), a, b, c)
	})
}

// TestRestartedProcessReplacesOld restarts a node at the same address and at another one.
func TestRestartedProcessReplacesOld(t *testing.T) {
	for _, address := range []string{"b", "e"} {
		t.Run(address, func(t *testing.T) {
			virtual.TestOrLive(t, func(t *testing.T) {
				w := newWorld(t)
				a, b, c := w.start("a", nil), w.start("b", nil), w.start("c", nil)
				awaitNames(t, "abc", a, b, c)
				b.SetLoad(Load{Free: 1})
				b.Close()
				again := w.start("b", func(c *Config) { c.Self.Address = address })
				for _, l := range []*List{a, c} {
					await(t, l, "the new b", func() bool { return find(l, "b") == again.config.Self })
					if load := find(l, "b").Load; load != (Load{}) {
						t.Errorf("the new b has the load %v of the old one", load)
					}
				}
				awaitNames(t, "abc", a, again, c)
			})
		})
	}
}

// TestLateAnswerIsIgnored delivers the answer of a process to a probe after another process has replaced it.
func TestLateAnswerIsIgnored(t *testing.T) {
	v := newView(Node{Name: "a"})
	process := func(started int64) *memberlist.Node {
		meta, err := Node{Name: "b", Started: started}.encode()
		if err != nil {
			t.Fatal(err)
		}
		return &memberlist.Node{Name: "b", Meta: meta}
	}
	v.NotifyJoin(process(1))
	v.NotifyJoin(process(2))
	for started, want := range []Load{1: {}, 2: {Free: 2}} {
		v.NotifyPingComplete(process(int64(started)), 0, Load{Free: float32(started)}.encode())
		if got := v.nodes()[1].Load; got != want {
			t.Errorf("after an answer of process %d: got %v, want %v", started, got, want)
		}
	}
}

// TestSavedNodesAreFound restarts all nodes without addresses to join.
func TestSavedNodesAreFound(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		w := newWorld(t)
		dirs := map[string]string{"a": t.TempDir(), "b": t.TempDir(), "c": t.TempDir()}
		start := func(join ...string) (all []*List) {
			for _, name := range []string{"a", "b", "c"} {
				all = append(all, w.start(name, func(c *Config) { c.Dir, c.Join = dirs[name], join }))
			}
			awaitNames(t, "abc", all...)
			return all
		}
		for _, l := range start("a") {
			if err := l.Leave(t.Context()); err != nil {
				t.Error(err)
			}
		}
		start()
	})
}

func TestNodesFindEachOtherAfterPartition(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		w := newWorld(t)
		only := func(c *Config) { c.Join = []string{"a"} }
		a, b, c, d := w.start("a", only), w.start("b", only), w.start("c", only), w.start("d", only)
		awaitNames(t, "abcd", a, b, c, d)
		w.isolate(true, "c", "d")
		awaitNames(t, "ab", a, b)
		awaitNames(t, "cd", c, d)
		time.Sleep(time.Minute)
		w.isolate(false, "c", "d")
		awaitNames(t, "abcd", a, b, c, d)
	})
}

// TestReturningNodeIsNotBelieved isolates a node, which then takes all others for dead and says so when it returns. The
// others must stay in each other's lists all the time.
func TestReturningNodeIsNotBelieved(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		w := newWorld(t)
		a, b, c, d, e := w.start("a", nil), w.start("b", nil), w.start("c", nil), w.start("d", nil), w.start("e", nil)
		awaitNames(t, "abcde", a, b, c, d, e)
		for round := range 10 {
			w.isolate(true, "e")
			awaitNames(t, "abcd", a, b, c, d)
			awaitNames(t, "e", e)
			w.isolate(false, "e")
			for names(e) != "abcde" || names(a) != "abcde" {
				for _, l := range []*List{a, b, c, d} {
					if got := names(l); !strings.HasPrefix(got, "abcd") {
						t.Fatalf("round %d: after the return of e, %s has only %s", round, l.config.Self.Name, got)
					}
				}
				time.Sleep(time.Millisecond)
			}
			awaitNames(t, "abcde", a, b, c, d, e)
		}
	})
}

// TestDisputedDeath has gossip report a node dead to which this node has a link.
func TestDisputedDeath(t *testing.T) {
	meta, err := Node{Name: "b", Started: 1}.encode()
	if err != nil {
		t.Fatal(err)
	}
	b := &memberlist.Node{Name: "b", Meta: meta}
	for _, c := range []struct {
		name   string
		events func(v *view, lose func())
		there  bool
	}{
		{"the link lasts", func(*view, func()) {}, true},
		{"the link ends, and another one begins", func(v *view, lose func()) {
			changed := (&List{view: v}).Changed()
			v.link = func(string) context.Context { return t.Context() }
			lose()
			<-changed
		}, false},
		{"it denies the report", func(v *view, lose func()) {
			v.NotifyJoin(b)
			lose()
		}, true},
		{"it leaves", func(v *view, _ func()) { v.NotifyMsg(meta) }, false},
		{"it leaves before the report", func(v *view, _ func()) {
			v.NotifyJoin(b)
			v.NotifyMsg(meta)
			v.NotifyLeave(b)
		}, false},
	} {
		v := newView(Node{Name: "a"})
		link, lose := context.WithCancel(t.Context())
		v.link = func(string) context.Context { return link }
		v.NotifyJoin(b)
		v.NotifyLeave(b)
		c.events(v, lose)
		if there := len(v.nodes()) == 2; there != c.there {
			t.Errorf("%s: it is in the list: %v, want %v", c.name, there, c.there)
		}
		lose()
	}
}

// TestLeaveDuringUpdates announces the leave of a node while memberlist applies the updates of another one. It is for
// the race detector.
func TestLeaveDuringUpdates(t *testing.T) {
	w := newWorld(t)
	a, b := w.start("a", nil), w.start("b", nil)
	awaitNames(t, "ab", a, b)

	for i := range 100 {
		zone := strings.Repeat("z", i+1)
		if err := b.Update(Node{Zone: zone}); err != nil {
			t.Fatal(err)
		}
		var all sync.WaitGroup
		all.Go(func() { b.joinNode("a") }) // faster than gossip
		// They wait for each other in the transport, while they have the targets.
		for range 4 {
			all.Go(func() {
				for range 25 {
					a.announceLeave()
					runtime.Gosched()
				}
			})
		}
		all.Wait()
	}
	await(t, a, "an update of b", func() bool { return find(a, "b").Zone != "" })
}

// TestProblemIsLoggedOnce cannot reach an address, first for one reason and then for another.
func TestProblemIsLoggedOnce(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		log, tries := &strings.Builder{}, 0
		why := "the address %d is closed"
		l := newWorld(t).start("a", func(c *Config) {
			c.Join, c.Log = []string{"b"}, slog.New(slog.NewTextHandler(log, nil))
			c.Open = func(context.Context, string) (net.Conn, error) {
				tries++
				return nil, fmt.Errorf(why, tries)
			}
		})
		time.Sleep(time.Minute)
		why = "the certificate of %d has ended"
		time.Sleep(time.Minute)
		if n := strings.Count(log.String(), "cannot join a node"); n != 2 || tries < 10 {
			t.Errorf("%d attempts of %s have logged %d lines:\n%s", tries, l.config.Self.Name, n, log)
		}
	})
}

// TestForget forgets a node that is gone, and refuses to forget one that is alive.
func TestForget(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		w := newWorld(t)
		alone := func(c *Config) { c.Join = nil }
		a, b := w.start("a", alone), w.start("b", func(c *Config) { c.Join = []string{"a"} })
		awaitNames(t, "ab", a, b)
		if a.Forget("b") {
			t.Error("it forgets a live node")
		}
		b.Close()
		awaitNames(t, "a", a)
		if missing := a.view.missing(nil); len(missing) != 1 {
			t.Errorf("it looks for %v, want b", missing)
		}
		if !a.Forget("b") || a.Forget("b") || len(a.view.missing(nil)) > 0 {
			t.Errorf("it looks for %v", a.view.missing(nil))
		}
	})
}

func TestLabelsSeparateClusters(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		w := newWorld(t)
		other := func(c *Config) { c.Label = "other" }
		a, b, c, d := w.start("a", nil), w.start("b", other), w.start("c", nil), w.start("d", other)
		time.Sleep(10 * time.Second)
		awaitNames(t, "ac", a, c)
		awaitNames(t, "bd", b, d)
	})
}

// keyFile writes keys to a file, one per line, and returns its path.
func keyFile(t *testing.T, path string, keys ...string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(strings.Join(keys, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestKeysChangeWhileNodesRun replaces the key of a cluster step by step. No node may be taken for dead, however long a
// step takes. After that, only nodes with the new key can join.
func TestKeysChangeWhileNodesRun(t *testing.T) {
	long.Gate(t)
	virtual.Test(t, func(t *testing.T) {
		w, dir := newWorld(t), t.TempDir()
		older, newer := "MDEyMzQ1Njc4OWFiY2RlZg==", "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
		third := "ZmVkY2JhOTg3NjU0MzIxMA=="
		with := func(name string, keys ...string) func(*Config) {
			return func(c *Config) { c.Keys = keyFile(t, filepath.Join(dir, name), keys...) }
		}
		all := []*List{w.start("a", with("a", older)), w.start("b", with("b", older)), w.start("c", with("c", older))}
		awaitNames(t, "abc", all...)
		for _, keys := range [][]string{{older, third, newer}, {newer, older, third}, {newer, third}, {newer}} {
			for _, l := range all {
				keyFile(t, l.config.Keys, keys...)
				for range 100 {
					time.Sleep(100 * time.Millisecond)
					mustKnow(t, "abc", all...)
				}
			}
		}
		keyFile(t, all[0].config.Keys, older, "no key") // is refused, so the new key stays
		d, e := w.start("d", with("d", older)), w.start("e", with("e", newer))
		awaitNames(t, "abce", append(all, e)...)
		time.Sleep(time.Minute)
		mustKnow(t, "d", d)
		mustKnow(t, "abce", append(all, e)...)
	})
}

// mustKnow fails the test unless the lists have exactly the given nodes now.
func mustKnow(t *testing.T, want string, lists ...*List) {
	t.Helper()
	for _, l := range lists {
		if got := names(l); got != want {
			t.Fatalf("%s knows %q, want %q", l.config.Self.Name, got, want)
		}
	}
}

func TestLoadsReachAllNodes(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		w := newWorld(t)
		a, b, c := w.start("a", nil), w.start("b", nil), w.start("c", nil)
		awaitNames(t, "abc", a, b, c)
		want := map[string]Load{"a": {CPUs: 64, Free: 1.5}, "c": {CPUs: 2}}
		a.SetLoad(want["a"])
		c.SetLoad(want["c"])
		if err := a.Update(Node{Zone: "z"}); err != nil {
			t.Error(err)
		}
		time.Sleep(2 * time.Second)
		for _, l := range []*List{a, b, c} {
			if got := loads(l); !maps.Equal(got, want) {
				t.Errorf("%s has heard %v, want %v", l.config.Self.Name, got, want)
			}
		}
	})
}

// TestWrongConfigIsRefused also updates a node with a description that is too long.
func TestWrongConfigIsRefused(t *testing.T) {
	self := Node{Name: "a", Address: "a"}
	for want, c := range map[string]Config{
		"a name":    {Self: Node{Address: "a"}},
		"512":       {Self: Node{Name: "a", Address: "a", Zone: strings.Repeat("z", 512)}},
		"is not 16": {Self: self, Keys: keyFile(t, filepath.Join(t.TempDir(), "short"), "AAAA")},
		"is none":   {Self: self, Keys: keyFile(t, filepath.Join(t.TempDir(), "empty"), "")},
		"no such":   {Self: self, Keys: "absent"},
		"too long":  {Self: self, Label: strings.Repeat("l", 300)},
	} {
		c.Listener = unreached("a")
		if l, err := New(c); err == nil {
			l.Close()
			t.Errorf("got no error, want one with %q", want)
		} else if !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q in it", err, want)
		}
	}
	l := newWorld(t).start("a", nil)
	if err := l.Update(Node{Zone: strings.Repeat("z", 512)}); err == nil || len(l.Nodes()[0].Zone) > 0 {
		t.Errorf("a description that is too long: got %v, want an error", err)
	}
}

// TestEarlierAddressIsRejected delivers a message about an earlier process of this node.
func TestEarlierAddressIsRejected(t *testing.T) {
	tr := newTransport(&Config{
		Self: Node{Name: "b", Address: "new"}, Listener: unreached("new"), Cluster: func() string { return "" },
	}, nil)
	defer tr.Shutdown()
	for address, isAccepted := range map[string]bool{"new": true, "old": false} {
		meta, _ := Node{Name: "b", Address: address}.encode()
		err := tr.NotifyAlive(&memberlist.Node{Name: "b", Addr: syntheticIP(address), Meta: meta})
		if (err == nil) != isAccepted {
			t.Errorf("b at %s: got %v", address, err)
		}
	}
}
