// Package derivetest helps to test what operators derive from their tables: the accounts of its memory, and that they
// fetch evicted entries ahead.
package derivetest

import (
	"math"
	"runtime"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/internal/footprint"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/state/statetest"
)

// Heap returns the bytes of all reachable objects. No other test may run meanwhile.
//
// It takes the least of several collections: pools keep their content for one more cycle, and so does the goroutine
// of an earlier test that has yet to return.
func Heap() int64 {
	least := int64(math.MaxInt64)
	for range 4 {
		runtime.Gosched()
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		least = min(least, int64(m.HeapAlloc))
	}
	return least
}

// CheckAccounts fails unless the memory that some backends report is within a quarter of the bytes by which the heap
// has grown. It logs the bytes for each of n keys.
func CheckAccounts(t testing.TB, grown int64, n int, backends ...*state.Backend) {
	t.Helper()
	var tables, derived int64
	for _, b := range backends {
		b.Measure()
		tables, derived = tables+b.Memory(), derived+b.Derived()
	}
	each := func(bytes int64) float64 { return float64(bytes) / float64(n) }
	t.Logf("bytes for a key: %.0f in tables, %.0f derived, %.0f in the heap", each(tables), each(derived), each(grown))
	if ratio := float64(tables+derived) / float64(grown); ratio < 0.75 || ratio > 1.25 {
		t.Errorf("the accounts have %.2f times the growth of the heap, want 0.75 to 1.25", ratio)
	}
}

// A Disk keeps extents in memory, and notices reads that were not announced. It is for one goroutine.
type Disk struct {
	statetest.Disk
	// Stored is the memory of the extents, in bytes.
	Stored int64

	isTight    bool
	announced  map[page]bool // nil until EvictAll
	reads, bad int           // of pages, and those of them that were not announced
}

type page struct {
	place  state.Place
	offset int
}

// Config returns cfg with the disk. There is no limit except during [Disk.EvictAll].
func (d *Disk) Config(cfg state.Config) state.Config {
	cfg.Disk = d
	cfg.Limit = func(int64) int64 {
		if d.isTight {
			return 1
		}
		return 1 << 40
	}
	return cfg
}

// EvictAll evicts all entries of some backends that have the disk, and forgets all reads and announcements.
func (d *Disk) EvictAll(t testing.TB, backends ...*state.Backend) {
	t.Helper()
	for _, d.isTight = range []bool{true, false} {
		for _, b := range backends {
			if err := b.Trim(); err != nil {
				t.Fatal(err)
			}
		}
	}
	d.announced, d.reads, d.bad = map[page]bool{}, 0, 0
}

// CheckFetched fails unless pages were read since [Disk.EvictAll], and nearly all had been announced. A compaction may
// move an entry after its announcement.
func (d *Disk) CheckFetched(t testing.TB, when string) {
	t.Helper()
	if d.reads == 0 || d.bad > d.reads/5 {
		t.Errorf("%s: %d of %d reads were not announced", when, d.bad, d.reads)
	}
}

// Write implements [state.Disk].
func (d *Disk) Write(extent []byte) (state.Place, error) {
	d.Stored += footprint.Object(uintptr(len(extent)))
	return d.Disk.Write(extent)
}

// Free implements [state.Disk].
func (d *Disk) Free(p state.Place, n int) {
	d.Stored -= footprint.Object(uintptr(n))
	d.Disk.Free(p, n)
}

// WillRead implements [state.Disk].
func (d *Disk) WillRead(p state.Place, offset, _ int) {
	if d.announced != nil {
		d.announced[page{p, offset}] = true
	}
}

// Read implements [state.Disk].
func (d *Disk) Read(p state.Place, offset int, to []byte) error {
	d.reads++
	if !d.announced[page{p, offset}] {
		d.bad++
	}
	return d.Disk.Read(p, offset, to)
}
