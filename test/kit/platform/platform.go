// Package platform hides from tests what differs between Linux, macOS and Windows.
package platform

import (
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// NeedUnix skips the test on Windows. What names the feature, such as "a shell".
func NeedUnix(t testing.TB, what string) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skipf("the test needs %s of Unix", what)
	}
}

// Signal sends a signal to a process.
func Signal(pid int, s os.Signal) error {
	p, err := os.FindProcess(pid)
	if err != nil {
		return err
	}
	defer p.Release()
	return p.Signal(s)
}

// FileURL returns the URL of an absolute path.
func FileURL(path string) string {
	return (&url.URL{Scheme: "file", Path: "/" + strings.TrimPrefix(filepath.ToSlash(path), "/")}).String()
}

// SetTempDir sets the result of [os.TempDir] until the test ends.
func SetTempDir(t testing.TB, dir string) {
	t.Setenv("TMPDIR", dir)
	t.Setenv("TMP", dir)
}
