package actors

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"

	"github.com/flyball-stream/flyball/actors/internal/bucket"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A Resumption describes what a run would do at its start.
type Resumption struct {
	// Manifest is the checkpoint, with the current names of steps and without discarded contents. It is nil if
	// there is no checkpoint, so that the flow would start from the beginning, or if the state is refused. If it is
	// final, nothing is left to do.
	Manifest   *snapshot.Manifest
	Checkpoint uint64            // its number, also if it is refused
	Left       []restore.Refusal // the contents that the run would discard, as [Config.DropState] allows
	Changes    []restore.Change  // what the run would do with each step
	Refusals   []error           // why it would not start
	Unchecked  []error           // of the sources and sinks whose services do not answer
	Warnings   []string          // of the sources and sinks
	Damaged    []snapshot.Damage // newer checkpoints, and other damage, that the run would skip
	Bucket     string            // URL of the bucket from which the run would download the checkpoint; "" for none
	IsInUse    bool              // another process has the state directory open, so only its manifests were read
}

// Resume makes the checks with which a run of the graph would start. It returns their result, and the error that the
// run would return, such as a [restore.Error]. A service that does not answer is no error for a flow without a
// checkpoint. Resume changes nothing, and another process may run the flow meanwhile.
func Resume(g *plan.Graph, cfg Config) (*Resumption, error) {
	return ResumeContext(context.Background(), g, cfg)
}

// ResumeContext is [Resume] with a context for its requests.
func ResumeContext(ctx context.Context, g *plan.Graph, cfg Config) (*Resumption, error) {
	compiled, cfg, bound, err := compile(g, cfg)
	if err != nil {
		return nil, err
	}
	isSpent, err := foreseeSpentFrom(ctx, g, cfg)
	if err != nil {
		return &Resumption{Refusals: []error{err}}, err
	}
	l := &layout{hosts: []string{""}, plan: compiled, bound: bound}
	if !isSpent {
		return preview(ctx, l, cfg)
	}
	plain := cfg
	plain.From = 0
	r, err := preview(ctx, l, plain)
	if len(r.Refusals) > 0 {
		err = cfg.explainSpent(err)
	}
	return r, err
}

// preview is [ResumeContext] for a configuration whose From is in effect, or 0.
func preview(ctx context.Context, l *layout, cfg Config) (*Resumption, error) {
	g, r := l.plan.Graph, &Resumption{}
	p, err := r.findState(ctx, g, cfg)
	if p.store != nil {
		defer p.store.Close() // a view has nothing to lose
	}
	r.Damaged = p.damage
	if slices.ContainsFunc(p.damage, snapshot.Damage.IsInLog) {
		r.Warnings = append(r.Warnings, lostCommits)
	}
	if err != nil {
		r.Refusals = []error{err}
		return r, err
	}

	if cfg.Dir == "" {
		cfg.Dir, p.lacksFiles = os.TempDir(), true // only for the paths of files that do not exist
	}
	t := p.trial(g, cfg)
	t.Consent = cfg.consentTo(cfg.From)
	t.Warn = func(text string) {
		if !slices.Contains(r.Warnings, text) { // a connector may be asked twice
			r.Warnings = append(r.Warnings, text)
		}
	}
	v := p.check(ctx, l, cfg, t)
	r.Changes, r.Refusals, r.Unchecked = withRefusals(v.changes, v.refusals), v.refusals, v.unanswered
	r.Warnings = append(r.Warnings, v.warnings...)
	if p.hasGoneBack {
		r.Warnings = append(r.Warnings, cfg.Bucket.DescribeLoss())
	}
	if v.restored != nil {
		v.restored.LowerWatermarks(cfg.LowerWatermarks)
		r.Manifest, r.Left = v.restored.Manifest, v.restored.Left
	}
	if p.manifest == nil {
		return r, p.explain(cfg.Bucket, errors.Join(v.refusals...))
	}
	r.Checkpoint = p.manifest.ID
	return r, p.explain(cfg.Bucket, v.err())
}

// withRefusals returns changes in which the sources and sinks that refuse the start say so.
func withRefusals(changes []restore.Change, refusals []error) []restore.Change {
	changes = slices.Clone(changes)
	for _, err := range refusals {
		task, ok := errors.AsType[*message.TaskError](err)
		for i, c := range changes {
			if ok && c.Step == task.Step && c.Action != restore.Refuse {
				changes[i].Action, changes[i].Why = restore.Refuse, task.Err.Error()
			}
		}
	}
	return changes
}

// findState returns the state that a run would find. The caller closes its store.
func (r *Resumption) findState(ctx context.Context, g *plan.Graph, cfg Config) (prospect, error) {
	store, err := (*snapshot.Store)(nil), fs.ErrNotExist
	if cfg.Dir != "" {
		store, err = snapshot.View(snapshot.Config{
			Dir: cfg.Dir, Flow: g.Flow, Retain: cfg.Retain, MemoryBytes: cfg.StoreBytes, Logger: cfg.Logger,
		})
	}
	if r.IsInUse = errors.Is(err, snapshot.ErrLocked); r.IsInUse {
		p, err := stateInUse(g, cfg)
		if err == nil && cfg.From == 0 {
			_ = p.addBucketLog(ctx, cfg.Bucket, cfg.Logger) // the process that has the directory needs no log
		} else if err == nil {
			err = p.advance(ctx, cfg, cfg.From)
		}
		return p, err
	}
	if err != nil && (!errors.Is(err, fs.ErrNotExist) || cfg.From != 0 && cfg.Bucket == nil) {
		return prospect{}, err
	}

	b, err := bucket.Preview(ctx, cfg.Bucket, bucket.Job{Graph: g, Dir: cfg.Dir, Log: cfg.Logger}, store, cfg.From)
	if err != nil {
		return prospect{store: store}, err
	}
	if b.Downloads {
		r.Bucket = cfg.Bucket.URL
	}
	p, err := foresee(store, b, cfg.From)
	p.isOwned = cfg.Bucket == nil
	if err == nil && cfg.From == 0 {
		err = p.addBucketLog(ctx, cfg.Bucket, cfg.Logger)
	} else if err == nil {
		err = p.advance(ctx, cfg, cfg.From)
	}
	return p, err
}

// addBucketLog advances the state to the last commit in the bucket.
func (p *prospect) addBucketLog(ctx context.Context, b *Bucket, log *slog.Logger) error {
	last, hasHole, err := bucket.LastCommit(ctx, b, log, p.manifest)
	p.hasGoneBack = p.hasGoneBack || hasHole
	if err == nil && last != p.manifest {
		p.manifest, p.kept = last, append(p.kept, last.ID)
	}
	return err
}

// stateInUse returns the state in a directory that another process has open. That process owns the bucket, too.
func stateInUse(g *plan.Graph, cfg Config) (p prospect, err error) {
	owner, all, err := snapshot.ReadManifests(cfg.Dir)
	if err != nil {
		return p, err
	}
	if owner.Flow != g.Flow {
		return p, fmt.Errorf("read state directory %s: it holds the state of flow %q, not of %q; name another "+
			"directory", cfg.Dir, owner.Flow, g.Flow)
	}
	p.state, p.listed = owner.ID, all
	for _, m := range all {
		p.kept, p.generation, p.manifest = append(p.kept, m.ID), m.Generation+1, m
	}
	if cfg.From != 0 {
		i := slices.Index(p.kept, cfg.From)
		if i < 0 {
			i = slices.Index(p.kept, p.manifest.BaseOf(cfg.From))
		}
		if i < 0 {
			return p, fmt.Errorf("load checkpoint %d: %w", cfg.From, snapshot.ErrNotFound)
		}
		p.manifest = all[i]
	}
	if m := p.manifest; m != nil && m.Excerpt != nil {
		return p, snapshot.Damage{Checkpoint: m.ID, Path: cfg.Dir, Err: snapshot.ErrExcerpt}
	}
	if p.manifest != nil && cfg.From == 0 {
		if last, err := snapshot.LastCommit(cfg.Dir, p.manifest); err == nil && last != p.manifest { // it may just be cut
			p.manifest, p.kept = last, append(p.kept, last.ID)
		}
	}
	p.goesBack = cfg.From != 0 && cfg.From < newestOf(p.kept)
	return p, nil
}
