package paths

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/platform"
)

// TestMatchesLikeGlob compares patterns with filepath.Glob on a random tree. The
// difference is in names that begin with a dot.
func TestMatchesLikeGlob(t *testing.T) {
	dir := t.TempDir()
	r := rand.New(rand.NewPCG(1, 2))
	names := []string{"a", "ab", "b.txt", ".a", ".b.txt", "a*", "[", "c d"}
	for range 60 {
		path := dir
		for range 1 + r.IntN(3) {
			path = filepath.Join(path, names[r.IntN(len(names))])
		}
		if os.MkdirAll(filepath.Dir(path), 0o777) == nil && r.IntN(2) == 0 {
			os.WriteFile(path, []byte("x\n"), 0o666)
		}
	}
	parts := []string{"*", "a*", "?", "*.txt", ".*", "[ab]", "a", ".a", `a\*`, "**", "none"}
	for range 3000 {
		pattern := dir
		for range 1 + r.IntN(3) {
			pattern += "/" + parts[r.IntN(len(parts))]
		}
		var l Listing
		got := l.matches(pattern)
		all, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		want := slices.DeleteFunc(all, func(path string) bool { return hiddenFrom(pattern, path) })
		if !slices.Equal(got, want) || len(l.Unlisted) > 0 {
			t.Fatalf("%s: got %q, %v, want %q", pattern, got, l.Unlisted, want)
		}
	}
}

// hiddenFrom reports whether an element of path begins with a dot where the
// pattern's does not.
func hiddenFrom(pattern, path string) bool {
	elements := strings.Split(pattern, "/")
	for i, e := range strings.Split(path, "/") {
		if IsHidden(e) && !IsHidden(elements[i]) {
			return true
		}
	}
	return false
}

func TestLinkToDirectory(t *testing.T) {
	platform.NeedUnix(t, "the symbolic links")
	dir, link := t.TempDir(), filepath.Join(t.TempDir(), "link")
	if err := errors.Join(os.WriteFile(filepath.Join(dir, "a"), nil, 0o666), os.Symlink(dir, link)); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{link, link + "/"} {
		if l, err := List(path); err != nil || !slices.Equal(l.Files, []string{filepath.Join(link, "a")}) {
			t.Errorf("%s: got %q, %v, want its file", path, l.Files, err)
		}
	}
}
