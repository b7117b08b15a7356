package follow

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/paths"
)

const (
	// forgetAfter is how long a file must have been missing before its position is forgotten.
	forgetAfter = time.Hour
	// searchInterval is the time between two searches for missing files.
	searchInterval = time.Minute
)

// Forgotten returns the IDs of splits that checkpoints need not contain any more. It returns each
// ID once.
func (f *Files) Forgotten() (ids []string) {
	ids, f.forgotten = f.forgotten, nil
	return ids
}

// forget removes the pieces that were read to their ends and whose files have been missing for
// forgetAfter. It searches for the files once in searchInterval.
func (f *Files) forget(now time.Time) {
	if now.Sub(f.searchedAt) < searchInterval {
		return
	}
	f.searchedAt = now

	missing := f.withoutNeeded(f.missingForLong(now))
	for _, e := range missing {
		delete(f.ignored, e.id)
		delete(f.suspects, e.id)
		f.forgotten = append(f.forgotten, e.id)
	}
	f.registry.remove(missing)

	maps.DeleteFunc(f.bases, func(path string, b *base) bool {
		return !f.round.present[path] && now.Sub(b.changedAt) >= forgetAfter && !f.registry.hasPath(path)
	})
}

// missingForLong returns the pieces whose files have been missing for forgetAfter. A file is not
// missing if it, or a copy of it, is in its directory under another name, or if the directory may
// not be mounted.
func (f *Files) missingForLong(now time.Time) (missing []entry) {
	isComplete := map[*directory]bool{}
	for _, e := range f.registry.readAndUnlisted() {
		since := cmp.Or(e.missingSince, now)
		for _, dir := range f.registry.dirs.ofAll(possiblePaths(e.piece, e.paths)) {
			if _, ok := isComplete[dir]; !ok {
				isComplete[dir] = dir.isComplete(f.root(e.piece.Path))
			}
			if !isComplete[dir] || f.contains(dir.latest(), e) {
				since = time.Time{}
			}
		}

		f.registry.setMissing(e.id, since)
		if !since.IsZero() && now.Sub(since) >= forgetAfter {
			missing = append(missing, e.entry)
		}
	}
	return missing
}

// contains reports whether a directory has the file of a piece or one of its copies.
func (f *Files) contains(c contents, e unlistedEntry) bool {
	if c.byInode == nil {
		return false
	}
	for _, number := range append(e.copies, e.piece.Inode) {
		for _, path := range c.byInode()[number] {
			// Another piece may have the inode now. Then the path is a base of that piece.
			b := f.bases[path]
			if !f.round.present[path] || b == nil || b.piece == e.id || f.registry.originalOf(b.piece) == e.id {
				return true
			}
		}
	}
	return false
}

// withoutNeeded removes the pieces from missing by which a restart distinguishes old rotated files
// from new ones. It needs the pieces of a path if the current file there has no record yet, or if a
// compressed file next to it is as new as the current file.
func (f *Files) withoutNeeded(missing []entry) []entry {
	var bases []string
	for _, e := range missing {
		if f.round.present[e.piece.Path] {
			bases = append(bases, e.piece.Path)
		}
	}

	siblings, _ := f.rotatedSiblings(bases)
	return slices.DeleteFunc(missing, func(e entry) bool {
		b := f.bases[e.piece.Path]
		if b == nil || !f.round.present[e.piece.Path] {
			return false
		}
		modified := f.registry.entry(b.piece).piece.Modified
		return modified == 0 || slices.ContainsFunc(siblings[e.piece.Path], func(path string) bool {
			info, err := os.Stat(path)
			return err == nil && isCompressedName(path) && info.ModTime().UnixNano() >= modified
		})
	})
}

// root returns the directory above all files of the source. path is one of the files.
func (f *Files) root(path string) string {
	if dir := filepath.Clean(f.cfg.Path); !paths.IsPattern(dir) && path != dir {
		return dir
	}
	root := filepath.Dir(f.cfg.Path)
	for paths.IsPattern(root) {
		root = filepath.Dir(root)
	}
	return root
}
