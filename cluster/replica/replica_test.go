package replica

import (
	"context"
	"errors"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// TestReplicas compares a replica with its owner after volumes were sealed, emptied and removed, and checkpoints
// retired.
func TestReplicas(t *testing.T) {
	t.Parallel()
	t.Run("plain", func(t *testing.T) { testReplicas(t, func(c net.Conn) net.Conn { return c }) })
	t.Run("tls", func(t *testing.T) { testReplicas(t, func(c net.Conn) net.Conn { return struct{ net.Conn }{c} }) })
}

// testReplicas runs the test over connections that wrap has changed. A struct around a connection hides the methods
// of *net.TCPConn, as TLS does.
func testReplicas(t *testing.T, wrap func(net.Conn) net.Conn) {
	n, o := receiveOver(t, t.TempDir(), wrap), openOwner(t, t.TempDir())
	o.mustCheckpoint(100_000, groupsUpTo(20)...) // before there is a replica
	sender := o.replicateTo(1, n.dial)
	for i := range 10 {
		o.mustCheckpoint(400_000, i, i+1, i+2, i+3, i+4, i+5, i+6)
		if err := o.Collect(t.Context()); err != nil {
			t.Fatal(err)
		}
	}

	if err := sender.Sync(); err != nil { // Collect does not wait for replicas
		t.Fatal(err)
	}
	var want []uint64
	for _, e := range o.List() {
		want = append(want, e.ID)
	}
	if got := n.checkReplica(t, o.ID()); !slices.Equal(got, want) {
		t.Errorf("the replica has checkpoints %d, its owner %d", got, want)
	}

	c := n.Replicas(testJob)
	if len(c) != 1 || c[0].Store != o.ID() || c[0].Epoch != 1 || !c[0].Complete {
		t.Errorf("Copies: %+v", c)
	}
	if _, err := o.checkpoint(100, 1); err == nil {
		t.Error("a checkpoint succeeds after the replica was opened")
	}
}

// A history has the frames that an owner has sent, and its checkpoints at some of them.
type history struct {
	*recorder
	store string
	steps []step
}

// A step is the catalogue of an owner after a number of frames.
type step struct {
	frames int
	ids    []uint64
}

// recordOwner records the frames of an owner that replicates to a node. It calls life, which uses the owner and calls
// note after each acknowledged change.
func recordOwner(t *testing.T, life func(o *owner, note func())) *history {
	h := &history{recorder: &recorder{}}
	n, o := receive(t, t.TempDir()), openOwner(t, t.TempDir())
	h.store = o.ID()
	sender := o.replicateTo(1, func(ctx context.Context) (c net.Conn, err error) {
		h.Conn, err = n.dial(ctx)
		return h.recorder, err
	})

	note := func() {
		if err := sender.Sync(); err != nil { // Collect does not wait for replicas
			t.Error(err)
		}
		s := step{frames: h.len()}
		for _, e := range o.List() {
			s.ids = append(s.ids, e.ID)
		}
		h.steps = append(h.steps, s)
	}

	note()
	life(o, note)
	if err := errors.Join(sender.Sync(), sender.Close()); err != nil {
		t.Error(err)
	}
	return h
}

// TestOwnerEnds ends the connection of an owner after each frame, and in the middle of each. The replica must have
// the last acknowledged state of the owner or the next one.
func TestOwnerEnds(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	h := recordOwner(t, func(o *owner, note func()) {
		for i := range 4 {
			o.mustCheckpoint(900_000, i, i+1, i+2)
			note()
			if err := o.Collect(t.Context()); err != nil {
				t.Fatal(err)
			}
			note()
		}
	})
	t.Logf("%d frames", len(h.frames))

	for cut := h.steps[0].frames; cut <= len(h.frames); cut += long.Cases(5, 3, 1) {
		n := receive(t, t.TempDir())
		frames := slices.Clone(h.frames[:cut])
		if cut < len(h.frames) {
			next := h.frames[cut]
			frames = append(frames, next[:len(next)*(cut%4)/4])
		}
		n.replay(t, frames...)

		got := n.checkReplica(t, h.store)
		at := 0
		for at+1 < len(h.steps) && h.steps[at+1].frames <= cut {
			at++
		}
		if !slices.Equal(got, h.steps[at].ids) && (at+1 == len(h.steps) || !slices.Equal(got, h.steps[at+1].ids)) {
			t.Errorf("after %d frames the replica has checkpoints %d, want %d or the next", cut, got, h.steps[at].ids)
		}
		_ = n.Close()
	}
}

// TestDamagedFence changes the file with the epoch of a replica. The next sender must get a new replica.
func TestDamagedFence(t *testing.T) {
	t.Parallel()
	n, o := receive(t, t.TempDir()), openOwner(t, t.TempDir())
	o.mustCheckpoint(1000, 1)
	first := o.replicateTo(3, n.dial)
	o.RemoveReplica(first)
	n.checkReplica(t, o.ID())
	dir, _ := n.replicaDir(testJob, o.ID())
	if err := os.WriteFile(filepath.Join(dir, fenceName), []byte("epoch 3"), 0o600); err != nil {
		t.Fatal(err)
	}
	if all := n.Replicas(testJob); len(all) > 0 {
		t.Errorf("the receiver offers %v", all)
	}

	o.replicateTo(4, n.dial)
	if got, want := n.checkReplica(t, o.ID()), 1; len(got) != want {
		t.Errorf("the new replica has the checkpoints %v, want %d", got, want)
	}
}

// TestForgetEmptyFence forgets a replica that was begun on a full disk.
func TestForgetEmptyFence(t *testing.T) {
	t.Parallel()
	n := receive(t, t.TempDir())
	dir, _ := n.replicaDir(testJob, "store")
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, fenceName), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := n.Forget(testJob, 1); err != nil || len(n.Jobs()) > 0 {
		t.Errorf("got error %v and the jobs %v, want none", err, n.Jobs())
	}
}

// TestEpoch connects senders of several epochs. A higher epoch must replace a lower one, and after the replica was
// opened, its last epoch must be refused.
func TestEpoch(t *testing.T) {
	t.Parallel()
	n, o := receive(t, t.TempDir()), openOwner(t, t.TempDir())
	first := o.replicateTo(3, n.dial)
	second := o.replicateTo(4, n.dial)
	if err := first.Sync(); err == nil {
		t.Error("Sync of the sender of a lower epoch: got nil")
	}
	if err := second.Sync(); err != nil {
		t.Error(err)
	}

	refused := func(epoch uint64) {
		t.Helper()
		s := NewSender(Config{Job: testJob, Store: o.ID(), Epoch: epoch, Open: n.dial, Timeout: time.Hour})
		defer s.Close()
		if err := s.Sync(); !errors.Is(err, errReceiver) {
			t.Errorf("epoch %d: got %v, want a refusal", epoch, err)
		}
	}
	refused(3)
	if err := second.Sync(); err != nil {
		t.Errorf("Sync after a sender of a lower epoch was refused: %v", err)
	}

	o.mustCheckpoint(1000, 1)
	for range 2 {
		n.checkReplica(t, o.ID())
		refused(4)
	}
	o.replicateTo(5, n.dial)
	o.mustCheckpoint(1000, 2)
	n.checkReplica(t, o.ID())
}

// TestSharedDirectory uses two receivers with the same directory. After one of them has opened a replica, the sender
// that is connected to the other must not be able to change it.
func TestSharedDirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var receivers [2]node
	for i := range receivers {
		k, err := NewReceiver(dir, nil, testLog(t))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = k.Close() })
		receivers[i].Receiver = k
	}

	o := openOwner(t, t.TempDir())
	o.replicateTo(1, receivers[0].Dial)
	last := o.mustCheckpoint(1000, groupsUpTo(10)...)
	s, err := receivers[1].Open(testJob, o.ID())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()

	if _, err := o.checkpoint(1000, 1); err == nil || !strings.Contains(err.Error(), ErrEpoch.Error()) {
		t.Errorf("checkpoint after another receiver has opened the replica: got %v, want ErrEpoch", err)
	}
	if got := receivers[1].checkReplica(t, o.ID()); got[len(got)-1] != last {
		t.Errorf("the replica has checkpoints %d, want %d last", got, last)
	}

	o.replicateTo(9, receivers[1].Dial)
	o.mustCheckpoint(1000, 2)
}

// TestReceiverLost closes the receiver of a replica. The next checkpoint must fail, and another receiver must be able
// to take over.
func TestReceiverLost(t *testing.T) {
	t.Parallel()
	n, other, o := receive(t, t.TempDir()), receive(t, t.TempDir()), openOwner(t, t.TempDir())
	o.replicateTo(1, n.dial)
	o.mustCheckpoint(1000, groupsUpTo(10)...)
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := o.checkpoint(1000, 1); err == nil {
		t.Fatal("a checkpoint is complete without the replica")
	}
	o.replicateTo(1, other.dial)
	last := o.mustCheckpoint(1000, 2)
	if got := other.checkReplica(t, o.ID()); got[len(got)-1] != last {
		t.Errorf("the replica has checkpoints %d, want %d last", got, last)
	}
}

// A counter is a connection that counts the bytes written.
type counter struct {
	net.Conn
	n *int
}

func (c counter) Write(b []byte) (int, error) {
	*c.n += len(b)
	return c.Conn.Write(b)
}

// TestOwnerReturns restarts an owner. It must send only the files that the replica does not have.
func TestOwnerReturns(t *testing.T) {
	t.Parallel()
	n, dir := receive(t, t.TempDir()), t.TempDir()
	o := openOwner(t, dir)
	o.replicateTo(1, n.dial)
	first := o.mustCheckpoint(1_000_000, groupsUpTo(10)...)
	if err := o.Close(); err != nil {
		t.Fatal(err)
	}

	o = openOwner(t, dir)
	sent := 0
	s := o.replicateTo(2, func(ctx context.Context) (net.Conn, error) {
		c, err := n.dial(ctx)
		return counter{c, &sent}, err
	})
	second := o.mustCheckpoint(1000, 1)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}

	if sent > 1_000_000 {
		t.Errorf("%d bytes were sent, although the replica had almost all", sent)
	}
	if got := n.checkReplica(t, o.ID()); !slices.Equal(got, []uint64{first, second}) {
		t.Errorf("the replica has checkpoints %d, want %d", got, []uint64{first, second})
	}
}

// flipBit flips a bit in the middle of a file. A second call flips it back.
func flipBit(t *testing.T, path string) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	fi, err := f.Stat()
	var b [1]byte
	if err == nil {
		_, err = f.ReadAt(b[:], fi.Size()/2)
	}
	b[0] ^= 0x10
	if err == nil {
		_, err = f.WriteAt(b[:], fi.Size()/2)
	}
	if err = errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
}

// TestScrub flips a bit in each file of a replica in turn. The receiver must notice it, and the owner must make a new
// replica.
func TestScrub(t *testing.T) {
	t.Parallel()
	kept := t.TempDir()
	n, o := receive(t, kept), openOwner(t, t.TempDir())
	o.mustCheckpoint(1000, groupsUpTo(10)...)
	o.replicateTo(1, n.dial)
	o.mustCheckpoint(1000, 1, 2)
	if err := o.Close(); err != nil { // seals the volume
		t.Fatal(err)
	}

	o = openOwner(t, o.dir)
	sender := o.replicateTo(2, n.dial)
	last := o.mustCheckpoint(1000, 3)
	if err := errors.Join(sender.Close(), n.Close()); err != nil {
		t.Fatal(err)
	}

	dir := filepath.Join(kept, url.PathEscape(testJob), o.ID())
	var names []string
	for name := range certifiedExtents(dir) {
		names = append(names, name)
		path := filepath.Join(dir, stateName, name)
		flipBit(t, path)
		if verify(t.Context(), dir) == nil {
			t.Errorf("verify does not notice a changed byte in %s", name)
		}
		flipBit(t, path)
	}
	slices.Sort(names)
	if len(names) < 8 {
		t.Errorf("only %q are verified, want at least 8 files", names)
	}

	n = receive(t, kept)
	sender = o.replicateTo(2, n.dial)
	flipBit(t, filepath.Join(dir, stateName, names[0]))
	var err error
	for err == nil {
		err = sender.Sync()
	}
	if !strings.Contains(err.Error(), "the replica is damaged: "+names[0]) {
		t.Errorf("Sync to a damaged replica: got %v", err)
	}

	o.replicateTo(2, n.dial)
	if got := n.checkReplica(t, o.ID()); got[len(got)-1] != last {
		t.Errorf("the new replica has checkpoints %d, want %d last", got, last)
	}
}

// TestDamagedReplicaIsRepaired changes a byte of a replica. The owner must repair it when it adds the replica again.
func TestDamagedReplicaIsRepaired(t *testing.T) {
	t.Parallel()
	kept, dir := t.TempDir(), t.TempDir()
	k, err := NewReceiver(kept, nil, testLog(t))
	if err != nil {
		t.Fatal(err)
	}
	defer k.Close()
	k.scrubPeriod = time.Hour // a scrub would find the damage first

	o := openOwner(t, dir)
	o.mustCheckpoint(100_000, groupsUpTo(10)...)
	if err := o.Close(); err != nil { // seals the volume
		t.Fatal(err)
	}

	o = openOwner(t, dir)
	s := o.replicateTo(1, k.Dial)
	files, err := filepath.Glob(filepath.Join(kept, "*", "*", stateName, "volume-*", "000001.vlog"))
	if err != nil || len(files) != 1 {
		t.Fatalf("volumes of the replica: %q, %v", files, err)
	}

	b, err := os.ReadFile(files[0])
	if err == nil {
		b[len(b)/2]++
		err = os.WriteFile(files[0], b, 0o600)
	}
	if err == nil {
		err = o.AddReplica(s)
	}
	if err != nil {
		t.Fatal(err)
	}
	node{Receiver: k}.checkReplica(t, o.ID())
}

// TestSlowReceiver adds a replica whose receiver takes no bytes after the hello. AddReplica must fail, and
// checkpoints must go on without the replica.
func TestSlowReceiver(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		if c, err := l.Accept(); err == nil {
			_ = answer{Yes: true}.write(c)
			<-t.Context().Done()
			_ = c.Close()
		}
	}()

	s := NewSender(Config{Job: testJob, Store: "s", Timeout: 100 * time.Millisecond,
		Open: func(context.Context) (net.Conn, error) { return node{addr: l.Addr().String()}.dial(t.Context()) },
	})
	defer s.Close()

	o := openOwner(t, t.TempDir())
	o.mustCheckpoint(1_000_000, groupsUpTo(16)...)
	if err := o.AddReplica(s); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("got %v, want ErrDeadlineExceeded", err)
	}
	o.mustCheckpoint(1000, 1) // without a replica
}

// TestForeign sends a frame twice, and bytes that are not frames. The receiver must end the connection and change
// nothing.
func TestForeign(t *testing.T) {
	t.Parallel()
	h := recordOwner(t, func(o *owner, note func()) {
		o.mustCheckpoint(1000, 1)
		note()
	})
	n := receive(t, t.TempDir())
	n.replay(t, append(slices.Clone(h.frames), h.frames[len(h.frames)-1])...) // the last frame twice
	n.replay(t, []byte("GET / HTTP/1.1\r\n\r\n"))
	n.replay(t, make([]byte, 1000))
	if got := n.checkReplica(t, h.store); !slices.Equal(got, h.steps[1].ids) {
		t.Errorf("the replica has checkpoints %d, want %d", got, h.steps[1].ids)
	}
}

// TestRemove removes a replica. It must be gone, and its owner must be able to make another one.
func TestRemove(t *testing.T) {
	t.Parallel()
	n, o := receive(t, t.TempDir()), openOwner(t, t.TempDir())
	o.replicateTo(1, n.dial)
	o.mustCheckpoint(1000, 1)
	if err := n.Remove(testJob, o.ID()); err != nil {
		t.Fatal(err)
	}
	if _, err := n.Open(testJob, o.ID()); !errors.Is(err, os.ErrNotExist) || len(n.Replicas(testJob)) > 0 {
		t.Errorf("Open of a removed replica: got %v; Replicas returns %v", err, n.Replicas(testJob))
	}
	o.replicateTo(1, n.dial)
	n.checkReplica(t, o.ID())
}

// TestRecurring logs errors again and again. The same error must be logged once a minute, and a different one at
// once.
func TestRecurring(t *testing.T) {
	t.Parallel()
	r, start := ErrorFilter{}, time.Unix(0, 0)
	for _, c := range []struct {
		after time.Duration
		text  string
		want  bool
	}{
		{0, "dial 10.0.0.1:4711: refused", true}, {time.Second, "dial 10.0.0.1:4712: refused", false},
		{2 * time.Second, "the disk is full", true}, {3 * time.Second, "dial 10.0.0.1:4713: refused", false},
		{time.Minute, "dial 10.0.0.1:4714: refused", true}, {61 * time.Second, "the disk is full", false},
	} {
		if got := r.ShouldLog(errors.New(c.text), start.Add(c.after)); got != c.want {
			t.Errorf("after %v, %q: got %v", c.after, c.text, got)
		}
	}
}

var _ snapshot.Replica = (*Sender)(nil)
