package remote

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/flyball-stream/flyball/actors/internal/commitlog"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
)

// The methods in this file serve commands. None claims the bucket, so a flow may go on writing to it, and may retire a
// checkpoint of the survey at any time.

// ErrRetired reports that a running flow has deleted a checkpoint after the survey.
var ErrRetired = errors.New("the running flow has replaced it while it was read; name a savepoint, or raise the " +
	"flow's -retain")

// IsEmpty reports whether no flow has written a record to the bucket.
func (s *Survey) IsEmpty() bool { return len(s.records) == 0 }

// IsBehind reports whether sinks may have committed later checkpoints than the bucket has.
func (s *Survey) IsBehind() bool { return s.head != nil && s.head.Behind }

// Newest returns the number of the head, or 0.
func (s *Survey) Newest() uint64 { return s.newest.Number }

func (s *Survey) hasIntactHead() bool { return s.head != nil && s.damage == nil }

// Latest returns the number of the last commit after the head, or else [Survey.Newest], also with an error.
func (b *Bucket) Latest(ctx context.Context, s *Survey) (uint64, error) {
	if !s.hasIntactHead() || !s.head.Manifest.HasLogInBucket() {
		return s.Newest(), nil
	}
	m, err := b.LastCommit(ctx, s)
	if err != nil {
		return s.Newest(), err
	}
	return m.ID, nil
}

// Manifests returns the kept checkpoints, the oldest first, and then the last commit after them. Its error joins a
// [snapshot.Damage] for each one that cannot be read or lacks a pack.
func (b *Bucket) Manifests(ctx context.Context, s *Survey) (all []*snapshot.Manifest, err error) {
	var damage []error
	for _, number := range s.numbers() {
		err := b.inspect(ctx, s, number, func(r *record) error {
			all = append(all, r.Manifest)
			return nil
		})
		if isDamage(err) {
			damage = append(damage, err)
		} else if err != nil && !errors.Is(err, ErrRetired) {
			return nil, err
		}
	}

	if n := len(all); n > 0 && all[n-1].ID == s.Newest() {
		switch last, err := b.LastCommitAfter(ctx, all[n-1]); {
		case isDamage(err):
			damage = append(damage, err)
		case err != nil:
			return nil, err
		case last.ID > s.Newest():
			all = append(all, last)
		}
	}
	return all, errors.Join(append(damage, blame(s.damage, s.newest.Number))...)
}

// Verify reads a checkpoint, and the log of the newest one, and compares their checksums. For a commit it reads the
// newest checkpoint and the log up to that commit. It calls progress with the bytes of each segment.
func (b *Bucket) Verify(ctx context.Context, s *Survey, number uint64, progress func(bytes int)) error {
	switch log, err := b.findCommit(ctx, s, number); {
	case err != nil:
		return err
	case log != nil:
		number = s.Newest()
	case number == s.Newest() && s.damage == nil:
		if _, err := b.LastCommit(ctx, s); err != nil {
			return err
		}
	}
	return b.inspect(ctx, s, number, func(r *record) error {
		var mu sync.Mutex
		work := map[string][]message.GetRange{"": rangesOf(r.Packs, partsOf(r))}
		return inParallel(ctx, work, connections, func(ctx context.Context, _ string, q message.GetRange) error {
			segments, err := b.readRange(ctx, q)
			mu.Lock()
			defer mu.Unlock()
			for _, data := range segments {
				progress(len(data))
			}
			return err
		})
	})
}

// Copy downloads a checkpoint into a new state directory, which the caller closes. For a commit it downloads the newest
// checkpoint, and folds the log into another one with the number of the commit.
func (b *Bucket) Copy(
	ctx context.Context, s *Survey, number uint64, dir string, progress func(Progress),
) (store *snapshot.Store, err error) {
	log, err := b.findCommit(ctx, s, number)
	if err != nil {
		return nil, err
	}
	if log != nil {
		number = s.Newest()
	}
	err = b.inspect(ctx, s, number, func(r *record) (err error) {
		store, err = snapshot.Open(snapshot.Config{Dir: dir, Flow: r.Identity.Flow, Retain: math.MaxInt, Logger: b.log})
		if err != nil {
			return err
		}
		w := &Writer{bucket: b, crew: newCrew(b, Hosts{}), found: s, cfg: Config{Store: store}}
		if err = store.Adopt(r.Identity.ID); err == nil {
			w.cfg.Generation, err = store.Begin(ctx, r.Manifest.Generation)
		}
		if err == nil {
			r.Manifest.Log = nil // the copy does not depend on the bucket
			err = newFetcher(w, progress).fetch(ctx, r)
		}
		if err == nil && log != nil {
			err = foldInto(store, w.cfg.Generation, r.Manifest.ID, log)
		}
		if err != nil {
			return errors.Join(err, store.Close())
		}
		return nil
	})
	return store, err
}

// foldInto adds the checkpoint of the last commit in a log to a store that has its base.
func foldInto(store *snapshot.Store, g snapshot.Generation, base uint64, log []*commitlog.File) error {
	m, err := store.Load(base)
	if err != nil {
		return err
	}
	if m, err = store.FoldRecords(g, m, log); err != nil {
		return err
	}
	return store.Replace(g, m)
}

// DeleteSavepoint deletes the record of a savepoint, which no writer reads after its start. The next writer frees the
// packs, or uploads the savepoint again if its store has it.
func (b *Bucket) DeleteSavepoint(ctx context.Context, s *Survey, number uint64, force bool) error {
	log, err := b.findCommit(ctx, s, number)
	if err != nil {
		return err
	}
	k, ok := s.findSavepoint(number)
	switch _, isKept := s.find(number); {
	case log != nil:
		return errors.New("it is a commit, which a restart needs; " + s.startOver())
	case number == s.newest.Number:
		return errors.New("it is the newest, which a restart needs; " + s.startOver())
	case !isKept:
		return s.errNotFound()
	case !ok:
		return errors.New("it is no savepoint; only the flow deletes other checkpoints, as its -retain says")
	case !force:
		return fmt.Errorf("it is the savepoint %q; force the deletion, with -force", k.Info.Label)
	}
	return b.delete(ctx, []string{k.Version.String()})
}

// Erase deletes the objects of the flow. The head goes last, so that a call that has failed can be repeated.
func (b *Bucket) Erase(ctx context.Context) error {
	for _, dir := range []string{packsDir, spillDir, logDir, doubtsDir, savepointsDir, ownersDir, checkpointsDir} {
		objects, err := b.list(ctx, dir)
		if err != nil {
			return err
		}
		var names []string
		for _, o := range objects {
			if isOwnName(dir, o.Name) {
				names = append(names, o.Name)
			}
		}
		slices.Sort(names)
		if err := b.delete(ctx, names); err != nil {
			return err
		}
	}
	return nil
}

func (s *Survey) findSavepoint(number uint64) (kept, bool) {
	for _, k := range s.kept() {
		if k.Version.Savepoint && k.Info.ID == number {
			return k, true
		}
	}
	return kept{}, false
}

func (s *Survey) errNotFound() error {
	return fmt.Errorf("%s has %d: %w", s.url, s.numbers(), snapshot.ErrNotFound)
}

// inspect calls read with the record of a checkpoint whose packs are there.
func (b *Bucket) inspect(ctx context.Context, s *Survey, number uint64, read func(*record) error) error {
	k, isSavepoint := s.findSavepoint(number)
	if isKept := isSavepoint; !isKept {
		if k, isKept = s.find(number); !isKept && s.damage != nil && number == s.newest.Number {
			return blame(s.damage, number)
		} else if !isKept {
			return s.errNotFound()
		}
	}
	r, err := b.readRecord(ctx, k.Version)
	if err == nil && !isSavepoint { // it may have been one
		r.Manifest.Kind, r.Manifest.Label = snapshot.Checkpoint, ""
	}
	if err == nil {
		err = b.checkPacks(s, r.Packs)
	}
	if err == nil {
		err = read(r)
	}
	if !isDamage(err) {
		return err
	}
	now, again := b.Survey(ctx)
	if again == nil && !slices.ContainsFunc(now.kept(), func(n kept) bool { return n.Version == k.Version }) {
		return ErrRetired
	}
	return blame(err, number)
}

// blame adds the number of its checkpoint to the damage of an object, which may be nil.
func blame(err error, number uint64) error {
	if d, ok := errors.AsType[snapshot.Damage](err); ok {
		d.Checkpoint = number
		return d
	}
	return err
}
