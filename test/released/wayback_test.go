//go:build servers

package released

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// TestHistoryIsIgnored lets the last release without histories resume from a state directory that has one, as after a
// way back.
func TestHistoryIsIgnored(t *testing.T) {
	t.Parallel()
	const release version = "bd19e093"
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "in"), []byte("a\n"), 0o666); err != nil {
		t.Fatal(err)
	}
	count := program{path: release.count(t, dir), dir: dir, args: []string{
		"-state", "state", "-in", "in", "-out", "out/counts", "-interval", "100ms",
	}}
	run := func() string {
		p := count.start(t)
		p.awaitCheckpoints(t, 1, "state")
		if code := p.signal(t, syscall.SIGTERM); code != 0 {
			t.Fatalf("exit code %d:\n%s", code, p.said())
		}
		return p.said()
	}
	run()
	archive := glob(t, "testdata/state/*/history.tar.gz")[0]
	if _, err := output(".", "tar", "-C", dir, "-xzf", archive, "state"); err != nil {
		t.Fatal(err)
	}
	if said := run(); !strings.Contains(said, "restoring checkpoint") {
		t.Errorf("the flow has not resumed:\n%s", said)
	}
	glob(t, filepath.Join(dir, "state", "history", "1s-*"))
}
