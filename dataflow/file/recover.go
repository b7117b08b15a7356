package file

import (
	"cmp"
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Recover makes the run the owner of the directory, finishes the files that were open at the restored checkpoint, and
// removes those of transactions that were never committed. The files of later attempts stay.
func (s *sink) Recover(ctx context.Context, r operator.Recovery) error {
	if s.stdout != nil {
		return nil
	}
	open, err := s.checkOpen(s.unfinished.take(), r, false)
	if err != nil {
		return err
	}
	of, err := s.takeOver(r)
	if err != nil {
		return err
	}
	w, err := s.readWork()
	if err != nil {
		return err
	}
	if slices.ContainsFunc(w.pending, func(n fileName) bool { return s.hasFinalName(n.path) }) {
		if err := s.checkListed(of, r, w); err != nil { // a power cut may have undone a mark
			return err
		}
	}

	if err := s.removeLegacy(r, w, w.isComplete(of)); err != nil {
		return err
	}
	if err := s.resetMarks(r, w); err != nil {
		return err
	}
	if err := cmp.Or(s.removeForks(r, w), s.writeFork(r, open)); err != nil {
		return err
	}
	if err := s.finishOpen(ctx, open); err != nil {
		return err
	}
	if err := s.removeAbandoned(r, w); err != nil {
		return err
	}
	if now := ownerOf(r); *of != now || isMissing(s.ownerPath(s.base)) {
		return s.writeOwner(now) // last, because it says that the work directory is complete
	}
	return nil
}

// isAbandoned reports whether a file is pending, and not of a later attempt than the one that recovers.
func (n fileName) isAbandoned(r operator.Recovery) bool {
	return n.isPending && (r.Generation == 0 || n.generation <= r.Generation)
}

// removeLegacy removes the abandoned files in the sink's directory. It needs a listing unless the work directory is
// complete.
func (s *sink) removeLegacy(r operator.Recovery, w work, isComplete bool) error {
	var paths []string
	add := func(n fileName) {
		if n.isAbandoned(r) {
			paths = append(paths, s.legacyPath(filepath.Base(n.path)))
		}
	}
	if isComplete {
		for _, n := range w.pending {
			add(n)
		}
	} else if err := s.eachFile(s.dir, false, add); err != nil {
		return err
	}

	if paths = slices.DeleteFunc(paths, isMissing); len(paths) == 0 {
		return nil
	}
	for _, path := range paths {
		if err := s.removeFile(path); err != nil {
			return err
		}
	}
	return s.syncDirectory("recover", s.dir)
}

// resetMarks replaces the marks with one for the restored checkpoint; Claim has found no later file. Higher marks
// stay if a later attempt may have set them, or if such files may stay.
func (s *sink) resetMarks(r operator.Recovery, w work) error {
	s.mark.reset()
	if err := s.raiseMark(r.Restored); err != nil {
		return err
	}
	for _, mark := range w.marks {
		if mark < r.Restored || mark > r.Restored && r.Generation == 0 && !r.Consent.Repeats {
			if err := s.removeFile(s.markPath(mark)); err != nil {
				return err
			}
		}
	}
	return s.syncDirectory("recover", s.workDir())
}

// removeAbandoned removes the abandoned files in the work directories, and the former directories.
func (s *sink) removeAbandoned(r operator.Recovery, w work) error {
	for _, n := range w.pending {
		if n.isAbandoned(r) {
			if err := s.removeFile(n.path); err != nil {
				return err
			}
		}
	}
	for _, dir := range s.formerWorkDirs() {
		if err := s.removeMarks(dir); err != nil {
			return err
		}
		for dir != s.dir && os.Remove(dir) == nil { // unless it is still in use
			dir = filepath.Dir(dir)
		}
	}
	return nil
}

// removeMarks removes all marks in a work directory.
func (s *sink) removeMarks(dir string) error {
	return s.eachEntry(dir, func(e fs.DirEntry) error {
		if _, ok := parseMark(e.Name()); !ok {
			return nil
		}
		return s.removeFile(filepath.Join(dir, e.Name()))
	})
}
