package file

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// TestOmitted adds files between two runs of a bounded source. An error names each of them.
func TestOmitted(t *testing.T) {
	dir := t.TempDir()
	put(t, filepath.Join(dir, "a.txt"), "a\n")
	for _, path := range []string{dir, filepath.Join(dir, "*.txt")} {
		s := lineSource(path)
		s.cfg.splitBytes = 1
		splits, err := s.Splits(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var held []operator.Committed
		for _, split := range splits {
			held = append(held, operator.Committed{Split: split})
		}
		if got := lineSource(path).Omitted(held); len(got) > 0 {
			t.Errorf("%s: got %v, want nothing", path, got)
		}
		later := filepath.Join(dir, "later of "+filepath.Base(path)[:1]+".txt")
		put(t, later, "b\n")
		got := lineSource(path).Omitted(held)
		if len(got) != 1 || !strings.Contains(got.Error(), later) {
			t.Errorf("%s: got %v, want %s", path, got, later)
		}
	}
	if got := lineSource(filepath.Join(dir, "none")).Omitted(nil); len(got) > 0 {
		t.Errorf("a file that was read and removed: %v", got)
	}
}

// TestChangedAfterListing changes a file between two runs of a bounded source.
func TestChangedAfterListing(t *testing.T) {
	text := strings.Repeat("0123456789\n", 2000)
	middle := text[:9999] + "x" + text[10000:]
	// What an error says if the checkpoint has a hash of the file, only its time, or neither.
	for name, c := range map[string]struct {
		after string
		want  [3]string
	}{
		"touched":   {text, [3]string{"", "may have been", ""}},
		"appended":  {text + "more\n", [3]string{"grown", "grown", "grown"}},
		"shortened": {text[11:], [3]string{"was rewritten", "was rewritten", "was rewritten"}},
		"prepended": {"new\n" + text, [3]string{"was rewritten", "was rewritten", "was rewritten"}},
		"same size": {"x" + text[1:], [3]string{"was rewritten", "was rewritten", "was rewritten"}},
		"middle":    {middle, [3]string{"was rewritten", "may have been", ""}},
	} {
		for known, want := range c.want {
			s := lineSource(put(t, filepath.Join(t.TempDir(), "zones"), text))
			past := time.Unix(1e9, 0)
			if err := os.Chtimes(s.path, past, past); err != nil {
				t.Fatal(err)
			}
			p, _ := split.Parse(splitsOf(t, s, 1)[0])
			if known > 0 {
				p.Sum = 0
			}
			if known > 1 {
				p.Modified = 0
			}
			piece, _ := p.Split()
			held := []operator.Committed{{Split: piece, Done: true}}
			if got := s.Omitted(held); len(got) > 0 {
				t.Errorf("an unchanged file: got %v", got)
			}

			put(t, s.path, c.after)
			got := s.Omitted(held)
			if want == "" && len(got) > 0 || want != "" &&
				(len(got) != 1 || !strings.Contains(got.Error(), want) || !strings.Contains(got.Error(), s.path)) {
				t.Errorf("%s, checkpoint %d: got %v, want %q", name, known, got, want)
			}
			if all, err := readAll(t, s, 1<<30); err != nil || !slices.Equal(all, strings.Fields(c.after)) {
				t.Errorf("%s: got %d lines, %v without the checkpoint, want the new ones", name, len(all), err)
			}
		}
	}
}

// TestCutOffAndReplaced reads a compressed file that was cut off when it was listed and is complete
// now. The source still uses the length in the checkpoint, and the error says so.
func TestCutOffAndReplaced(t *testing.T) {
	path := filepath.Join(t.TempDir(), "f")
	lines, _ := randomText(2, 3000)
	for name, whole := range map[string]string{"gzip": gzipped(lines), "zstd": zstded(lines)} {
		put(t, path, whole[:len(whole)/2])
		s := lineSource(path)
		splits, err := s.Splits(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for content, want := range map[string]string{
			whole[:len(whole)/2]: "put the whole file in its place",
			whole:                "start over with another state directory",
		} {
			put(t, path, content)
			_, _, err = readSplit(t, s, splits[0], nil, 1<<30)
			if !errors.Is(err, text.ErrCutOff) || !strings.Contains(err.Error(), want) ||
				!strings.Contains(err.Error(), path) || !operator.IsPermanent(err) {
				t.Errorf("%s: got %v, want %q", name, err, want)
			}
		}
	}
}

// TestFollowCompressedCopy resumes within a compressed copy.
func TestFollowCompressedCopy(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	text := strings.Repeat("line\n", 50_000)
	appendTo(t, path, text)
	s := following(path)
	split := splitsOf(t, s, 1)[0]
	_, offset, err := readSplit(t, s, split, nil, 1<<30)
	if !errors.Is(err, errScript) {
		t.Fatal(err)
	}
	put(t, path+".gz", gzipped(text+"more\n"))
	os.Remove(path)
	got, _, err := readSplit(t, following(path), split, offset, 1<<30)
	if !errors.Is(err, io.EOF) {
		t.Error(err)
	}
	wantLines(t, got, "more")
}
