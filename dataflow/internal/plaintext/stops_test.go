package plaintext

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// TestStops compares the search of this CPU, and that in plain Go, with a loop over the bytes.
func TestStops(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 1))
	for i := range 600 {
		size, density := []int{i / 3, r.IntN(BlockBytes), BlockBytes}[i%3], r.IntN(11)
		text, a, b := make([]byte, size), ",;\t\x01\x7f"[r.IntN(5)], "\","[r.IntN(2)]
		var want []uint16
		for at := range text {
			text[at] = byte(r.Uint32())
			if r.IntN(10) < density {
				text[at] = []byte{'\n', a, b}[r.IntN(3)]
			}
			if c := text[at]; c == '\n' || c == a || c == b {
				want = append(want, uint16(at))
			}
		}

		var memory [2]stopMemory
		if got := memory[0].find(text, a, b); !slices.Equal(got, want) || memory[1] != (stopMemory{}) {
			t.Fatalf("%q: got %d, want %d, and no write behind them", text, got, want)
		}
		if got := memory[1][:memory[1].findByWords(0, text, 0, a, b)]; !slices.Equal(got, want) {
			t.Fatalf("%q, by words: got %d, want %d", text, got, want)
		}
	}
}
