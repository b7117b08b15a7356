package actors

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"

	"github.com/flyball-stream/flyball/actors/internal/bucket"
	"github.com/flyball-stream/flyball/actors/internal/commitlog"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// This file has the job's part in a return to an earlier commit; see past.go in package snapshot.

// needsPast reports whether a step is a sink that gets lost output back only by a return.
func needsPast(s *plan.Step) bool {
	l, ok := operator.As[operator.Ledgered](s.Sink)
	return ok && l.NeedsPast()
}

// setPast gives a checkpoint its past, before it is saved.
func (c *checkpoints) setPast(m *snapshot.Manifest) {
	g := c.job.graph
	if !slices.ContainsFunc(g.Steps, needsPast) {
		return
	}
	end := c.log.EndSpan(m.ID)
	end.HasOutput = slices.ContainsFunc(m.PreviousOutputs, func(o snapshot.PreviousOutput) bool {
		return o.Checkpoint >= c.past.Current().First && needsPast(g.Step(o.Step))
	})
	m.Past = c.past.Next(m, end)
}

// pastOf returns the past with which an attempt begins.
func pastOf(order *message.Deploy) (p snapshot.Past) {
	if order.Restored == nil {
		return p
	}
	p = order.Restored.Past
	if newest := newestOf(order.Kept); newest > order.Restored.ID {
		p.Since = newest + 1
	}
	return p
}

// A stateReader reads the checkpoints and logs of the state that a start finds. It changes nothing.
type stateReader struct {
	*prospect
	dir    string
	bucket *bucket.Reader // nil without a bucket
	failed *error         // the first read that has failed, although the data may be there
}

func (p *prospect) reader(cfg Config) stateReader {
	return stateReader{p, cfg.Dir, bucket.NewReader(cfg.Bucket, cfg.Logger), new(error)}
}

// note remembers the error of a read, unless it shows that the data is missing or damaged.
func (s stateReader) note(err error) {
	d, isDamage := errors.AsType[snapshot.Damage](err)
	isGone := errors.Is(err, snapshot.ErrNotFound) || isDamage && !d.MayPass() ||
		errors.As(err, new(*commitlog.FileError)) && !volume.FailedIO(err)
	if !isGone && *s.failed == nil {
		*s.failed = err
	}
}

// load returns a checkpoint.
func (s stateReader) load(ctx context.Context, id uint64) (m *snapshot.Manifest, err error) {
	if i := slices.IndexFunc(s.listed, func(m *snapshot.Manifest) bool { return m.ID == id }); i >= 0 {
		return s.listed[i], nil
	}
	err = snapshot.ErrNotFound
	if s.store != nil && !s.lacksFiles {
		m, err = s.store.Load(id)
	}
	if errors.Is(err, snapshot.ErrNotFound) && s.bucket != nil {
		m, err = s.bucket.Load(ctx, id)
	}
	s.note(err)
	return m, err
}

// isInBucket reports whether the flow has a bucket with a checkpoint.
func (s stateReader) isInBucket(ctx context.Context, id uint64) bool {
	if s.bucket == nil {
		return false
	}
	_, err := s.bucket.Load(ctx, id)
	s.note(err)
	return err == nil
}

// readLog returns the log of a checkpoint, at least up to a number. It returns nil if that is not kept.
func (s stateReader) readLog(ctx context.Context, base *snapshot.Manifest, upto uint64) ([]*commitlog.File, error) {
	if base.HasLogInBucket() {
		files, err := s.bucket.ReadLog(ctx, base, upto)
		s.note(err)
		return files, err
	}
	files, err := snapshot.ReadLog(s.dir, base, upto)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	s.note(err)
	return files, err
}

// logUpTo returns the log of a checkpoint that ends with a commit.
func (s stateReader) logUpTo(ctx context.Context, base *snapshot.Manifest, commit uint64) ([]*commitlog.File, error) {
	files, err := s.readLog(ctx, base, commit)
	if err != nil {
		return nil, unreadCommitError(base, commit, err)
	}
	return snapshot.UpToCommit(files, commit)
}

func unreadCommitError(base *snapshot.Manifest, commit uint64, cause error) error {
	return fmt.Errorf("read commit %d: %w; to roll back further, %s", commit, cause,
		operator.Consent{Repeats: true}.Remedy(base.ID))
}

// at returns the manifest of a checkpoint, or of a commit in its log. The segments of commits cannot be read.
func (s stateReader) at(ctx context.Context, base *snapshot.Manifest, number uint64) (*snapshot.Manifest, error) {
	if number == base.ID {
		return base, nil
	}
	files, err := s.logUpTo(ctx, base, number)
	if err != nil {
		return nil, err
	}
	m, err := base.AtLastCommit(files)
	if err == nil && m.ID != number {
		err = unreadCommitError(base, number, errors.New("only other hosts have its offsets"))
	}
	if err != nil {
		return nil, err
	}
	return m, nil
}

// latest returns the latest checkpoint or commit that can be read, and is known to be durable.
func (s stateReader) latest(ctx context.Context) *snapshot.Manifest {
	m := s.manifest
	for _, id := range slices.Backward(s.kept) {
		if id <= m.ID {
			break
		}
		if later, err := s.load(ctx, id); err == nil {
			m = later
		}
	}
	if m.Log == nil || hasSharedLog(m) {
		return m
	}
	files, _ := s.readLog(ctx, m, math.MaxUint64) // a start that needs this log reports its damage
	last, _ := m.AtLastCommit(files)
	return cmp.Or(last, m)
}

// advance moves the state from a checkpoint to the commit in its log that the user has named, if from is one.
func (p *prospect) advance(ctx context.Context, cfg Config, from uint64) error {
	if p.manifest == nil || from <= p.manifest.ID {
		return nil
	}
	s := p.reader(cfg)
	m, err := s.at(ctx, p.manifest, from)
	if err != nil {
		return err
	}
	latest := max(from, s.latest(ctx).ID)
	p.kept = append(slices.DeleteFunc(slices.Clone(p.kept), func(id uint64) bool { return id > latest }), from, latest)
	slices.Sort(p.kept)
	p.manifest, p.kept, p.goesBack = m, slices.Compact(p.kept), from < latest
	return nil
}

// foldUpTo makes a checkpoint of the commit that the user has named, unless the store has one of that number or no log
// can have it. The latest checkpoint stays the latest, as after any return that has not taken a new one yet.
func (r logRecovery) foldUpTo(ctx context.Context, commit uint64) error {
	j, store := r.job, r.job.host.Store
	if commit == 0 || slices.Contains(numbersOf(store), commit) {
		return nil
	}
	if _, err := r.findRestorable(ctx, 0); err != nil { // it folds the latest log
		return err
	}
	id := store.BaseOf(commit)
	if id == commit {
		return nil
	}
	base, err := j.findRestorable(ctx, id)
	if err != nil {
		return err
	}
	m, err := r.foldPast(ctx, base, commit)
	if err != nil {
		return err
	}
	return r.share(ctx, m)
}

func (r logRecovery) foldPast(ctx context.Context, base *snapshot.Manifest, commit uint64) (*snapshot.Manifest, error) {
	if hasSharedLog(base) {
		m, err := r.ofSharedLog(base).FoldUpTo(ctx, commit)
		if err != nil && !errors.Is(err, snapshot.ErrNotFound) {
			err = unreadCommitError(base, commit, err)
		}
		return m, err
	}
	files, err := new(prospect).reader(r.job.cfg).logUpTo(ctx, base, commit)
	if err != nil {
		return nil, err
	}
	return r.job.host.Store.FoldRecords(r.generation, base, files)
}
