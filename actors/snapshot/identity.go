package snapshot

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/gofrs/flock"
	"github.com/oklog/ulid/v2"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/durable"
)

const (
	identityName = "FLYBALL"
	lockName     = "LOCK"
)

// An Identity names the flow whose state a directory holds, and the directory itself.
type Identity struct {
	Flow string
	// ID is a ULID that is made with the directory. Replicas of the directory have the same ID.
	ID string
}

// Owner returns the identity of a state directory. It opens and locks nothing. The error wraps [os.ErrNotExist] if dir
// is not a state directory.
func Owner(dir string) (Identity, error) { return readIdentity(volume.Disk{}, dir) }

func readIdentity(d volume.Disk, dir string) (i Identity, err error) {
	err = readRecord(d, filepath.Join(dir, identityName), &i)
	if errors.Is(err, volume.ErrChecksum) {
		err = fmt.Errorf("%s: %w; restore it from a copy, or move the directory away to start over or to resume from "+
			"-copies-url", identityName, err)
	}
	return i, err
}

// HasLostIdentity reports whether the identity file of a state directory is damaged or missing, so that [Open] fails.
func HasLostIdentity(dir string) bool {
	_, err := Owner(dir)
	if errors.Is(err, fs.ErrNotExist) {
		files, _ := os.ReadDir(dir) // Open reports this error
		return slices.ContainsFunc(files, func(e fs.DirEntry) bool { return isStateFile(e.Name()) })
	}
	return errors.Is(err, volume.ErrChecksum)
}

func isStateFile(name string) bool {
	return name == catalogueName || strings.HasPrefix(name, volumePrefix)
}

// LockDir creates a directory if it does not exist, and locks it against other processes and against other stores in
// this process. The lock ends with Unlock or with the process. The error wraps [ErrLocked] if the directory is locked
// already.
func LockDir(dir string) (*flock.Flock, error) {
	if fi, err := os.Stat(dir); err == nil && !fi.IsDir() {
		return nil, errors.New("it is a file; name a directory")
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}

	lock := flock.New(filepath.Join(dir, lockName))
	locked, err := lock.TryLock()
	if lacksLocks(err) {
		return nil, fmt.Errorf("lock it: %w; without locks two processes could destroy the state, so name a "+
			"directory on another file system, or mount this one with locks", err)
	}
	if err != nil {
		return nil, fmt.Errorf("lock it: %w", err)
	}
	if !locked {
		return nil, ErrLocked
	}
	return lock, nil
}

// lacksLocks reports whether the error of a lock says that the file system has none.
func lacksLocks(err error) bool { return durable.IsUnsupported(err) || errors.Is(err, syscall.ENOLCK) }

// statNow is [os.Stat] for a later call of [os.SameFile]. On Windows, the first comparison looks the file up by its
// path, which another file may have by then.
func statNow(path string) (fs.FileInfo, error) {
	info, err := os.Stat(path)
	if err == nil {
		os.SameFile(info, info)
	}
	return info, err
}

// checkUnlocked returns [ErrLocked] if a directory is locked. It changes nothing in the directory.
func checkUnlocked(dir string) error {
	lock := flock.New(filepath.Join(dir, lockName), flock.SetFlag(os.O_RDONLY))
	locked, err := lock.TryRLock()
	if errors.Is(err, fs.ErrNotExist) || lacksLocks(err) {
		return nil
	}
	if err == nil && !locked {
		return ErrLocked
	}
	return errors.Join(err, lock.Unlock())
}

// identify returns the identity of a state directory, which must belong to the given flow. An empty directory gets a
// new identity.
func identify(d volume.Disk, dir, flow string) (Identity, error) {
	i, err := readIdentity(d, dir)
	if errors.Is(err, fs.ErrNotExist) {
		if err := checkFresh(dir); err != nil {
			return i, err
		}
		i = Identity{flow, ulid.Make().String()}
		return i, errors.Join(writeRecord(d, filepath.Join(dir, identityName), &i), d.SyncDir(dir))
	}
	if err == nil && i.Flow != flow {
		err = fmt.Errorf("it holds the state of flow %q, not of %q; name another directory", i.Flow, flow)
	}
	return i, err
}

// HistoryDir is a directory within a state directory that the store leaves alone. A program that runs a flow alone
// keeps the job's history there.
const HistoryDir = "history"

// checkFresh returns an error unless a directory without an identity is empty. It accepts the files that a crash during
// the first opening leaves.
func checkFresh(dir string) error {
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range files {
		switch name := e.Name(); {
		case name == lockName || name == identityName+volume.PartSuffix || name == "lost+found":
		case name == HistoryDir:
		case isStateFile(name):
			return fmt.Errorf("it has %s and no file %s; restore that from a copy, or move the "+
				"directory away to start over or to resume from -copies-url", name, identityName)
		default:
			return fmt.Errorf("it holds %s, which is not Flyball's; name an empty directory", name)
		}
	}
	return nil
}

// Renew is Adopt with a new identity.
func (s *Store) Renew() error { return s.Adopt(ulid.Make().String()) }

// Adopt gives a store without checkpoints the identity of a directory that it succeeds. No other goroutine may use the
// store meanwhile.
func (s *Store) Adopt(id string) (err error) {
	defer wrap(&err, "give state directory %s the identity %s", s.cfg.Dir, id)
	if len(s.List()) > 0 {
		return errors.New("it has checkpoints")
	}
	next := Identity{s.id.Flow, id}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.writeIdentity(next); err != nil {
		return err
	}
	s.id = next
	return nil
}

// writeIdentity replaces the file with the identity. The caller holds mu.
func (s *Store) writeIdentity(id Identity) error {
	path := filepath.Join(s.cfg.Dir, identityName)
	if err := writeRecord(s.cfg.disk, path, &id); err != nil {
		return err
	}
	written, err := statNow(path)
	if err != nil {
		return err
	}
	s.identityFile = written
	return s.cfg.disk.SyncDir(s.cfg.Dir)
}
