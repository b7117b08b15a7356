//go:build system

package released

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/gzip"

	"github.com/flyball-stream/flyball/test/kit/long"
)

// archives returns the archives with a name that releases have stored. There must be one.
func archives(t *testing.T, name string) []string {
	t.Helper()
	return glob(t, filepath.Join("testdata", "state", "*", name+".tar.gz"))
}

// nameOf returns the name of an archive's subtest, such as 93adae4/kinds-stop.
func nameOf(archive string) string {
	return strings.TrimSuffix(strings.TrimPrefix(archive, "testdata/state/"), ".tar.gz")
}

// eachRelease runs a parallel subtest for each of the archives with a name.
func eachRelease(t *testing.T, name string, test func(t *testing.T, archive string)) {
	t.Helper()
	for _, archive := range archives(t, name) {
		t.Run(nameOf(archive), func(t *testing.T) {
			skipUnlessDue(t, archive)
			t.Parallel()
			test(t, archive)
		})
	}
}

// pack packs directories below the place, the same way on every machine.
func pack(t *testing.T, archive string, dirs ...string) {
	t.Helper()
	args := append([]string{"-C", place, "--sort=name", "--owner=0", "--group=0", "-czf", archive}, dirs...)
	if _, err := output(".", "tar", args...); err != nil {
		t.Fatal(err)
	}
}

// unpack replaces directories below the place with those of an archive.
func unpack(t *testing.T, archive string, dirs ...string) {
	t.Helper()
	removeAll(t, dirs...)
	extract(t, archive, place, dirs...)
}

// extract writes some top directories of an archive to a directory.
func extract(t *testing.T, archive, to string, dirs ...string) {
	t.Helper()
	f, err := os.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatalf("unpack %s: %v", archive, err)
	}
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if err == io.EOF {
			return
		}
		if err == nil && slices.Contains(dirs, strings.Split(h.Name, "/")[0]) {
			err = extractEntry(to, h, r)
		}
		if err != nil {
			t.Fatalf("unpack %s: %v", archive, err)
		}
	}
}

func extractEntry(to string, h *tar.Header, content io.Reader) error {
	path := filepath.Join(to, h.Name)
	switch h.Typeflag {
	case tar.TypeDir:
		return os.MkdirAll(path, 0o777)
	case tar.TypeLink:
		return os.Link(filepath.Join(to, h.Linkname), path)
	case tar.TypeReg:
		f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, h.FileInfo().Mode())
		if err != nil {
			return err
		}
		_, err = io.Copy(&sparseWriter{file: f}, content)
		return errors.Join(err, f.Truncate(h.Size), f.Close(), os.Chtimes(path, h.ModTime, h.ModTime))
	}
	return fmt.Errorf("%s is neither a file nor a directory", h.Name)
}

// A sparseWriter leaves holes for blocks of zeros. The states of killed flows have a gigabyte of them.
type sparseWriter struct {
	file   *os.File
	offset int64
}

func (w *sparseWriter) Write(p []byte) (n int, err error) {
	if n = len(p); bytes.Count(p, []byte{0}) < n {
		n, err = w.file.WriteAt(p, w.offset)
	}
	w.offset += int64(n)
	return n, err
}

// gateClusters are the stored clusters that the gate starts: the oldest, which is migrated, and two with later formats.
var gateClusters = []string{firstRelease + "/peers-stop", "bd19e093/cluster-kill", "ed8d0347/excerpts-kill"}

// sampled are the releases of whose states the gate resumes half. Later ones have stored the same flows.
var sampled = []string{"bd19e093", "d85cc961", "ed8d0347"}

// skipUnlessDue leaves the state of a stopped flow to the deep tier if its release has also stored it killed, and half
// of the states of the sampled releases.
func skipUnlessDue(t *testing.T, archive string) {
	t.Helper()
	if slices.Contains(sampled, filepath.Base(filepath.Dir(archive))) {
		long.Sample(t, 2)
	}
	if prefix, isStopped := strings.CutSuffix(archive, "-stop.tar.gz"); isStopped {
		if _, err := os.Stat(prefix + "-kill.tar.gz"); err == nil {
			long.Only(t)
		}
	}
}
