package snapshot

import (
	"bytes"
	"fmt"
	"io"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
)

// liveHeap returns the bytes of the objects in use.
func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // empties pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// TestManySegments fills more than manyVolumes volumes with short segments, and opens them again.
func TestManySegments(t *testing.T) {
	long.Gate(t)
	dir := t.TempDir()
	s := begin(t, openTest(t, dir))
	groups := make([]int, 36_000)
	for i := range groups {
		groups[i] = i / 300
	}
	refs := s.write(t, 1, 300, groups...)
	for id := range uint64(3) {
		s.publish(t, id+1, refs)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}

	before := liveHeap()
	store := openTest(t, dir)
	m, _, err := store.Latest(nil)
	if err != nil {
		t.Fatal(err)
	}
	runs := RunsOf(nil).With(refs)
	next := runs.With(nil)
	got, estimate := liveHeap()-before, m.HeapBytes()
	runtime.KeepAlive([]any{refs, groups, runs, next})
	t.Logf("%d bytes of heap for each segment, estimated %d", got/int64(len(refs)), estimate/int64(len(refs)))
	if estimate < got*9/10 || estimate > got*5/4 {
		t.Errorf("HeapBytes is %d, and the heap has grown by %d", estimate, got)
	}

	// The volumes are full although they have few bytes. Moving their segments would make as many new ones.
	volumes := store.inactiveVolumes()
	if len(volumes) <= manyVolumes.Get() {
		t.Fatalf("only %d volumes", len(volumes))
	}
	if err := store.Collect(t.Context()); err != nil {
		t.Fatal(err)
	}
	if left := store.inactiveVolumes(); !slices.Equal(left[:len(volumes)-1], volumes[:len(volumes)-1]) {
		t.Errorf("Collect has rewritten full volumes")
	}
	if n := testing.AllocsPerRun(3, func() { store.volumesToEmpty() }); n > 2*float64(len(volumes)) {
		t.Errorf("%v allocations to look at %d sealed volumes", n, len(volumes))
	}
}

// A watchedReader calls watch before each read.
type watchedReader struct {
	io.Reader
	watch func()
}

func (r watchedReader) Read(b []byte) (int, error) {
	r.watch()
	return r.Reader.Read(b)
}

// TestLongSegments writes, exports and imports a checkpoint whose segments are longer than a batch. The store may keep
// only a few of them at a time.
func TestLongSegments(t *testing.T) {
	const segments, size = 24, batchBytes + batchBytes/8
	cfg := testConfig(t, t.TempDir())
	cfg.volumeBytes = 2 * segments * size
	store, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	s, held := begin(t, store), 0
	w, err := s.NewWriter(s.g, 1, "count[0]", func([]byte) { held-- })
	if err != nil {
		t.Fatal(err)
	}
	refs := make([]Ref, segments)
	for i := range refs {
		held++
		refs[i], err = w.Put(Segment{Step: "count", State: "n", KeyGroup: uint16(i)}, content(1, i, size))
		if err != nil || held > 1 {
			t.Fatalf("the writer holds %d segments; error %v", held, err)
		}
	}
	if err := w.Flush(); err != nil {
		t.Fatal(err)
	}
	s.publish(t, 1, refs)

	archive := bytes.NewBuffer(make([]byte, 0, (segments+1)*size))
	if n := allocated(func() { err = s.Export(t.Context(), 1, archive) }); err != nil || n > 4*size {
		t.Fatalf("Export allocates %d bytes; error %v", n, err)
	}
	cfg.Dir = filepath.Join(t.TempDir(), "imported")
	if err := importWithin(t, cfg, archive, 4*size); err != nil {
		t.Fatal(err)
	}
}

// importWithin imports an archive. It returns an error if the heap grows by more than limit between the ends of the
// first quarter and the third one.
func importWithin(t *testing.T, cfg Config, archive *bytes.Buffer, limit int64) error {
	var heaps []int64
	marks := []int{archive.Len() * 3 / 4, archive.Len() / 4}
	_, err := Import(t.Context(), cfg, watchedReader{archive, func() {
		if len(heaps) < len(marks) && archive.Len() < marks[len(heaps)] {
			heaps = append(heaps, liveHeap())
		}
	}})
	if err == nil && heaps[1]-heaps[0] > limit {
		err = fmt.Errorf("the heap has grown by %d bytes during Import", heaps[1]-heaps[0])
	}
	return err
}
