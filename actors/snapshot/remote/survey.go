package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Survey is the content of a bucket.
type Survey struct {
	// Server has the store, if that is a [blob.Fallible].
	Server operator.Primary

	url        string
	doubts     []doubt
	isFallible bool
	owners     []stamp
	records    []version // oldest first
	packs      packList
	entries    []entryName // oldest first; only a claim lists them

	newest version // of the head; zero if there is none
	head   *record // the newest in checkpoints/ that can be read, nil for none
	damage error   // why that is not the newest
}

// Survey reads what the bucket holds. If this run has owned the bucket and another one does now, the error wraps
// [ErrFenced].
func (b *Bucket) Survey(ctx context.Context) (s *Survey, err error) {
	for range 5 { // a running writer may delete the head between the list and the read
		if s, err = b.survey(ctx); err != nil || !errors.Is(s.damage, fs.ErrNotExist) {
			break
		}
	}
	if err != nil {
		return nil, err
	}

	var owned snapshot.Generation
	b.update(func() { owned = b.owned })
	if n := len(s.owners); owned > 0 && n > 0 {
		last := s.owners[n-1]
		isPredecessor := b.IsFallible() && last.generation < owned // the store has lost this run's claim
		if last.id != b.run && !isPredecessor {
			return nil, b.fenced(last)
		}
	}
	return s, nil
}

func (b *Bucket) survey(ctx context.Context) (s *Survey, err error) {
	s = &Survey{url: b.url, isFallible: b.IsFallible()}
	if s.owners, err = b.listOwners(ctx); err != nil {
		return nil, err
	}
	if err := b.surveyDoubts(ctx, s); err != nil {
		return nil, err
	}
	for _, dir := range []string{checkpointsDir, savepointsDir} {
		objects, err := b.list(ctx, dir)
		if err != nil {
			return nil, err
		}
		for _, o := range objects {
			if v, ok := parseVersion(o.Name); ok {
				s.records = append(s.records, v)
			}
		}
	}
	slices.SortFunc(s.records, version.compare)
	if s.packs, err = b.listPacks(ctx); err != nil {
		return nil, err
	}

	for _, v := range slices.Backward(s.records) {
		if v.Savepoint {
			continue
		}
		s.newest = cmp.Or(s.newest, v)
		if s.head, err = b.readRecord(ctx, v); !isDamage(err) {
			return s, err
		}
		s.damage = cmp.Or(s.damage, err)
	}
	return s, nil
}

// listOwners returns the owners in the order of their generations.
func (b *Bucket) listOwners(ctx context.Context) (owners []stamp, err error) {
	objects, err := b.list(ctx, ownersDir)
	for _, o := range objects {
		if owner, ok := parseStamp(ownersDir, o.Name); ok {
			owners = append(owners, owner)
		}
	}
	slices.SortFunc(owners, func(a, b stamp) int {
		return cmp.Or(cmp.Compare(a.generation, b.generation), cmp.Compare(a.id, b.id))
	})
	return owners, err
}

// A packList has the packs of a bucket by name.
type packList map[string]blob.Object

func (b *Bucket) listPacks(ctx context.Context) (packList, error) {
	objects, err := b.list(ctx, packsDir)
	packs := packList{}
	for _, o := range objects {
		if _, ok := parseStamp(packsDir, o.Name); ok {
			packs[o.Name] = o
		}
	}
	return packs, err
}

// Generation returns the highest generation in the bucket. A claim needs a higher one.
func (s *Survey) Generation() (g snapshot.Generation) {
	for _, o := range s.owners {
		g = max(g, o.generation)
	}
	for _, v := range s.records {
		g = max(g, v.Generation)
	}
	return g
}

// Identity returns the identity of the state in the bucket. It is zero if no record tells it.
func (s *Survey) Identity() snapshot.Identity {
	if s.head == nil {
		return snapshot.Identity{}
	}
	return s.head.Identity
}

// Load returns the manifest of a checkpoint that a survey has found, or for 0 that of the head, which may be nil.
func (b *Bucket) Load(ctx context.Context, s *Survey, number uint64) (*snapshot.Manifest, error) {
	if number == 0 && s.head != nil {
		return s.head.Manifest, nil
	}
	k, ok := s.find(number)
	if !ok {
		return nil, fmt.Errorf("load checkpoint %d from %s, which has %d: %w", number, b.url, s.numbers(),
			snapshot.ErrNotFound)
	}
	r, err := b.readRecord(ctx, k.Version)
	if err != nil {
		return nil, err
	}
	return r.Manifest, nil
}

// find returns a kept checkpoint.
func (s *Survey) find(number uint64) (kept, bool) {
	for _, k := range s.kept() {
		if k.Info.ID == number && number != 0 {
			return k, true
		}
	}
	return kept{}, false
}

// baseOf returns the checkpoint that a start from a checkpoint or commit needs.
func (s *Survey) baseOf(number uint64) uint64 {
	if _, isKept := s.find(number); isKept || s.head == nil {
		return number
	}
	return s.head.Manifest.BaseOf(number)
}

// numbers returns the numbers of the kept checkpoints and savepoints.
func (s *Survey) numbers() (all []uint64) {
	for _, k := range s.kept() {
		if k.Info.ID != 0 {
			all = append(all, k.Info.ID)
		}
	}
	return slices.Compact(all)
}

// kept returns the records that the head keeps and the bucket has, with the head, in the order of their numbers.
func (s *Survey) kept() []kept {
	if s.head == nil {
		return nil
	}
	all := append(slices.Clone(s.head.Keeps), s.head.summary())
	return slices.DeleteFunc(all, func(k kept) bool { return !slices.Contains(s.records, k.Version) })
}

// hasPacks reports whether the bucket has all packs of a record.
func (s *Survey) hasPacks(k kept) bool {
	return !slices.ContainsFunc(k.Packs, func(p pack) bool { return !s.packs.has(p) })
}

// has reports whether checkpoints can build on a pack. An archived one may be readable, but only for some days.
func (l packList) has(p pack) bool {
	o, ok := l[p.Name]
	return ok && o.Size == p.Size && !o.IsArchived
}
