package state

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// A shelf is a Disk in memory. Package statetest has another, which this package cannot import.
type shelf struct {
	extents           map[Place][]byte
	last              Place
	readErr, writeErr error
	announced         map[[2]int]bool // places and offsets
	reads, surprises  int
}

func (s *shelf) Write(extent []byte) (Place, error) {
	if s.writeErr != nil {
		return 0, s.writeErr
	}
	if s.extents == nil {
		s.extents = map[Place][]byte{}
	}
	s.last++
	s.extents[s.last] = bytes.Clone(extent)
	return s.last, nil
}

func (s *shelf) Read(p Place, offset int, to []byte) error {
	s.reads++
	if s.announced != nil && !s.announced[[2]int{int(p), offset}] {
		s.surprises++
	}
	copy(to, s.extents[p][offset:offset+len(to)])
	return s.readErr
}

func (s *shelf) WillRead(p Place, offset, _ int) {
	if s.announced != nil {
		s.announced[[2]int{int(p), offset}] = true
	}
}

func (s *shelf) Free(p Place, n int) {
	if len(s.extents[p]) != n {
		panic(fmt.Sprintf("free %d bytes of an extent of %d", n, len(s.extents[p])))
	}
	delete(s.extents, p)
}

func (s *shelf) bytes() (n int64) {
	for _, e := range s.extents {
		n += int64(wholePages(len(e)))
	}
	return n
}

// limited returns cfg with the disk and a limit. With a limit of 0 it returns cfg as it is.
func (s *shelf) limited(cfg Config, limit int64) Config {
	if limit > 0 {
		cfg.Disk, cfg.Limit = s, func(int64) int64 { return limit }
	}
	return cfg
}

// A store is a table of strings on a shelf.
type store struct {
	t *testing.T
	*Backend
	table *Keyed[int64, string]
	disk  *shelf
	hash  func(int64) uint64
	most  int64 // memory that the backend has reported
}

func newStore(t *testing.T, groups int, limit int64, from Restore) *store {
	t.Helper()
	s := &store{t: t, disk: &shelf{}}
	s.Backend = NewBackend(Config{
		Step: "step", Groups: groups, Owned: AllGroups(groups), Restore: from, Disk: s.disk,
		Limit: func(has int64) int64 {
			s.most = max(s.most, has)
			return limit
		},
	})
	var err error
	if s.hash, err = codec.HashFor[int64](); err == nil {
		s.table, err = Open(s.Backend, Spec[int64, string]{Name: "texts", PutOnly: true})
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func textOf(k int64, size int) string { return fmt.Sprint(k) + strings.Repeat(".", size) }

func (s *store) fill(n int64, size int) {
	for k := range n {
		s.table.Put(k, s.hash(k), new(textOf(k, size)))
	}
}

func (s *store) want(k int64, size int) {
	s.t.Helper()
	if got := s.table.Get(k, s.hash(k)); got == nil || *got != textOf(k, size) {
		s.t.Fatalf("key %d has the value %v", k, got)
	}
}

// TestCostsOfEviction counts memory, reads and space for state of four times the limit.
func TestCostsOfEviction(t *testing.T) {
	long.Gate(t)
	const size, limit = 86, 2 << 20
	keys := int64(60_000)
	s := newStore(t, 4, limit, nil)
	s.fill(keys, size)
	u := s.Usage()[0]
	if u.Evicted < u.Entries*3/4 || u.Reads > keys/200 || u.Index > 8*int64(u.Evicted) {
		t.Errorf("after new keys: %+v", u)
	}
	inMemory := newStore(t, 4, math.MaxInt64, nil)
	inMemory.fill(keys, size)
	if got, want := float64(s.MemoryWithoutDisk()), float64(inMemory.Memory()); got < 0.8*want || got > 1.25*want {
		t.Errorf("without the disk it would take %.0f bytes, and does take %.0f", got, want)
	}

	r := rand.New(rand.NewPCG(1, 1))
	for range 2 * keys {
		s.want(r.Int64N(keys), size)
	}
	u = s.Usage()[0]
	const encoded = size + 10
	if u.Disk != s.disk.bytes() || u.Disk > int64(u.Evicted)*encoded*5/2 || u.Written > u.Evictions*encoded*5/2 {
		t.Errorf("after uniform keys: %+v, and %d bytes on the disk", u, s.disk.bytes())
	}

	var d durable
	checkpoint(t, s.Backend, &d)
	restored := newStore(t, 4, limit, &d)
	for k := range keys {
		restored.want(k, size)
		s.table.Delete(k, s.hash(k))
	}
	if most := max(s.most, restored.most); most > limit*5/4 {
		t.Errorf("a backend has taken %d bytes, with a limit of %d", most, limit)
	}
	checkpoint(t, s.Backend, &d)
	if u = s.Usage()[0]; s.disk.bytes() != 0 || u.Index > 8<<10 {
		t.Errorf("an empty table has %d bytes on the disk: %+v", s.disk.bytes(), u)
	}
}

// TestHotKeysStay mixes a few keys that come often with many that come once.
func TestHotKeysStay(t *testing.T) {
	const hot = 1000
	s, r := newStore(t, 2, 512<<10, nil), rand.New(rand.NewPCG(1, 1))
	s.fill(hot, 80)
	for k := int64(hot); k < 30_000; k++ {
		s.table.Put(k, s.hash(k), new(textOf(k, 80)))
		s.want(r.Int64N(hot), 80)
	}
	if u := s.Usage()[0]; u.Misses > 30_000/20 || u.Evicted < 20_000 {
		t.Errorf("%+v", u)
	}
}

// TestSizesOfEntries evicts values from none to many pages.
func TestSizesOfEntries(t *testing.T) {
	for _, size := range []int{0, 500, PageBytes/2 + 1, PageBytes - 20, PageBytes + 1, extentBytes, 3 * extentBytes} {
		s := newStore(t, 1, int64(30*size+1), nil)
		s.fill(100, size)
		u := s.Usage()[0]
		if u.Evicted < 50 || size > 0 && u.Disk > int64(u.Evicted*size*3/2) {
			t.Errorf("values of %d bytes: %+v", size, u)
		}
		for k := range int64(100) {
			s.want(k, size)
		}
	}
}

// TestEqualHashes evicts keys that the index cannot tell apart, at both of its ends.
func TestEqualHashes(t *testing.T) {
	const inverse = 0x0e8b2f51 // of the factor in markOf
	for _, mark := range []uint32{0, math.MaxUint32} {
		hash := func(int64) uint64 { return uint64(mark * inverse) }
		b := NewBackend(new(shelf).limited(Config{Groups: 1, Owned: []int{0}}, 1))
		table, err := Open(b, Spec[int64, int64]{Name: "table", Hash: hash})
		if err != nil {
			t.Fatal(err)
		}
		for k := range int64(100) {
			table.Put(k, hash(k), &k)
		}
		for k := range int64(110) {
			if v := table.Get(k, hash(k)); (v != nil) != (k < 100) || v != nil && *v != k {
				t.Fatalf("mark %#x: key %d has the value %v", mark, k, v)
			}
		}
	}
}

// TestFetchAnnounces reads only pages that Fetch or Locate has announced.
func TestFetchAnnounces(t *testing.T) {
	disk := &shelf{}
	limit := int64(1)
	b := NewBackend(Config{Disk: disk, Limit: func(int64) int64 { return limit }})
	table, err := Open(b, Spec[int64, int64]{Name: "table"})
	hash, _ := codec.HashFor[int64]()
	if err != nil {
		t.Fatal(err)
	}
	var keys []int64
	var hashes []uint64
	for k := range int64(2 * LocateSize) {
		table.Put(k, hash(k), &k)
		keys, hashes = append(keys, k), append(hashes, hash(k))
	}

	limit, disk.reads, disk.announced = math.MaxInt64, 0, map[[2]int]bool{}
	table.Table().Fetch(hashes)
	table.Table().Locate(unsafe.Pointer(&keys[LocateSize]), hashes[LocateSize:], make([]unsafe.Pointer, LocateSize))
	for i, k := range keys {
		table.Get(k, hashes[i])
	}
	if disk.reads != len(keys) || disk.surprises > 0 {
		t.Errorf("%d of %d reads were not announced", disk.surprises, disk.reads)
	}
}

// TestFailedRead damages the disk in several ways. No call answers as if a key were missing, and no capture follows.
func TestFailedRead(t *testing.T) {
	damages := map[string]func(*shelf){
		"error": func(s *shelf) { s.readErr = errors.New("input/output error") },
		"bit": func(s *shelf) {
			for _, e := range s.extents {
				e[pageHeader] ^= 1
			}
		},
		"zeros": func(s *shelf) {
			for _, e := range s.extents {
				clear(e)
			}
		},
		"other page": func(s *shelf) {
			first := s.extents[1]
			s.extents[1], s.extents[2] = s.extents[2], first
		},
	}
	calls := map[string]func(*store) error{
		"Get":    func(s *store) error { s.table.Get(0, s.hash(0)); return nil },
		"Put":    func(s *store) error { s.table.Put(0, s.hash(0), new("")); return nil },
		"Delete": func(s *store) error { s.table.Delete(0, s.hash(0)); return nil },
		"Range":  func(s *store) error { s.table.Range(func(int64, *string) bool { return true }); return nil },
		"Encode": func(s *store) error {
			defer s.Abort()
			return errors.Join(s.Capture(&tray{}, false), s.EncodeGroups([]int{0}))
		},
	}
	for damage, apply := range damages {
		for name, call := range calls {
			s := newStore(t, 1, 1, nil)
			s.fill(2, 10)
			apply(s.disk)
			err := func() (err error) {
				defer CatchRead(&err)
				return call(s)
			}()
			_ = s.Capture(&tray{}, false)
			_, later := s.Encode(1)
			for _, err := range []error{err, later, s.Err()} {
				if read, ok := errors.AsType[*ReadError](err); !ok || read.State != "texts" {
					t.Errorf("%s, %s: got the error %v", damage, name, err)
				}
			}
		}
	}
}

// TestFullDisk keeps entries in memory when the disk takes no more, so that a last capture has all.
func TestFullDisk(t *testing.T) {
	full := errors.New("no space")
	s := newStore(t, 2, 32<<10, nil)
	s.fill(1000, 50)
	s.disk.writeErr = full
	s.fill(2000, 60)
	if err := s.WriteErr(); !errors.Is(err, full) || !strings.Contains(err.Error(), `state "texts"`) {
		t.Errorf("got the error %v", err)
	}

	var d durable
	checkpoint(t, s.Backend, &d)
	restored := newStore(t, 2, 32<<10, &d)
	for k := range int64(2000) {
		restored.want(k, 60)
	}
	b := NewBackend((&shelf{writeErr: full}).limited(Config{Groups: 2, Owned: AllGroups(2), Restore: &d}, 32<<10))
	if _, err := Open(b, Spec[int64, string]{Name: "texts"}); !errors.Is(err, full) {
		t.Errorf("a restore to a full disk: got the error %v", err)
	}
}

// TestLargeBlocks writes a group of more than 16 MiB.
func TestLargeBlocks(t *testing.T) {
	const keys, size = 1800, 10_000
	s := newStore(t, 1, 4<<20, nil)
	s.fill(keys, size)
	var d durable
	checkpoint(t, s.Backend, &d)
	blocks := d.runs[0][0]
	if len(blocks) > keys*size/LargeBlockBytes+1 ||
		slices.ContainsFunc(blocks, func(b Block) bool { return len(b.Data) > LargeBlockBytes+2*size }) {
		t.Errorf("got %d blocks, the first of %d bytes", len(blocks), len(blocks[0].Data))
	}
	newStore(t, 1, 4<<20, &d).want(keys-1, size)
}

// With memory for a few entries in each group, the index must not grow by an extent for each eviction.
func TestIndexOfWideEntries(t *testing.T) {
	const entries, size = 20_000, 1024
	s := newStore(t, 16, 512<<10, nil)
	s.fill(entries, size)
	if u := s.Usage()[0]; u.Index > 16*entries {
		t.Errorf("the index takes %d bytes for each entry, want at most 16", u.Index/entries)
	}
	for k := int64(0); k < entries; k += 7 {
		s.want(k, size)
	}
}
