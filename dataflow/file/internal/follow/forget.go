package follow

import (
	"cmp"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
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
	trace, mayForget := f.registry.mayForget(missing)
	if !mayForget {
		missing = nil
	}
	f.round.splits = append(append(f.round.splits, trace...), f.registry.addNote()...)
	f.forgotten = append(f.forgotten, f.registry.removeNotes()...)
	for _, e := range missing {
		f.forgotten = append(f.forgotten, e.id)
	}
	f.registry.remove(missing)
	f.forgetPaths(now)
}

// forgetPaths removes what listings remember of files that are gone, whether these became pieces or not.
func (f *Files) forgetPaths(now time.Time) {
	maps.DeleteFunc(f.bases, func(path string, b *base) bool {
		return !f.round.present[path] && now.Sub(b.changedAt) >= forgetAfter && !f.registry.hasPath(path)
	})
	maps.DeleteFunc(f.ignored, func(_, base string) bool { return f.bases[base] == nil })
	maps.DeleteFunc(f.inspected, func(path string, _ inspection) bool { return !f.round.present[path] && isGone(path) })
	if len(f.suspects) == 0 {
		return
	}
	exists := map[string]bool{}
	for _, found := range f.inspected {
		exists[found.piece.ID()] = true
	}
	maps.DeleteFunc(f.suspects, func(id string, s suspect) bool {
		return !exists[id] && now.Sub(s.since) >= forgetAfter
	})
}

func isGone(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, os.ErrNotExist)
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
			if !isComplete[dir] && !dir.isEmptied(e.piece) || f.contains(dir.latest(), e) {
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
	for _, file := range append(e.copies, e.piece) {
		for _, path := range c.byInode()[file.Inode] {
			// Another file may have the inode now. Then the path is a base of another piece, or the file is younger.
			b := f.bases[path]
			if !f.round.present[path] || b == nil {
				if mayBeAt(path, file) {
					return true
				}
			} else if b.piece == e.id || f.registry.originalOf(b.piece) == e.id {
				return true
			}
		}
	}
	return false
}

// mayBeAt reports whether the file at a path may be that of a piece.
func mayBeAt(path string, p split.Piece) bool {
	f, err := openPiece(path, p)
	if f == nil {
		return err != nil
	}
	_ = f.Close() // it was not written
	return true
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
