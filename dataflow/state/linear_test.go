package state

import (
	"fmt"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/codec"
)

// one is the checkpoint of a table with one key group.
type one struct {
	schema Schema
	runs   [][]Block
}

func (o *one) Schema(string) (Schema, bool) { return o.schema, true }

func (o *one) Each(_ string, f func(Stored) error) error {
	entries := countEntries(o.runs)
	for i, run := range o.runs {
		for _, b := range run {
			if err := f(Stored{Run: i, Entries: entries, Data: b.Data}); err != nil {
				return err
			}
		}
	}
	return nil
}

// fill returns the checkpoint of a table with some entries in one key group, written in a number of runs.
func fill(t testing.TB, entries, runs int) *one {
	hash, err := codec.HashFor[uint64]()
	if err != nil {
		t.Fatal(err)
	}
	b := NewBackend(Config{Groups: 1, Owned: AllGroups(1)})
	table, err := Open(b, Spec[uint64, int64]{Name: "n"})
	if err != nil {
		t.Fatal(err)
	}
	var all one
	for run := range runs {
		for k := run * entries / runs; k < (run+1)*entries/runs; k++ {
			v, _ := table.Update(uint64(k), hash(uint64(k)))
			*v = int64(k)
		}
		var into tray
		if err := b.Capture(&into, run == 0); err != nil {
			t.Fatal(err)
		}
		if _, err := b.Encode(1 << 40); err != nil {
			t.Fatal(err)
		}
		b.Complete()
		all.runs = append(all.runs, into.blocks)
	}
	all.schema = b.Schemas()[0]
	return &all
}

// TestRestoreHashesOnce restores tables whose checkpoints have each entry once or several times. The restored table
// must have as many slots as its entries need. Restoring must hash each stored entry once, and again only if the table
// had to shrink.
func TestRestoreHashesOnce(t *testing.T) {
	hash, err := codec.HashFor[uint64]()
	if err != nil {
		t.Fatal(err)
	}
	const entries = 10_000
	for _, test := range []struct {
		name         string
		runs, copies int // of the checkpoint, and of each entry in it
	}{{"one run", 1, 1}, {"four runs", 4, 1}, {"entries that changed", 1, 2}} {
		from, n := fill(t, entries, test.runs), 0
		for range test.copies - 1 {
			from.runs = append(from.runs, from.runs...)
		}
		b := NewBackend(Config{Groups: 1, Owned: AllGroups(1), Restore: from})
		m, err := Open(b, Spec[uint64, int64]{Name: "n", Hash: func(k uint64) uint64 { n++; return hash(k) }})
		if err != nil || m.Len() != entries {
			t.Fatalf("%s: got %d entries and error %v, want %d", test.name, m.Len(), err, entries)
		}

		want := test.copies * entries
		if test.copies > 1 {
			want += entries
		}
		if n != want {
			t.Errorf("%s: hashed %d times, want %d", test.name, n, want)
		}
		if g := m.table.groups[0]; g.len() != entries || g.index.room() > entries*5/4 {
			t.Errorf("%s: %d slots for %d entries", test.name, g.index.room(), entries)
		}
	}
}

// BenchmarkRestore reads a table whose entries are all in one key group.
func BenchmarkRestore(b *testing.B) {
	for _, runs := range []int{1, 4} {
		for _, entries := range []int{4_000, 40_000, 400_000} {
			b.Run(fmt.Sprintf("runs=%d/entries=%d", runs, entries), func(b *testing.B) {
				from := fill(b, entries, runs)
				for b.Loop() {
					back := NewBackend(Config{Groups: 1, Owned: AllGroups(1), Restore: from})
					if _, err := Open(back, Spec[uint64, int64]{Name: "n"}); err != nil {
						b.Fatal(err)
					}
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*entries), "ns/entry")
			})
		}
	}
}
