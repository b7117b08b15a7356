package state

import (
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/codec"
)

// A follower has a table that changes at random, and a second backend that loads its captures.
type follower struct {
	t      *testing.T
	r      *rand.Rand
	from   *Backend
	table  *Keyed[uint16, int64]
	model  map[uint16]int64
	loaded *Backend
	behind [2][][]Block // the runs of each group that loaded lacks
}

func (f *follower) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// change changes or deletes some entries.
func (f *follower) change(n int) {
	hash, err := codec.HashFor[uint16]()
	f.must(err)
	for range n {
		k := uint16(f.r.IntN(4000))
		if f.r.IntN(3) == 0 {
			f.table.Delete(k, hash(k))
			delete(f.model, k)
			continue
		}
		f.model[k] = f.r.Int64()
		f.table.Put(k, hash(k), new(f.model[k]))
	}
}

// capture takes a checkpoint. Its runs replace earlier ones as in a manifest, whether or not these were loaded.
func (f *follower) capture(fails bool) {
	var into tray
	f.must(f.from.Capture(&into, f.r.IntN(20) == 0))
	f.must(f.from.EncodeGroups(AllGroups(2)))
	if fails {
		f.from.Abort()
		return
	}
	f.from.Complete()

	var runs [2][]Block
	for _, b := range into.blocks {
		runs[b.Group] = append(runs[b.Group], b)
	}
	for g, run := range runs {
		if len(run) == 0 {
			continue
		}
		kept := max(0, len(f.behind[g])-run[0].Replaces)
		if run[0].Replaces == All {
			kept = 0
		}
		f.behind[g] = append(f.behind[g][:kept], run)
	}
}

func (f *follower) load() {
	for g, runs := range f.behind {
		for _, run := range runs {
			for i, b := range run {
				s := Stored{Group: g, Entries: b.Entries, Data: b.Data}
				f.must(f.loaded.Load(b.State, s, i == 0 && b.Replaces == All))
			}
		}
		f.behind[g] = nil
	}
}

// TestLoadAndChanges loads some of the captures of a table, and then applies the last changes. The result equals a map,
// and neither the last capture nor the encoded changes depend on the size of the table.
func TestLoadAndChanges(t *testing.T) {
	const lastChanges, entryBytes = 30, 16
	for seed := range uint64(seeds(100)) {
		f := &follower{t: t, r: rand.New(rand.NewPCG(seed, 0)), model: map[uint16]int64{}}
		cfg := new(shelf).limited(Config{Groups: 2, Owned: AllGroups(2)}, []int64{0, 0, 0, 16 << 10}[seed%4])
		f.from, f.loaded = NewBackend(cfg), NewBackend(cfg)
		_, err := Open(f.loaded, Spec[uint16, int64]{Name: "table"})
		f.must(err)
		f.table, err = Open(f.from, Spec[uint16, int64]{Name: "table"})
		f.must(err)
		f.change(3000)
		for range f.r.IntN(40) {
			f.capture(f.r.IntN(5) == 0)
			if f.r.IntN(6) == 0 {
				f.load()
			}
			f.change(f.r.IntN(600))
		}
		f.capture(false)
		f.load()
		f.change(lastChanges / 2)
		if f.r.IntN(2) == 0 {
			f.capture(true)
		}
		f.change(lastChanges / 2)

		var last tray
		f.from.PrepareDetach(AllGroups(2))
		f.must(f.from.Capture(&last, false))
		f.must(f.from.EncodeGroups(AllGroups(2)))
		d, err := f.from.Detach(AllGroups(2))
		f.must(err)
		changes, err := d.EncodeChanges()
		f.must(err)
		if n := countEntries([][]Block{last.blocks}); n > lastChanges || encodedBytes(changes) > lastChanges*entryBytes {
			t.Errorf("seed %d: %d changes took %d entries and %d bytes", seed, lastChanges, n, encodedBytes(changes))
		}

		if _, err := f.from.Decode(changes, nil); err == nil {
			t.Errorf("seed %d: changes were decoded without the entries before", seed)
		}
		loaded, err := f.loaded.Detach(AllGroups(2))
		f.must(err)
		d, err = f.from.Decode(changes, loaded)
		f.must(err)
		f.must(f.from.Attach(d))
		got := map[uint16]int64{}
		f.table.Range(func(k uint16, v *int64) bool {
			got[k] = *v
			return true
		})
		if !maps.Equal(got, f.model) || f.table.Len() != len(got) {
			t.Fatalf("seed %d: got %d entries, which differ from the %d of the model", seed, len(got), len(f.model))
		}
	}
}

// encodedBytes returns the length of the encoded entries.
func encodedBytes(e *Encoded) (n int) {
	for _, t := range e.Tables {
		for _, g := range t.Groups {
			n += len(g.Data)
		}
	}
	return n
}
