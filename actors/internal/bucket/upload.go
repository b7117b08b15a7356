package bucket

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/host"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/remote"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Checkpoints in a bucket
//
// Written through, a checkpoint passes three stages before sinks commit it:
//
//  1. Its new segments go to the bucket.
//  2. It becomes durable on the hosts, and in a cluster is confirmed.
//  3. Its manifest goes to the bucket.
//
// An absent bucket is usually noticed in the first stage. The attempt can still be given up there without a loss, and
// is, before the transactions of sinks expire. From the second stage on the checkpoint must be committed, so an error
// of the third ends the attempt, and the next one publishes the checkpoint before it commits.
//
// Written behind, the start of a save proves that the checkpoint before is committed, and that one is uploaded in the
// background, with tokens only for the output that stays open. Invariant: sinks commit a checkpoint that the bucket
// lacks only if the head is marked as behind, and is at most the lag older. Sources and their readers hear only of
// checkpoints that the bucket has, because they may release their input then. So one that senders wait for is written
// through.
//
// When the last checkpoint of an attempt is committed, the bucket gets it once more, without its transactions; see
// [Uploader.Settle].

// An Uploader copies the checkpoints of an attempt to the bucket. Its exported methods do nothing for nil. Saves do
// not overlap, and none overlaps [Uploader.Pause].
type Uploader struct {
	tier    *Tier
	attempt Attempt
	writer  atomic.Pointer[remote.Writer] // nil until the first save of an attempt that was taken over

	latest    *snapshot.Manifest // the last durable checkpoint, nil for none
	latestAt  time.Time          // when it was taken, or restored
	isThrough bool               // the checkpoint under way is to be published
	waitedNow time.Duration      // by the checkpoint under way

	background *backgroundUpload // the last one, until its end has been noticed
	spared     atomic.Uint64     // the checkpoint that it reads
	isLacking  atomic.Bool       // the bucket lacks the last durable checkpoint
	isStopping atomic.Bool
}

// A backgroundUpload is the upload of a committed checkpoint.
type backgroundUpload struct {
	cancel context.CancelFunc
	done   chan struct{}
}

// An Attempt is what an [Uploader] needs of an attempt.
type Attempt struct {
	Ctx        context.Context // ends when the outcome is known
	Generation snapshot.Generation
	Began      time.Time
	Go         func(func()) // runs a function in a goroutine that the attempt waits for
	End        func(error)  // ends the attempt with a failure after which another may follow
	// NotifySources tells the sources on all hosts that a checkpoint is durable.
	NotifySources func(ctx context.Context, checkpoint uint64) error
}

// NewUploader returns the uploader of an attempt.
func (t *Tier) NewUploader(a Attempt) *Uploader {
	if t == nil {
		return nil
	}
	u := &Uploader{tier: t, attempt: a, latest: t.head.Recovered(), latestAt: a.Began}
	u.writer.Store(t.writer)
	u.setCovered(time.Time{})
	if witness := t.witness; witness != nil && t.job.Confirmed == nil {
		a.Go(func() { u.watch(witness) })
	}
	return u
}

// ContinueFrom says that the attempt was taken over at a checkpoint.
func (u *Uploader) ContinueFrom(m *snapshot.Manifest) {
	if u != nil {
		u.latest, u.latestAt = m, m.Created
	}
}

// Stop makes all further checkpoints go through, so that the next run repeats nothing.
func (u *Uploader) Stop() {
	if u != nil {
		u.isStopping.Store(true)
	}
}

// Prepare is the first stage of a save. Hosts has the hosts by the identities of their state directories.
func (u *Uploader) Prepare(m *snapshot.Manifest, isAwaited bool, hosts map[string]string) error {
	if u == nil {
		return nil
	}
	m.Bucket = u.tier.cfg.URL
	u.tier.reader.setHosts(hosts)
	ctx, cancel := u.beforeExpiry()
	defer cancel()

	done := u.tier.wait()
	err := u.decide(ctx, m, isAwaited)
	if err == nil && u.isThrough {
		err = u.writer.Load().Prepare(ctx, m)
	}
	u.waitedNow = done()
	u.endIfLost(err)
	return err
}

// beforeExpiry returns the context for a request that the transactions of sinks wait for. These are at most
// [Job.Expiry] old, which is half of their time.
func (u *Uploader) beforeExpiry() (context.Context, context.CancelFunc) {
	if expiry := u.tier.job.Expiry; expiry > 0 {
		cause := fmt.Errorf("%s %w", u.tier.cfg.Words().Name, errExpiring)
		return context.WithTimeoutCause(u.attempt.Ctx, expiry/2, operator.Unavailable(cause))
	}
	return context.WithCancel(u.attempt.Ctx)
}

// endIfLost ends the attempt after an error from which no later checkpoint of it can recover.
func (u *Uploader) endIfLost(err error) {
	if errors.Is(err, errExpiring) || isOwnershipLost(err) {
		u.attempt.End(err)
	}
}

var errExpiring = errors.New("takes so long that the transactions of sinks could expire, so the flow restarts from " +
	"its last checkpoint")

func isOwnershipLost(err error) bool {
	return errors.Is(err, remote.ErrFenced) || errors.Is(err, remote.ErrVanished) || remote.IsInterrupted(err)
}

// decide sets isThrough. It waits for the background upload if it must.
func (u *Uploader) decide(ctx context.Context, m *snapshot.Manifest, isAwaited bool) error {
	w, err := u.ensureWriter(ctx)
	if err != nil {
		return err
	}
	lag, isLast := u.tier.cfg.Lag, m.Final || u.isStopping.Load()
	mustBeExact := lag == 0 || m.Kind == snapshot.Savepoint || isLast || isAwaited
	if mustBeExact {
		err = u.awaitBackground(ctx)
	}
	if err != nil {
		return err
	}

	if isLast { // this is the last chance to replace objects that have vanished
		w.AuditNext()
	} else if u.isIdle() && m.Kind != snapshot.Savepoint && !(mustBeExact && w.IsBehind()) && w.Covers(m) {
		err := w.Audit(ctx)
		u.isThrough = !w.Covers(m)
		u.setCovered(time.Time{})
		return err
	}
	if u.isThrough = mustBeExact; u.isThrough {
		return nil
	}

	if err := u.uploadLatest(ctx, w); err != nil {
		return err
	}
	if u.behind(m) > lag {
		err = u.awaitBackground(ctx)
		u.isThrough = u.behind(m) > lag
	}
	return err
}

// ensureWriter returns the writer of the attempt.
func (u *Uploader) ensureWriter(ctx context.Context) (w *remote.Writer, err error) {
	if w = u.writer.Load(); w != nil {
		return w, nil
	}
	if w, err = u.tier.remote.Continue(ctx, u.tier.writerConfig(u.attempt.Generation)); err != nil {
		return nil, err
	}
	if w.IsBehind() { // by how much, only the leader before knew
		if err := w.PublishBehind(ctx, u.latest); err != nil {
			return nil, err
		}
	}
	u.writer.Store(w)
	return w, nil
}

// uploadLatest lets the bucket catch up with the last durable checkpoint, unless an upload is under way. It waits only
// if the head is not marked as behind yet.
func (u *Uploader) uploadLatest(ctx context.Context, w *remote.Writer) error {
	if !u.isIdle() {
		return nil
	}
	m, at := u.latest, u.latestAt
	if !w.IsBehind() {
		if err := w.PublishBehind(ctx, m); err != nil {
			return err
		}
	}
	if w.Covers(m) {
		u.setCovered(at)
		return nil
	}

	a := u.attempt
	ctx, cancel := context.WithCancel(a.Ctx)
	b := &backgroundUpload{cancel, make(chan struct{})}
	u.background = b
	u.spared.Store(m.ID)
	u.tier.mu.Lock()
	if u.tier.covered.IsZero() { // only savepoints differ
		u.tier.covered = at
	}
	u.tier.mu.Unlock()
	a.Go(func() {
		defer close(b.done)
		defer cancel()
		defer u.spared.Store(0)
		switch err := w.PublishBehind(ctx, m); {
		case err == nil:
			u.setCovered(at)
			_ = a.NotifySources(ctx, m.ID) // the next checkpoint covers it
		case isOwnershipLost(err):
			u.attempt.End(err)
		case ctx.Err() == nil:
			u.tier.job.Log.Warn("a checkpoint has not reached "+u.tier.cfg.Words().Name+"; the next one covers it",
				"err", err)
		}
	})
	return nil
}

// isIdle reports whether no background upload uses the writer.
func (u *Uploader) isIdle() bool {
	if b := u.background; b != nil {
		select {
		case <-b.done:
			u.background = nil
		default:
		}
	}
	return u.background == nil
}

func (u *Uploader) awaitBackground(ctx context.Context) error {
	if u.isIdle() {
		return nil
	}
	select {
	case <-u.background.done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("wait for %s: %w", u.tier.cfg.URL, context.Cause(ctx))
	}
}

// Pause ends the background upload, so that another host may continue as the writer.
func (u *Uploader) Pause() {
	if u != nil && !u.isIdle() {
		u.background.cancel()
		<-u.background.done
	}
}

// Publish is the third stage of a save.
func (u *Uploader) Publish(m *snapshot.Manifest) error {
	if u == nil {
		return nil
	}
	if u.isThrough {
		done := u.tier.wait()
		err := u.writer.Load().Publish(u.attempt.Ctx, m)
		u.waitedNow += done()
		if err != nil {
			u.attempt.End(err)
			return err
		}
		u.setCovered(time.Time{})
	}

	u.latest, u.latestAt = m, m.Created
	u.tier.mu.Lock()
	defer u.tier.mu.Unlock()
	u.tier.waited = u.waitedNow
	u.isLacking.Store(!u.tier.covered.IsZero())
	return nil
}

// Settle tells the bucket that the last checkpoint of the attempt is committed.
func (u *Uploader) Settle(ctx context.Context) error {
	if u == nil {
		return nil
	}
	return u.tier.markCommitted(ctx, u.writer.Load(), u.latest)
}

// LeaveProgress tells the bucket how far sinks had come with a commit. The attempt has failed, and is halted.
func (u *Uploader) LeaveProgress() {
	if u != nil && u.writer.Load() != nil {
		u.tier.saveProgress(u.writer.Load(), u.latest)
	}
}

func (u *Uploader) setCovered(at time.Time) {
	u.tier.mu.Lock()
	defer u.tier.mu.Unlock()
	u.tier.covered = at
}

// behind returns the time whose output a run from the bucket would repeat once a checkpoint is committed.
func (u *Uploader) behind(m *snapshot.Manifest) time.Duration {
	u.tier.mu.Lock()
	defer u.tier.mu.Unlock()
	return m.Created.Sub(u.tier.covered)
}

// IsBehind reports whether the bucket lacks the last durable checkpoint.
func (u *Uploader) IsBehind() bool { return u != nil && u.isLacking.Load() }

// Uncopied returns the first checkpoint that the bucket lacks, or 0 unless it is behind.
func (u *Uploader) Uncopied() uint64 {
	if !u.IsBehind() {
		return 0
	}
	return u.tier.remote.Status().Checkpoint + 1
}

// Reading returns the checkpoints that must stay on the hosts for the bucket.
func (u *Uploader) Reading() []uint64 {
	if u == nil {
		return nil
	}
	return []uint64{u.spared.Load()}
}

// FreeSpace deletes old checkpoints in the bucket.
func (u *Uploader) FreeSpace(ctx context.Context) {
	if u == nil {
		return
	}
	if w := u.writer.Load(); w != nil {
		u.tier.collect(ctx, w)
	}
}

// A segmentReader reads segments from the hosts that have them. Any goroutine may use it.
type segmentReader struct {
	job   *Job
	mu    sync.Mutex
	hosts map[string]string // by the identities of state directories
}

// setHosts replaces what the reader knows of the hosts.
func (r *segmentReader) setHosts(hosts map[string]string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hosts = maps.Clone(hosts)
}

// holder implements [remote.Hosts.Holder].
func (r *segmentReader) holder(ctx context.Context, m *snapshot.Manifest, store string) (string, error) {
	if own := r.job.Host; store == own.Store.ID() {
		return own.Name, nil
	}
	r.mu.Lock()
	name, ok := r.hosts[store]
	r.mu.Unlock()
	if ok {
		return name, nil
	}

	// The attempt does not run yet, or only a replica has the directory.
	hosts, err := r.job.Locate(ctx, m)
	if operator.IsPermanent(err) { // a part of a savepoint may be lost for good
		err = snapshot.Damage{Checkpoint: m.ID, Path: "store " + store, Err: err}
	}
	if err == nil {
		r.setHosts(hosts)
	}
	return hosts[store], err
}

func (r *segmentReader) read(ctx context.Context, m *snapshot.Manifest, ref snapshot.Ref) ([]byte, error) {
	name, err := r.holder(ctx, m, ref.Store)
	if err != nil {
		return nil, err
	}
	s, err := host.As[message.Segment](r.job.Host.Ask(ctx, name, message.ReadSegment{Ref: ref}))
	return s.Data, err
}
