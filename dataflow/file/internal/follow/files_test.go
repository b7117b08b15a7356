package follow

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

var errScript = errors.New("end of script")

// A script is a Watch and its only Notifier. It changes files whenever a reader waits for a change,
// in virtual time.
type script struct {
	steps []func()
	clock time.Time
}

func (s *script) Notifier(string) Notifier { return s }
func (s *script) Wake(string)              {}
func (s *script) Now() time.Time           { return s.clock }
func (s *script) Close() error             { return nil }

func (s *script) Wait(context.Context) error {
	if len(s.steps) == 0 {
		return errScript
	}
	s.steps[0]()
	s.steps = s.steps[1:]
	s.clock = s.clock.Add(time.Second)
	return nil
}

func newFiles(path string, s *script) *Files {
	return New(Config{Path: path, Settle: 10 * time.Second, Watch: s, MaxLine: 1 << 20})
}

func add(t *testing.T, path, text string) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o666)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteString(text); err != nil {
		t.Fatal(err)
	}
	f.Close()
}

func splitsOf(t *testing.T, f *Files, want int) []operator.Split {
	t.Helper()
	splits, err := f.Splits(t.Context())
	if notes := (operator.Unlisted)(nil); err != nil && !errors.As(err, &notes) {
		t.Fatal(err)
	}
	if len(splits) != want {
		t.Fatalf("%d splits, want %d", len(splits), want)
	}
	return splits
}

func open(t *testing.T, f *Files, s operator.Split, at split.Position) *Tail {
	t.Helper()
	p, err := split.Parse(s)
	if err != nil {
		t.Fatal(err)
	}
	tail, err := f.Open(t.Context(), s.ID, p, at)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tail.Close() })
	return tail
}

// readAll returns the text up to the end of the file or of the script.
func readAll(t *testing.T, tail *Tail) (all string, err error) {
	t.Helper()
	buf := make([]byte, 1<<10)
	for {
		if !tail.IsReady() {
			if err := tail.Wait(t.Context(), false); err != nil {
				return all, err
			}
		}
		n, err := tail.ReadContext(t.Context(), buf)
		all += string(buf[:n])
		if err != nil && !errors.Is(err, ErrSilent) && !errors.Is(err, ErrRestart) {
			return all, err
		}
	}
}

// TestSimilarFiles lists files with the same first line. Their next lines differ, so none is
// compared with another.
func TestSimilarFiles(t *testing.T) {
	dir := t.TempDir()
	banner := strings.Repeat("-", 100) + "\n"
	for i := range 500 {
		text := fmt.Sprintf("%s%d\n%s", banner, i, strings.Repeat("x", 200))
		add(t, filepath.Join(dir, fmt.Sprintf("%d.log", i)), text)
	}

	f := newFiles(dir, &script{})
	splits := splitsOf(t, f, 500)
	p, err := split.Parse(splits[0])
	if err != nil {
		t.Fatal(err)
	}
	similar := f.registry.similarPieces(p.FirstRecord, f.inspected[p.Path].prefixes, "")
	if len(similar) != 1 || similar[0].id != splits[0].ID {
		t.Errorf("a file is compared with %d others", len(similar))
	}
}

// TestFilesComeAndGo creates, reads and removes 1,500 files. After that Files remembers no more
// than before.
func TestFilesComeAndGo(t *testing.T) {
	dir := t.TempDir()
	add(t, filepath.Join(dir, "stays.log"), "stays\n")
	s := &script{clock: time.Now()}
	f := newFiles(filepath.Join(dir, "*.log"), s)
	splitsOf(t, f, 1)
	remembered := func() int {
		r := f.registry
		return len(r.pieces) + len(r.byRecord) + len(r.byPath) + len(r.copies) +
			len(f.bases) + len(f.inspected) + len(f.ignored) + len(f.suspects) +
			len(r.notes.byID) + len(r.notes.missing)
	}
	before := remembered()

	for round := range 3 {
		for i := range 500 {
			add(t, filepath.Join(dir, fmt.Sprintf("%d-%d.log", round, i)), fmt.Sprintln(round, i))
		}
		var read []operator.Committed
		for _, split := range splitsOf(t, f, 501) {
			read = append(read, operator.Committed{Split: split, Done: true})
		}
		f.Committed(read)
		for i := range 500 {
			os.Remove(filepath.Join(dir, fmt.Sprintf("%d-%d.log", round, i)))
		}

		forgotten := 0
		added := []int{1, 0, 0, 0} // the note
		if round == 0 {
			added = []int{1, 0, 1, 0, 0} // and the trace
		}
		for _, notes := range added {
			s.clock = s.clock.Add(forgetAfter / 2)
			for _, note := range splitsOf(t, f, 1+notes)[1:] {
				f.Committed([]operator.Committed{{Split: note, Done: true}})
			}
			forgotten += len(f.Forgotten())
		}
		if forgotten != 501 {
			t.Fatalf("%d positions are forgotten, want 500 and their note", forgotten)
		}
	}
	if after := remembered(); after > before {
		t.Errorf("Files remembers %d things after 1,500 files, and %d before", after, before)
	}
}

// TestRotatedFilesAreForgotten renames a log to a new name every ten minutes, and removes the one before. Most file
// systems give the next log the inode of the removed one.
func TestRotatedFilesAreForgotten(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	s := &script{clock: time.Now()}
	f := newFiles(path, s)
	for i := range 60 {
		os.Remove(fmt.Sprint(path, "-", 1000+i-1))
		os.Rename(path, fmt.Sprint(path, "-", 1000+i))
		add(t, path, fmt.Sprintln(i))
		s.clock = s.clock.Add(10 * time.Minute)
		splits, err := f.Splits(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, split := range splits {
			f.Committed([]operator.Committed{{Split: split, Done: true}})
		}
		if p, _ := split.Parse(splits[0]); p.Created == 0 {
			return // without times of creation, a reused inode looks like a renamed file
		}
	}
	if r := f.registry; len(r.pieces) > 8 || len(r.notes.byID) > 2 || len(f.inspected) > 2 {
		t.Errorf("Files remembers %d pieces, %d notes and %d paths", len(r.pieces), len(r.notes.byID), len(f.inspected))
	}
}

// TestTailSleeps closes the descriptor of a file that is silent for long. The Tail continues when
// the file grows or was rotated.
func TestTailSleeps(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	var tail *Tail
	isOpen := func(want bool) func() {
		return func() {
			if got := tail.file != nil; got != want {
				t.Errorf("the file is open: %v, want %v", got, want)
			}
		}
	}
	s := &script{}
	later := func() { s.clock = s.clock.Add(sleepAfter) }
	s.steps = []func(){
		isOpen(true), later, isOpen(false), isOpen(false), func() { add(t, path, "b\n") },
		later, isOpen(false),
		func() {
			add(t, path, "c\n")
			content, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			add(t, path+".1", string(content))
			os.Truncate(path, 0)
			add(t, path, "a\nd\n")
		},
		later, isOpen(false),
		func() { add(t, path, "e\n"); os.Rename(path, path+".2") },
	}

	add(t, path, "a\n")
	f := newFiles(path, s)
	tail = open(t, f, splitsOf(t, f, 1)[0], split.Position{})
	got, err := readAll(t, tail)
	if got != "a\nb\nc\na\nd\ne\n" || !errors.Is(err, errScript) {
		t.Errorf("got %q, %v", got, err)
	}
}

// TestOpenDecompresses resumes within a compressed copy. Open decompresses the text before the
// position, not the first read, whose time would be taken for silence.
func TestOpenDecompresses(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	content := strings.Repeat("line\n", 50_000)
	add(t, path, content)
	f := newFiles(path, &script{})
	s := splitsOf(t, f, 1)[0]

	var compressed bytes.Buffer
	z := gzip.NewWriter(&compressed)
	io.WriteString(z, content+"more\n")
	z.Close()
	add(t, path+".gz", compressed.String())
	os.Remove(path)

	at := split.Position{Pos: int64(len(content))}
	tail := open(t, f, s, at)
	if tail.phase != readingCopy || tail.copy.Offset() < at.Pos {
		t.Errorf("when open, phase %d at byte %d, want the copy from byte %d on",
			tail.phase, tail.copy.Offset(), at.Pos)
	}
	if got, err := readAll(t, tail); got != "more\n" || !errors.Is(err, io.EOF) {
		t.Errorf("got %q, %v", got, err)
	}
	if tail.copy.Format != text.AnyFormat {
		t.Error("the copy is open after its end")
	}
}
