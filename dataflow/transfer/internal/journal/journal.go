// Package journal stores which versions of files a source sends.
//
// The scanner of a directory adds an [Entry] for each new version to a [Journal]. Readers get the
// entries in order from a [Cursor]. A reader gets the same entries again after a restart, so it can
// send the same versions again.
package journal

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow/durable"
)

// A Journal is an append-only file of entries. Any goroutine may use it. In memory it has about 80
// bytes for each file, but no paths.
type Journal struct {
	path  string
	lease *lease

	mu      sync.Mutex
	file    *os.File
	size    int64  // bytes that are synced; cursors read no further
	next    uint64 // version of the next entry
	pending []byte // entries that are not written yet
	latest  map[Key]state
	listed  bool // see WasListed

	entries   int   // number of entries in the file and in pending
	compacted int   // number of entries after the latest compaction, or 0
	rewrites  int   // number of compactions
	err       error // makes all further calls fail, because the file may have an incomplete end

	givenUp  int           // number of versions given up
	complete bool          // see Finish
	changed  chan struct{} // closed and replaced by notify
}

// state is the latest version of a file.
type state struct {
	version          uint64
	stamp            stamp
	identity, digest uint64
	kind             Kind // Send or Known
}

// versionsPerSecond is larger than the number of versions that a source adds in a second.
const versionsPerSecond = 1 << 20

// VersionAt returns the least version of a file that is found at a time: the number of seconds
// since 1970 times 2^20. So versions of different journals are in the order of their clocks.
func VersionAt(t time.Time) uint64 {
	return uint64(max(t.Unix(), 0))*versionsPerSecond + uint64(t.Nanosecond())*versionsPerSecond/1e9
}

// Open opens the journal at a path or creates it. Entries at its end that were not written
// completely are removed; no cursor has returned them.
//
// New versions are greater than all versions of the journal and than after. They are also greater
// than the versions of a lost journal, unless the clock was set back; see [VersionAt].
func Open(path string, after uint64, now time.Time) (*Journal, error) {
	j := &Journal{path: path, latest: map[Key]state{}, changed: make(chan struct{})}
	j.lease = takeLease(j)
	if err := j.lease.write(j, j.load); err != nil {
		return nil, errors.Join(fmt.Errorf("open journal %q: %w", path, err), j.Close())
	}
	j.next = max(j.next, after+1, VersionAt(now))
	return j, nil
}

func openAppending(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
}

// load opens the file, reads all entries and removes an incomplete end.
func (j *Journal) load() (err error) {
	if j.file, err = openAppending(j.path); err != nil {
		return err
	}

	in := bufio.NewReaderSize(j.file, 64<<10)
	for {
		line, err := in.ReadBytes('\n')
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		e, invalid := parse(trimNewline(line))
		if err != nil || invalid != nil {
			break
		}
		j.size += int64(len(line))
		if e.Kind == Note || e.Version >= j.next {
			j.apply(e)
		}
	}
	if info, err := j.file.Stat(); err != nil || info.Size() == j.size {
		return err
	}
	return os.Truncate(j.path, j.size) // on Windows, a file opened for appending cannot be cut
}

func trimNewline(line []byte) []byte { return line[:max(len(line)-1, 0)] }

// apply records the effect of an entry.
func (j *Journal) apply(e Entry) {
	j.next = max(j.next, e.Version+1)
	j.entries++
	switch k := KeyOf(e.Path); e.Kind {
	case Send, Known:
		j.latest[k] = state{e.Version, stampOf(e.Size, e.Modified), e.Identity, e.Digest, e.Kind}
	case Note:
		if s, ok := j.latest[k]; ok && s.version == e.Version {
			j.latest[k] = state{s.version, s.stamp, e.Identity, e.Digest, s.kind}
		}
	case GivenUp:
		delete(j.latest, k)
	case Listed:
		j.listed = true
	}
}

// Find returns the kind, path, version, identity and digest of the latest version of a file, and whether
// that has this size and modification time.
func (j *Journal) Find(path string, size int64, modified time.Time) (Entry, bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	s, ok := j.latest[KeyOf(path)]
	e := Entry{Kind: s.kind, Path: path, Version: s.version, Identity: s.identity, Digest: s.digest}
	return e, ok && s.stamp == stampOf(size, modified)
}

// WasListed reports whether the journal has an entry of the kind [Listed].
func (j *Journal) WasListed() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.listed
}

// Add adds an entry and sets its version. Cursors return it after the next Commit.
func (j *Journal) Add(e Entry) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.add(e)
}

// AddAfter is like Add, but first calls a function with the entry's version. If that fails, so does the journal.
func (j *Journal) AddAfter(e Entry, prepare func(version uint64) error) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if err := j.lease.write(j, func() error { return prepare(j.next) }); err != nil {
		return j.fail(fmt.Errorf("add %q to %q: %w", e.Path, j.path, err))
	}
	j.add(e)
	return nil
}

func (j *Journal) add(e Entry) {
	e.Version = j.next
	j.pending = e.append(j.pending)
	j.apply(e)
}

// GiveUp records that a version of a file could not be sent. The scanner will then treat the file
// as new, unless it has a later version already. The caller must call Commit before it stores a
// position after the version.
func (j *Journal) GiveUp(e Entry) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.givenUp++
	j.complete = false
	if j.latest[KeyOf(e.Path)].version == e.Version {
		j.add(Entry{Kind: GivenUp, Path: e.Path})
	}
}

// Forget makes a file count as new, if the journal has a version of it. It reports whether it has.
func (j *Journal) Forget(path string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	_, ok := j.latest[KeyOf(path)]
	if ok {
		j.add(Entry{Kind: GivenUp, Path: path})
	}
	return ok
}

// Note stores the identity and the digest of an entry, if it is still the latest version of its file.
func (j *Journal) Note(e Entry) {
	j.mu.Lock()
	defer j.mu.Unlock()
	s, ok := j.latest[KeyOf(e.Path)]
	if !ok || s.version != e.Version || s.identity == e.Identity && s.digest == e.Digest {
		return
	}
	note := Entry{Kind: Note, Version: e.Version, Path: e.Path, Identity: e.Identity, Digest: e.Digest}
	j.pending = note.append(j.pending)
	j.apply(note)
}

// Advance makes the versions of new entries at least as great as a version.
func (j *Journal) Advance(version uint64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.next = max(j.next, version)
}

// Pending returns the number of bytes that the next Commit writes.
func (j *Journal) Pending() int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return len(j.pending)
}

// Commit makes all added entries durable.
func (j *Journal) Commit() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.commit()
}

func (j *Journal) commit() error {
	if j.err != nil || len(j.pending) == 0 {
		return j.err
	}
	err := j.lease.write(j, func() error {
		if _, err := j.file.Write(j.pending); err != nil {
			return err
		}
		if j.size == 0 { // the file may be new
			if err := durable.SyncDir(filepath.Dir(j.path)); err != nil {
				return err
			}
		}
		return j.file.Sync()
	})
	if err != nil {
		return j.fail(fmt.Errorf("write to %q: %w", j.path, err))
	}

	j.size += int64(len(j.pending))
	j.pending = j.pending[:0]
	if cap(j.pending) > maxKept {
		j.pending = nil
	}
	j.notify()
	return nil
}

func (j *Journal) fail(err error) error {
	j.err = err
	j.notify()
	return err
}

// maxKept is the size, in bytes, up to which a buffer is kept for later entries.
const maxKept = 64 << 10

// notify wakes all goroutines that wait for a change.
func (j *Journal) notify() {
	close(j.changed)
	j.changed = make(chan struct{})
}

// Begin returns a mark for [Journal.Finish]. Call it before listing the directory.
func (j *Journal) Begin() (mark int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.givenUp
}

// Finish ends a listing and wakes waiting readers. Complete says that the journal has the current
// state of all files that the scanner has found. If a version was given up since the mark, the
// journal still counts as incomplete.
func (j *Journal) Finish(mark int, complete bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.complete = complete && mark == j.givenUp
	j.notify()
}

// Close closes the file. Entries that were not committed are lost.
func (j *Journal) Close() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lease.release(j)
	if j.file == nil {
		return nil
	}
	return j.file.Close()
}
