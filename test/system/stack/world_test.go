//go:build system

package stack

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/flyball-stream/flyball/cluster/link"
	"github.com/flyball-stream/flyball/cluster/node"
	"github.com/flyball-stream/flyball/test/kit/simnet"
)

// world has the nodes of a cluster on virtual time, and a user.
type world struct {
	t       *testing.T
	dir     string
	random  *rand.Rand // for the story alone
	network *simnet.Network
	user    *machine
	client  *http.Client
	names   []string
	rate    float64 // at which the job reads; set before it is submitted
	udp     bool    // the nodes tell of each other in datagrams
	closing sync.WaitGroup
	began   time.Time

	copyTime atomic.Int64 // see slowCopies

	mu    sync.Mutex
	nodes map[string]*process // that run
	lives map[string]int
	slow  map[string]time.Duration // how long disks take
	trap  *trap                    // nil if there is none
	log   strings.Builder
}

// trap catches the first node that comes to a point of a run.
type trap struct {
	point  string
	caught chan string
	left   chan struct{} // closed when the node may go on
}

// process is one life of a node.
type process struct {
	*node.Node
	machine *machine
	dir     string
}

// servers are how many nodes have a vote.
const servers = 3

// newWorld starts the servers of a cluster. The other nodes join later.
func newWorld(t *testing.T, seed uint64, nodes int) *world {
	w := &world{
		t: t, dir: t.TempDir(), random: rand.New(rand.NewPCG(seed, 0)), began: time.Now(),
		rate: rate, nodes: map[string]*process{}, lives: map[string]int{}, slow: map[string]time.Duration{},
	}
	w.network = w.newNetwork(seed)
	w.user = w.network.Host("127.0.0.99")
	w.client = &http.Client{Transport: &http.Transport{DialContext: w.user.Dial}, Timeout: 20 * time.Second}
	for i := range nodes {
		w.names = append(w.names, fmt.Sprint("n", i+1))
	}
	w.udp = w.random.IntN(2) == 0
	for _, name := range w.names[:servers] {
		w.start(name)
	}
	return w
}

func (w *world) ip(name string) string { return "127.0.0." + strings.TrimPrefix(name, "n") }

func (w *world) address(name string) string { return w.ip(name) + ":7200" }

// home is the directory of a life of a node.
func (w *world) home(name string, life int) string {
	return filepath.Join(w.dir, name, strconv.Itoa(life))
}

// start starts the process of a node on what the one before has left, if none runs.
func (w *world) start(name string) {
	if w.process(name) != nil {
		return
	}
	w.say("start %s", name)
	m := w.network.Host(w.ip(name))
	var join []string
	for _, n := range w.names {
		join = append(join, w.address(n))
	}
	dir := w.home(name, w.lives[name])
	n, err := node.New(node.Config{
		Link: link.Config{Name: name, Address: w.address(name), Dial: m.Dial, Listen: m.Listen,
			ListenPacket: m.ListenPacket},
		Cluster: node.ClusterConfig{Join: join, Server: slices.Index(w.names, name) < servers, Expect: servers,
			Copies: 1, UDP: w.udp},
		Dir: dir, BuildFlow: w.prepare(m), Log: slog.New(slog.NewTextHandler(voice{w, name}, nil)),
	})
	if err != nil {
		w.fail("start %s: %v", name, err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.nodes[name] = &process{n, m, dir}
}

// process is the one of a node, nil if none runs.
func (w *world) process(name string) *process {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.nodes[name]
}

// kill ends the process of a node, if one runs. The next one finds what was in its files at that moment, unless the
// disk is lost. A silent one seems to be there until then.
func (w *world) kill(name string, silent, wipe bool) {
	p := w.process(name)
	if p == nil {
		return
	}
	w.say("kill %s, silent %v, wiped %v", name, silent, wipe)
	p.machine.Stop(silent)
	synctest.Wait() // nobody writes
	w.lives[name]++
	if !wipe {
		if err := os.CopyFS(w.home(name, w.lives[name]), os.DirFS(p.dir)); err != nil {
			w.fail("%v", err)
		}
	}
	if silent {
		w.lose(w.home(name, w.lives[name]))
	}
	w.mu.Lock()
	delete(w.nodes, name)
	delete(w.slow, name)
	w.mu.Unlock()
	w.closing.Go(func() {
		_ = p.Close() // in a world that it cannot reach
		_ = os.RemoveAll(p.dir)
	})
}

// lose drops from the copies that a node has kept what it did not know to be durable when its power went: the
// certificates of that are the last ones.
func (w *world) lose(dir string) {
	const certificate, durable = 128, 9 // length and operation
	paths, err := filepath.Glob(filepath.Join(dir, "copies/*/*/CERTIFICATES"))
	for _, path := range paths {
		b, failed := os.ReadFile(path)
		for len(b) > 0 && b[len(b)-certificate] != durable {
			b = b[:len(b)-certificate]
		}
		err = errors.Join(err, failed, os.WriteFile(path, b, 0o600))
	}
	if err != nil {
		w.fail("%v", err)
	}
}

// asking is the point at which a run has asked the cluster to complete a checkpoint, and that is on its way.
const asking = "asking"

// at is called at each point of a run, on the machine of a node.
func (w *world) at(m *machine, point string) {
	if m.Stopped() {
		return
	}
	name := w.names[slices.IndexFunc(w.names, func(name string) bool { return w.ip(name) == m.Name })]
	w.mu.Lock()
	d, t := w.slow[name], w.trap
	if t != nil && t.point == point {
		w.trap = nil
	} else {
		t = nil
	}
	w.mu.Unlock()
	if t != nil {
		t.caught <- name
		<-t.left
	}
	if d > 0 {
		<-time.After(d)
	}
}

// catch waits until a node comes to a point of a run, where it stays until it may leave. If none comes soon, it is any.
func (w *world) catch(point string) (name string, leave func()) {
	t := &trap{point, make(chan string, 1), make(chan struct{})}
	w.mu.Lock()
	w.trap = t
	w.mu.Unlock()
	leave = sync.OnceFunc(func() { close(t.left) })
	select {
	case name = <-t.caught:
		w.say("%s is at %s", name, point)
		return name, leave
	case <-time.After(2 * time.Second):
		leave()
		return w.any(), leave
	}
}

// revive heals the network and starts all nodes.
func (w *world) revive() {
	w.network.Heal()
	for _, name := range w.names {
		w.start(name)
	}
}

// calm ends all faults, and waits until the cluster says that it survives the next one.
func (w *world) calm() {
	w.mu.Lock()
	clear(w.slow)
	w.mu.Unlock()
	w.slowCopies(0)
	w.revive()
	w.await("all nodes are ready", func() (err error) {
		for _, name := range w.names {
			if e := w.process(name).Ready(); e != nil {
				err = errors.Join(err, fmt.Errorf("%s: %w", name, e))
			}
		}
		return err
	})
	w.say("calm")
}

// end ends all nodes.
func (w *world) end() {
	w.network.Heal()
	for _, name := range w.names {
		if p := w.process(name); p != nil {
			w.closing.Go(func() {
				if err := p.Close(); err != nil {
					w.t.Errorf("close %s: %v", name, err)
				}
				p.machine.Stop(false)
			})
		}
	}
	w.network.Close()
	w.closing.Wait()
	w.client.CloseIdleConnections()
	w.user.Stop(false)
}

// voice keeps what a node logs.
type voice struct {
	world *world
	name  string
}

func (v voice) Write(b []byte) (int, error) {
	_, text, _ := strings.Cut(string(b), " level=")
	v.world.say("  %s %s", v.name, strings.TrimSpace(text))
	return len(b), nil
}

// say adds to the history, which is shown if the world fails.
func (w *world) say(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	fmt.Fprintf(&w.log, "%8.3f %s\n", time.Since(w.began).Seconds(), fmt.Sprintf(format, args...))
}

// fail ends the test.
func (w *world) fail(format string, args ...any) {
	w.t.Helper()
	w.mu.Lock()
	log := w.log.String()
	w.mu.Unlock()
	w.t.Fatalf("%s\n%s", fmt.Sprintf(format, args...), log)
}

// patience is how long anything may take.
const patience = 2 * time.Minute

// await waits for something.
func (w *world) await(what string, ok func() error) {
	w.t.Helper()
	for began := time.Now(); ; <-time.After(100 * time.Millisecond) {
		err := ok()
		if err == nil {
			return
		}
		if time.Since(began) > patience {
			w.fail("waiting until %s: %v", what, err)
		}
	}
}
