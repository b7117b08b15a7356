package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/transfer/internal/manifest"
)

// A marker is released only when the ledger has all versions of its manifest. A commit adds a file to the ledger after
// it has moved the file to its path and synced the directory. So neither a watcher nor a crash, nor a power cut, finds
// the marker without its files. One call commits the tokens of all subtasks, so the order holds among them, too.
//
// Each step can be repeated after a crash. The backlog on disk keeps a marker until it has been stored and reported.
// Its manifest is removed only after that, which tells a repeated commit not to hold the marker again.

// Suffixes of the hidden files that belong to the hidden file of a marker.
const (
	manifestSuffix = ".manifest"
	// releasedMark tells the assembler of [Files] to emit the marker.
	releasedMark = ".released"
)

// A heldMarker is a complete marker in the hidden directory.
type heldMarker struct {
	wholeFile

	awaited  []manifest.Entry // with paths below the sink's directory
	isLoaded bool             // the manifest has been read
	isStale  bool             // some of awaited may have been stored
	isMarked bool             // it has its releasedMark
}

// pending describes the marker. It leaves out the versions that the following sink is storing.
func (m *heldMarker) pending(unconfirmed map[string]uint64) Pending {
	p := Pending{Path: string(m.Path), Version: m.Version, Size: m.Size, IsHeld: true}
	for _, e := range m.awaited {
		if unconfirmed[e.Path] >= e.Version {
			continue
		}
		p.Awaited++
		if p.Awaited <= maxFirstAwaited {
			p.FirstAwaited = append(p.FirstAwaited, e.Path)
		}
	}
	return p
}

// hold adds a marker to the backlog, where it replaces an earlier version.
func (s *store) hold(b *backlog, w wholeFile) {
	key, m := hashPath(string(w.Path)), &heldMarker{wholeFile: w}
	other := b.Held[key]
	switch {
	case other != nil && other.Name == w.Name:
		return
	case other != nil && other.Version > w.Version, s.isSettled(w.Name):
		b.discard(m)
		return
	case other != nil:
		m.WasFree = m.WasFree || other.WasFree // the sink still does not own the path
		b.discard(other)
	}
	b.Held[key] = m
	b.recheckAbove([]File{{Path: string(w.Path)}})
}

// isSettled reports whether an earlier commit has stored, refused or replaced a marker.
func (s *store) isSettled(name string) bool {
	_, err := os.Lstat(s.hiddenPath(name + manifestSuffix))
	return errors.Is(err, os.ErrNotExist)
}

// drop removes a marker from the backlog.
func (b *backlog) drop(m *heldMarker) {
	delete(b.Held, hashPath(string(m.Path)))
	b.discard(m)
}

func (b *backlog) discard(m *heldMarker) {
	b.obsolete = append(b.obsolete, m.Name+manifestSuffix, m.Name+releasedMark, m.Name)
}

// recheckAbove makes the markers in and above the directories of some files look at the ledger again.
func (b *backlog) recheckAbove(files []File) {
	if len(b.Held) == 0 {
		return
	}
	dirs := map[string]bool{}
	for _, f := range files {
		for dir := path.Dir(f.Path); !dirs[dir]; dir = path.Dir(dir) {
			dirs[dir] = true
		}
	}
	for _, m := range b.Held {
		m.isStale = m.isStale || dirs[path.Dir(string(m.Path))]
	}
}

// release stores the markers that wait for nothing, and repeats that, because markers also wait for markers.
func (s *store) release(ctx context.Context, b *backlog) error {
	for {
		ready, err := s.findReady(b)
		if err != nil || len(ready) == 0 {
			return err
		}
		if !s.shows {
			return s.markReleased(ready)
		}

		var files []wholeFile
		for _, m := range ready {
			files = append(files, m.wholeFile)
		}
		if err := s.showAll(ctx, b, files); err != nil {
			return err
		}
		for _, m := range ready {
			b.drop(m) // also if it was refused
		}
	}
}

// markReleased lets [Files] emit markers. They stay in the backlog until a commit has them as ordinary files.
func (s *store) markReleased(markers []*heldMarker) error {
	for _, m := range markers {
		if err := setMark(s.hiddenPath(m.Name + releasedMark)); err != nil {
			return s.describeError("release", string(m.Path), err)
		}
		m.isMarked = true
	}
	return nil
}

// findReady returns the markers that wait for nothing, in the order of their versions.
func (s *store) findReady(b *backlog) (ready []*heldMarker, err error) {
	for _, m := range b.Held {
		if !m.isLoaded {
			if err := s.readManifest(b, m); err != nil {
				return nil, err
			}
		} else if m.isStale {
			m.awaited = slices.DeleteFunc(m.awaited, func(e manifest.Entry) bool { return !b.awaits(m, e) })
		}
		m.isStale = false
		if len(m.awaited) == 0 && !m.isMarked {
			ready = append(ready, m)
		}
	}
	slices.SortFunc(ready, func(a, b *heldMarker) int { return cmp.Compare(a.Version, b.Version) })
	return ready, nil
}

// readManifest finds the files that a marker waits for.
func (s *store) readManifest(b *backlog, m *heldMarker) error {
	if err := b.ledger.Load(); err != nil {
		return s.describeError("read the list of stored files", "", err)
	}
	dir, _ := path.Split(string(m.Path))
	f, err := os.Open(s.hiddenPath(m.Name + manifestSuffix))
	if err == nil {
		defer f.Close()
		m.awaited = nil
		err = manifest.Read(f, func(e manifest.Entry) {
			e.Path = dir + e.Path
			if b.awaits(m, e) && !s.isThere(b, e) {
				m.awaited = append(m.awaited, e)
			}
		})
	}
	if err != nil {
		return fmt.Errorf("%w; if it is damaged, remove %q and send the marker again",
			s.describeError("read the manifest of", string(m.Path), err), s.hiddenPath(m.Name+manifestSuffix))
	}

	m.isLoaded = true
	if len(m.awaited) > 0 {
		s.site.Log.Info("holding a marker until the files before it are stored", "marker", string(m.Path),
			"files", len(m.awaited), "first", m.awaited[0].Path)
	}
	return nil
}

// awaits reports whether a marker must wait for an entry of its manifest. It does not wait for a younger marker in its
// own directory, because that one waits for it. Versions only break ties: a marker that is sent again keeps its age.
func (b *backlog) awaits(m *heldMarker, e manifest.Entry) bool {
	if b.ledger.Version(e.Path) >= e.Version {
		return false
	}
	if path.Dir(e.Path) != path.Dir(string(m.Path)) {
		return true
	}
	sibling := b.Held[hashPath(e.Path)]
	return sibling == nil || cmp.Or(sibling.Modified.Compare(m.Modified), cmp.Compare(sibling.Version, m.Version)) < 0
}

// isThere reports whether the directory has a file that the ledger does not know, with the size and the modification
// time of an entry. An earlier release or another state may have stored it, or a user may have copied it there.
func (s *store) isThere(b *backlog, e manifest.Entry) bool {
	if !s.shows || b.ledger.Version(e.Path) != 0 || checkPath(e.Path) != nil {
		return false
	}
	info, err := os.Lstat(s.pathOf(e.Path))
	if err != nil || !info.Mode().IsRegular() || info.Size() != e.Size {
		return false
	}
	if exists(s.hiddenPath(hashPath(e.Path) + guardMark)) {
		return false // it differs from the version that was refused
	}
	return slices.ContainsFunc(timeResolutions, func(d time.Duration) bool {
		return info.ModTime().Equal(e.Modified.Truncate(d))
	})
}

// timeResolutions are those to which file systems and copying tools truncate modification times.
var timeResolutions = []time.Duration{time.Nanosecond, 100 * time.Nanosecond, time.Microsecond, time.Second}
