package actors

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"

	"github.com/flyball-stream/flyball/actors/internal/bucket"
	"github.com/flyball-stream/flyball/actors/internal/connector"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/remote"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// The checks of a start
//
// Invariant: a start that the checks refuse has changed nothing, and has stopped no other process.
//
// So a run first checks the checkpoint that it would find, before it begins a generation or claims the bucket. Another
// process may take checkpoints until the claim, so each attempt then checks the one that it has found. [Resume] makes
// the same checks for the command plan.

// A prospect is the state that a start finds.
type prospect struct {
	manifest   *snapshot.Manifest // to resume from; nil for the beginning
	store      *snapshot.Store    // may be nil
	damage     []snapshot.Damage  // that is skipped
	state      string             // its identity
	generation snapshot.Generation
	kept       []uint64
	goesBack   bool
	isOwned    bool // no other process can take checkpoints
	lacksFiles bool // connectors lose the files that they have in the state directory

	server      operator.Primary // that has the bucket, or zero
	hasGoneBack bool             // that server may have lost commits after the manifest

	listed []*snapshot.Manifest // the checkpoints, if another process has the store
	// locate is nil unless there are other hosts to ask.
	locate func(context.Context, *snapshot.Manifest) (location, error)
}

// foresee returns the state that a start would find after a download. The store is nil if the state directory does not
// exist. From is the checkpoint that the user has named, or 0. For a commit the caller needs [prospect.advance], too.
func foresee(store *snapshot.Store, b remote.Preview, from uint64) (p prospect, err error) {
	p = prospect{manifest: b.Manifest, store: store, state: b.StateID, generation: b.Generation + 1}
	p.server, p.hasGoneBack = b.Server, b.HasGoneBack
	if store != nil {
		p.state, p.kept = cmp.Or(p.state, store.ID()), numbersOf(store)
		p.generation = max(p.generation, store.Generation()+1)
	}
	if b.Replaces {
		p.kept, p.lacksFiles = b.Kept, true
	}
	if store != nil && !b.Downloads {
		p.manifest, p.damage, err = findCheckpoint(store, store.BaseOf(from), nil)
		if skipsLog(store, p.manifest, from) {
			p.kept = p.manifest.WithCommits(p.kept, store.NextCheckpoint()-1)
		}
	}
	if from != 0 && b.Downloads {
		p.kept = p.manifest.WithCommits(p.kept, 0)
	}
	if from != 0 && b.Newest > max(from, newestOf(p.kept)) { // it may be damaged
		p.kept = append(p.kept, b.Newest)
	}
	p.goesBack = from != 0 && from < max(b.Newest, newestOf(p.kept))
	return p, err
}

// newestOf returns the highest of some numbers of checkpoints, or 0.
func newestOf(numbers []uint64) uint64 { return slices.Max(append([]uint64{0}, numbers...)) }

// isRewound reports whether the start lacks checkpoints or commits that the flow has made.
func (p *prospect) isRewound() bool {
	return newestOf(p.keptOrLost()) > cmp.Or(p.manifest, &snapshot.Manifest{}).ID
}

// trial describes a start from the state to sources and sinks.
func (p *prospect) trial(g *plan.Graph, cfg Config) operator.Trial {
	dir := cfg.Dir
	if p.lacksFiles {
		dir = filepath.Join(dir, "none") // no state directory has this entry
	}
	return operator.Trial{
		State: p.state, IsOwner: p.isOwned, GoesBack: p.goesBack, Generation: uint64(p.generation), Kept: p.keptOrLost(),
		Host: cfg.Name, Interval: max(0, cfg.CheckpointInterval), Rereads: cfg.Rereads(g), Job: cfg.job(g),
		Bucket: cmp.Or(cfg.Bucket, &Bucket{}).URL,
		Dir:    func(step string) string { return connector.DirOf(dir, step) },
	}
}

// A verdict is the result of the checks.
type verdict struct {
	restored   *restore.Restored // nil if the state is refused
	changes    []restore.Change
	refusals   []error
	unanswered []error // of services that are away
	warnings   []string
	isPlain    bool // an unchanged flow resumes from its latest checkpoint
}

// check checks a start from the state, with a layout.
func (p *prospect) check(ctx context.Context, l *layout, cfg Config, t operator.Trial) verdict {
	v := p.checkOnly(ctx, l, cfg, t)
	v.addWayBack(ctx, p, l, cfg, t)
	return v
}

// checkOnly is check without the search for remedies.
func (p *prospect) checkOnly(ctx context.Context, l *layout, cfg Config, t operator.Trial) (v verdict) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	g := l.plan.Graph
	v.add(bucket.CheckLogIsReachable(cfg.Bucket, p.manifest, cfg.From))
	v.add(p.checkLostCommits(g))
	if cfg.Bucket != nil && cfg.Bucket.IsLeased && !p.isOwned {
		p.manifest = restore.AfterHandover(p.manifest, g)
	}
	r, err := restore.New(p.manifest, p.store, g, cfg.DropState)
	if err != nil {
		v.add(err)
		if refused, ok := errors.AsType[*restore.Error](err); ok {
			v.addOthers(ctx, p, g, t, refused)
		}
		return v
	}

	v.add(r.Check(ctx, g, t))
	v.add(l.bound.CheckRestored(r, len(l.hosts)))
	v.restored, v.changes, v.warnings = r, r.Changes, r.FailoverWarnings(g, p.server)
	v.isPlain = r.ID() != 0 && r.ID() >= newestOf(t.Kept) && !p.goesBack &&
		!slices.ContainsFunc(r.Changes, func(c restore.Change) bool { return c.Action != restore.Keep })
	return v
}

// addOthers adds the refusals of the sources and sinks that a refusal of the state is not about.
func (v *verdict) addOthers(ctx context.Context, p *prospect, g *plan.Graph, t operator.Trial, refused *restore.Error) {
	r, err := restore.New(p.manifest, p.store, g, true)
	if err != nil {
		return
	}
	for _, err := range flatten(r.Check(ctx, g, t)) {
		task, ok := errors.AsType[*message.TaskError](err)
		if ok && !slices.ContainsFunc(refused.Refusals, func(x restore.Refusal) bool { return x.Step == task.Step }) {
			v.add(err)
		}
	}
}

// add adds the errors of a check, which may be nil.
func (v *verdict) add(all error) {
	for _, err := range flatten(all) {
		if refused, ok := errors.AsType[*restore.Error](err); ok {
			v.changes = refused.Changes
		}
		if operator.IsUnavailable(err) && !operator.IsPermanent(err) {
			v.unanswered = append(v.unanswered, err)
		} else {
			v.refusals = append(v.refusals, err)
		}
	}
}

// flatten returns the errors that [errors.Join] has joined.
func flatten(err error) (all []error) {
	joined, ok := err.(interface{ Unwrap() []error })
	switch {
	case err == nil:
		return nil
	case !ok:
		return []error{err}
	}
	for _, e := range joined.Unwrap() {
		all = append(all, flatten(e)...)
	}
	return all
}

// err returns why the flow must not start. A plain start needs no answer of a service, because its checkpoints can
// replace none that is better, and connectors repeat their checks when they open.
func (v *verdict) err() error {
	all := v.refusals
	if len(all) == 0 && !v.isPlain {
		all = v.unanswered
	}
	if len(all) == 1 {
		return all[0]
	}
	return errors.Join(all...)
}

// checkUnclaimed checks the first start of a run, after the survey of the bucket. It changes nothing.
func (j *Job) checkUnclaimed(stop context.Context, order *message.Deploy, l *layout) error {
	store, epoch := j.host.Store, j.cfg.Epoch
	if j.isChecked || epoch != nil && newestOf(numbersOf(store)) != j.latestDurable() { // the claim decides on those
		return nil
	}
	b, err := j.bucket.Preview(stop)
	var p prospect
	if err == nil {
		p, err = foresee(store, b, j.from())
	}
	if err == nil && j.from() == 0 { // a remedy may name the last commit
		_ = p.addBucketLog(stop, j.cfg.Bucket, j.cfg.Logger) // the fold reports damage
	} else if err == nil {
		err = p.advance(stop, j.cfg, j.from())
	}
	if err != nil && epoch != nil || hasSharedLog(p.manifest) { // other hosts may make up for it, or have later commits
		return nil
	} else if err != nil {
		j.reportDamage(p.damage)
		return err
	}

	p.isOwned, p.generation = epoch == nil && j.bucket == nil, cmp.Or(order.Generation, p.generation)
	if epoch != nil {
		p.state = epoch.StateID
	}
	_, err = j.check(stop, order, l, p)
	return err
}

// check checks the start of an attempt. After an error the order has the checkpoint, by which the job decides whether
// to wait for a service.
func (j *Job) check(stop context.Context, order *message.Deploy, l *layout, p prospect) (verdict, error) {
	ctx, cancel := j.startContext(stop)
	defer cancel()
	t := p.trial(j.graph, j.cfg)
	t.IsStart, t.Consent = true, consentOf(j)
	// That the start goes back may show only after the claim. Then all connectors must answer again, for one remedy.
	t.IsRepeated = j.isChecked && !p.isRewound()
	if len(l.hosts) > 1 || j.cfg.Epoch != nil {
		p.locate = j.locate
	}
	v := p.check(ctx, l, j.cfg, t)
	switch err := v.err(); {
	case err != nil && ctx.Err() != nil:
		return v, j.unfinishedError()
	case err != nil:
		order.Restored = p.manifest
		return v, p.explain(j.cfg.Bucket, err)
	}
	if !j.isChecked {
		for _, text := range v.warnings {
			j.cfg.Logger.Warn(text)
		}
	}
	if !j.isChecked && j.cfg.Events.Checked != nil {
		j.cfg.Events.Checked()
	}
	j.isChecked = true
	return v, nil
}
