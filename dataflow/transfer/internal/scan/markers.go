package scan

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/transfer/internal/journal"
	"github.com/flyball-stream/flyball/dataflow/transfer/internal/manifest"
)

// A marker enters the journal only after the files below its directory, with a manifest of their versions.
//
// The listing that finds a marker may have passed a directory before the last data was written to it. So the manifest
// comes from a second walk, which begins after the marker was seen. It finds each file that was written before the
// marker and still exists. If the journal lacks the current state of such a file, the marker is held until a later
// listing.

// A Held marker is not in the journal, because files below its directory are changing or cannot be read.
type Held struct {
	Path string
	Size int64
	// Awaited has the sorted paths of these files.
	Awaited []string
}

// A marker is a marker file that has been unchanged for the quiet period.
type marker struct {
	journal.Entry
	candidate
}

// A hold has the files that were below a marker's directory when its wait began. Later files do not prolong the wait,
// or a steady flow of them would hold the marker forever.
type hold struct {
	state uint64 // of the marker; see candidate
	files map[journal.Key]bool
}

// A census describes the files below a directory.
type census struct {
	dir      string // empty for the root, otherwise with a slash at its end
	files    map[journal.Key]bool
	manifest []byte
	unsent   []unsent
}

// An unsent file or directory is not in the journal in its current state.
type unsent struct {
	path     string
	modified time.Time
	isDir    bool
}

// manyMarkers is the number of markers in one directory and listing above which the log warns of their cost.
const manyMarkers = 100

// addMarkers adds the markers of the listing to the journal, or holds them. Deeper markers come first, because those
// above wait for them. Markers in one directory follow in the order of their modification times.
func (l *listing) addMarkers(ctx context.Context) error {
	byDir := map[string][]marker{}
	for _, m := range l.markers {
		dir, _ := path.Split(m.Path)
		byDir[dir] = append(byDir[dir], m)
	}
	for _, dir := range slices.Backward(slices.Sorted(maps.Keys(byDir))) {
		markers := byDir[dir]
		slices.SortFunc(markers, func(a, b marker) int { return compareAges(a.Modified, a.Path, b.Modified, b.Path) })
		if len(markers) > manyMarkers {
			l.Site.Log.Warn("a directory has many markers, and each is sent with a list of all its files; give each "+
				"marker a directory, or narrow the pattern", "directory", l.fullPath(dir), "count", len(markers))
		}

		c := &census{dir: dir, files: map[journal.Key]bool{}}
		l.walk(ctx, c, strings.TrimSuffix(dir, "/"))
		for _, m := range markers {
			if ctx.Err() != nil { // the census may be incomplete
				return ctx.Err()
			}
			if err := l.addMarker(m, c); err != nil {
				return err
			}
		}
	}
	return nil
}

func compareAges(a time.Time, pathA string, b time.Time, pathB string) int {
	return cmp.Or(a.Compare(b), cmp.Compare(pathA, pathB))
}

// addMarker adds a marker to the journal and to the census of its directory, or holds it.
func (l *listing) addMarker(m marker, c *census) error {
	key := journal.KeyOf(m.Path)
	if !c.files[key] {
		return nil // the marker has vanished, perhaps with its directory
	}
	h, wasHeld := l.holds[key]
	if !wasHeld || h.state != m.state || !c.hasAll(h.files) { // a missing file may have been renamed
		h = hold{m.state, c.files}
	}

	if awaited := l.awaited(m, h, c); len(awaited) > 0 {
		if !wasHeld {
			l.Site.Log.Info("holding a marker until the files below its directory are quiet and readable",
				"marker", l.fullPath(m.Path), "files", len(awaited), "first", l.fullPath(awaited[0]))
		}
		l.holding[key], l.changing[key] = h, m.candidate
		l.held = append(l.held, Held{m.Path, m.Size, awaited})
		if slices.ContainsFunc(awaited, l.isUnreadable) {
			l.unreadable[m.Path] = true // for the markers that wait for this one
			l.stuck++
		} else {
			l.untilQuiet = min(l.untilQuiet, l.Settle)
		}
		return nil
	}

	m.ChunkSize = l.ChunkSize
	err := l.Journal.AddAfter(m.Entry, func(version uint64) error {
		m.Version = version
		return l.Manifests.Put(m.ManifestID(), c.manifest)
	})
	c.name(m.Entry)
	c.unsent = slices.DeleteFunc(c.unsent, func(u unsent) bool { return u.path == m.Path })
	return err
}

// isUnreadable reports whether a path or a directory above it is a problem of the listing.
func (l *listing) isUnreadable(file string) bool {
	for ; file != "."; file = path.Dir(file) {
		if l.unreadable[file] {
			return true
		}
	}
	return false
}

// awaited returns the sorted paths that hold a marker.
func (l *listing) awaited(m marker, h hold, c *census) (paths []string) {
	for _, u := range c.unsent {
		dir, _ := path.Split(u.path)
		isSibling := dir == c.dir && l.Names.IsMarker(u.path)
		switch {
		case u.isDir:
		case !h.files[journal.KeyOf(u.path)], u.path == m.Path:
			continue
		case isSibling && compareAges(u.modified, u.path, m.Modified, m.Path) > 0:
			continue
		}
		paths = append(paths, u.path)
	}
	slices.Sort(paths)
	return paths
}

// walk adds the files below a directory to a census.
func (l *listing) walk(ctx context.Context, c *census, dir string) {
	entries, err := os.ReadDir(l.fullPath(dir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.unsent = append(c.unsent, unsent{path: dir, isDir: true})
	}
	for _, e := range entries {
		switch file := path.Join(dir, e.Name()); {
		case ctx.Err() != nil:
			return
		case e.IsDir() && l.Names.Enters(file):
			l.walk(ctx, c, file)
		case e.Type().IsRegular() && l.Names.Accepts(file):
			c.files[journal.KeyOf(file)] = true
			l.count(c, file, e)
		}
	}
}

// count adds a file to a census. A file that has just vanished is unsent, because it may have been renamed.
func (l *listing) count(c *census, file string, e fs.DirEntry) {
	now, err := l.stateOf(file, e)
	latest, ok := l.Journal.Find(file, now.Size, now.Modified)
	switch {
	case err != nil || !ok || latest.Identity != now.Identity:
		c.unsent = append(c.unsent, unsent{path: file, modified: now.Modified})
	case latest.Kind == journal.Send:
		now.Version = latest.Version
		c.name(now)
	}
}

// stateOf returns the current size, modification time and identity of a file.
func (l *listing) stateOf(file string, e fs.DirEntry) (journal.Entry, error) {
	if !hasExactListings {
		f, err := Open(l.fullPath(file))
		if err != nil {
			return journal.Entry{}, err
		}
		return journal.Entry{Path: file, Size: f.Size, Modified: f.Modified, Identity: f.Listed}, f.Close()
	}
	info, err := e.Info()
	if err != nil {
		return journal.Entry{}, err
	}
	return journal.Entry{Path: file, Size: info.Size(), Modified: info.ModTime(), Identity: identityOf(info)}, nil
}

// name adds a version to the manifest.
func (c *census) name(e journal.Entry) {
	c.manifest = manifest.Append(c.manifest, manifest.Entry{
		Path: e.Path[len(c.dir):], Version: e.Version, Size: e.Size, Modified: e.Modified,
	})
}

func (c *census) hasAll(files map[journal.Key]bool) bool {
	for key := range files {
		if !c.files[key] {
			return false
		}
	}
	return true
}
