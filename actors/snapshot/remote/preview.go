package remote

import (
	"context"
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Preview says what a claim and [Writer.Download] would do to a state directory. Its zero value leaves that as it is.
type Preview struct {
	StateID    string              // of the bucket; "" if it is empty
	Generation snapshot.Generation // the highest in the bucket
	Newest     uint64              // the number of its head
	Server     operator.Primary    // as in [Survey]
	// HasGoneBack is the result of [Survey.HasGoneBack].
	HasGoneBack bool

	// Replaces says that the bucket outdates the directory, which then has the checkpoints Kept.
	Replaces bool
	Kept     []uint64
	// Downloads says that the checkpoint to resume from is Manifest, which is nil for the beginning.
	Downloads bool
	Manifest  *snapshot.Manifest
}

// Preview returns the effect of a download, or its error as far as the survey shows it. The store is nil if the state
// directory does not exist. Preview changes nothing.
func (b *Bucket) Preview(ctx context.Context, s *Survey, l Local, store *snapshot.Store) (p Preview, err error) {
	p = Preview{StateID: s.Identity().ID, Generation: s.Generation(), Newest: s.newest.Number}
	p.Server, p.HasGoneBack = s.Server, s.HasGoneBack(l)
	if p.Replaces, err = s.Judge(l); err != nil {
		return p, err
	}
	if p.Replaces && s.head == nil && s.damage == nil { // the store has gone back to the time before the flow
		p.Downloads = true
		return p, nil
	}
	if p.Replaces && s.head == nil {
		return p, operator.Permanent(s.explainDamage(s.damage))
	}
	if p.Replaces && !s.maySkipHead(l) {
		p.Kept = s.numbers()
		if err := b.checkLacking(ctx, s, s.head.summary(), store); err != nil {
			return p, operator.Permanent(s.explainDamage(err))
		}
	}

	if !isListed(store, l.From) || p.Replaces {
		l.From = s.baseOf(l.From)
	}
	switch k, isKept := s.find(l.From); {
	case l.IsFixed:
	case l.From == 0:
		p.Downloads = p.Replaces
	case isKept:
		if err := b.checkLacking(ctx, s, k, store); err != nil {
			return p, s.explainNamed(l.From, err)
		}
		p.Downloads = p.Replaces || !has(store, k.Info) // an outdated store may not know the named commit
	default:
		p.Downloads = store == nil || p.Replaces && !s.spares(store, l.From)
	}
	if p.Downloads {
		p.Manifest, err = b.Load(ctx, s, l.From)
	}
	return p, err
}

// isListed reports whether a store, which may be nil, lists a checkpoint.
func isListed(store *snapshot.Store, id uint64) bool {
	return store != nil && slices.ContainsFunc(store.List(), func(c snapshot.Info) bool { return c.ID == id })
}

// checkLacking returns the damage of a checkpoint that the store lacks, and whose packs are not whole.
func (b *Bucket) checkLacking(ctx context.Context, s *Survey, k kept, store *snapshot.Store) error {
	damage := b.checkPacks(s, k.Packs)
	if damage == nil || has(store, k.Info) {
		return nil
	}
	if now, err := b.Survey(ctx); err != nil || now.newest != s.newest { // a writer may have collected them
		return nil
	}
	return damage
}

// spares reports whether a checkpoint of an outdated store stays, although the bucket does not keep it.
func (s *Survey) spares(store *snapshot.Store, number uint64) bool {
	m, err := store.Load(number)
	return err == nil && s.isEarlierSavepoint(m.Info)
}

// explainNamed adds the remedies to the damage of the checkpoint that the user has named.
func (s *Survey) explainNamed(number uint64, damage error) error {
	return operator.Permanent(fmt.Errorf("checkpoint %d is damaged: %w; restore %s, or name another "+
		"checkpoint (-from); %s", number, damage, s.words().Entry, s.startOver()))
}
