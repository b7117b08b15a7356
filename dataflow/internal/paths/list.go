// Package paths finds the files that a path stands for: a file, the files below a directory, or the
// matches of a pattern.
package paths

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Listing contains the regular files that a path stands for.
type Listing struct {
	Files []string      // in the order of names
	Infos []os.FileInfo // of Files
	// Unlisted has an error for each file or directory that could not be inspected. There may be
	// files behind it, so callers must not ignore it.
	Unlisted operator.Unlisted
	Missing  error // set if there is nothing at the path, which is not a pattern
}

// List finds the file at a path, all files below a directory that are not hidden, or the matches of
// a pattern.
func List(path string) (l Listing, err error) {
	info, err := os.Stat(path)
	switch {
	case err == nil && info.IsDir():
		l.addBelow(path)
	case err == nil && !info.Mode().IsRegular():
		return l, fmt.Errorf("read %q: not a regular file; pipe it into the flow and read \"-\"", path)
	case err == nil:
		l.Files, l.Infos = []string{path}, []os.FileInfo{info}
	case !HasVanished(path, err):
		l.addError(err)
	case !IsPattern(path):
		l.Missing = err
	default:
		if _, err := filepath.Match(path, ""); err != nil {
			return l, fmt.Errorf("read %q: %w", path, err)
		}
		l.addFiles(l.matches(path))
	}
	return l, nil
}

func (l *Listing) addError(err error) {
	l.Unlisted = append(l.Unlisted, fmt.Errorf("read: %w", err))
}

// addFiles adds the regular files among paths that were just found. A dangling link is an error,
// because its target may be on a file system that is not mounted.
func (l *Listing) addFiles(paths []string) {
	stat := func(_ int, path string) (os.FileInfo, error) { return os.Stat(path) }
	for i, r := range Each(context.Background(), paths, stat) {
		switch path := paths[i]; {
		case r.Err == nil && r.Value.Mode().IsRegular():
			l.Files, l.Infos = append(l.Files, path), append(l.Infos, r.Value)
		case r.Err != nil && !HasVanished(path, r.Err):
			l.addError(r.Err)
		}
	}
}

// HasVanished reports whether err means that there is nothing at the path any more, not even a
// dangling link.
func HasVanished(path string, err error) bool {
	if !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	_, err = os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// addBelow adds the files below a directory.
func (l *Listing) addBelow(dir string) {
	var paths []string
	dir += string(filepath.Separator) // WalkDir would not follow a link to the directory
	_ = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil && !HasVanished(path, err):
			l.addError(err)
		case err != nil:
		case path != dir && IsHidden(d.Name()) && d.IsDir():
			return fs.SkipDir
		case path != dir && IsHidden(d.Name()) || d.IsDir():
		default:
			paths = append(paths, path)
		}
		return nil
	})
	l.addFiles(paths)
}

// IsHidden reports whether all readers leave out a name in a directory.
func IsHidden(name string) bool { return strings.HasPrefix(name, ".") }

// IsPattern reports whether a path has characters that are special to [filepath.Match].
func IsPattern(path string) bool {
	if runtime.GOOS == "windows" {
		return strings.ContainsAny(path, `*?[`)
	}
	return strings.ContainsAny(path, `*?[\`)
}

// matches returns the paths that match a pattern. Unlike [filepath.Glob] it adds errors for
// directories that cannot be read, and a name that begins with a dot matches only a pattern that
// does.
func (l *Listing) matches(pattern string) (paths []string) {
	dir, last := filepath.Split(pattern)
	dirs := []string{dir}
	if above := strings.TrimRight(dir, string(filepath.Separator)); IsPattern(above) {
		dirs = l.matches(above)
	}

	for _, dir := range dirs {
		if IsPattern(last) {
			paths = append(paths, l.matchingEntries(dir, last)...)
		} else if l.hasEntry(dir, last) {
			paths = append(paths, filepath.Join(dir, last))
		}
	}
	return paths
}

// hasEntry reports whether a directory has an entry with a name. It adds an error if the directory
// cannot be searched, also if it is a dangling link.
func (l *Listing) hasEntry(dir, name string) bool {
	_, err := os.Lstat(filepath.Join(dir, name))
	if errors.Is(err, fs.ErrNotExist) {
		dir = filepath.Join(dir, ".")
		if _, err = os.Stat(dir); err == nil || HasVanished(dir, err) {
			return false
		}
	}
	if err != nil && !errors.Is(err, syscall.ENOTDIR) {
		l.addError(err)
	}
	return err == nil
}

// matchingEntries returns the paths of a directory's entries that match a pattern.
func (l *Listing) matchingEntries(dir, pattern string) (paths []string) {
	dir = filepath.Join(dir, ".")
	info, err := os.Stat(dir)
	if err == nil && !info.IsDir() {
		return nil
	}
	var entries []fs.DirEntry
	if err == nil {
		entries, err = os.ReadDir(dir)
	}
	if err != nil && !HasVanished(dir, err) {
		l.addError(err)
	}

	for _, e := range entries {
		if IsHidden(e.Name()) && !IsHidden(pattern) {
			continue
		}
		if ok, err := filepath.Match(pattern, e.Name()); ok && err == nil {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths
}

// maxConcurrent is the number of files that Each inspects at the same time. On a network or a disk
// each of them takes a while.
const maxConcurrent = 8

// A Result is the result of inspecting one file.
type Result[R any] struct {
	Value R
	Err   error
}

// Each calls inspect for several files at a time, and returns the results in the order of paths.
// When ctx ends, the remaining results are zero.
func Each[R any](
	ctx context.Context, paths []string, inspect func(i int, path string) (R, error),
) []Result[R] {
	all := make([]Result[R], len(paths))
	var next atomic.Int64
	var running sync.WaitGroup
	for range min(maxConcurrent, len(paths)) {
		running.Go(func() {
			for i := int(next.Add(1)) - 1; i < len(paths) && ctx.Err() == nil; i = int(next.Add(1)) - 1 {
				all[i].Value, all[i].Err = inspect(i, paths[i])
			}
		})
	}
	running.Wait()
	return all
}
