package memory

import "testing"

// TestMemoryAllowed compares the memory that a process may use with several sizes of state.
func TestMemoryAllowed(t *testing.T) {
	b := Bound{Total: 100, Garbage: Garbage{Factor: 5, Share: 1000}}
	for state, want := range map[int64]int64{0: 100, 10: 150, 180: 1000, 400: 1000, 450: 1000, 500: 1100} {
		if got := b.Allowed(state); got != want {
			t.Errorf("state %d: got %d, want %d", state, got, want)
		}
	}
	if got := (&Bound{Total: 100}).Allowed(50); got != 200 {
		t.Errorf("without garbage: got %d, want 200", got)
	}
	if got := (&Bound{Total: 100, Goal: 100}).Allowed(1000); got != 100 {
		t.Errorf("with a goal: got %d, want 100", got)
	}
}
