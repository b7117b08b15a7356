package blob_test

import (
	"errors"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/platform"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, dir string) blob.Store {
	t.Helper()
	store, err := blob.OpenDir(&url.URL{Scheme: "file", Path: dir})
	must(t, err)
	return store
}

func TestDir(t *testing.T) { blobtest.Conformance(t, open(t, t.TempDir())) }

func TestOpenDirRefuses(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "file"), nil, 0o600))
	for text, remedy := range map[string]string{
		platform.FileURL(dir) + "/missing": "create the directory",
		platform.FileURL(dir) + "/file":    "name a directory",
		platform.FileURL(dir) + "?a=b":     "three slashes",
		"file://relative/path":             "three slashes",
		"file:relative":                    "three slashes",
	} {
		u, err := url.Parse(text)
		must(t, err)
		_, err = blob.OpenDir(u)
		if !operator.IsPermanent(err) || errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), remedy) {
			t.Errorf("%s: %v, want a permanent error with %q", text, err, remedy)
		}
	}
}

// TestVanishedDirIsNotEmpty takes the directory away, leaves an empty one as an unmount does, and brings it back.
func TestVanishedDirIsNotEmpty(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "store")
	must(t, os.Mkdir(dir, 0o700))
	unused, writer := open(t, dir), open(t, dir)
	must(t, writer.Put(t.Context(), "a/b", strings.NewReader("x"), 1))
	stores := []blob.Store{unused, writer, open(t, dir)}
	refuse := func() {
		t.Helper()
		for i, s := range stores {
			errs := make([]error, 4)
			_, errs[0] = s.Get(t.Context(), "a/b", 0, -1)
			errs[1] = s.Put(t.Context(), "a/c", strings.NewReader("x"), 1)
			errs[2] = s.Delete(t.Context(), []string{"a/b"})
			for _, err := range s.List(t.Context(), "a/") {
				errs[3] = err
			}
			for j, err := range errs {
				if !operator.IsUnavailable(err) || errors.Is(err, fs.ErrNotExist) {
					t.Errorf("store %d, request %d: %v, want an unavailable store", i, j, err)
				}
			}
		}
	}

	must(t, os.Rename(dir, dir+".away"))
	refuse()
	must(t, os.Mkdir(dir, 0o700))
	refuse()
	must(t, os.Remove(dir)) // nothing was written to it
	must(t, os.Rename(dir+".away", dir))
	for _, s := range stores {
		r, err := s.Get(t.Context(), "a/b", 0, -1)
		must(t, err)
		r.Close()
	}
}

func TestAbandonedUploadsAreRemoved(t *testing.T) {
	dir := t.TempDir()
	old, recent := filepath.Join(dir, ".uploads", "old"), filepath.Join(dir, ".uploads", "recent")
	must(t, os.Mkdir(filepath.Dir(old), 0o700))
	must(t, errors.Join(os.WriteFile(old, nil, 0o600), os.WriteFile(recent, nil, 0o600)))
	must(t, os.Chtimes(old, time.Time{}, time.Now().Add(-2*time.Hour)))
	must(t, open(t, dir).Put(t.Context(), "a", strings.NewReader("x"), 1))
	if left, _ := filepath.Glob(filepath.Join(dir, ".uploads", "*")); len(left) != 1 || left[0] != recent {
		t.Errorf("uploads %q, want only the recent one", left)
	}
}
