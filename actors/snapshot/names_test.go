package snapshot

import (
	"net/url"
	"os"
	"path/filepath"
	"testing"
)

func TestPortableName(t *testing.T) {
	for name, want := range map[string]string{
		"orders": "orders", "Orders": "%4Frders", "%4Frders": "%254%46rders", "a:b/é": "a%3Ab%2F%C3%A9",
		"v1.": "v1%2E", "nul": "%6Eul", "com1.log": "%63om1.log", "console": "console",
	} {
		got := portableName(name)
		if back, err := url.PathUnescape(got); got != want || back != name || err != nil {
			t.Errorf("%q: got %q, which stands for %q, %v; want %q", name, got, back, err, want)
		}
	}
}

// State keeps its directories when it moves between systems.
func TestDirForFindsBothNames(t *testing.T) {
	for _, stored := range []string{"Orders", "%4Frders"} {
		want := filepath.Join(t.TempDir(), stored)
		if err := os.Mkdir(want, 0o700); err != nil {
			t.Fatal(err)
		}
		if got := DirFor(filepath.Dir(want), "Orders"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
