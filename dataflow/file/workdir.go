package file

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"github.com/flyball-stream/flyball/dataflow/durable"
)

// A sink keeps all that a start must find in a hidden work directory, so that the start need not list the output:
//
//	.out.txt.work/.out-GENERATION-NUMBER-SUBTASK.txt.pending   a file that is not visible yet
//	.out.txt.work/.committed-CHECKPOINT                        an empty file, the high-water mark
//	.out.txt.work/.fork-CHECKPOINT-CHECKPOINT-CHECKSUM         see [fork]
//
// Invariant: no visible file is of a later checkpoint than the highest mark, unless it still has its pending name, too.
// A commit raises the mark, links the final name, syncs that, and only then removes the pending name. It does not sync
// the work directory. A power cut that undoes the mark also undoes the later removal in the same directory, and
// [sink.Recover] notices a pending file that has a further name. A mark that is too high or missing costs a listing.
//
// Releases up to 0.5.0 keep pending files beside the output and raise no mark. So that they can commit a token after a
// rollback, its files get a second link there. See [owner] for how a start learns that such a release has run.

const markPrefix = ".committed-"

// belowPartitions is added to the work directory of a sink with partitions. The wildcards of DuckDB and others match
// hidden names, so a pattern such as out/*/* would read pending files that are as deep as those in partitions.
const belowPartitions = ".1/.2/.3/.4/.5/.6/.7/.8"

func (s *sink) workDir() string { return filepath.Join(s.dir, s.workName(s.base, s.partition != nil)) }

// workName returns the path of a work directory below the sink's directory.
func (s *sink) workName(base string, hasPartitions bool) string {
	name := "." + base + s.ext + ".work"
	if hasPartitions {
		return filepath.Join(name, belowPartitions)
	}
	return name
}

// formerWorkDirs returns the work directories that the sink would have had with another name, or with or without
// partitions.
func (s *sink) formerWorkDirs() (dirs []string) {
	for _, base := range s.allBases() {
		for _, hasPartitions := range []bool{true, false} {
			if dir := filepath.Join(s.dir, s.workName(base, hasPartitions)); dir != s.workDir() {
				dirs = append(dirs, dir)
			}
		}
	}
	return dirs
}

// makeWorkDir creates the sink's directory and its work directory. Whoever may write to one may write to the other.
func (s *sink) makeWorkDir() error {
	if exists(s.workDir()) {
		return nil
	}
	for _, dir := range []string{s.dir, s.workDir()} {
		if err := durable.MakeDir(dir); err != nil {
			return s.pathError("make directory", dir, err)
		}
	}
	if info, err := os.Stat(s.dir); err == nil {
		for dir := s.workDir(); dir != s.dir; dir = filepath.Dir(dir) {
			_ = os.Chmod(dir, info.Mode()) // some file systems have no modes
		}
	}
	return nil
}

// pendingPath returns the path of a pending file in the work directory, unless only a former one has the file.
func (s *sink) pendingPath(name string) string {
	path := filepath.Join(s.workDir(), name)
	if isMissing(path) {
		for _, dir := range s.formerWorkDirs() {
			if former := filepath.Join(dir, name); exists(former) {
				return former
			}
		}
	}
	return path
}

// legacyPath returns the path at which releases up to 0.5.0 have a pending file.
func (s *sink) legacyPath(name string) string { return filepath.Join(s.dir, name) }

// findPending returns the path of a pending file of any release.
func (s *sink) findPending(name string) string {
	path := s.pendingPath(name)
	if isMissing(path) {
		return s.legacyPath(name)
	}
	return path
}

// linkLegacy lets earlier releases find a pending file. If it fails, they refuse the checkpoint until it is committed.
func (s *sink) linkLegacy(name string) { _ = os.Link(s.pendingPath(name), s.legacyPath(name)) }

// hasFinalName reports whether a file in a work directory may be visible, too.
func (s *sink) hasFinalName(path string) bool {
	info, err := os.Lstat(path)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	if legacy, err := os.Lstat(s.legacyPath(info.Name())); err == nil && os.SameFile(info, legacy) {
		return countLinks(info) > 2
	}
	return countLinks(info) > 1
}

// work is the content of a sink's work directories.
type work struct {
	pending  []fileName
	marks    []uint64
	forks    []fork
	hasMoved bool // a former work directory still has a mark
}

func (s *sink) readWork() (w work, err error) {
	for _, dir := range append(s.formerWorkDirs(), s.workDir()) {
		err := s.eachEntry(dir, func(e fs.DirEntry) error {
			if n, ok := s.parseName(e.Name()); ok && n.isPending {
				n.path = filepath.Join(dir, e.Name())
				w.pending = append(w.pending, n)
			} else if mark, ok := parseMark(e.Name()); ok && dir == s.workDir() {
				w.marks = append(w.marks, mark)
			} else if ok {
				w.hasMoved = true
			} else if f, ok := parseFork(dir, e.Name()); ok {
				w.forks = append(w.forks, f)
			}
			return nil
		})
		if err != nil {
			return w, err
		}
	}
	return w, nil
}

// isComplete reports whether the work directory accounts for all files of an owner.
func (w work) isComplete(of *owner) bool {
	return of != nil && of.Sink != "" && len(w.marks) > 0 && !w.hasMoved
}

func (s *sink) markPath(checkpoint uint64) string {
	return filepath.Join(s.workDir(), fmt.Sprintf("%s%08d", markPrefix, checkpoint))
}

func parseMark(name string) (checkpoint uint64, ok bool) {
	number, ok := strings.CutPrefix(name, markPrefix)
	checkpoint, err := strconv.ParseUint(number, 10, 64)
	return checkpoint, ok && err == nil
}

// A highWater is the latest mark that this process has set in its attempt. Each host renames only such a mark, and
// only upwards, so hosts need no lock between them, and leave at most one mark each.
type highWater struct {
	mu         sync.Mutex
	isSet      bool
	checkpoint uint64
}

func (h *highWater) reset() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.isSet = false
}

// raiseMark records that files of a checkpoint may be visible.
func (s *sink) raiseMark(checkpoint uint64) error {
	h := &s.mark
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.isSet && checkpoint <= h.checkpoint {
		return nil
	}

	path := s.markPath(checkpoint)
	if !h.isSet || os.Rename(s.markPath(h.checkpoint), path) != nil { // another host may have renamed it
		if err := s.makeWorkDir(); err != nil {
			return err
		}
		f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
		if err == nil {
			err = f.Close()
		}
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return s.pathError("create", path, err)
		}
	}
	h.isSet, h.checkpoint = true, checkpoint
	return nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// isMissing reports whether a file is known not to exist.
func isMissing(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// removeFile removes a file, unless it is gone already.
func (s *sink) removeFile(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return s.pathError("remove", path, err)
	}
	return nil
}
