package row

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

func drawValue(r *rand.Rand) Value {
	v := Value{Kind: Kind(r.IntN(int(Record) + 1))}
	if v.Kind != Null && (v.Kind < Text || v.Kind > Array) {
		v.N = int64(r.Uint64()) >> r.IntN(64)
	}
	if v.Kind > Array {
		v.Scale = uint8(r.IntN(256))
	}
	if v.Kind >= Text {
		v.S = strings.Repeat("\x80", []int{0, 1, 5, 127, 128, 20000}[r.IntN(6)])
	}
	return v
}

// TestDecoding reads drawn rows in each way.
func TestDecoding(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	for range 5000 {
		n := 1 + r.IntN(5)
		values, isWanted, wanted, offsets := make([]Value, n), make([]bool, n), make([]Value, n), []int{0}
		for i := range values {
			values[i], isWanted[i] = drawValue(r), r.IntN(2) == 0
			if isWanted[i] {
				wanted[i] = values[i]
			}
			offsets = append(offsets, len(Of(values[:i+1]...)))
		}
		whole := Of(values...)
		decoded, located, found := make([]Value, n), make([]Value, n), make([]int, n+1)
		whole.Locate(found, isWanted, located)
		if whole.Decode(decoded) != "" || !slices.Equal(decoded, values) || !slices.Equal(whole.Values(), values) ||
			whole.At(n-1) != values[n-1] || !slices.Equal(located, wanted) || !slices.Equal(found, offsets) {
			t.Fatalf("%.100q is read wrongly", string(whole))
		}
	}
}

func TestBuilderAllocatesOnlyBlocks(t *testing.T) {
	for _, size := range []int{10, 400, 1000} {
		var b Builder
		v := TextOf(strings.Repeat("x", size))
		const rows = 1000
		got := testing.AllocsPerRun(1, func() {
			for range rows {
				b.End(Append(b.Begin(), v))
			}
		})
		if want := float64(2 + rows*(size+3)/(blockSize-2*size)); got > want {
			t.Errorf("rows of %d bytes take %v allocations, want at most %v", size, got, want)
		}
	}
}

func TestIsText(t *testing.T) {
	for size := range 26 {
		for at := range size + 1 {
			for _, odd := range []string{"", "\x00", "\x01", "\x7f", "\x80", "\xff", "ü", "ü\x00", "\xc3"} {
				s := strings.Repeat("a", at) + odd + strings.Repeat("b", size-at)
				if want := utf8.ValidString(s) && !strings.Contains(s, "\x00"); IsText(s) != want {
					t.Fatalf("IsText(%q) is not %v", s, want)
				}
			}
		}
	}
}
