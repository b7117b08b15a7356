package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/flyball-stream/flyball/actors/internal/commitlog"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
)

const catalogueName = "CATALOGUE"

// numberGap is added to the highest known generation and checkpoint number if the catalogue cannot be read. The
// damaged catalogue may have taken higher numbers than the manifests show, and no number may be used twice.
const numberGap = 1 << 20

// catalogue lists the checkpoints in the directory and the highest numbers ever taken. It is stored, so its fields
// keep their names. Its entries are never changed in place, so copies of a catalogue may share them.
type catalogue struct {
	generation  Generation
	checkpoint  uint64           // highest number ever taken
	entries     []Info           // oldest first
	logs        []commitlog.Base // the commit logs that are not cut, oldest first
	hasLocalLog bool             // [Log.IsLocal] of the last one
}

// catalogueWithCommitLog is the stored form of a catalogue with logs. A release that does not know them would repeat
// their output. It cannot convert this field to its own of the same name, and so refuses the directory.
type catalogueWithCommitLog struct{ entries catalogue }

func (c *catalogue) write(d volume.Disk, dir string) error {
	path := filepath.Join(dir, catalogueName)
	if len(c.logs) > 0 {
		return writeRecord(d, path, &catalogueWithCommitLog{*c})
	}
	return writeRecord(d, path, c)
}

func (c *catalogue) read(d volume.Disk, dir string) error {
	b, err := d.ReadFile(filepath.Join(dir, catalogueName))
	if err != nil {
		return err
	}
	var with catalogueWithCommitLog
	if err = DecodeRecord(b, c); errors.Is(err, ErrFormat) && DecodeRecord(b, &with) == nil {
		*c, err = with.entries, nil
	}
	return err
}

// find returns the index of a checkpoint in entries, or -1.
func (c *catalogue) find(id uint64) int {
	return slices.IndexFunc(c.entries, func(e Info) bool { return e.ID == id })
}

func (s *Store) manifestPath(id uint64) string { return manifestIn(s.cfg.Dir, id) }

func manifestIn(dir string, id uint64) string {
	return filepath.Join(dir, fmt.Sprintf("%s%08d", manifestPrefix, id))
}

// catalogue returns the current catalogue.
func (s *Store) catalogue() catalogue {
	s.index.Lock()
	defer s.index.Unlock()
	return s.index.catalogue
}

// saveCatalogue makes next the current catalogue, durably, after the manifest m that it lists, unless m is nil. The
// caller holds mu.
//
// After an error the current catalogue stays the old one, although a crash may leave either of the two on the disk.
// So the caller must not remove anything that either of them needs until a later call has succeeded.
func (s *Store) saveCatalogue(next catalogue, m *Manifest) error {
	if err := s.checkDir(); err != nil {
		return err
	}

	if m != nil {
		if err := m.writeFile(s.cfg.disk, s.manifestPath(m.ID)); err != nil {
			return err
		}
	}
	if err := next.write(s.cfg.disk, s.cfg.Dir); err != nil {
		return err
	}
	if err := s.cfg.disk.SyncDir(s.cfg.Dir); err != nil {
		return err
	}

	// Without a manifest only the taken numbers change or checkpoints go. A replica may learn that later.
	if m != nil {
		if err := s.syncReplicas(); err != nil {
			return err
		}
	}

	s.index.Lock()
	defer s.index.Unlock()
	s.index.catalogue = next
	return nil
}

// checkDir returns an error if the state directory is no longer the one that was opened. Files that are open can
// still be written after their directory was removed, so no other call would fail before the store is closed. The
// caller holds mu.
func (s *Store) checkDir() error {
	found, err := os.Stat(filepath.Join(s.cfg.Dir, identityName))
	if errors.Is(err, fs.ErrNotExist) && !s.closed { // it is the oldest file, which a cleaner takes first
		if dir, why := os.Stat(s.cfg.Dir); why == nil && os.SameFile(s.dirFile, dir) {
			return s.repairIdentity(err)
		}
	}
	if err == nil && !os.SameFile(s.identityFile, found) {
		err = errors.New("another directory has taken its place")
	}
	if err != nil {
		return fmt.Errorf("state directory %s: it was removed, moved or replaced while the flow is "+
			"running; put it back: %w", s.cfg.Dir, err)
	}
	return nil
}

// readCatalogue reads the catalogue into the index. If the catalogue is damaged, it makes a new one from the manifests
// and logs with the given numbers.
func (s *Store) readCatalogue(manifests, logs []uint64) error {
	path, x := filepath.Join(s.cfg.Dir, catalogueName), &s.index
	err := x.catalogue.read(s.cfg.disk, s.cfg.Dir)
	if errors.Is(err, fs.ErrNotExist) && len(manifests)+len(x.volumes)+len(x.unreadable) == 0 {
		return nil // a fresh directory
	}
	if err == nil || volume.FailedIO(err) || errors.Is(err, ErrFormat) {
		return err
	}

	x.catalogue = catalogue{}
	x.catalogueDamage = []Damage{{Path: path, Err: err}}
	for _, id := range manifests {
		m, err := s.loadManifest(id)
		if volume.FailedIO(err) {
			return err
		}
		if err != nil {
			m = &Manifest{Info: Info{ID: id}} // listed, so that its damage is reported
		}
		x.catalogue.entries = append(x.catalogue.entries, m.Info)
		x.catalogue.generation = max(x.catalogue.generation, m.Generation)
		x.catalogue.checkpoint = id
		if m.Log != nil && slices.Contains(logs, id) {
			x.catalogue.logs, x.catalogue.hasLocalLog = append(x.catalogue.logs, m.LogBase()), m.Log.IsLocal
		}
	}
	x.catalogue.generation += numberGap
	x.catalogue.checkpoint += numberGap
	x.isGuessed = true
	return nil
}

// Begin makes the caller the owner of the directory, durably, and returns its generation: g, or the next free one if
// g is 0. From then on writers and publishers of earlier generations get [ErrFenced], and their unpublished
// checkpoints are forgotten. The error wraps [ErrFenced] if g is not higher than all earlier generations.
func (s *Store) Begin(ctx context.Context, g Generation) (began Generation, err error) {
	return s.begin(ctx, g, false)
}

// Join is Begin for a generation that is under way in other directories. It may have owned this one before, if it has
// left nothing unpublished here.
func (s *Store) Join(ctx context.Context, g Generation) error {
	_, err := s.begin(ctx, g, true)
	return err
}

func (s *Store) begin(ctx context.Context, g Generation, mayRepeat bool) (began Generation, err error) {
	defer wrap(&err, "begin another generation")
	s.mu.Lock()
	defer s.mu.Unlock()

	next := s.catalogue()
	known := next.generation
	if s.index.isGuessed { // g comes from a cluster or a bucket, so only a generation in a manifest may refuse it
		known -= numberGap
	}
	if g != 0 && (g < known || g == known && !mayRepeat) {
		return 0, fmt.Errorf("%d: %w (now %d)", g, ErrFenced, known)
	}
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	next.generation = cmp.Or(g, next.generation+1)
	if err := s.saveCatalogue(next, nil); err != nil {
		return 0, err
	}

	s.owner = next.generation
	s.log.Close()
	s.index.Lock()
	defer s.index.Unlock()
	s.index.isGuessed = false
	s.index.abandon(next.checkpoint)
	return next.generation, nil
}

// NextCheckpoint returns the lowest number that no checkpoint, published or not, has ever had. It stays the same until
// a writer takes the number.
func (s *Store) NextCheckpoint() uint64 { return s.catalogue().checkpoint + 1 }

// Generation returns the highest generation that has begun in the directory.
func (s *Store) Generation() Generation { return s.catalogue().generation }

// SkipNumbers takes all numbers that a lost directory may have used after the given checkpoint.
func (s *Store) SkipNumbers(g Generation, after uint64) error {
	return s.takeNumber(g, max(after+numberGap, s.NextCheckpoint()))
}

// List returns the retained checkpoints, oldest first.
func (s *Store) List() []Info { return slices.Clone(s.catalogue().entries) }

func (s *Store) isRetained(id uint64) bool {
	c := s.catalogue()
	return c.find(id) >= 0
}
