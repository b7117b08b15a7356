package file

import (
	"errors"
	"hash/crc32"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/test/kit/platform"
)

// TestInvalidNames builds sinks with names that no file system stores, and with the longest valid
// name.
func TestInvalidNames(t *testing.T) {
	longest := strings.Repeat("n", maxName-len("..txt.owner.")-len(sampleStateID))
	for path, want := range map[string]string{
		"out/" + longest:                        "",
		"out/" + longest + "n":                  "is too long for a file name",
		"out/" + strings.Repeat("é", 100) + "/": "", // named after the step
		strings.Repeat("d", 256) + "/out":       "is too long for a file name",
		strings.Repeat("dir/", 1100) + "out":    "is too long for a path",
		"out\x00put/a":                          "NUL",
		"out/a\x00":                             "NUL",
	} {
		f := dataflow.Define("names", dataflow.BestEffort, func(g *dataflow.Graph, _ struct{}) {
			WriteLines(ReadLines(g, "in", "in.txt"), "out", path)
		})
		_, err := f.In("/").Build(f.Params())
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%.40q…: got %v, want %q", path, err, want)
		}
		if want != "" {
			continue
		}
		s := lineSink(filepath.Join(t.TempDir(), filepath.Base(path)))
		begin(t, s, sampleStateID)
		commitOne(t, s, mustOpen(t, s, place(1, 0)), 1, "a")
	}
}

// TestDirectoryWithNameOfFile refuses to start if a directory has the name of a later file.
func TestDirectoryWithNameOfFile(t *testing.T) {
	s := lineSink(filepath.Join(t.TempDir(), "out"))
	if err := os.Mkdir(filepath.Join(s.dir, s.finalName(place(1, 0), 7)), 0o777); err != nil {
		t.Fatal(err)
	}
	err := s.Claim(t.Context(), recovery("state"))
	if err == nil || !strings.Contains(err.Error(), "a directory has the name") {
		t.Errorf("got %v, want a refusal", err)
	}
}

// TestRepeatedCall repeats successful calls, as a network file system does when it loses an answer.
func TestRepeatedCall(t *testing.T) {
	s := lineSink(filepath.Join(t.TempDir(), "out"))
	pending := filepath.Join(s.dir, s.pendingName(place(1, 0), 1))
	final := filepath.Join(s.dir, s.finalName(place(1, 0), 1))
	put(t, pending, "a\n")
	is := token{Size: 2, CRC: crc32.Checksum([]byte("a\n"), castagnoli)}
	if err := os.Link(pending, final); err != nil {
		t.Fatal(err)
	}
	if err := s.linkFinal(is, pending, final); err != nil {
		t.Errorf("the link is there: %v", err)
	}

	was, err := os.Lstat(pending)
	if err != nil {
		t.Fatal(err)
	}
	os.Remove(final)
	move(t, pending, final)
	if err := ignoreIfRenamed(os.Rename(pending, final), was, final); err != nil {
		t.Errorf("the file was renamed: %v", err)
	}

	put(t, pending, "a\n")
	if err := s.linkFinal(is, pending, final); !errors.Is(err, fs.ErrExist) {
		t.Errorf("another file has the name: got %v", err)
	}
}

// TestRemedies runs the shell commands in errors.
func TestRemedies(t *testing.T) {
	platform.NeedUnix(t, "the shell")
	s := lineSink(filepath.Join(t.TempDir(), "it's an-out"))
	begin(t, s, "first")
	w := mustOpen(t, s, place(1<<36+1, 0))
	for checkpoint := range uint64(12) {
		commitOne(t, s, w, checkpoint+1, "a")
	}
	put(t, filepath.Join(s.dir, "another's-0001-00000011-000.txt"), "")

	got, err := exec.CommandContext(t.Context(), "sh", "-c", s.listCommand(9)).CombinedOutput()
	if n := strings.Count(string(got), "\n"); err != nil || n != 3 || !strings.Contains(string(got), "-00000012-") {
		t.Errorf("the files of checkpoints after 9 are %s, %v", got, err)
	}
	second := lineSink(filepath.Join(s.dir, s.base))
	err = second.Claim(t.Context(), recovery("second"))
	if err == nil || !strings.Contains(err.Error(), s.removeCommand()) {
		t.Errorf("got %v, want %s", err, s.removeCommand())
	}
	if got, err := exec.CommandContext(t.Context(), "sh", "-c", s.removeCommand()).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v", got, err)
	}
	begin(t, second, "second")
	if _, err := os.Stat(filepath.Join(s.dir, "another's-0001-00000011-000.txt")); err != nil {
		t.Error(err)
	}
}
