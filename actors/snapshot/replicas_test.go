package snapshot

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/writers"
)

// A localReplica keeps a copy in another directory and checks it after each change.
type localReplica struct {
	t   *testing.T
	dir string

	mu       sync.Mutex
	err      error        // result of Sync
	least    uint64       // lowest number that the latest checkpoint in the copy may have
	changes  int          // number of changes so far
	checkToo func(*Store) // another check of the copy; may be nil
}

func (m *localReplica) Sync() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.err
}

func (m *localReplica) Apply(c Change) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.apply(c); err != nil {
		m.t.Errorf("%v %s: %v", c.Op, c.Path, err)
	}
	m.changes++
	m.check(c)
}

type Change = volume.Change

func (m *localReplica) apply(c Change) error {
	path := filepath.Join(m.dir, c.Path)
	if c.Op == volume.Remove {
		return os.RemoveAll(path)
	}
	if c.Op == volume.Retain {
		entries, err := os.ReadDir(m.dir)
		for _, e := range entries {
			if !slices.Contains(strings.Split(c.Path, "\n"), e.Name()) {
				err = errors.Join(err, os.RemoveAll(filepath.Join(m.dir, e.Name())))
			}
		}
		return err
	}

	b := make([]byte, c.Length)
	if _, err := io.ReadFull(io.NewSectionReader(c.Body, 0, c.Length), b); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	flags := os.O_WRONLY
	if c.Op == volume.Replace {
		flags |= os.O_CREATE | os.O_TRUNC
	}
	f, err := os.OpenFile(path, flags, 0o600)
	if err != nil {
		return err
	}
	fi, err := f.Stat()
	if err == nil && fi.Size() != c.Offset {
		err = errors.New("the file does not grow at its end")
	}
	_, werr := f.WriteAt(b, c.Offset)
	return errors.Join(err, werr, f.Close(), c.Body.Close())
}

// check opens the copy. Its latest checkpoint must be whole and have the number m.least or a higher one.
func (m *localReplica) check(c Change) {
	if _, err := Owner(m.dir); errors.Is(err, os.ErrNotExist) {
		return // the first copy is not complete yet
	}
	s, err := View(testConfig(m.t, m.dir))
	if err != nil {
		m.t.Errorf("after %v %s: %v", c.Op, c.Path, err)
		return
	}
	defer s.Close()
	found, damage, err := s.Latest(nil)
	if err != nil || len(damage) > 0 || m.least > 0 && (found == nil || found.ID < m.least) {
		m.t.Errorf("after %v %s: the latest checkpoint is %+v, damage %v, error %v; want %d or later",
			c.Op, c.Path, found, damage, err, m.least)
	} else if found != nil {
		checkWhole(m.t, s, found)
	}
	if m.checkToo != nil {
		m.checkToo(s)
	}
}

// TestReplica checks a replica after every single change while volumes are written, sealed, emptied and removed, and
// while the replica is added again.
func TestReplica(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	writers.Each(t, testReplica)
}

func testReplica(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t, t.TempDir())
	cfg.Retain = 2
	s, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()

	o := begin(t, s)
	m := &localReplica{t: t, dir: t.TempDir()}
	current := map[int]Ref{}

	for id := uint64(1); id <= 12; id++ {
		if id%4 == 2 {
			if err := s.AddReplica(m); err != nil {
				t.Fatal(err)
			}
		}

		var groups, all []int
		for g := range 24 {
			all = append(all, g)
			if id == 1 || (g+int(id))%3 == 0 {
				groups = append(groups, g)
			}
		}

		for _, r := range o.write(t, id, 40_000, groups...) {
			current[int(r.KeyGroup)] = r
		}
		var refs []Ref
		for _, g := range all {
			refs = append(refs, current[g])
		}

		o.publish(t, id, refs)
		m.mu.Lock()
		if id > 1 {
			m.least = id
		}
		m.mu.Unlock()
		collect(t, s)
	}
	t.Logf("%d changes", m.changes)
}

// TestReplicaFails publishes checkpoints while a replica fails. Publish must fail until the replica is removed.
func TestReplicaFails(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	writers.Each(t, testReplicaFails)
}

func testReplicaFails(t *testing.T) {
	t.Parallel()
	s := openTest(t, t.TempDir())
	o := begin(t, s)
	m, other := &localReplica{t: t, dir: t.TempDir()}, &localReplica{t: t, dir: t.TempDir()}
	if err := errors.Join(s.AddReplica(m), s.AddReplica(other)); err != nil {
		t.Fatal(err)
	}

	refs := o.write(t, 1, 100, 1)
	lost := errors.New("the other node is gone")
	m.err = lost
	if err := s.Publish(manifestOf(o.g, 1, refs)); !errors.Is(err, lost) {
		t.Errorf("Publish while a replica fails: got %v, want %v", err, lost)
	}
	if found := latest(t, s); found != nil {
		t.Errorf("checkpoint %d exists, but a replica does not have it", found.ID)
	}

	o = begin(t, s) // an attempt may begin while a replica is being replaced
	if err := s.AddReplica(m); !errors.Is(err, lost) {
		t.Errorf("AddReplica of a failed replica: got %v, want %v", err, lost)
	}
	o.publish(t, 2, o.write(t, 2, 100, 1))
	if err := s.AddReplica(&localReplica{t: t, dir: t.TempDir()}); err != nil {
		t.Error(err)
	}
	o.publish(t, 3, o.write(t, 3, 100, 1))
	copied, err := View(testConfig(t, other.dir))
	if err != nil {
		t.Fatal(err)
	}
	defer copied.Close()
	if found := latest(t, copied); found == nil || found.ID != 3 {
		t.Errorf("the replica that never failed has checkpoint %v, want 3", found)
	}

	refs = o.write(t, 4, 100, 1)
	other.err = lost
	if err := s.Publish(manifestOf(o.g, 4, refs)); !errors.Is(err, lost) {
		t.Errorf("Publish while the other replica fails: got %v, want %v", err, lost)
	}
	s.RemoveReplica(other)
	o.publish(t, 5, o.write(t, 5, 100, 1))
}
