package actors

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/host"
	"github.com/flyball-stream/flyball/actors/internal/bucket"
	"github.com/flyball-stream/flyball/actors/internal/commits"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
)

// checkpoints keeps the checkpoints of a job on all hosts of an attempt. Every host has all manifests or excerpts of
// them, which list the segments that its state directory must keep. It is the [lead.Store] of the leader.
type checkpoints struct {
	*attempt
	ownStores map[string]string // the hosts by the identities of their own state directories
	uploads   *bucket.Uploader  // nil without a bucket
	saved     setting           // of the latest save
	log       *commits.Writer
	isLogCut  bool          // no host has a commit log
	past      snapshot.Past // of the latest durable checkpoint

	savepointsShared bool     // all hosts have the manifests of the savepoints
	scattered        []uint64 // savepoints of which only replicas have a part
	deviceErrors     int      // of the copies of the first one
	// copying is a semaphore, held while the missing parts of savepoints are copied.
	copying chan struct{}
	keepers atomic.Pointer[keepers] // of the latest save
	latest  atomic.Uint64           // the latest checkpoint that the attempt has made durable
}

// Save makes a checkpoint durable. First the other hosts save its manifest, then this host, and then the cluster
// confirms the checkpoint. A bucket gets the segments before all that, and the manifest after it.
func (c *checkpoints) Save(m *snapshot.Manifest, isAwaited bool) (uncopied uint64, err error) {
	c.saved = c.setting()
	err = c.save(m, isAwaited)
	return c.uploads.Uncopied(), err
}

func (c *checkpoints) save(m *snapshot.Manifest, isAwaited bool) error {
	m.Tuning, m.LoweredTo = c.job.tuning.Stored(), restore.LoweredTo(c.job.cfg.LowerWatermarks, c.order.Restored)
	m.FromLabel = c.job.cfg.fromLabelAfter(c.order.Restored)
	if e := c.job.cfg.Epoch; e != nil && e.ConfirmFill != nil && c.order.Restored.IsFilling() {
		if err := e.ConfirmFill(c.ctx, m.ID); err != nil {
			return err
		}
	}
	if err := c.shareSavepoints(); err != nil {
		return err
	}
	if err := c.prepareLog(m); err != nil {
		return err
	}
	c.setPast(m)
	if err := c.uploads.Prepare(m, isAwaited, c.ownStores); err != nil {
		return err
	}
	if err := c.saveOnOthers(m); err != nil {
		return err
	}
	c.job.host.CountHeap(m)
	if err := c.job.host.Store.Publish(m); err != nil {
		return err
	}
	if err := c.job.confirmDurable(c.ctx, m.ID, c.currentHosts()); err != nil {
		return err
	}
	c.latest.Store(m.ID)
	c.past = m.Past
	c.cutLog(m)
	return c.uploads.Publish(m)
}

// settle records that the last checkpoint of the attempt is committed, for a run that lacks the files in which sinks
// note their commits: one from the bucket, or under another leader. Consumers may have taken the output by then. The
// record also lets a flow start that no longer has one of the sinks.
func (c *checkpoints) settle() {
	ctx, cancel := c.job.lastWords()
	defer cancel()
	if err := errors.Join(c.settleBacklogs(ctx), c.settleOnHosts(ctx), c.uploads.Settle(ctx)); err != nil {
		c.job.warnOfUnsettled(err)
	} else if !c.uploads.IsBehind() {
		releaseSpilled(c.job)
	}
}

// settleOnHosts is the part of settle for the state directories.
func (c *checkpoints) settleOnHosts(ctx context.Context) error {
	store, id := c.job.host.Store, max(c.job.durable.Load(), c.latest.Load())
	if id == 0 || c.job.temp != "" && c.job.cfg.Epoch == nil { // there is no checkpoint that a run could resume from
		return nil
	}
	m, err := store.Load(id)
	if err != nil || !m.HasOutput() {
		return err
	}
	m.CommittedOn = store.ID()
	hosts := c.keepers.Load().among(c.otherHosts(), id) // excerpts have no tokens
	_, err = c.askHosts(ctx, hosts, message.SaveManifest{Manifest: m, Replace: c.order.Generation})
	return errors.Join(err, store.Replace(c.order.Generation, m))
}

// lastWords returns the context for the requests that follow the end of an attempt. A stop has some seconds beyond its
// timeout.
func (j *Job) lastWords() (context.Context, context.CancelFunc) {
	return context.WithTimeout(j.canceled, 5*time.Second)
}

func (j *Job) warnOfUnsettled(err error) {
	j.cfg.Logger.Warn("could not record that the last checkpoint is committed, so a run on another machine commits "+
		"it again; leave its output in place until that run has started", "err", err)
}

// confirmDurable lets the cluster confirm that a checkpoint is durable, unless it has done so. The given hosts have
// the manifest.
func (j *Job) confirmDurable(ctx context.Context, checkpoint uint64, hosts []string) error {
	if j.cfg.Epoch == nil || checkpoint <= j.latestDurable() {
		return nil
	}
	err := j.cfg.Epoch.ConfirmDurable(ctx, checkpoint, hosts)
	if err == nil {
		j.durable.Store(checkpoint)
	}
	return err
}

// latestDurable returns the latest checkpoint that the cluster has confirmed, 0 for none.
func (j *Job) latestDurable() uint64 {
	if j.cfg.Epoch == nil {
		return 0
	}
	return max(j.cfg.Epoch.Durable, j.durable.Load())
}

// loadDurable returns the manifest of the latest checkpoint that the cluster has confirmed, nil for none.
func (j *Job) loadDurable() (m *snapshot.Manifest, err error) {
	if id := j.latestDurable(); id > 0 {
		if m, err = j.host.Store.Load(id); err != nil {
			err = fmt.Errorf("resume from checkpoint %d: host %q: %w: %w", id, j.host.Name, errBehind, err)
		}
	}
	return m, err
}

// shareSavepoints calls sendSavepoints before the first checkpoint of the attempt, and after a host has joined.
func (c *checkpoints) shareSavepoints() error {
	if c.savepointsShared || len(c.currentHosts()) == 1 && c.job.cfg.Replicas == nil {
		return nil
	}
	sent, err := sendSavepoints(c.ctx, c.job, c.order.Generation, c.otherHosts())
	if err != nil {
		return err
	}
	c.savepointsShared, c.scattered = true, nil
	for _, m := range sent {
		if len(c.lostStores(m)) > 0 {
			c.scattered = append(c.scattered, m.ID)
		}
	}
	c.job.stats.setScattered(c.scattered)
	return nil
}

// sendSavepoints gives hosts the manifests of a job's savepoints, and returns the manifests.
//
// Invariant: a host gets the latest checkpoint only after the savepoints. With that checkpoint it may lead the next
// attempt, and would delete the savepoints that it does not know.
func sendSavepoints(
	ctx context.Context, j *Job, g snapshot.Generation, hosts []string,
) (sent []*snapshot.Manifest, err error) {
	for _, info := range j.host.Store.List() {
		if info.Kind != snapshot.Savepoint {
			continue
		}
		m, err := j.host.Store.Load(info.ID)
		if isUnreadable(j, info.ID, err) {
			continue
		}
		if err == nil {
			_, err = j.host.AskEach(ctx, hosts, func(string) any { return message.SaveManifest{Manifest: m, Replace: g} })
		}
		if err != nil {
			return nil, fmt.Errorf("tell all hosts of savepoint %d: %w", info.ID, err)
		}
		sent = append(sent, m)
	}
	return sent, nil
}

// replaceManifest replaces the manifests that the other hosts have of a checkpoint.
func (c *checkpoints) replaceManifest(ctx context.Context, m *snapshot.Manifest) error {
	_, err := c.askHosts(ctx, c.otherHosts(), message.SaveManifest{Manifest: m, Replace: c.order.Generation})
	return err
}

// lostStores returns the state directories that a checkpoint needs and that no host has itself.
func (c *checkpoints) lostStores(m *snapshot.Manifest) []string {
	return slices.DeleteFunc(m.Stores(), func(store string) bool {
		_, own := c.ownStores[store]
		return own
	})
}

// isUnreadable reports whether a savepoint is damaged or has been deleted in the meantime. A damaged savepoint
// stays as it is.
func isUnreadable(j *Job, id uint64, err error) bool {
	if errors.Is(err, snapshot.ErrNotFound) {
		return true
	}
	if d, ok := errors.AsType[snapshot.Damage](err); !ok || d.MayPass() {
		return false
	}
	j.cfg.Logger.Error("a savepoint cannot be read whole; it is left as it is", "checkpoint", id, "err", err)
	return true
}

// Collect frees the disk space of old checkpoints on all hosts and in the bucket. Then it copies the missing parts of
// savepoints.
func (c *checkpoints) Collect(ctx context.Context) error {
	store := c.job.host.Store
	err := store.Collect(ctx, c.uploads.Reading()...)
	_, others := c.askHosts(ctx, c.otherHosts(), message.Retain{Checkpoints: numbersOf(store)})
	c.uploads.FreeSpace(ctx)
	return errors.Join(err, others, c.copySavepoints(ctx))
}

// NotifySources tells the sources on all hosts that a checkpoint is durable, unless the bucket lacks it.
func (c *checkpoints) NotifySources(ctx context.Context, checkpoint uint64) error {
	if c.uploads.IsBehind() {
		return nil
	}
	return c.notifySources(ctx, checkpoint)
}

func (c *checkpoints) notifySources(ctx context.Context, checkpoint uint64) error {
	_, err := c.askHosts(ctx, c.currentHosts(), message.NotifySources{Checkpoint: checkpoint})
	return err
}

// maxDeviceErrors is how many copies of a savepoint a device must fail before that counts as a bad sector.
const maxDeviceErrors = 3

// copySavepoints writes the parts of savepoints that only replicas have into the store of this host. Its own
// replicas then have them, too. It returns at once if another call is still copying.
func (c *checkpoints) copySavepoints(ctx context.Context) error {
	select {
	case c.copying <- struct{}{}:
		defer func() { <-c.copying }()
	default:
		return nil
	}
	for len(c.scattered) > 0 {
		copySavepointPoint.Hit()
		id := c.scattered[0]
		err := c.copySavepoint(ctx, id)
		if volume.FailedDevice(err) {
			c.deviceErrors++
		}
		mayPass := volume.FailedDevice(err) && c.deviceErrors < maxDeviceErrors
		if mayPass || err != nil && !isUnreadable(c.job, id, err) {
			return fmt.Errorf("copy savepoint %d: %w", id, err)
		}
		c.scattered, c.deviceErrors = c.scattered[1:], 0
		c.job.stats.setScattered(c.scattered)
	}
	return nil
}

func (c *checkpoints) copySavepoint(ctx context.Context, id uint64) error {
	// Errors other than a lost host mean that the replica is damaged.
	asDamage := func(err error) error {
		if err == nil || ctx.Err() != nil || errors.Is(err, message.ErrAbsent) {
			return err
		}
		return snapshot.Damage{Checkpoint: id, Path: "a copy", Err: err}
	}

	store := c.job.host.Store
	m, err := store.Load(id)
	if err != nil {
		return asDamage(err)
	}
	hosts, err := c.job.locateState(ctx, m)
	if err != nil {
		return asDamage(err)
	}
	err = store.Fetch(ctx, c.order.Generation, m, c.lostStores(m), func(ref snapshot.Ref) ([]byte, error) {
		s, err := host.As[message.Segment](c.job.host.Ask(ctx, hosts[ref.Store], message.ReadSegment{Ref: ref}))
		return s.Data, asDamage(err)
	})
	if err != nil {
		return err
	}
	return c.replaceManifest(ctx, m)
}

// numbersOf returns the numbers of the checkpoints that a store has.
func numbersOf(s *snapshot.Store) (numbers []uint64) {
	for _, c := range s.List() {
		numbers = append(numbers, c.ID)
	}
	return numbers
}
