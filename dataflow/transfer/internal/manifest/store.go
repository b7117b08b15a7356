package manifest

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/flyball-stream/flyball/dataflow/durable"
)

// A Store keeps the manifests of a sender's markers until they have been sent. A restart thus sends a version of a
// marker with the same manifest. Any goroutine may use it.
type Store struct {
	dir string

	mu  sync.Mutex
	ids map[ID]bool
}

// An ID identifies a version of a marker.
type ID struct {
	// Path is a hash of the marker's path.
	Path    uint64
	Version uint64
}

// OpenStore opens the store in a directory, which is created with the first manifest.
func OpenStore(dir string) (*Store, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	s := &Store{dir: dir, ids: map[ID]bool{}}
	for _, e := range entries {
		var id ID
		if _, err := fmt.Sscanf(e.Name(), nameFormat, &id.Path, &id.Version); err == nil && e.Name() == id.name() {
			s.ids[id] = true
		}
	}
	return s, nil
}

const nameFormat = "%x-%x"

func (id ID) name() string { return fmt.Sprintf(nameFormat, id.Path, id.Version) }

// Put stores a manifest durably.
func (s *Store) Put(id ID, manifest []byte) error {
	if err := durable.MakeDir(s.dir); err != nil {
		return err
	}
	if err := durable.WriteFile(filepath.Join(s.dir, id.name()), manifest, 0o600); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ids[id] = true
	return nil
}

// Open opens a manifest. It returns nil if the store has none with the ID.
func (s *Store) Open(id ID) (*os.File, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.ids[id] {
		return nil, nil
	}
	return os.Open(filepath.Join(s.dir, id.name()))
}

// DeleteFunc removes the manifests for which del returns true.
func (s *Store) DeleteFunc(del func(ID) bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id := range s.ids {
		if !del(id) {
			continue
		}
		if err := os.Remove(filepath.Join(s.dir, id.name())); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		delete(s.ids, id)
	}
	return nil
}
