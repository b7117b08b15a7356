// Package bucket keeps the checkpoints of a job in a bucket, from which it resumes when its state directories are gone.
//
// An attempt takes the bucket over by [Tier.Survey], [Tier.Claim] and [Tier.PublishLatest], in this order. Then its
// [Uploader] copies each checkpoint. Package actors/snapshot/remote has the format and the requests.
package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/flyball-stream/flyball/actors/host"
	"github.com/flyball-stream/flyball/actors/internal/connector"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/remote"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Config describes the bucket of a job.
type Config struct {
	Store blob.Store
	// URL names the bucket in messages and in checkpoints. It has no secrets.
	URL string
	// Lag is the time by which the bucket may be behind the committed output. With 0, sinks commit a checkpoint only
	// when the bucket has it.
	Lag time.Duration
	// AllowRepeats lets the job resume from a bucket that was behind.
	AllowRepeats bool
	// IsLeased says that processes take turns by a lease, so that a claim stops no process that still works.
	IsLeased bool
}

// Words returns the words for the store in messages.
func (c *Config) Words() stats.Store { return stats.StoreAt(c.URL) }

// CloseIdleConnections calls that method of the store, if it has one. The configuration may be nil.
func (c *Config) CloseIdleConnections() {
	if c == nil {
		return
	}
	if s, ok := c.Store.(interface{ CloseIdleConnections() }); ok {
		s.CloseIdleConnections()
	}
}

// Job is what this package needs of a job.
type Job struct {
	Graph   *plan.Graph
	Host    *host.Host // of this process
	Dir     string     // its state directory
	Retain  int        // complete checkpoints to keep
	IsTemp  bool       // the state directory ends with the job
	Resumes bool       // the flow has run before, so the bucket's address is right
	// Expiry is the longest time between checkpoints that the sinks allow, 0 for any.
	Expiry time.Duration
	Log    *slog.Logger

	// StateID is the identity of the state in a cluster.
	StateID string
	// Confirmed returns the latest checkpoint that the cluster has confirmed, nil for none. It is nil without a
	// cluster.
	Confirmed func() (*snapshot.Manifest, error)
	// Locate returns the host of each state directory that a checkpoint needs.
	Locate func(context.Context, *snapshot.Manifest) (hosts map[string]string, err error)
	// LastWords returns the context for a request that follows the end of an attempt.
	LastWords func() (context.Context, context.CancelFunc)

	// Downloading, which may be nil, is called when a download begins. Waiting shows its progress, and Starting says
	// that it is over.
	Downloading func(checkpoint uint64, bytes int64)
	Waiting     func(progress string)
	Starting    func()
}

// Identify returns the identity of the state in a flow's bucket, "" if it is empty, and the lowest number that an
// epoch needs to take the bucket over.
func Identify(ctx context.Context, c *Config, flow string, log *slog.Logger) (stateID string, epoch uint64, err error) {
	s, err := remote.New(c.Store, c.URL, log).Survey(ctx)
	if err != nil {
		return "", 0, err
	}
	if has := s.Identity().Flow; has != "" && has != flow {
		_, err = s.Judge(remote.Local{Identity: snapshot.Identity{Flow: flow}})
	}
	return s.Identity().ID, uint64(s.Generation()>>32) + 1, err
}

// Outdates reports whether another run has gone on in a bucket, apart from a checkpoint or beyond it.
func Outdates(ctx context.Context, c *Config, m *snapshot.Manifest, log *slog.Logger) (bool, error) {
	s, err := remote.New(c.Store, c.URL, log).Survey(ctx)
	if err != nil {
		return false, err
	}
	// The run that resumes explains why it may not use the bucket.
	outdated, _ := s.Judge(remote.Local{Identity: snapshot.Identity{Flow: m.Flow}, Latest: m, Generation: m.Generation})
	return outdated, nil
}

// Preview returns what a run would download. The store is nil if the state directory does not exist. From is the
// checkpoint that the user has named, or 0. It changes nothing, and needs only Graph, Dir and Log of the job.
func Preview(ctx context.Context, c *Config, j Job, store *snapshot.Store, from uint64) (remote.Preview, error) {
	t := New(c, j)
	if t == nil {
		return remote.Preview{}, nil
	}
	s, err := t.remote.Survey(ctx)
	if err != nil {
		return remote.Preview{}, err
	}
	l := t.localOf(store, from)
	if store != nil {
		l.Latest, _, _ = store.Latest(nil) // the bucket may make up for damage
	}
	return t.remote.Preview(ctx, s, l, store)
}

// A Tier is a job's use of its bucket, over all attempts. Its exported methods do nothing for nil, which stands for a
// job without a bucket.
type Tier struct {
	cfg    *Config
	remote *remote.Bucket
	job    *Job

	// These belong to the attempt that starts.
	local  remote.Local
	found  *remote.Survey
	writer *remote.Writer
	head   *snapshot.Manifest // that the attempt has published
	reader segmentReader

	witness     *remote.Witness // of the writer; nil after Leave, and for a store that loses nothing
	hasGoneBack bool

	mu      sync.Mutex
	since   []time.Time   // when each wait for the bucket began, the earliest first
	waited  time.Duration // by the latest checkpoint
	covered time.Time     // when the bucket was last known to have all committed output; zero if it has now
}

// New returns the tier of a job, or nil if c is nil.
func New(c *Config, j Job) *Tier {
	if c == nil {
		return nil
	}
	store := c.Store
	if j.Host != nil {
		store = j.Host.Guard
	}
	t := &Tier{cfg: c, remote: remote.New(store, c.URL, j.Log), job: &j, reader: segmentReader{job: &j}}
	if j.Resumes {
		t.remote.Trust()
	}
	return t
}

// Survey checks that an attempt may take the bucket over, and changes nothing. It returns the generation of the
// attempt: the given one, which the cluster has chosen, or for 0 one that is free in the store and in the bucket. From
// is the checkpoint that the user has named, or 0.
func (t *Tier) Survey(ctx context.Context, g snapshot.Generation, from uint64) (snapshot.Generation, error) {
	if t == nil {
		return g, nil
	}
	defer t.wait()()
	_, err := t.Leave(ctx)
	if err != nil {
		return 0, err
	}
	if t.local, err = t.describeLocal(from); err != nil {
		return 0, err
	}
	s, err := t.remote.Survey(ctx)
	if err == nil {
		_, err = s.Judge(t.local)
	}
	switch {
	case err != nil:
		return 0, err
	case g != 0 && g <= s.Generation():
		err = fmt.Errorf("claim %s: generation %d: %w", t.cfg.URL, s.Generation(), remote.ErrFenced)
		return 0, operator.Permanent(err)
	}
	t.found = s
	known := max(t.local.Generation, s.Generation())
	if g == 0 && t.remote.IsFallible() {
		return generationAfter(known, t.job.Host.Clock.Wall()), nil
	}
	return cmp.Or(g, known+1), nil
}

// Preview returns what Claim would download after the latest Survey. It changes nothing.
func (t *Tier) Preview(ctx context.Context) (remote.Preview, error) {
	if t == nil {
		return remote.Preview{}, nil
	}
	defer t.wait()()
	return t.remote.Preview(ctx, t.found, t.local, t.job.Host.Store)
}

// describeLocal returns the state that the job has without the bucket.
func (t *Tier) describeLocal(from uint64) (l remote.Local, err error) {
	j := t.job
	l = t.localOf(j.Host.Store, from)
	if j.Confirmed == nil {
		l.Latest, _, err = j.Host.Store.Latest(nil)
		if errors.Is(err, snapshot.ErrDamaged) { // the bucket may make up for it
			err = nil
		}
		return l, err
	}

	l.ID, l.Place, l.Discard = j.StateID, "the job", "delete the job (cancel -forget) and submit it again"
	l.Latest, err = j.Confirmed()
	l.IsFixed = l.Latest != nil
	return l, err
}

// localOf describes the state directory of a single process, without its latest checkpoint. The store may be nil.
func (t *Tier) localOf(store *snapshot.Store, from uint64) remote.Local {
	l := remote.Local{
		Identity: snapshot.Identity{Flow: t.job.Graph.Flow}, From: from, AllowRepeats: t.cfg.AllowRepeats,
		Place: "the state directory " + t.job.Dir, Discard: "move that directory away",
		// With a lag, output is ahead of the store. Costly sinks are in no database.
		IsCache: t.job.IsTemp && t.cfg.Lag == 0 && len(t.job.Graph.CostlySinks()) == 0,
	}
	if store != nil {
		l.Generation = store.Generation()
		if len(store.List()) > 0 {
			l.ID = store.ID()
		}
	}
	return l
}

// Claim takes the bucket over for a generation that has begun, and downloads the missing checkpoints.
func (t *Tier) Claim(ctx context.Context, g snapshot.Generation, to remote.Placement) (skipped bool, err error) {
	if t == nil {
		return false, nil
	}
	defer t.wait()()
	t.reader.setHosts(nil)
	cfg := t.writerConfig(g)
	cfg.Hosts.Placement = to
	t.writer, err = t.remote.Claim(ctx, cfg)
	if errors.Is(err, remote.ErrContended) && t.job.Confirmed != nil { // it would only fence the rival in turn
		err = operator.Permanent(err)
	}
	if err == nil {
		err = t.beginWitness(ctx, g)
	}
	if err != nil {
		return false, err
	}

	j := t.job
	outdated, err := t.writer.IsOutdated(t.local)
	if outdated && err == nil { // a journal of an abandoned history may be ahead of the checkpoint
		err = connector.RemoveFiles(j.Dir)
	}
	if err != nil {
		return false, err
	}
	defer j.Starting()
	if skipped, err = t.writer.Download(ctx, t.local, t.showProgress); err == nil && outdated {
		t.warnOfLostFiles()
	}
	return skipped, err
}

// warnOfLostFiles warns if files that connectors keep outside checkpoints are gone, and these would not notice.
func (t *Tier) warnOfLostFiles() {
	j := t.job
	all := j.Host.Store.List()
	if len(all) == 0 || all[len(all)-1].Final { // connectors have no files yet, or may have removed them
		return
	}
	for _, o := range plan.KeptOutside(j.Graph) {
		if _, err := os.Stat(o.Path); o.Path != "" && err != nil {
			j.Log.Warn("the files of a step are not on this machine, and "+t.cfg.Words().Name+" does not have them",
				"step", o.Step, "what", o.What, "if-lost", o.IfLost)
		}
	}
}

func (t *Tier) showProgress(p remote.Progress) {
	j := t.job
	if p.Done == 0 {
		j.Log.Info("downloading", "checkpoint", p.Checkpoint, "bytes", p.Total, "url", t.cfg.URL)
		if f := j.Downloading; f != nil {
			f(p.Checkpoint, p.Total)
		}
	}
	j.Waiting(fmt.Sprintf("downloading checkpoint %d from %s: %d%% of %s",
		p.Checkpoint, t.cfg.URL, 20*p.Done/max(1, p.Total)*5, humanize.IBytes(uint64(p.Total))))
}

func (t *Tier) writerConfig(g snapshot.Generation) remote.Config {
	j := t.job
	return remote.Config{
		Generation: g, Store: j.Host.Store, Identity: snapshot.Identity{Flow: j.Graph.Flow, ID: j.StateID},
		Retain: j.Retain, Read: t.reader.read, UsesDatabase: usesDatabase(j.Graph),
		Hosts: remote.Hosts{Self: j.Host.Name, Ask: j.Host.Ask, Holder: t.reader.holder},
	}
}

// PublishLatest gives the bucket the latest checkpoint under the attempt's generation, before sinks abort the
// transactions of later ones. That is the restored checkpoint, unless the user has named another: a job without its
// directory then does what it would do with it. Skipped says that a later checkpoint has been lost.
func (t *Tier) PublishLatest(ctx context.Context, restored *snapshot.Manifest, skipped bool) (err error) {
	if t == nil {
		return nil
	}
	defer t.wait()()
	j, store := t.job, t.job.Host.Store
	t.head = restored
	newest := uint64(0)
	for _, c := range store.List() {
		newest = max(newest, c.ID)
	}
	if restored != nil && restored.ID != newest {
		if t.head, _, err = store.Latest(func(m *snapshot.Manifest) error {
			_, err := j.Locate(ctx, m)
			return err
		}); err != nil {
			return err
		}
	}
	if skipped || t.head != nil && t.head.ID != newest {
		err = t.writer.PublishBehind(ctx, t.head)
	} else {
		err = t.writer.Publish(ctx, t.head)
	}
	if err == nil {
		t.collect(ctx, t.writer)
	}
	return err
}

// markCommitted tells the bucket that its head, which is m, is committed.
func (t *Tier) markCommitted(ctx context.Context, w *remote.Writer, m *snapshot.Manifest) error {
	err := w.MarkCommitted(ctx, m)
	if err == nil {
		t.collect(ctx, w)
	}
	return err
}

// saveProgress gives the bucket the latest checkpoint, whose commit has not ended, with the progress of its sinks.
func (t *Tier) saveProgress(w *remote.Writer, latest *snapshot.Manifest) {
	ctx, cancel := t.job.LastWords()
	defer cancel()
	progress := restore.ProgressOf(t.job.Graph, latest)
	if len(progress) == 0 || ctx.Err() != nil {
		return
	}
	m := *latest
	m.Progress = progress
	if err := w.Publish(ctx, &m); err != nil {
		t.job.Log.Warn(t.cfg.Words().Name+" has no record of how much of the last checkpoint is sent, so a run "+
			"without this state directory repeats more of it", "err", err)
	}
}

// SettleRecovery tells the bucket how the recovery of the sinks has ended, if no task will run. The error says that it
// has not learned of a commit.
func (t *Tier) SettleRecovery(failure error) error {
	if t == nil || t.writer.IsBehind() {
		return nil
	}
	if failure != nil {
		t.saveProgress(t.writer, t.head)
		return nil
	}
	ctx, cancel := t.job.LastWords()
	defer cancel()
	return t.markCommitted(ctx, t.writer, t.head.Recovered())
}

// collect frees space in the bucket. A failure costs only space.
func (t *Tier) collect(ctx context.Context, w *remote.Writer) {
	if err := w.Collect(ctx); err != nil && ctx.Err() == nil {
		t.job.Log.Warn("collect old checkpoints", "err", err)
	}
}

// wait reports that the job waits for the bucket, until done is called.
func (t *Tier) wait() (done func() time.Duration) {
	clock := t.job.Host.Clock
	t.mu.Lock()
	defer t.mu.Unlock()
	began := clock.Wall()
	t.since = append(t.since, began)
	return func() time.Duration {
		t.mu.Lock()
		defer t.mu.Unlock()
		i := slices.Index(t.since, began)
		t.since = slices.Delete(t.since, i, i+1)
		return clock.Wall().Sub(began)
	}
}

// AddStats adds the bucket to the stats of its job.
func (t *Tier) AddStats(s *stats.Job) {
	if t == nil {
		return
	}
	status, now := t.remote.Status(), t.job.Host.Clock.Wall()
	t.mu.Lock()
	defer t.mu.Unlock()
	b := &s.Checkpoints.Bucket
	*b = stats.Bucket{
		Address: t.cfg.URL, Checkpoint: status.Checkpoint, Size: status.Size, Requests: status.Requests,
		Failed: status.Failed, Uploaded: status.Uploaded, Downloaded: status.Downloaded, Waited: t.waited,
	}
	if len(t.since) > 0 {
		b.Waiting = now.Sub(t.since[0])
	}
	if !t.covered.IsZero() {
		b.Behind = now.Sub(t.covered)
	}
	if status.Err != nil {
		b.Failure = status.Err.Error()
	}
	trouble := b.Trouble()
	s.Trouble = cmp.Or(trouble, s.Trouble)
	if trouble != "" && s.Phase == stats.Starting {
		s.Phase, s.Failure = stats.Waiting, trouble
	}
}

// WarnIfLeft warns if a job goes on from a checkpoint that was copied to a bucket other than c, which may be nil.
func WarnIfLeft(c *Config, restored *snapshot.Manifest, log *slog.Logger) {
	if restored != nil && !restored.Final && restored.Bucket != "" && (c == nil || restored.Bucket != c.URL) {
		old := stats.StoreAt(restored.Bucket)
		log.Warn("checkpoints are no longer copied to "+old.Kind+", and a later run from there would repeat output; "+
			"pass -copies-url, or "+old.Delete+". Do not run forget, which also drops replication slots and sessions",
			"url", restored.Bucket)
	}
}
