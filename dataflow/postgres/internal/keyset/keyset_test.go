package keyset

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

func TestSetsEqualMap(t *testing.T) {
	for _, scheme := range []Scheme{{}, {Number: 2}, {Number: 2, IsUnique: true}} {
		random := rand.New(rand.NewPCG(1, 2))
		sets, want := map[Block]Set{}, map[[2]int]bool{}
		for range 50_000 {
			key := [2]int{random.IntN(2), random.IntN(10_000) - 5000}
			block, index := scheme.Locate([][]byte{fmt.Append(nil, key[0]), fmt.Append(nil, key[1])})
			if scheme.IsUnique {
				key[0] = 0
			}
			set := sets[block]
			if isNew := set.Add(1, index); isNew == want[key] {
				t.Fatalf("%+v: key %v is new: %v", scheme, key, isNew)
			}
			sets[block], want[key] = set, true
		}
	}
}

func TestRunsMerge(t *testing.T) {
	var s Set
	for _, index := range rand.Perm(1 << blockBits) {
		s.Add(1, uint16(index))
	}
	if len(s.Runs) != 1 {
		t.Errorf("a full block has %d runs", len(s.Runs))
	}
	if !s.Add(2, 7) {
		t.Error("a new epoch has an old key")
	}
}
