package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestCommandsReportDamagedLog copies a state directory as a kill would leave it.
func TestCommandsReportDamagedLog(t *testing.T) {
	w, running, dir := newWordServer(), t.TempDir(), t.TempDir()
	address := w.start(t, "-state "+running)
	for _, word := range []string{"ash", "birch", "cedar"} {
		w.commit(t, address, word)
	}
	if err := os.CopyFS(dir, os.DirFS(running)); err != nil {
		t.Fatal(err)
	}
	logs, _ := filepath.Glob(filepath.Join(dir, "log-*"))
	if len(logs) != 1 {
		t.Fatalf("got the logs %v, want one", logs)
	}
	id := strings.TrimLeft(strings.TrimPrefix(filepath.Base(logs[0]), "log-"), "0")
	w.want(t, "checkpoints verify -state "+dir+" "+id, ExitOK, "is intact")

	damage(t, logs[0])
	w.want(t, "checkpoints verify -state "+dir+" "+id, ExitFailure, "the commits after checkpoint "+id)
	w.want(t, "checkpoints list -state "+dir, ExitFailure, "the commits after checkpoint "+id)
	archive := filepath.Join(t.TempDir(), "archive")
	w.want(t, "checkpoints export -state "+dir+" "+id+" "+archive, ExitOK, "the latest commits are lost")
}

func TestCommandsReportDamagedCatalogue(t *testing.T) {
	dir := sampleStore(t)
	damage(t, filepath.Join(dir, "CATALOGUE"))
	for _, args := range []string{"verify 6", "list"} {
		if got := tryStore(t, dir, args); got.code != ExitFailure || !strings.Contains(got.stderr, "CATALOGUE") {
			t.Errorf("%s: exit code %d, stdout %q, stderr %q", args, got.code, got.stdout, got.stderr)
		}
	}
}

func TestDamagedCheckpointIsNotKept(t *testing.T) {
	dir := sampleStore(t)
	if err := os.RemoveAll(filepath.Join(dir, "volume-00000001")); err != nil {
		t.Fatal(err)
	}
	if got := tryStore(t, dir, "keep 6 june"); got.code != ExitFailure || !strings.Contains(got.stderr, "is missing") {
		t.Errorf("exit code %d, stdout %q, stderr %q", got.code, got.stdout, got.stderr)
	}
}
