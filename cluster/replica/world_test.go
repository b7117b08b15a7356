package replica

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
)

const (
	testFlow = "wordcount"
	testJob  = "my job/1"
)

func init() { scrubPeriod.Set(time.Millisecond) } // scrubs run during all tests and must not find damage

func testLog(t testing.TB) *slog.Logger { return slog.New(slog.NewTextHandler(t.Output(), nil)) }

// A node stores replicas and accepts senders at an address.
type node struct {
	*Receiver
	addr string
}

// receive starts a node that stores replicas in dir.
func receive(t testing.TB, dir string) node {
	t.Helper()
	return receiveOver(t, dir, func(c net.Conn) net.Conn { return c })
}

// A wrappingListener changes the connections that it accepts.
type wrappingListener struct {
	net.Listener
	wrap func(net.Conn) net.Conn
}

func (a wrappingListener) Accept() (net.Conn, error) {
	c, err := a.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return a.wrap(c), nil
}

// receiveOver starts a node whose connections are changed by wrap.
func receiveOver(t testing.TB, dir string, wrap func(net.Conn) net.Conn) node {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	k, err := NewReceiver(dir, wrappingListener{l, wrap}, testLog(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = k.Close() })
	return node{k, l.Addr().String()}
}

func (n node) dial(ctx context.Context) (net.Conn, error) {
	return (&net.Dialer{}).DialContext(ctx, "tcp", n.addr)
}

// An owner is a store that writes checkpoints and sends them to a replica.
type owner struct {
	*snapshot.Store
	t       testing.TB
	dir     string
	sender  *Sender
	g       snapshot.Generation
	current map[int]snapshot.Ref
}

// openOwner opens the state directory of an owner.
func openOwner(t testing.TB, dir string) *owner {
	t.Helper()
	s, err := snapshot.Open(snapshot.Config{Dir: dir, Flow: testFlow, Retain: 2, Logger: testLog(t)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return &owner{Store: s, t: t, dir: dir, current: map[int]snapshot.Ref{}}
}

// replicateTo adds a replica to the store, in place of the one before.
func (o *owner) replicateTo(epoch uint64, open func(context.Context) (net.Conn, error)) *Sender {
	o.t.Helper()
	if o.sender != nil {
		o.RemoveReplica(o.sender)
	}
	s := NewSender(Config{Job: testJob, Store: o.ID(), Epoch: epoch, Open: open, Timeout: time.Hour})
	o.t.Cleanup(func() { _ = s.Close() })
	if err := o.AddReplica(s); err != nil {
		o.t.Fatal(err)
	}
	o.sender = s
	return s
}

// content returns n pseudorandom bytes, which are stored for a key group in a checkpoint.
func content(checkpoint uint64, group, n int) []byte {
	r := rand.NewChaCha8([32]byte{byte(checkpoint), byte(group)})
	b := make([]byte, n)
	_, _ = r.Read(b)
	return b
}

// checkpoint writes segments for some groups and publishes a checkpoint of all groups.
func (o *owner) checkpoint(size int, groups ...int) (id uint64, err error) {
	if o.g == 0 {
		if o.g, err = o.Begin(o.t.Context(), 0); err != nil {
			return 0, err
		}
	}

	id = o.NextCheckpoint()
	w, err := o.NewWriter(o.g, id, "count[0]", nil)
	if err != nil {
		return id, err
	}

	next := map[int]snapshot.Ref{}
	for i, r := range o.current {
		next[i] = r
	}
	for _, i := range groups {
		g := snapshot.Segment{Step: "count", State: "n", KeyGroup: uint16(i), Entries: 1}
		if next[i], err = w.Put(g, content(id, i, size)); err != nil {
			return id, err
		}
	}
	if err := w.Flush(); err != nil {
		return id, err
	}

	m := &snapshot.Manifest{
		Info: snapshot.Info{ID: id, Generation: o.g, Created: time.Unix(1, 0)}, Flow: testFlow, KeyGroups: 128,
	}
	st := snapshot.StateSnapshot{Step: "count", State: "n"}
	for i := range 128 {
		if r, ok := next[i]; ok {
			st.Segments = append(st.Segments, r)
		}
	}
	m.Tasks = []snapshot.TaskSnapshot{{Vertex: "count", States: []snapshot.StateSnapshot{st}}}
	if err := o.Publish(m); err != nil {
		return id, err
	}
	o.current = next
	return id, nil
}

func (o *owner) mustCheckpoint(size int, groups ...int) uint64 {
	o.t.Helper()
	id, err := o.checkpoint(size, groups...)
	if err != nil {
		o.t.Fatal(err)
	}
	return id
}

// checkReplica opens a replica, compares the bytes of all its checkpoints, and returns their numbers.
func (n node) checkReplica(t testing.TB, store string) (ids []uint64) {
	t.Helper()
	s, err := n.Open(testJob, store)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()

	_, damage, err := s.Latest(nil)
	if err != nil || len(damage) > 0 {
		t.Fatalf("the latest checkpoint of the replica: damage %v, error %v", damage, err)
	}

	for _, e := range s.List() {
		ids = append(ids, e.ID)
		m, err := s.Load(e.ID)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range m.Tasks[0].States[0].Segments {
			b, err := s.Read(r, nil)
			if err != nil || !bytes.Equal(b, content(r.Checkpoint, int(r.KeyGroup), int(r.Bytes))) {
				t.Fatalf("checkpoint %d, group %d: wrong bytes, error %v", e.ID, r.KeyGroup, err)
			}
		}
	}
	return ids
}

func groupsUpTo(n int) (groups []int) {
	for i := range n {
		groups = append(groups, i)
	}
	return groups
}

// A recorder is a connection that records the written frames.
type recorder struct {
	net.Conn
	mu     sync.Mutex
	frames [][]byte
}

func (r *recorder) Write(b []byte) (int, error) {
	r.mu.Lock()
	r.frames = append(r.frames, slices.Clone(b))
	r.mu.Unlock()
	return r.Conn.Write(b)
}

func (r *recorder) len() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.frames)
}

// replay sends frames and returns when the node has read them or has ended the connection.
func (n node) replay(t testing.TB, frames ...[]byte) {
	t.Helper()
	c, err := n.dial(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	go func() {
		for _, f := range frames {
			if _, err := c.Write(f); err != nil {
				break
			}
		}
		_ = c.(*net.TCPConn).CloseWrite()
	}()
	_, _ = io.Copy(io.Discard, c)
}
