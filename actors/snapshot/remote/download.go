package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Progress describes the download of one checkpoint.
type Progress struct {
	Checkpoint  uint64
	Done, Total int64 // bytes
}

// IsOutdated is [Survey.Judge] for the bucket as the claim has found it.
func (w *Writer) IsOutdated(l Local) (bool, error) { return w.found.Judge(l) }

// HasGoneBack is [Survey.HasGoneBack] for the bucket as the claim has found it.
func (w *Writer) HasGoneBack(l Local) bool { return w.found.HasGoneBack(l) }

// LastNumber returns the highest number of a checkpoint or commit that the claim has found.
func (w *Writer) LastNumber() uint64 {
	last := w.found.newest.Number
	for _, e := range w.found.entries {
		last = max(last, e.id)
	}
	return last
}

// Download gives the store what it lacks: if it is empty or outdated, the head and the savepoints of the bucket, and in
// any case the checkpoint that the user has named. It removes checkpoints only after all downloads have succeeded. It
// reports whether the store now lacks the newest checkpoint, because that is damaged.
func (w *Writer) Download(ctx context.Context, l Local, progress func(Progress)) (skipped bool, err error) {
	s, store := w.found, w.cfg.Store
	outdated, err := s.Judge(l)
	if err != nil {
		return false, err
	}
	if id := s.Identity().ID; l.ID == "" && id != "" && id != store.ID() {
		if err := store.Adopt(id); err != nil {
			return false, err
		}
	}

	d := download{newFetcher(w, progress), l}
	if outdated {
		skipped, err = d.replaceState(ctx)
	}
	if err == nil && !l.IsFixed {
		err = d.fetchNamed(ctx)
	}
	if err == nil && !skipped {
		w.learnHead()
	}
	return skipped, err
}

// A download chooses the checkpoints to fetch from the bucket and to delete from the store.
type download struct {
	*fetcher
	local Local
}

// replaceState makes the head the latest checkpoint of the store.
//
// The head comes last, so a store whose download was interrupted is still outdated.
func (d download) replaceState(ctx context.Context) (skipped bool, err error) {
	s := d.found
	if s.head == nil && s.damage == nil { // the store has gone back to the time before the flow
		return false, d.dropOthers()
	}
	if s.head == nil {
		return false, operator.Permanent(s.explainDamage(s.damage))
	}
	if err := d.fetchSavepoints(ctx); err != nil {
		return false, err
	}
	if err := d.shareSavepoints(ctx); err != nil {
		return false, err
	}
	if s.damage != nil || s.head.Behind {
		if err := d.skipNumbers(); err != nil {
			return false, err
		}
	}

	if err = s.damage; err == nil {
		err = d.fetch(ctx, s.head)
	}
	switch skipped = isDamage(err); {
	case skipped && !s.maySkipHead(d.local):
		return false, operator.Permanent(s.explainDamage(err))
	case skipped:
		d.bucket.log.Error("skipping damaged checkpoint", "checkpoint", s.newest.Number, "damage", err)
		if err = d.fetchNamed(ctx); err == nil {
			err = d.skipNumbers()
		}
	}
	if err != nil {
		return false, err
	}
	return skipped, d.dropOthers()
}

// skipNumbers keeps the job from using a number again whose output may be committed.
func (d download) skipNumbers() error {
	return d.cfg.Store.SkipNumbers(d.cfg.Generation, d.found.newest.Number)
}

func (d download) fetchSavepoints(ctx context.Context) error {
	s := d.found
	for _, k := range s.head.Keeps {
		switch {
		case !k.Version.Savepoint || isSame(k.Info, s.head.info()) && s.damage == nil: // it comes as the head
			continue
		case !slices.Contains(s.records, k.Version):
			d.bucket.log.Warn("a savepoint has been deleted from "+d.bucket.words.Name,
				"checkpoint", k.Info.ID, "url", s.url)
			continue
		}
		if err := d.fetchKept(ctx, k); isDamage(err) {
			return operator.Permanent(fmt.Errorf("savepoint %d is damaged: %w; restore %s or, to go on without "+
				"the savepoint, %s", k.Info.ID, err, s.words().Entry, s.adviseDeletion(k)))
		} else if err != nil {
			return err
		}
	}
	return nil
}

// shareSavepoints gives the other hosts the manifests of the savepoints that the store keeps without a download. With
// the head any host may lead the next attempt, and would delete the savepoints that it does not know.
func (d download) shareSavepoints(ctx context.Context) error {
	if len(d.crew.Others) == 0 {
		return nil
	}
	for _, c := range d.cfg.Store.List() {
		if !d.found.isEarlierSavepoint(c) || slices.Contains(d.fetched, c.ID) {
			continue
		}
		m, err := d.cfg.Store.Load(c.ID)
		switch damage, ok := errors.AsType[snapshot.Damage](err); {
		case errors.Is(err, snapshot.ErrNotFound): // the user has deleted it in the meantime
			continue
		case ok && !damage.MayPass():
			d.bucket.log.Error("a savepoint cannot be read whole; it is left as it is", "checkpoint", c.ID, "err", err)
			continue
		case err == nil:
			err = d.begin(ctx)
		}
		if err == nil {
			err = d.crew.tellOthers(ctx, message.SaveManifest{Manifest: m, Replace: d.cfg.Generation})
		}
		if err != nil {
			return fmt.Errorf("tell all hosts of savepoint %d: %w: %w", c.ID, ErrInterrupted, err)
		}
	}
	return nil
}

// fetchNamed downloads the checkpoint that the user has named, or the base of such a commit, if only the bucket has
// it.
func (d download) fetchNamed(ctx context.Context) error {
	from := d.found.baseOf(d.local.From)
	k, ok := d.found.find(from)
	if !ok {
		return nil
	}
	err := d.fetchKept(ctx, k)
	if isDamage(err) {
		return d.found.explainNamed(from, err)
	}
	return err
}

// dropOthers deletes the local checkpoints that do not lead to the head. Earlier savepoints stay.
func (d download) dropOthers() error {
	all := d.found.kept()
	for _, c := range d.cfg.Store.List() {
		isKept := slices.ContainsFunc(all, func(k kept) bool { return isSame(k.Info, c) })
		if isKept || d.found.isEarlierSavepoint(c) {
			continue
		}
		if err := d.cfg.Store.Delete(c.ID, true); err != nil {
			return err
		}
	}
	return nil
}

func (s *Survey) isEarlierSavepoint(c snapshot.Info) bool {
	return c.Kind == snapshot.Savepoint && c.ID < s.newest.Number
}

// has reports whether a store, which may be nil, has a checkpoint whole and in its own directory.
func has(store *snapshot.Store, c snapshot.Info) bool {
	m := load(store, c)
	return m != nil && !slices.ContainsFunc(m.Stores(), func(id string) bool { return id != store.ID() })
}

// load returns the manifest of a checkpoint if a store, which may be nil, has its part of it. Otherwise it returns nil.
func load(store *snapshot.Store, c snapshot.Info) *snapshot.Manifest {
	if store == nil {
		return nil
	}
	m, err := store.Load(c.ID)
	if err != nil || !isSame(m.Info, c) || m.Kind != c.Kind && c.Kind != snapshot.Checkpoint {
		return nil
	}
	return m
}

func (d download) fetchKept(ctx context.Context, k kept) error {
	if d.has(k.Info) {
		return nil
	}
	r, err := d.bucket.readRecord(ctx, k.Version)
	if err != nil {
		return err
	}
	return d.fetch(ctx, r)
}

// adviseDeletion says how to delete a savepoint. In a database it has no path that other tools could delete.
func (s *Survey) adviseDeletion(k kept) string {
	if s.words().IsDatabase {
		return fmt.Sprintf("delete it (checkpoints delete -force %d, with -copies-url and without -state)", k.Info.ID)
	}
	return fmt.Sprintf("delete %s/%s", s.url, k.Version)
}

// checkPacks returns the damage of a pack that the survey has not found whole.
func (b *Bucket) checkPacks(s *Survey, packs []pack) error {
	for _, p := range packs {
		if o, ok := s.packs[p.Name]; !ok {
			return b.damage(p.Name, errors.New("it is missing"))
		} else if o.Size != p.Size {
			return b.damage(p.Name, fmt.Errorf("it has %d bytes, and had %d", o.Size, p.Size))
		}
	}
	return nil
}

// cloneSegments returns a manifest whose segments can be renamed without a change of m.
func cloneSegments(m *snapshot.Manifest) *snapshot.Manifest {
	c := *m
	c.Tasks = slices.Clone(m.Tasks)
	for i := range c.Tasks {
		t := &c.Tasks[i]
		t.States = slices.Clone(t.States)
		for j := range t.States {
			t.States[j].Segments = slices.Clone(t.States[j].Segments)
		}
	}
	return &c
}
