package snapshot

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
)

// View opens a state directory for reading. It changes nothing in the directory and does not prevent a flow from
// opening it. The error wraps [ErrLocked] while a flow has the directory open, and [fs.ErrNotExist] if it holds no
// state.
//
// The store writes no file anywhere, so the directory may be read-only. It keeps in memory the repairs of [Open]
// after a crash: the tables of unsealed volumes, and the fold of the commit log.
func View(cfg Config) (s *Store, err error) {
	defer wrap(&err, "read state directory %s", cfg.Dir)
	cfg = cfg.withDefaults()
	if _, err := os.Stat(filepath.Join(cfg.Dir, identityName)); err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			err = cmp.Or(checkFresh(cfg.Dir), err)
		}
		return nil, err
	}
	if err := checkUnlocked(cfg.Dir); err != nil {
		return nil, err
	}

	cfg.disk = cfg.disk.View()
	s, err = open(cfg, func() error { return nil })

	// A flow may have opened the directory meanwhile and changed the files while they were read.
	if err = cmp.Or(checkUnlocked(cfg.Dir), err); err == nil {
		return s, nil
	}
	if s != nil {
		return nil, errors.Join(err, s.Close())
	}
	return nil, err
}

// Checkpoints returns the retained checkpoints of any flow's state directory, oldest first, and an error that names
// the damaged ones. It changes nothing in the directory. The error wraps [fs.ErrNotExist] if the directory holds no
// state.
//
// While a flow has the directory open, Checkpoints reads only the manifests and does not look for missing segments. To
// read only the manifests in any case, use [ReadManifests].
func Checkpoints(dir string, log *slog.Logger) (all []*Manifest, err error) {
	owner, err := Owner(dir)
	if err != nil {
		return nil, fmt.Errorf("read state directory %s: %w", dir, err)
	}
	v, err := View(Config{Dir: dir, Flow: owner.Flow, Logger: log})
	if errors.Is(err, ErrLocked) {
		return readListed(volume.Disk{}, dir)
	}
	if err != nil {
		return nil, err
	}

	damage := []error{v.LogDamage()}
	for _, d := range v.index.catalogueDamage {
		damage = append(damage, d)
	}
	for _, e := range v.List() {
		m, err := v.LoadOwn(e.ID)
		if err != nil {
			damage = append(damage, err)
			continue
		}
		all = append(all, m)
	}
	err = v.Close()
	if errors.Is(checkUnlocked(dir), ErrLocked) {
		return readListed(volume.Disk{}, dir) // a flow has opened the directory and may have removed checkpoints
	}
	return all, errors.Join(append(damage, err)...)
}

// readListed reads the manifests that the catalogue of a directory lists, while a flow may change both. The error names
// the damaged ones.
func readListed(d volume.Disk, dir string) (all []*Manifest, err error) {
	c, err := readCatalogueIn(d, dir)
	if err != nil {
		return nil, fmt.Errorf("read state directory %s: %w", dir, err)
	}

	var damage []error
	for _, e := range c.entries {
		path, m := manifestIn(dir, e.ID), &Manifest{}
		err := readRecord(d, path, (*plain)(m))
		if errors.Is(err, fs.ErrNotExist) {
			if now, again := readCatalogueIn(d, dir); again == nil && now.find(e.ID) < 0 {
				continue // the flow has retired the checkpoint
			}
		}
		if err != nil {
			damage = append(damage, Damage{Checkpoint: e.ID, Path: path, Err: fmt.Errorf("read manifest: %w", err)})
			continue
		}
		all = append(all, m)
	}
	return all, errors.Join(damage...)
}

// readCatalogueIn reads the catalogue of a directory. It returns an empty one if a flow has not begun there yet.
func readCatalogueIn(d volume.Disk, dir string) (c catalogue, err error) {
	err = c.read(d, dir)
	if !errors.Is(err, fs.ErrNotExist) {
		return c, err
	}
	if manifests, _ := fs.Glob(os.DirFS(dir), manifestPrefix+"*"); len(manifests) > 0 { // the pattern is valid
		return c, Damage{Path: filepath.Join(dir, catalogueName), Err: errors.New("the file is missing")}
	}
	return c, nil
}
