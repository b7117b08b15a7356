package snapshot

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/flyball-stream/flyball/actors/internal/commitlog"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
)

var (
	// ErrFenced reports that a newer generation has begun. The older owner must stop.
	ErrFenced = errors.New("another generation owns the state directory")
	// ErrLocked reports that another process, or another store in this process, has the directory open.
	ErrLocked = errors.New("another process has the state directory open; " +
		"stop it or name another directory")
	// ErrNotFound reports that the directory has no such checkpoint.
	ErrNotFound = errors.New("no such checkpoint; the command checkpoints list shows them")
	// ErrDamaged reports that the directory holds checkpoints, but none that can be restored.
	ErrDamaged = errors.New("no checkpoint can be restored; restore the directory from a copy, " +
		"or move it away to start over")
	// ErrClosed reports that the store has been closed.
	ErrClosed = errors.New("the snapshot store is closed")
)

// Config configures a Store. Dir and Flow are required.
type Config struct {
	Dir    string // created if it does not exist
	Flow   string // name of the flow whose state the directory holds
	Retain int    // number of checkpoints to keep, besides savepoints; default 3
	// MemoryBytes limits the memory of tables and of the mapping of the active volume; default 64 MiB.
	MemoryBytes int64
	Logger      *slog.Logger // default slog.Default()
	// DiskFailed is called with each error of the directory's files, if it is not nil. It must not wait.
	DiskFailed func(error)

	volumeBytes int64 // smallest size of a volume; tests lower it
	disk        volume.Disk
}

func (c Config) withDefaults() Config {
	if c.Retain <= 0 {
		c.Retain = 3
	}
	if c.MemoryBytes <= 0 {
		c.MemoryBytes = 64 << 20
	}
	c.volumeBytes = cmp.Or(c.volumeBytes, defaultVolumeBytes)
	c.Logger = cmp.Or(c.Logger, slog.Default())
	c.disk.Failed = c.DiskFailed
	return c
}

const (
	volumePrefix   = "volume-"
	manifestPrefix = "checkpoint-"
)

// A Store holds the checkpoints of one flow in one directory. Its methods may be called by any goroutine.
//
// Locks are taken in the order collecting, mu, the log, index.
type Store struct {
	cfg          Config
	unlock       func() error
	id           Identity
	identityFile fs.FileInfo // tells whether the directory was replaced
	dirFile      fs.FileInfo // the same, if the identity is gone
	sequence     atomic.Uint64
	sealing      sync.WaitGroup // the previous active volume is being sealed
	replicas     volume.Replicas
	repairs      repairs
	log          *commitlog.Log
	pending      pendingChanges
	logDamaged   atomic.Pointer[Damage] // nil unless a log is known to be damaged

	collecting slowMutex // held while space is freed

	mu         slowMutex  // held while files in the directory change; guards the next three fields
	owner      Generation // the generation that may write; 0 before Begin
	lastVolume uint64     // number of the newest volume
	closed     bool

	index index
}

// A slowMutex is a mutex for work that may take seconds, such as copying a directory. It is a channel because the
// virtual time of testing/synctest stands still while a goroutine waits for a sync.Mutex.
type slowMutex chan struct{}

func newSlowMutex() slowMutex { return make(slowMutex, 1) }

func (m slowMutex) Lock()   { m <- struct{}{} }
func (m slowMutex) Unlock() { <-m }

// checkOwner returns an error unless g is the current generation. The caller holds mu.
func (s *Store) checkOwner(g Generation) error {
	if s.closed {
		return ErrClosed
	}
	if g == 0 || g != s.owner {
		return fmt.Errorf("generation %d: %w (now %d)", g, ErrFenced, s.owner)
	}
	return nil
}

// IsOwner reports whether a generation has begun since the store was opened, and no later one.
func (s *Store) IsOwner(g Generation) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.checkOwner(g) == nil
}

// Open opens a state directory and creates it if it does not exist. It repairs the volumes that a crash
// left unsealed, and folds a local commit log. Data that cannot be read is reported later, by [Store.Latest]. Open
// fails if the directory is locked, belongs to another flow or holds files of other software.
func Open(cfg Config) (s *Store, err error) {
	defer wrap(&err, "open state directory %s", cfg.Dir)
	lock, err := LockDir(cfg.Dir)
	if err != nil {
		return nil, err
	}
	return open(cfg.withDefaults(), lock.Unlock)
}

// open opens a store or a view. It calls unlock if it fails, and otherwise Close does.
func open(cfg Config, unlock func() error) (*Store, error) {
	s := &Store{cfg: cfg, unlock: unlock, collecting: newSlowMutex(), mu: newSlowMutex()}
	s.replicas.Root = cfg.Dir
	s.repairs.wake, s.repairs.running = make(chan struct{}, 1), newSlowMutex()
	s.cfg.disk.Replicas, s.cfg.disk.Damaged = &s.replicas, s.reportDamage

	s.log = commitlog.New(s.cfg.disk, cfg.Dir)
	if err := s.scan(); err != nil {
		return nil, errors.Join(err, s.closeVolumes(), unlock())
	}
	if err := s.FoldLocalLog(); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// ID returns the identity of the directory, a ULID.
func (s *Store) ID() string { return s.id.ID }

// Close releases the directory. All writers must have ended. If a volume cannot be sealed, Close returns an error
// and leaves the volume as a crash would: everything durable is still there.
func (s *Store) Close() (err error) {
	defer wrap(&err, "close state directory %s", s.cfg.Dir)
	err = s.sealActive()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil
	}

	s.closed = true
	s.log.Close()
	s.sealing.Wait()
	return errors.Join(err, s.closeVolumes(), s.unlock())
}

// sealActive seals the active volume. If a volume of this process turns out to be damaged, it rescues the segments that
// Badger still has in memory.
func (s *Store) sealActive() (err error) {
	s.mu.Lock()
	s.sealing.Wait()
	if v := s.index.active; v != nil && !s.closed {
		err = v.Suspend()
		if v.Damage() != nil {
			err = nil
		}
	}
	s.mu.Unlock()

	if slices.ContainsFunc(s.unevacuated(), func(v *trackedVolume) bool { return !v.created.IsZero() }) {
		err = errors.Join(err, s.evacuate())
	}
	return err
}

// volumes returns all volumes that can be read, oldest first.
func (s *Store) volumes() []*trackedVolume {
	s.index.Lock()
	defer s.index.Unlock()
	return slices.Clone(s.index.volumes)
}

func (s *Store) closeVolumes() (err error) {
	for _, v := range s.index.volumes {
		err = errors.Join(err, v.Close())
	}
	return err
}

// scan builds the index from the files in the directory and removes files that nothing needs.
func (s *Store) scan() error {
	d, x := s.cfg.disk, &s.index
	x.segments = map[segmentKey]*segment{}
	x.retained = map[uint64][]*segment{}
	x.inProgress = map[uint64][]*segment{}

	var err error
	if s.id, err = identify(d, s.cfg.Dir, s.cfg.Flow); err != nil {
		return err
	}
	if s.identityFile, err = statNow(filepath.Join(s.cfg.Dir, identityName)); err != nil {
		return err
	}
	if s.dirFile, err = statNow(s.cfg.Dir); err != nil {
		return err
	}
	if err := volume.CheckBadger(d, s.cfg.Dir, s.cfg.Logger); err != nil {
		return err
	}

	names, err := d.List(s.cfg.Dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		// A crash interrupted the writing of this file or the removal of this directory.
		if strings.HasSuffix(name, volume.GoneSuffix) || strings.HasSuffix(name, volume.PartSuffix) {
			err = errors.Join(err, d.RemoveAll(filepath.Join(s.cfg.Dir, name)))
		}
	}
	for _, id := range numbers(names, volumePrefix) {
		s.lastVolume = id
		err = errors.Join(err, s.addVolume(volumeDir(s.cfg.Dir, id)))
	}
	if err != nil {
		return err
	}

	if err := s.readCatalogue(numbers(names, manifestPrefix), numbers(names, commitlog.Prefix)); err != nil {
		return err
	}
	return errors.Join(s.indexCheckpoints(), s.removeUnlistedManifests(), s.removeUnlistedLogs())
}

// numbers returns, in ascending order, the numbers that follow prefix in names.
func numbers(names []string, prefix string) (ids []uint64) {
	for _, name := range names {
		digits, ok := strings.CutPrefix(name, prefix)
		if id, err := strconv.ParseUint(digits, 10, 64); ok && err == nil {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

func volumeDir(dir string, id uint64) string {
	return filepath.Join(dir, fmt.Sprintf("%s%08d", volumePrefix, id))
}

// addVolume adds a volume of an earlier process to the index, or notes that it is unreadable. It returns an error only
// if the system failed to read the volume, because the next attempt may succeed.
func (s *Store) addVolume(dir string) error {
	x := &s.index
	opened, keys, err := s.openVolume(dir)
	if volume.FailedIO(err) {
		return err
	}
	if err != nil {
		x.unreadable = append(x.unreadable, Damage{Path: dir, Err: err})
		return nil
	}

	v := &trackedVolume{Volume: opened, dir: dir}
	x.volumes = append(x.volumes, v)
	for _, k := range keys {
		if x.segments[k] == nil {
			x.add(k, v)
			continue
		}
		// The segment has been moved. A crash may have torn the new copy, and damage may have been the reason for it.
		if _, err := v.Get(k[:], nil); err == nil {
			x.move(k, v)
		} else if volume.FailedIO(err) {
			return err
		}
	}
	return nil
}

// openVolume opens a volume of an earlier process and returns the keys of its segments.
func (s *Store) openVolume(dir string) (v *volume.Volume, keys []segmentKey, err error) {
	if v, err = volume.Open(s.cfg.disk, dir, s.cfg.Logger); err != nil {
		return nil, nil, err
	}

	invalid := 0
	err = v.EachKey(func(key []byte) {
		if len(key) != len(segmentKey{}) {
			invalid++
			return
		}
		keys = append(keys, segmentKey(key))
	})
	if err == nil && invalid > 0 {
		err = fmt.Errorf("%d of its keys are not of segments", invalid)
	}
	if err != nil {
		return nil, nil, errors.Join(err, v.Close())
	}
	return v, keys, nil
}

// volumeGap is how many numbers of volumes a damaged store skips. A new volume must not get the name of a missing one,
// which it would replace in the replicas.
const volumeGap = 1 << 16

// indexCheckpoints finds the segments of the retained checkpoints and forgets all others. It returns an error only if
// the system failed to read a manifest. Damaged checkpoints are noted in the index.
func (s *Store) indexCheckpoints() error {
	x := &s.index
	x.damaged = map[uint64]error{}
	x.closedUpTo = x.catalogue.checkpoint
	for _, e := range x.catalogue.entries {
		m, err := s.loadManifest(e.ID)
		if err == nil {
			x.past = m.Past
			x.retained[e.ID], err = s.findSegments(m)
		}
		if volume.FailedIO(err) {
			return err
		}
		if err != nil {
			x.damaged[e.ID] = err
		}
	}
	x.recount()
	if len(x.damaged) > 0 {
		s.lastVolume += volumeGap
		s.repairs.request()
	}
	return nil
}

var defaultVolumeBytes int64 = 16 << 20

// UseSmallVolumes makes all stores reserve less space. It is for the TestMain of a package that starts thousands of
// jobs on tmpfs, where a reservation allocates memory.
func UseSmallVolumes() { defaultVolumeBytes = 2 << 20 }
