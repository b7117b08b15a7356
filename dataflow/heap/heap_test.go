package heap

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
)

type item struct{ at, seq int }

func (a item) Before(b item) bool { return a.compare(b) < 0 }

func (a item) compare(b item) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.seq, b.seq)) }

func TestOrder(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	var h Heap[item]
	var want []item
	for i := range 500 {
		x := item{r.IntN(100), i}
		want = append(want, x)
		h.Push(x)
	}
	slices.SortFunc(want, item.compare)
	for i, x := range want {
		if got := h.Pop(); got != x {
			t.Fatalf("item %d: got %v, want %v", i, got, x)
		}
	}
	if left := h[:cap(h)]; len(h) != 0 || left[0] != (item{}) {
		t.Errorf("an empty heap keeps %v", left[0])
	}
}
