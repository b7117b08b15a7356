package state

import (
	"fmt"
	"math"
	"runtime"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// weight is a sink that adds up the bytes of its blocks.
type weight struct{ bytes int64 }

func (w *weight) Buffer(int) []byte { return nil }
func (w *weight) Block(b Block)     { w.bytes += int64(len(b.Data)) }

// TestSizesForetell compares the expected size of captures with the bytes that they write. In the cases, all entries
// stay, or entries come and go between captures, as in windows, or a part of the entries was deleted.
func TestSizesForetell(t *testing.T) {
	long.Gate(t)
	const keys = 20_000
	hash, _ := codec.HashFor[uint64]()
	tests := map[string]func(round uint64, put, drop func(uint64)){
		"stay": func(round uint64, put, _ func(uint64)) {
			for i := uint64(0); i < keys; i += 1 + round%5 {
				put(i)
			}
		},
		"come and go": func(round uint64, put, drop func(uint64)) {
			for pass := range uint64(3) {
				for i := range uint64(keys) {
					drop((3*round+pass-1)*keys + i)
					put((3*round+pass)*keys + i)
				}
			}
		},
		"die out": func(round uint64, put, drop func(uint64)) {
			for i := range uint64(keys) {
				if (i+round)%4 == 0 {
					drop(i)
				} else if (i+round)%4 == 1 {
					put(i)
				}
			}
		},
	}
	for name, change := range tests {
		b := NewBackend(Config{})
		table, err := Open(b, Spec[uint64, string]{Name: "s"})
		if err != nil {
			t.Fatal(err)
		}
		value := strings.Repeat("x", 12)
		put := func(k uint64) {
			v, _ := table.Update(k, hash(k))
			*v = value
		}
		drop := func(k uint64) { table.Delete(k, hash(k)) }
		var off, all float64
		for round := range uint64(40) {
			change(round+1, put, drop)
			expected, _ := b.Sizes()
			w := &weight{}
			if err := b.Capture(w, false); err != nil {
				t.Fatal(err)
			}
			if _, err := b.Encode(1 << 30); err != nil {
				t.Fatal(err)
			}
			b.Complete()
			if round > 0 { // the first has only a guess of the size
				off += math.Abs(float64(expected - w.bytes))
				all += float64(w.bytes)
			}
		}
		t.Logf("%s: off by %.1f%%", name, 100*off/all)
		if off > 0.05*all {
			t.Errorf("%s: off by %.0f%% of %.0f bytes a capture, want 5%%", name, 100*off/all, all/39)
		}
	}
}

// roundGroups is the number of key groups in rounds. The rules for runs apply to each group by itself.
const roundGroups = 16

// rounds calls change and captures the table, n times. It returns the number of bytes written.
func rounds(t *testing.T, n int, value string, change func(round uint64, put func(uint64))) (*Backend, int64) {
	hash, _ := codec.HashFor[uint64]()
	b := NewBackend(Config{Groups: roundGroups, Owned: AllGroups(roundGroups)})
	table, err := Open(b, Spec[uint64, string]{Name: "s"})
	if err != nil {
		t.Fatal(err)
	}
	w := &weight{}
	for round := range uint64(n) {
		change(round, func(k uint64) {
			v, _ := table.Update(k, hash(k))
			*v = value
		})
		if err := b.Capture(w, false); err != nil {
			t.Fatal(err)
		}
		if _, err := b.Encode(1 << 30); err != nil {
			t.Fatal(err)
		}
		b.Complete()
	}
	return b, w.bytes
}

// TestGrowingStateIsNotRewritten adds entries that never change again. Captures must not merge their runs or write new
// bases, because that would write the same entries again.
func TestGrowingStateIsNotRewritten(t *testing.T) {
	const keys = 2500
	b, bytes := rounds(t, 28, strings.Repeat("x", 400), func(round uint64, put func(uint64)) {
		for i := round * keys; i < (round+1)*keys; i++ {
			put(i)
		}
	})
	_, all := b.Sizes()
	times := float64(bytes) / float64(all)
	t.Logf("each entry was written %.2f times", times)
	if times > 1.05 {
		t.Errorf("each entry was written %.2f times, want once", times)
	}
}

// TestHotEntriesAreMerged changes a tenth of a large state again and again. The stored runs must stay within a few
// times the size of the state. That must happen by merging the changes, which writes less than a new base each time.
func TestHotEntriesAreMerged(t *testing.T) {
	const keys, n = 50_000, 60
	b, bytes := rounds(t, n, strings.Repeat("x", 100), func(round uint64, put func(uint64)) {
		for i := range uint64(keys) {
			if round == 0 || i%10 == 0 {
				put(i)
			}
		}
	})
	_, all := b.Sizes()
	changes := float64(all) * (1 + float64(n-1)/10)
	t.Logf("%.2f of what changed was written", float64(bytes)/changes)
	if float64(bytes) > 1.3*changes {
		t.Errorf("%.2f of what changed was written, want 1.3 at most", float64(bytes)/changes)
	}
	for _, g := range b.tables[0].groups {
		stored := 0
		for _, r := range g.runs {
			stored += r.bytes
		}
		if stored*roundGroups > 3*int(all) {
			t.Errorf("group %d has %d runs of %d bytes, want three times the state's at most",
				g.number, len(g.runs), stored)
		}
	}
}

// TestSmallRunsAreMerged adds a few entries to each group again and again. Captures must merge the small runs.
func TestSmallRunsAreMerged(t *testing.T) {
	const keys, n = 125, 300
	b, bytes := rounds(t, n, strings.Repeat("x", 50), func(round uint64, put func(uint64)) {
		for i := round * keys; i < (round+1)*keys; i++ {
			put(i)
		}
	})
	_, all := b.Sizes()
	if times := float64(bytes) / float64(all); times > 4 {
		t.Errorf("each entry was written %.2f times, want 4 at most", times)
	}
	for _, g := range b.tables[0].groups {
		if maxRuns := maxTiers * fanIn.Get(); len(g.runs) > maxRuns {
			t.Errorf("group %d has %d runs, want %d at most", g.number, len(g.runs), maxRuns)
		}
	}
}

// TestSmallGroupsHaveFewRuns changes a few entries in groups of about a kilobyte. Each manifest lists all runs, so
// the list must not become longer than the state.
func TestSmallGroupsHaveFewRuns(t *testing.T) {
	const keys = 40 * roundGroups
	for _, n := range []int{20, 50, 300} {
		b, _ := rounds(t, n, strings.Repeat("x", 20), func(round uint64, put func(uint64)) {
			for i := range uint64(keys) {
				if round == 0 || i%20 == round%20 {
					put(i)
				}
			}
		})
		for _, g := range b.tables[0].groups {
			if len(g.runs) > 7 {
				t.Errorf("after %d captures, group %d has %d runs, want 7 at most", n, g.number, len(g.runs))
			}
		}
	}
}

// TestMemoryOfState compares the memory that a backend reports for its tables with the growth of the heap. In the
// cases, entries have a fixed size, or pointers, or some of both, or most entries were deleted.
func TestMemoryOfState(t *testing.T) {
	hash, _ := codec.HashFor[string]()
	values := map[string]func(i int) []string{
		"small": func(int) []string { return nil },
		"large": func(int) []string { return []string{strings.Repeat("x", 1000), strings.Repeat("y", 500)} },
		"mixed": func(i int) []string { return make([]string, i%100) },
	}
	for name, value := range values {
		before := liveHeap()
		b := NewBackend(Config{})
		table, err := Open(b, Spec[string, []string]{Name: "s"})
		if err != nil {
			t.Fatal(err)
		}
		const n = 50_000
		for i := range n {
			k := fmt.Sprintf("key %d", i)
			v, _ := table.Update(k, hash(k))
			*v = value(i)
		}
		for range 200 { // control periods
			b.Memory()
		}
		got, want := b.Memory(), liveHeap()-before
		if off := float64(got)/float64(want) - 1; math.Abs(off) > 0.2 {
			t.Errorf("%s: %d bytes of state, the heap has grown by %d: %.0f%% off", name, got, want, 100*off)
		}
		runtime.KeepAlive(table)
	}
}

// liveHeap returns the memory of the heap after a collection.
func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // again, for memory that pools and finalizers kept
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// TestMemoryOfArenas compares the reported memory of tables that copy strings with the growth of the heap, after
// strings of some lengths were replaced several times. Nothing is estimated from samples. Replaced strings take no more
// than the others, and large ones nothing.
func TestMemoryOfArenas(t *testing.T) {
	hash, _ := codec.HashFor[uint64]()
	for _, test := range []struct {
		entries uint64
		length  int
		most    float64 // memory for each byte of text
	}{{50_000, 100, 3}, {5_000, 1000, 2.5}, {1000, 5000, 1.1}, {100, 60_000, 1.1}} {
		before := liveHeap()
		b := NewBackend(Config{})
		table, err := Open(b, Spec[uint64, record]{Name: "s", PutOnly: true})
		if err != nil {
			t.Fatal(err)
		}
		for i := range 5 * test.entries {
			k := i * 7 % test.entries
			table.Put(k, hash(k), &record{Text: fmt.Sprintf("%0*d", test.length, i)})
		}
		got, heap := float64(b.Memory()), float64(liveHeap()-before)
		if math.Abs(got/heap-1) > 0.1 {
			t.Errorf("%d texts of %d bytes: %.0f bytes of state, the heap has grown by %.0f",
				test.entries, test.length, got, heap)
		}
		if each := got / float64(test.entries) / float64(test.length); each > test.most {
			t.Errorf("%d texts of %d bytes: %.2f bytes of state for each byte, want %.2f at most",
				test.entries, test.length, each, test.most)
		}
		runtime.KeepAlive(table)
	}
}
