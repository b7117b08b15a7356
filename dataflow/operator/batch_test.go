package operator

import (
	"strings"
	"testing"
)

func TestKeyText(t *testing.T) {
	b := Keyed[string, int]{Keys: []string{"short", "a" + strings.Repeat("é", 40)}}
	b.Values = []int{1, 2}
	for i, want := range []string{"short", "a" + strings.Repeat("é", 29) + "?…"} {
		if got := b.KeyText(i); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
