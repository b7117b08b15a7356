package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

var (
	// ErrFenced reports that another process or job owns the bucket now. It is [operator.Permanent].
	ErrFenced = errors.New("another run of the flow has taken it over; let only one process or job keep its " +
		"checkpoints there. Outside a cluster, processes with -standby take turns")
	// ErrContended reports that another run has claimed the bucket at the same time. A later generation may succeed.
	ErrContended = errors.New("another run of the flow claims it at the same time")
	// ErrVanished reports that objects of the writer have been deleted. The next claim uploads them again.
	ErrVanished = errors.New("its checkpoints have been deleted while the flow runs")
)

// Config configures a [Writer].
type Config struct {
	Generation snapshot.Generation
	// Store is the state directory of the job's leader, in which the generation has begun.
	Store *snapshot.Store
	// Identity is that of the job's state. If its ID is "", the store has that ID, and may adopt the bucket's.
	Identity snapshot.Identity
	Retain   int // number of checkpoints to keep, besides savepoints
	// Read returns a segment of a checkpoint, from whichever host has it. Calls overlap.
	Read  func(context.Context, *snapshot.Manifest, snapshot.Ref) ([]byte, error)
	Hosts Hosts
	// UsesDatabase says that the input or output of the flow may go back with the store; see guard.go.
	UsesDatabase bool
}

// Claim makes a generation the owner of the bucket. Earlier writers commit nothing that the returned one does not see.
func (b *Bucket) Claim(ctx context.Context, cfg Config) (*Writer, error) {
	owner := stamp{cfg.Generation, b.run}
	b.guard.end()
	if err := b.put(ctx, owner.in(ownersDir), nil); err != nil {
		return nil, err
	}
	s, err := b.Survey(ctx)
	if err != nil {
		return nil, err
	}
	if rival, ok := rivalOf(owner, s.owners); ok {
		if rival.id > owner.id { // otherwise both might try again in step
			env.Wait(ctx, time.Second)
		}
		return nil, fmt.Errorf("claim %s: generation %d: %w", b.url, rival.generation, ErrContended)
	}
	if isMissing := !slices.Contains(s.owners, owner); isMissing && b.IsFallible() {
		return nil, b.interrupted(blob.ErrLost)
	} else if isMissing {
		return nil, operator.Permanent(fmt.Errorf("claim %s: a list does not show what was just written, "+
			"so two runs could not see each other; use a store with consistent lists", b.url))
	}
	if IsCheap(b.store) || s.head != nil && s.head.Manifest.HasLogInBucket() {
		if s.entries, err = b.listEntries(ctx); err != nil {
			return nil, err
		}
	}
	b.audit(ctx)
	return b.newWriter(cfg, owner, s), nil
}

// audit logs the warning of a store to which others have access. A failure does not hold up the claim.
func (b *Bucket) audit(ctx context.Context) {
	auditor, ok := b.store.(blob.Auditor)
	if !ok {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, silentTime)
	defer cancel()
	if warning, err := auditor.Audit(ctx); err != nil {
		b.log.Info("could not check who has access to the checkpoints", "url", b.url, "err", err)
	} else if warning != "" {
		b.log.Warn(warning, "url", b.url)
	}
}

// Continue returns a writer for a generation that another host has claimed, and whose writer has ended.
func (b *Bucket) Continue(ctx context.Context, cfg Config) (*Writer, error) {
	b.Trust()
	s, err := b.Survey(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(s.owners, func(o stamp) bool { return o.generation == cfg.Generation })
	owner := stamp{generation: cfg.Generation}
	if i >= 0 {
		owner = s.owners[i]
	}
	if err := b.checkOwner(owner, s.owners); err != nil {
		return nil, err
	}
	b.update(func() { b.run = owner.id })
	w := b.newWriter(cfg, owner, s)
	w.learnHead()
	return w, nil
}

// rivalOf returns another owner whose generation is not lower.
func rivalOf(own stamp, owners []stamp) (rival stamp, ok bool) {
	i := slices.IndexFunc(owners, func(o stamp) bool { return o != own && o.generation >= own.generation })
	if i < 0 {
		return rival, false
	}
	return owners[i], true
}

func (b *Bucket) checkOwner(own stamp, owners []stamp) error {
	if rival, ok := rivalOf(own, owners); ok {
		return b.fenced(rival)
	}
	switch {
	case slices.Contains(owners, own):
		return nil
	case b.IsFallible():
		return b.interrupted(blob.ErrLost)
	}
	return fmt.Errorf("write to %s: %w", b.url, b.vanished())
}

// vanished returns [ErrVanished] with its remedy.
func (b *Bucket) vanished() error { return fmt.Errorf("%w; %s", ErrVanished, b.words.Protect) }

func (b *Bucket) fenced(by stamp) error {
	return operator.Permanent(fmt.Errorf("write to %s: generation %d: %w", b.url, by.generation, ErrFenced))
}

func (b *Bucket) newWriter(cfg Config, owner stamp, s *Survey) *Writer {
	b.update(func() { b.isTrusted, b.owned, b.status.Checkpoint = true, owner.generation, s.newest.Number })
	b.guard.begin(owner, s, cfg.UsesDatabase)
	w := &Writer{
		bucket: b, cfg: cfg, owner: owner, found: s, index: index{}, known: map[string]bool{}, listed: time.Now(),
		crew: newCrew(b, cfg.Hosts), kept: slices.DeleteFunc(s.kept(), func(k kept) bool { return !s.hasPacks(k) }),
		entries: slices.Clone(s.entries),
	}
	for name := range s.packs {
		w.known[name] = true
	}
	for _, v := range s.records {
		w.known[v.String()] = true
		if v.Generation == owner.generation {
			w.sequence = max(w.sequence, v.Sequence)
		}
	}
	for _, o := range s.owners {
		if o != owner {
			w.known[o.in(ownersDir)] = true
		}
	}
	return w
}
