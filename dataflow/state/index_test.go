package state

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// TestIndexSpreadsSortedHashes fills a small index from the beginning of a large block of release bd19e093, whose
// entries are sorted by the low bits of their hashes. Probes must stay short.
func TestIndexSpreadsSortedHashes(t *testing.T) {
	r, hashes := rand.New(rand.NewPCG(1, 2)), make([]uint32, 100_000)
	for i := range hashes {
		hashes[i] = r.Uint32()
	}
	slices.SortFunc(hashes, func(a, b uint32) int { return int(a%2048) - int(b%2048) })

	x, atHome := newIndex(1024*usedSlots), 0
	hashes = hashes[:x.room()/2]
	for pos, hash := range hashes {
		x.add(hash, pos)
		if x.guess(hash) == pos {
			atHome++
		}
	}
	if atHome < len(hashes)*95/100 {
		t.Errorf("%d of %d entries are where they are guessed, want 95 %%", atHome, len(hashes))
	}
}

// TestPositionsAreReused keeps 1,000 of the latest keys. The group must not grow with the keys that it has seen.
func TestPositionsAreReused(t *testing.T) {
	const kept = 1000
	hash := func(k uint64) uint64 { return SubHash(0, k) }
	m, err := Open(NewBackend(Config{Groups: 1, Owned: AllGroups(1)}), Spec[uint64, uint64]{Name: "n", Hash: hash})
	if err != nil {
		t.Fatal(err)
	}
	for k := range uint64(100 * kept) {
		if deleted := m.Delete(k-kept, hash(k-kept)); deleted != (k >= kept) {
			t.Fatalf("deleting the key before %d returns %v", k, deleted)
		}
		v, created := m.Update(k, hash(k))
		if !created || *v != 0 {
			t.Fatalf("the new key %d has the value %d; created: %v", k, *v, created)
		}
		*v = k
	}
	positions := kept
	if invariants.Enabled {
		positions++ // see holdDeleted
	}
	if g := m.table.groups[0]; g.len() != positions || g.index.room() > 2*kept+usedSlots {
		t.Errorf("%d entries have %d positions and %d slots", kept, g.len(), g.index.room())
	}
}
