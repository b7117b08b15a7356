package control

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"github.com/flyball-stream/flyball/dataflow/durable"
)

// snapshots keeps the latest snapshot of the state in the files of hashicorp/raft. Those have a checksum of the state,
// but none of its index, its term and its voters. The seal of the store has that one. It implements
// [raft.SnapshotStore].
type snapshots struct {
	dir   string
	files *raft.FileSnapshotStore
	store *store
	mu    sync.RWMutex // a writer replaces the snapshot
}

func openSnapshots(dir string, s *store) (*snapshots, error) {
	files, err := raft.NewFileSnapshotStoreWithLogger(dir, 1, hclog.NewNullLogger())
	return &snapshots{dir: filepath.Join(dir, snapshotsName), files: files, store: s}, err
}

// checksumOf returns the checksum of the metadata on which raft acts.
func checksumOf(m *raft.SnapshotMeta) uint32 {
	b := fmt.Appendf(nil, "%d %s %d %d %d", m.Version, m.ID, m.Index, m.Term, m.ConfigurationIndex)
	for _, s := range m.Configuration.Servers {
		b = fmt.Appendf(b, " %d %q %q", int(s.Suffrage), s.ID, s.Address)
	}
	return crc32.Checksum(b, castagnoli)
}

// describe checks the state of the latest snapshot, and adds its metadata to a seal.
func (s *snapshots) describe(to *seal) error {
	m, err := s.latest()
	if m == nil {
		return err
	}
	if _, err := s.read(m); err != nil {
		return err
	}
	to.Covered, to.Snapshots[m.ID] = m.Index, checksumOf(m)
	return nil
}

// latest returns the latest snapshot whose metadata can be parsed, nil if there is none.
func (s *snapshots) latest() (*raft.SnapshotMeta, error) {
	dirs, err := os.ReadDir(s.dir)
	for _, d := range dirs { // List hides errors of the system, which are no damage
		_, why := os.ReadFile(filepath.Join(s.dir, d.Name(), "meta.json"))
		if d.IsDir() && why != nil && !errors.Is(why, fs.ErrNotExist) {
			err = why
		}
	}
	if err != nil {
		return nil, err
	}
	all, err := s.files.List()
	if len(all) == 0 {
		return nil, err
	}
	return all[0], nil
}

// read returns the state of a snapshot.
func (s *snapshots) read(m *raft.SnapshotMeta) (state []byte, err error) {
	_, r, err := s.files.Open(m.ID)
	if err == nil {
		state, err = io.ReadAll(r)
		err = errors.Join(err, r.Close())
	}
	_, isSystem := errors.AsType[*fs.PathError](err)
	switch {
	case isSystem && !errors.Is(err, fs.ErrNotExist):
		return nil, err
	case err != nil:
		return nil, damaged("snapshot %s: %w", m.ID, err)
	case int64(len(state)) != m.Size:
		return nil, damaged("snapshot %s has %d bytes, and should have %d", m.ID, len(state), m.Size)
	}
	return state, nil
}

// List implements [raft.SnapshotStore]. Raft calls it before it restores or sends a snapshot, so it checks that.
func (s *snapshots) List() ([]*raft.SnapshotMeta, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	m, err := s.latest()
	switch sealed := s.store.sealed.Load(); {
	case err != nil || m == nil && sealed.Covered == 0:
		return nil, err
	case m == nil || m.Index < sealed.Covered:
		err = damaged("the snapshot of entries up to %d is missing", sealed.Covered)
	case checksumOf(m) != sealed.Snapshots[m.ID]:
		err = damaged("the metadata of snapshot %s does not match its checksum", m.ID)
	default:
		_, err = s.read(m)
	}
	if err != nil {
		s.store.observe(err)
		return nil, err
	}
	return []*raft.SnapshotMeta{m}, nil
}

// Open implements [raft.SnapshotStore]. It keeps no file open, because Windows could not remove that for the next
// snapshot.
func (s *snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	m, file, err := s.files.Open(id)
	if err != nil {
		return nil, nil, err
	}
	state, err := io.ReadAll(file)
	return m, io.NopCloser(bytes.NewReader(state)), errors.Join(err, file.Close())
}

// Create implements [raft.SnapshotStore].
func (s *snapshots) Create(
	version raft.SnapshotVersion, index, term uint64, c raft.Configuration, configured uint64, t raft.Transport,
) (raft.SnapshotSink, error) {
	sink, err := s.files.Create(version, index, term, c, configured, t)
	if err != nil {
		return nil, err
	}
	return &snapshotSink{SnapshotSink: sink, all: s, meta: raft.SnapshotMeta{
		Version: version, ID: sink.ID(), Index: index, Term: term, Configuration: c, ConfigurationIndex: configured,
	}}, nil
}

// A snapshotSink writes a snapshot.
type snapshotSink struct {
	raft.SnapshotSink
	all      *snapshots
	meta     raft.SnapshotMeta
	isClosed bool // raft closes a sink twice
}

// Close makes the snapshot durable. The seal has its checksum before it exists, and demands it only afterwards, so a
// crash in between looks like no damage.
func (w *snapshotSink) Close() error {
	if w.isClosed {
		return nil
	}
	w.isClosed = true
	err := w.all.store.update(func(_ *bbolt.Tx, next *seal) error {
		next.Snapshots[w.meta.ID] = checksumOf(&w.meta)
		return nil
	})
	if err != nil {
		return errors.Join(err, w.Cancel())
	}

	w.all.mu.Lock()
	err = w.SnapshotSink.Close()
	if e, ok := errors.AsType[*fs.PathError](err); ok && e.Path == w.all.dir && durable.IsUnsupported(e) {
		err = w.all.files.ReapSnapshots() // all that raft had left to do after the sync of the directory
	}
	latest, listErr := w.all.latest() // one of the leader may have overtaken this one
	w.all.mu.Unlock()
	if err = errors.Join(err, listErr); err != nil || latest == nil {
		return err
	}
	return w.all.store.update(func(_ *bbolt.Tx, next *seal) error {
		next.Covered = max(next.Covered, latest.Index)
		for id := range next.Snapshots {
			if path := filepath.Join(w.all.dir, id); !exists(path+".tmp") && !exists(path) {
				delete(next.Snapshots, id)
			}
		}
		return nil
	})
}
