package memory

import "testing"

// fill lets a backend take all that it may, and returns that.
func fill(a *Account) int64 {
	has := a.Limit(a.has)
	a.Limit(has)
	return has
}

// TestBudgetIsShared lets one backend take all memory before the others have any.
func TestBudgetIsShared(t *testing.T) {
	const limit = 14_000
	b := newBudget(limit)
	all := []*Account{b.open(), b.open(), b.open(), b.open()}
	if got := fill(all[0]); got != 12_000 {
		t.Errorf("alone: got %d, want 12000", got)
	}
	for _, a := range all[1:] {
		fill(a)
	}
	if got := b.total.Load(); got > limit {
		t.Errorf("while the first one does not evict: %d in all, the limit is %d", got, limit)
	}

	for range 10 {
		for _, a := range all {
			fill(a)
		}
	}
	for i, a := range all {
		if a.has != 3000 {
			t.Errorf("backend %d has %d, want 3000", i, a.has)
		}
	}

	for _, a := range all[1:] {
		a.Close()
	}
	b.reserve(5000)
	b.reserve(2000)
	if got := fill(all[0]); got != 10_000 {
		t.Errorf("alone with a reserve: got %d, want 10000", got)
	}
	b.setIndex(4000)
	if got := fill(all[0]); got != 11_000 {
		t.Errorf("with an index: got %d, want 11000", got)
	}
}
