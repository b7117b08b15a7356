// Package rot damages state directories, as failing disks and cleaners of old files do.
package rot

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// Find returns the files below dir that contain a text, in the order of their names.
func Find(dir, text string) (paths []string) {
	_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error { // files may come and go
		if b, _ := os.ReadFile(path); bytes.Contains(b, []byte(text)) {
			paths = append(paths, path)
		}
		return nil
	})
	return paths
}

// FlipText changes one bit of a text in each file below dir that contains it. The test fails if none does.
func FlipText(t testing.TB, dir, text string) {
	t.Helper()
	paths := Find(dir, text)
	if len(paths) == 0 {
		t.Fatalf("no file in %s contains %q", dir, text)
	}
	for _, path := range paths {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		Flip(t, path, int64(bytes.LastIndex(b, []byte(text))))
	}
}

// Flip changes one bit of a file in place.
func Flip(t testing.TB, path string, offset int64) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	b := make([]byte, 1)
	if _, err = f.ReadAt(b, offset); err == nil {
		b[0] ^= 1
		_, err = f.WriteAt(b, offset)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Remove deletes the files and directories that match a pattern. The test fails if none does.
func Remove(t testing.TB, pattern string) {
	t.Helper()
	paths, _ := filepath.Glob(pattern)
	if len(paths) == 0 {
		t.Fatalf("nothing matches %s", pattern)
	}
	for _, path := range paths {
		if err := os.RemoveAll(path); err != nil {
			t.Fatal(err)
		}
	}
}
