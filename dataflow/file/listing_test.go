package file

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/platform"
)

func symlink(t *testing.T, to, path string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(to, path); err != nil {
		t.Skip(err)
	}
}

// TestUnreadableInput reads patterns and directories with entries that cannot be inspected. A
// bounded source fails and names the path. A source that follows lists the other files, and that
// file as well when it can be read.
func TestUnreadableInput(t *testing.T) {
	platform.NeedUnix(t, "the permissions")
	for name, c := range map[string]struct {
		spoil func(t *testing.T, dir string)
		path  string // that the error names
		is    error
		below bool // below the directory, too
	}{
		"dangling file": {func(t *testing.T, dir string) {
			symlink(t, "/nowhere/mounted", filepath.Join(dir, "b", "x.txt"))
		}, "b/x.txt", fs.ErrNotExist, true},
		"loop": {func(t *testing.T, dir string) {
			symlink(t, "x.txt", filepath.Join(dir, "b", "x.txt"))
		}, "b/x.txt", syscall.ELOOP, true},
		"dangling directory": {func(t *testing.T, dir string) {
			symlink(t, "/nowhere/mounted", filepath.Join(dir, "b"))
		}, "b", fs.ErrNotExist, true},
		"directory without permission": {func(t *testing.T, dir string) {
			if os.Getuid() == 0 {
				t.Skip("nothing is forbidden to root")
			}
			if err := os.Mkdir(filepath.Join(dir, "b"), 0); err != nil {
				t.Fatal(err)
			}
		}, "b", fs.ErrPermission, true},
		"file without permission": {func(t *testing.T, dir string) {
			if os.Getuid() == 0 {
				t.Skip("nothing is forbidden to root")
			}
			os.Mkdir(filepath.Join(dir, "b"), 0o777)
			put(t, filepath.Join(dir, "b", "x.txt"), "beta\n")
			if err := os.Chmod(filepath.Join(dir, "b", "x.txt"), 0); err != nil {
				t.Fatal(err)
			}
		}, "b/x.txt", fs.ErrPermission, true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.Mkdir(filepath.Join(dir, "a"), 0o777); err != nil {
				t.Fatal(err)
			}
			put(t, filepath.Join(dir, "a", "x.txt"), "alpha\n")
			c.spoil(t, dir)
			for _, pattern := range []string{"", "*/x.txt", "*/*.txt", "?/x.*"} {
				s := lineSource(filepath.Join(dir, pattern))
				_, err := s.Splits(t.Context())
				if !errors.Is(err, c.is) || !strings.Contains(err.Error(), filepath.Join(dir, c.path)) {
					t.Errorf("%q: got %v, want an error with %s", pattern, err, c.path)
				}
				s.cfg.follow = true
				splits, err := s.Splits(t.Context())
				var unlisted operator.Unlisted
				if !errors.As(err, &unlisted) || len(unlisted) != 1 || len(splits) != 1 {
					t.Errorf("%q: following: got %d splits, %v, want one and one place unlisted",
						pattern, len(splits), err)
				}
			}
			os.Chmod(filepath.Join(dir, "b"), 0o777)
			os.RemoveAll(filepath.Join(dir, "b"))
			os.Mkdir(filepath.Join(dir, "b"), 0o777)
			put(t, filepath.Join(dir, "b", "x.txt"), "beta\n")
			s := lineSource(filepath.Join(dir, "*", "x.txt"))
			s.cfg.follow = true
			if splits, err := s.Splits(t.Context()); err != nil || len(splits) != 2 {
				t.Errorf("once it can be read: got %d splits, %v, want 2", len(splits), err)
			}
		})
	}
}

// TestNamesThatAreNotUTF8 reads files whose names JSON would change or confuse.
func TestNamesThatAreNotUTF8(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	var want []string
	for _, name := range []string{"\xff", "\xfe", "\xfe\ufffd", "\ufffd", `"\xff"`, "new\nline", `"#0`} {
		if err := os.WriteFile(name+".txt", []byte(name[:1]+"\n"), 0o666); err != nil {
			t.Skip(err)
		}
		want = append(want, name+".txt")
	}
	slices.Sort(want)
	s := lineSource("*.txt")
	splits, err := s.Splits(t.Context())
	if err != nil || len(splits) != len(want) {
		t.Fatalf("got %d splits, %v, want %d", len(splits), err, len(want))
	}
	seen := map[string]bool{}
	for i, split := range splits {
		if seen[split.ID] || strings.ToValidUTF8(split.ID, "") != split.ID {
			t.Errorf("ID %q is there twice or not UTF-8", split.ID)
		}
		seen[split.ID] = true
		r, err := s.Open(t.Context(), split, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := r.(*typedReader[string]).reader.input.path; got != want[i] {
			t.Errorf("split %q is of %q, want %q", split.ID, got, want[i])
		}
		r.Close()
	}
}

// TestOneReaderAFile reads a file that is larger than any buffer. It is one split unless
// file.Splits cuts it.
func TestOneReaderAFile(t *testing.T) {
	path := put(t, filepath.Join(t.TempDir(), "f"), "")
	if err := os.Truncate(path, 1<<32); err != nil { // sparse
		t.Skip(err)
	}
	s := lineSource(path)
	if splits, err := s.Splits(t.Context()); err != nil || len(splits) != 1 || s.Unordered() {
		t.Errorf("got %d splits, %v, unordered %v, want one and order", len(splits), err, s.Unordered())
	}
	s.cfg.splitBytes = 1 << 30
	if splits, err := s.Splits(t.Context()); err != nil || len(splits) != 4 || !s.Unordered() {
		t.Errorf("cut: got %d splits, %v, unordered %v, want 4 and no order", len(splits), err, s.Unordered())
	}
}

// TestOrder reads one file of many batches, whole and cut.
func TestOrder(t *testing.T) {
	text, want := randomText(9, 2000)
	path := put(t, filepath.Join(t.TempDir(), "f"), text)
	for _, opts := range [][]dataflow.ReadOption[string]{nil, {Splits[string](1000)}} {
		dataflowtest.TestOrder(t, func() dataflow.Source[string] {
			return built[string](t, func(g *dataflow.Graph) { ReadLines(g, "in", path, opts...) })
		}, want)
	}
}
