package stores

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/simnet"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func TestMain(m *testing.M) {
	virtual.UseTmpfs()
	os.Exit(m.Run())
}

// The one job of a world.
const (
	jobName  = "x y&z"
	identity = "identity"
)

// A world has managers with real directories, which talk through a network in memory. The test plays Raft and gossip.
type world struct {
	t       *testing.T
	network simnet.Network

	mu    sync.Mutex // guards the fields below, and those of each peer that say so
	state *controlv1.State
	peers map[string]*peer // that are there
	met   []string
}

// A peer is a manager and its view of the world.
type peer struct {
	*Manager
	w         *world
	name, dir string
	host      *simnet.Host
	jobLock   chan struct{}
	close     func()

	// world.mu guards these.
	handler  http.Handler // nil if it does not answer
	store    *snapshot.Store
	draining bool
	slowness time.Duration // of each request and new connection
	broken   error         // of its disk and its program
}

// inWorld runs a test with nodes that make one replica each.
func inWorld(t *testing.T, names string, f func(w *world)) {
	virtual.TestOrLive(t, func(t *testing.T) {
		w := &world{t: t, peers: map[string]*peer{}, met: strings.Fields(names)}
		for _, name := range w.met {
			w.start(name)
		}
		f(w)
	})
}

func (w *world) start(name string) {
	p := &peer{w: w, name: name, dir: w.t.TempDir(), host: w.network.Host(name), jobLock: make(chan struct{}, 1)}
	l, _ := p.host.Listen("tcp", name)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	var err error
	p.Manager, err = New(ctx, Config{
		Name: name, Dir: filepath.Join(p.dir, "copies"), Listener: l, Replicas: 1,
		Jobs: p, Peers: p, Local: local{p}, Go: running.Go, Log: slog.New(slog.DiscardHandler),
	})
	w.must(err)
	p.handler = p.Handler()
	p.close = sync.OnceFunc(func() {
		w.with(func() { delete(w.peers, name) })
		cancel()
		running.Wait()
		w.must(p.Close())
	})
	w.t.Cleanup(p.close)
	w.with(func() { w.peers[name] = p })
}

func (w *world) with(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) peer(name string) (p *peer) {
	w.with(func() { p = w.peers[name] })
	return p
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// commit sets the job, which has completed a checkpoint in its current epoch.
func (w *world) commit(state nodev1.Job_State, epoch, checkpoint uint64, nodes ...string) *controlv1.Job {
	j := newJob(state, epoch, checkpoint, nodes...)
	w.with(func() { w.state = &controlv1.State{Jobs: map[string]*controlv1.Job{jobName: j}} })
	return j
}

func newJob(state nodev1.Job_State, epoch, checkpoint uint64, nodes ...string) *controlv1.Job {
	return &controlv1.Job{
		Identity:    identity,
		Job:         &nodev1.Job{Name: jobName, Flow: "flow", State: state, Run: epoch, Lead: nodes[0], Nodes: nodes},
		Checkpoints: []*controlv1.Checkpoint{{Id: checkpoint, Run: epoch, Holders: nodes}},
	}
}

// settle gives all managers rounds, as their nodes would, until all are ready and a condition holds.
func (w *world) settle(goal string, holds func() bool) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), 2*time.Minute)
	defer cancel()
	for ; ; env.Wait(ctx, 10*time.Millisecond) {
		var peers []*peer
		w.with(func() { peers = slices.Collect(maps.Values(w.peers)) })
		var err error
		for _, p := range peers {
			p.CompareIdle(p.State())
			p.Review(p.State())
			err = errors.Join(err, p.Ready())
		}
		if err == nil && holds() {
			return
		}
		if ctx.Err() != nil {
			w.t.Fatalf("waited too long until %s: %v", goal, err)
		}
	}
}

// holders returns the nodes that are there and have a complete replica of a state directory.
func (w *world) holders(store string) string {
	var names []string
	for _, name := range w.met {
		if p := w.peer(name); p != nil && slices.Contains(p.Reader(identity).Stores(), store) {
			names = append(names, name)
		}
	}
	return strings.Join(names, " ")
}

// open opens the peer's state directory, as a running job does.
func (p *peer) open() (s *snapshot.Store, closeStore func()) {
	s, err := snapshot.Open(snapshot.Config{
		Dir: p.Dir(jobName, identity), Flow: "flow", Logger: slog.New(slog.DiscardHandler),
	})
	p.w.must(err)
	p.w.with(func() { p.store = s })
	closeStore = sync.OnceFunc(func() {
		p.w.with(func() { p.store = nil })
		p.w.must(s.Close())
	})
	p.w.t.Cleanup(closeStore)
	return s, closeStore
}

// content is the state that a checkpoint has.
func content(checkpoint uint64) string { return fmt.Sprint("the state of checkpoint ", checkpoint) }

// save takes a savepoint and returns its number.
func (w *world) save(s *snapshot.Store, label string) uint64 {
	w.t.Helper()
	g, err := s.Begin(w.t.Context(), 0)
	w.must(err)
	id := s.NextCheckpoint()
	writer, err := s.NewWriter(g, id, "count[0]", nil)
	w.must(err)
	ref, err := writer.Put(snapshot.Segment{Step: "count", State: "n", Entries: 1}, []byte(content(id)))
	w.must(errors.Join(err, writer.Flush()))
	states := []snapshot.StateSnapshot{{Step: "count", State: "n", Segments: []snapshot.Ref{ref}}}
	w.must(s.Publish(&snapshot.Manifest{
		Info: snapshot.Info{ID: id, Generation: g, Created: time.Unix(1, 0), Kind: snapshot.Savepoint, Label: label},
		Flow: "flow", KeyGroups: 128, Tasks: []snapshot.TaskSnapshot{{Vertex: "count", States: states}},
	}))
	return id
}

// checkRestores reads a checkpoint from the peer's replica of a state directory.
func (p *peer) checkRestores(store string, id uint64) {
	p.w.t.Helper()
	s, err := p.Reader(identity).Open(store)
	p.w.must(err)
	defer s.Close()
	m, err := s.Load(id)
	p.w.must(err)
	b, err := s.Read(m.Tasks[0].States[0].Segments[0], nil)
	if err != nil || string(b) != content(id) {
		p.w.t.Errorf("the replica on %s has %q, %v; want %q", p.name, b, err, content(id))
	}
}

func (p *peer) State() (s *controlv1.State) {
	p.w.with(func() { s = p.w.state })
	return s
}

func (p *peer) Dir(_, identity string) string { return filepath.Join(p.dir, "state-"+identity) }

func (p *peer) Store(string) (s *snapshot.Store) {
	p.w.with(func() { s = p.store })
	return s
}

func (p *peer) HasTrouble(string) bool { return false }

func (p *peer) Lock(ctx context.Context, _ string) (func(), error) {
	select {
	case p.jobLock <- struct{}{}:
		return func() { <-p.jobLock }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (p *peer) Members() (nodes []place.Node) {
	p.w.with(func() {
		for _, name := range slices.Sorted(maps.Keys(p.w.peers)) {
			nodes = append(nodes, place.Node{Name: name, Draining: p.w.peers[name].draining})
		}
	})
	return nodes
}

func (p *peer) Reachable() []place.Node { return p.Members() }

func (p *peer) Met() (names []string) {
	p.w.with(func() { names = slices.Clone(p.w.met) })
	return names
}

var errSilent = errors.New("no answer")

func (p *peer) Dial(ctx context.Context, node string) (net.Conn, error) {
	to := p.w.peer(node)
	if to == nil {
		return nil, errSilent
	}
	if err := to.linger(ctx); err != nil {
		return nil, err
	}
	return p.host.Dial(ctx, "tcp", node)
}

// linger waits for as long as the peer is slow, or until ctx ends.
func (p *peer) linger(ctx context.Context) error {
	var slowness time.Duration
	p.w.with(func() { slowness = p.slowness })
	if slowness == 0 {
		return nil
	}
	env.Wait(ctx, slowness)
	return ctx.Err()
}

func (p *peer) Transport(node string) http.RoundTripper { return transport{p.w, node} }

type transport struct {
	w    *world
	node string
}

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	var h http.Handler
	if to := t.w.peer(t.node); to != nil {
		if err := to.linger(r.Context()); err != nil {
			return nil, err
		}
		t.w.with(func() { h = to.handler })
	}
	if h == nil {
		return nil, errSilent
	}
	a := httptest.NewRecorder()
	h.ServeHTTP(a, r.Clone(r.Context()))
	return a.Result(), nil
}

type local struct{ p *peer }

func (l local) Draining() (draining bool) {
	l.p.w.with(func() { draining = l.p.draining })
	return draining
}

func (l local) ObserveDisk(err error) { l.p.w.t.Errorf("the disk of %s: %v", l.p.name, err) }

func (l local) CheckDisk() (err error) {
	l.p.w.with(func() { err = l.p.broken })
	return err
}

func (l local) CheckResume(_ context.Context, j *controlv1.Job, checkpoint uint64) error {
	if err := l.CheckDisk(); err != nil {
		return fmt.Errorf("%s from %d: %w", j.Job.Name, checkpoint, err)
	}
	return nil
}
