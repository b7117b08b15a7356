package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/cluster/timeouts"
)

// ErrEpoch reports that a newer owner has taken over the replica, or that the replica has been opened. The sender
// must stop.
var ErrEpoch = errors.New("a newer epoch owns the replica")

// Info describes a stored replica.
type Info struct {
	Store    string // identity of the state directory
	Epoch    uint64 // epoch of its last sender
	Complete bool   // the replica has had all files of its owner, so it can be opened
	Dir      string // path of the state directory
}

// Receiver stores the replicas that other nodes send, each in a separate directory. Any goroutine may call its methods.
// Several nodes may use the same directory; see "Shared directory" in the package comment.
type Receiver struct {
	dir         string
	listener    net.Listener // nil if all senders are in this process
	log         *slog.Logger
	scrubPeriod time.Duration
	scrubbing   chan struct{} // semaphore: one replica is verified at a time
	ctx         context.Context
	end         context.CancelFunc
	running     sync.WaitGroup

	mu        sync.Mutex              // also held while lock waits for the end of a session
	locks     map[string]*replicaLock // by directory of the replica
	forgotten map[string]tombstone    // by job

	senders atomic.Int64 // that are connected

	logMu  sync.Mutex // unlike mu it is never held for long
	logged ErrorFilter
}

// A tombstone refuses the senders of a forgotten job up to an epoch, until all nodes have had time to hear of that.
type tombstone struct {
	epoch   uint64
	expires time.Time
}

const tombstoneTime = 10 * time.Minute

// A replicaLock is held while a replica is used, by a sender's session or by another caller.
type replicaLock struct {
	sync.Mutex
	conn net.Conn // connection of the sender that holds the lock or waits for it; guarded by Receiver.mu
}

// isHeld reports whether the replica is in use. The caller holds Receiver.mu, so nobody waits for the lock.
func (l *replicaLock) isHeld() bool {
	if !l.TryLock() {
		return true
	}
	l.Unlock()
	return false
}

// NewReceiver stores replicas in dir, which it creates if it does not exist. It accepts senders from the listener,
// which may be nil; see [Receiver.Dial]. The caller calls Close, which also closes the listener.
func NewReceiver(dir string, l net.Listener, log *slog.Logger) (*Receiver, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("keep replicas: %w", err)
	}
	r := &Receiver{
		dir: dir, listener: l, log: log, scrubPeriod: scrubPeriod.Get(), scrubbing: make(chan struct{}, 1),
		locks: map[string]*replicaLock{}, forgotten: map[string]tombstone{}, logged: ErrorFilter{},
	}
	r.ctx, r.end = context.WithCancel(context.Background())
	if l != nil {
		r.running.Go(r.accept)
	}
	return r, nil
}

// Close ends all connections. The replicas stay.
func (r *Receiver) Close() error {
	r.end()
	var err error
	if r.listener != nil {
		err = r.listener.Close()
	}
	r.running.Wait()
	return err
}

// Dial connects a sender of this process.
func (r *Receiver) Dial(ctx context.Context) (net.Conn, error) {
	// Another call may hold mu while it waits for a directory that does not respond.
	for !r.mu.TryLock() {
		env.Wait(ctx, 10*time.Millisecond)
		if ctx.Err() != nil {
			return nil, fmt.Errorf("the directory %s does not answer: %w", r.dir, ctx.Err())
		}
	}
	defer r.mu.Unlock()
	if r.ctx.Err() != nil {
		return nil, net.ErrClosed
	}
	near, far := net.Pipe()
	r.running.Go(func() { r.handle(far) })
	return near, nil
}

func (r *Receiver) accept() {
	for {
		c, err := r.listener.Accept()
		if err != nil {
			return
		}
		r.running.Go(func() { r.handle(c) })
	}
}

// handle serves a connection until it ends, and logs the error that ended it.
func (r *Receiver) handle(c net.Conn) {
	stop := context.AfterFunc(r.ctx, func() { _ = c.Close() })
	defer stop()
	defer c.Close()

	err := r.serve(c)
	replaced := errors.Is(err, net.ErrClosed) || errors.Is(err, io.ErrClosedPipe) // by a newer sender or another caller
	if err == nil || replaced || r.ctx.Err() != nil {
		return
	}
	r.logMu.Lock()
	defer r.logMu.Unlock()
	if r.logged.ShouldLog(err, time.Now()) {
		r.log.Warn("keep a replica", "from", c.RemoteAddr(), "err", err)
	}
}

// serve applies the frames of one sender to its replica. It reports an error to the sender, too.
func (r *Receiver) serve(c net.Conn) error {
	_ = c.SetDeadline(time.Now().Add(timeouts.Abandoned))
	h, job, store, err := readHello(c)
	if err != nil {
		return err
	}
	_ = c.SetDeadline(time.Time{})

	dir, lock, err := r.lock(job, store, c, admit(h.epoch))
	if err == nil {
		defer lock.Unlock()
		r.senders.Add(1)
		err = r.runSession(dir, c, h)
		r.senders.Add(-1)
	}
	if err != nil {
		err = fmt.Errorf("replica of store %s of job %s: %w", store, job, err)
		reportFailure(c, err)
	}
	return err
}

// runSession applies frames until the connection ends, and scrubs the replica meanwhile. If the replica is damaged,
// runSession ends the connection and removes the replica. Its owner then sends everything again.
func (r *Receiver) runSession(dir string, c net.Conn, hello header) error {
	s, err := newSession(dir, c, hello)
	if err != nil {
		return err
	}
	defer s.close()
	if err := (answer{Yes: true}).write(c); err != nil {
		return err
	}

	ctx, stop := context.WithCancel(r.ctx)
	var damage error
	var scrub sync.WaitGroup
	scrub.Go(func() {
		damage = r.scrub(ctx, dir)
		if damage != nil {
			_ = c.SetReadDeadline(time.Now()) // makes serve return
		}
	})
	err = s.serve()
	stop()
	scrub.Wait()
	if damage != nil {
		s.close()
		err = errors.Join(fmt.Errorf("%w; its owner makes a new one", damage), os.RemoveAll(dir))
	}
	return err
}

// reportFailure sends the sender an answer with the error that ends its connection.
//
// The sender may still be writing. If the connection were closed with unread bytes, the system would reset it and the
// answer might be lost. And if the sender did not read before its write ends, both sides would wait for each other.
// So reportFailure reads and drops all bytes while it writes the answer.
func reportFailure(c net.Conn, failure error) {
	_ = c.SetDeadline(time.Now().Add(timeouts.Abandoned))
	var answering sync.WaitGroup
	answering.Go(func() { _ = answer{Failure: failure.Error()}.write(c) })
	_, _ = io.Copy(io.Discard, c)
	answering.Wait()
}

// readHello reads the first frame of a connection, which names the job and the store.
func readHello(c net.Conn) (h header, job, store string, err error) {
	var f [headerBytes]byte
	if _, err := io.ReadFull(c, f[:]); err != nil {
		return h, "", "", err
	}
	h, err = parseHeader(f[:])
	if err == nil && (h.op != opHello || h.chain != nextChain(0, f[:])) {
		err = fmt.Errorf("%w: want a hello", errFrame)
	}
	if err != nil {
		return h, "", "", err
	}

	text := make([]byte, h.length)
	_, err = io.ReadFull(c, text)
	job, store, _ = strings.Cut(string(text), "\n")
	return h, job, store, err
}

// replicaDir returns the directory of a replica.
func (r *Receiver) replicaDir(job, store string) (string, error) {
	for _, name := range []string{job, store} {
		if name == "" || strings.HasPrefix(name, ".") {
			return "", fmt.Errorf("invalid name of a job or store %q: use a name that does not start with a dot", name)
		}
	}
	return filepath.Join(r.dir, url.PathEscape(job), url.PathEscape(store)), nil
}

// lock locks a replica for a sender's connection, or for another caller if conn is nil. It closes the connection of
// the current sender and waits until that session has ended. The caller unlocks the lock.
//
// The function update returns the new fence of the replica, given the current one, or an error that refuses the
// caller. It is nil if the caller deletes the replica.
func (r *Receiver) lock(job, store string, conn net.Conn, update func(fence) (fence, error)) (
	dir string, lock *replicaLock, err error,
) {
	if dir, err = r.replicaDir(job, store); err != nil {
		return "", nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()

	// A replica whose fence is damaged counts as none, like any other that is damaged. A sender makes a new one.
	deletes := update == nil
	if deletes {
		update = closeEpoch
	}
	isReplaced := func(err error) bool { return (conn != nil || deletes) && errors.Is(err, volume.ErrChecksum) }
	current, err := readFence(dir)
	if err != nil && !isReplaced(err) {
		return "", nil, err
	}
	updated, err := update(current)
	if err == nil && conn != nil && updated.epoch <= r.forgotten[job].epoch {
		err = fmt.Errorf("%w: the job was forgotten", ErrEpoch)
	}
	if err != nil {
		return "", nil, err
	}

	maps.DeleteFunc(r.locks, func(_ string, l *replicaLock) bool { return !l.isHeld() })
	lock = r.locks[dir]
	if lock == nil {
		lock = &replicaLock{}
		r.locks[dir] = lock
	}
	if lock.conn != nil {
		_ = lock.conn.Close()
	}
	lock.conn = conn
	lock.Lock()

	// The session that has ended may have removed the replica with its fence, so read it again.
	if current, err = readFence(dir); isReplaced(err) {
		r.log.Error("the replica is damaged", "dir", dir, "err", err)
		err = os.RemoveAll(dir)
	}
	if err == nil && current != updated {
		err = errors.Join(os.MkdirAll(dir, 0o700), updated.store(dir))
	}
	if err != nil {
		lock.Unlock()
	}
	return dir, lock, err
}

// listNames returns the unescaped names in a directory. It skips names that are not of jobs or stores.
func listNames(dir string) (all []string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if name, err := url.PathUnescape(e.Name()); err == nil && !strings.HasPrefix(name, ".") {
			all = append(all, name)
		}
	}
	return all
}

// Senders returns the number of senders that are connected.
func (r *Receiver) Senders() int { return int(r.senders.Load()) }

// IsInUse reports whether a sender or another caller of this receiver has a replica locked.
func (r *Receiver) IsInUse(job, store string) bool {
	dir, _ := r.replicaDir(job, store)
	r.mu.Lock()
	defer r.mu.Unlock()
	lock := r.locks[dir]
	return lock != nil && lock.isHeld()
}

// Jobs returns the jobs that have replicas here.
func (r *Receiver) Jobs() []string { return listNames(r.dir) }

// Replicas describes the replicas of a job's state.
func (r *Receiver) Replicas(job string) (all []Info) {
	for _, store := range listNames(filepath.Join(r.dir, url.PathEscape(job))) {
		dir := filepath.Join(r.dir, url.PathEscape(job), url.PathEscape(store))
		f, err := readFence(dir)
		if err != nil {
			continue
		}
		dir = filepath.Join(dir, stateName)
		_, err = snapshot.Owner(dir) // a sender sends the file that names the owner last
		all = append(all, Info{Store: store, Epoch: f.epoch, Complete: err == nil, Dir: dir})
	}
	return all
}

// Open opens a replica for reading. The replica has every checkpoint that its owner has published. Open disconnects
// the sender. From then on it admits only senders of a higher epoch, and before one connects, the caller must close
// the store. The error wraps [fs.ErrNotExist] if there is no complete replica.
func (r *Receiver) Open(job, store string) (s *snapshot.Store, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("open the replica of store %s of job %s: %w", store, job, err)
		}
	}()
	dir, err := r.replicaDir(job, store)
	if err != nil {
		return nil, err
	}
	state := filepath.Join(dir, stateName)
	owner, err := snapshot.Owner(state)
	if err != nil {
		return nil, err
	}

	_, lock, err := r.lock(job, store, nil, closeEpoch)
	if err != nil {
		return nil, err
	}
	defer lock.Unlock()
	if err := repair(dir); err != nil {
		return nil, err
	}
	return snapshot.View(snapshot.Config{Dir: state, Flow: owner.Flow, Logger: r.log})
}

// StateDir disconnects the sender of a replica and returns the path of the state directory. It does not keep senders
// out. If one connects while the caller reads the files, they may not fit together.
func (r *Receiver) StateDir(job, store string) (string, error) {
	if err := r.withLock("read", job, store, keepFence, repair); err != nil {
		return "", err
	}
	dir, _ := r.replicaDir(job, store) // withLock has checked the names
	return filepath.Join(dir, stateName), nil
}

// withLock calls f with the directory of a replica that it has locked. The verb begins the text of an error.
func (r *Receiver) withLock(verb, job, store string, update func(fence) (fence, error), f func(string) error) error {
	dir, lock, err := r.lock(job, store, nil, update)
	if err == nil {
		defer lock.Unlock()
		err = f(dir)
	}
	if err != nil {
		return fmt.Errorf("%s the replica of store %s of job %s: %w", verb, store, job, err)
	}
	return nil
}

// Change disconnects the sender of a replica and calls f, which may change the state directory. The next sender waits
// until f returns.
func (r *Receiver) Change(job, store string, f func(dir string) error) error {
	return r.withLock("change", job, store, keepFence, func(dir string) error { return changeState(dir, f) })
}

// changeState calls f with the state directory of the replica in dir. It removes the certificates before, because
// repair would undo the changes of f, and writes new ones afterwards.
func changeState(dir string, f func(dir string) error) error {
	if err := repair(dir); err != nil {
		return err
	}
	err := errors.Join(volume.Disk{}.RemoveAll(filepath.Join(dir, certificatesName)), volume.Disk{}.SyncDir(dir))
	if err != nil {
		return err
	}
	return errors.Join(f(filepath.Join(dir, stateName)), certifyAll(dir))
}

// Remove disconnects the sender of a replica and deletes the replica.
func (r *Receiver) Remove(job, store string) error {
	return r.withLock("remove", job, store, nil, func(dir string) error {
		err := os.RemoveAll(dir)
		_ = os.Remove(filepath.Dir(dir)) // fails if the job has other replicas
		return err
	})
}

// RemoveAll deletes all replicas of a job, including any that [Receiver.Replicas] omits for a damaged fence.
func (r *Receiver) RemoveAll(job string) (err error) {
	for _, store := range listNames(filepath.Join(r.dir, url.PathEscape(job))) {
		err = errors.Join(err, r.Remove(job, store))
	}
	return err
}

// Forget deletes all replicas of a job. For a while it refuses senders of epochs up to the given one, because some
// nodes may not know yet that the job is gone.
func (r *Receiver) Forget(job string, epoch uint64) error {
	r.mu.Lock()
	now := time.Now()
	maps.DeleteFunc(r.forgotten, func(_ string, t tombstone) bool { return now.After(t.expires) })
	r.forgotten[job] = tombstone{max(r.forgotten[job].epoch, epoch), now.Add(tombstoneTime)}
	r.mu.Unlock()
	return r.RemoveAll(job)
}
