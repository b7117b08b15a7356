package file

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/internal/lines"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// readAndRefuse reads the only split of a source, and opens it again after every Read. It returns
// the records and the dead letters.
func readAndRefuse[T any](t *testing.T, s *sourceOf[T]) (good []T, bad []dataflow.DeadLetter) {
	t.Helper()
	splits, err := s.Splits(t.Context())
	if err != nil || len(splits) != 1 {
		t.Fatalf("got %d splits, %v, want 1", len(splits), err)
	}
	pool := operator.NewPool[T]()
	for offset := []byte(nil); err == nil; {
		r, openErr := s.Open(t.Context(), splits[0], offset)
		if openErr != nil {
			t.Fatal(openErr)
		}
		var letters []dataflow.DeadLetter
		b := pool.Get()
		letters, err = dataflowtest.Fetch(t.Context(), r, b)
		good, bad = append(good, b.Values...), append(bad, letters...)
		offset = r.Offset()
		r.Close()
	}
	if !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
	return good, bad
}

// TestRefusedLines reads a random sequence of valid lines, lines that are too long and lines with
// NUL bytes. Each is a record or a dead letter once. A dead letter has the place and the first
// bytes of its line.
func TestRefusedLines(t *testing.T) {
	const limit = 9000
	dir := t.TempDir()
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 3))
		var text strings.Builder
		var want, raw []string
		var at []int64
		for i := range 400 {
			line := fmt.Sprintf("%d %s", i, strings.Repeat("x", r.IntN(200)))
			switch r.IntN(10) {
			case 0:
				line += strings.Repeat("y", limit+r.IntN(1+i%7*50_000))
			case 1:
				line += "\x00" + strings.Repeat("\x00", r.IntN(1000))
			}
			if len(line) > limit || strings.Contains(line, "\x00") {
				at = append(at, int64(text.Len()))
				raw = append(raw, line)
			} else {
				want = append(want, line)
			}
			text.WriteString(line + []string{"\n", "\r\n"}[r.IntN(2)])
		}
		s := lineSource(put(t, filepath.Join(dir, "f"), text.String()))
		s.cfg.maxLine = limit
		good, bad := readAndRefuse(t, s)
		if !slices.Equal(good, want) {
			t.Fatalf("seed %d: got %d lines, want %d", seed, len(good), len(want))
		}
		if len(bad) != len(raw) {
			t.Fatalf("seed %d: got %d letters, want %d", seed, len(bad), len(raw))
		}
		for i, l := range bad {
			begin := raw[i][:min(len(raw[i]), lines.MaxRaw)]
			if l.Offset != at[i] || !strings.HasPrefix(string(l.Raw), begin[:min(len(begin), len(l.Raw))]) ||
				len(l.Raw) < min(len(begin), 1000) || l.Line < 1 || !strings.HasSuffix(l.Place, "f") {
				t.Errorf("seed %d: letter %d is at line %d, byte %d with %d bytes, want byte %d with %d",
					seed, i, l.Line, l.Offset, len(l.Raw), at[i], len(begin))
			}
		}
	}
}

// TestRefusedAcrossSplits reads a file in splits of different sizes. Each line is read once.
func TestRefusedAcrossSplits(t *testing.T) {
	long := strings.Repeat("z", 50)
	text := "a\n" + long + "\nb\n\x00\n" + long + "\nc\n" + long
	path := put(t, filepath.Join(t.TempDir(), "f"), text)
	for size := range int64(len(text)) {
		s := lineSource(path)
		s.cfg.maxLine, s.cfg.splitBytes = 10, size+1
		splits, err := s.Splits(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var good []string
		var bad []int64
		for _, split := range splits {
			r, err := s.Open(t.Context(), split, nil)
			for err == nil {
				b := operator.NewPool[string]().Get()
				var letters []dataflow.DeadLetter
				letters, err = dataflowtest.Fetch(t.Context(), r, b)
				good = append(good, b.Values...)
				for _, l := range letters {
					bad = append(bad, l.Line)
				}
			}
			if !errors.Is(err, io.EOF) {
				t.Fatal(err)
			}
			r.Close()
		}
		if !slices.Equal(good, []string{"a", "b", "c"}) || !slices.Equal(bad, []int64{2, 4, 5, 7}) {
			t.Fatalf("splits of %d bytes: got %q and letters of lines %v", size+1, good, bad)
		}
	}
}

type pair struct {
	A string
	B int
}

// TestRefusedRows reads CSV with invalid rows. Reading continues with the row after each of them.
func TestRefusedRows(t *testing.T) {
	dir := t.TempDir()
	for name, c := range map[string]struct {
		text  string
		multi bool
		good  []pair
		raw   []string
	}{
		"ragged": {"a,b\nx,1\ny\nz,2,3\nx,4\n", false, []pair{{"x", 1}, {"x", 4}}, []string{"y", "z,2,3"}},
		"bare":   {"a,b\nx\",1\ny,2\n", false, []pair{{"y", 2}}, []string{`x",1`}},
		"behind": {"a,b\n\"x\"y,1\ny,2\n", false, []pair{{"y", 2}}, []string{`"x"y,1`}},
		"open":   {"a,b\n\"x,1\ny,2\n", false, []pair{{"y", 2}}, []string{`"x,1`}},
		"open in multi-line": {"a,b\n\"x,1\ny,2\n\"v\r\nw\",3\n", true, []pair{{"y", 2}, {"v\r\nw", 3}},
			[]string{`"x,1`}},
		"open to the end": {"a,b\ny,2\n\"x,1\r\ny,3\n", true, []pair{{"y", 2}, {"y", 3}}, []string{`"x,1`}},
		"open and long": {"a,b\n\"x,1\n" + strings.Repeat("y,2\n", 9), true, slices.Repeat([]pair{{"y", 2}}, 9),
			[]string{`"x,1`}},
		"number in multi-line": {"a,b\n\"x\ny\",z\ny,2\n", true, []pair{{"y", 2}}, []string{"\"x\ny\",z"}},
		"return":               {"a,b\nx,1\ry,2\r\ny,3\r\n", false, []pair{{"y", 3}}, []string{"x,1\ry,2"}},
	} {
		s := csvSource[pair](t, put(t, filepath.Join(dir, "f.csv"), c.text))
		s.cfg.csv.MultiLine, s.cfg.maxLine = c.multi, 30
		good, bad := readAndRefuse(t, s)
		var raw []string
		for _, l := range bad {
			raw = append(raw, string(l.Raw))
		}
		if !slices.Equal(good, c.good) || !slices.Equal(raw, c.raw) {
			t.Errorf("%s: got %v and %q, want %v and %q", name, good, raw, c.good, c.raw)
		}
	}
}

// FuzzRefuse reads arbitrary bytes as lines. A line that is not a record is a dead letter.
func FuzzRefuse(f *testing.F) {
	f.Add("a\n\x00\n"+strings.Repeat("x", 99)+"\r\n\nb", uint8(20))
	f.Add("\xef\xbb\xbf", uint8(1))
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, content string, limit uint8) {
		s := lineSource(put(t, filepath.Join(dir, "f"), content))
		s.cfg.maxLine = int(limit) + 1
		if _, err := s.Splits(t.Context()); err != nil {
			return // looks like something else
		}
		if c, _ := text.Sniff([]byte(content)); c != text.PlainFormat {
			return
		}
		good, bad := readAndRefuse(t, s)
		want := referenceLines(content)
		refused := len(want)
		want = slices.DeleteFunc(want, func(line string) bool {
			return len(line) > s.cfg.maxLine || strings.Contains(line, "\x00")
		})
		if refused -= len(want); !slices.Equal(good, want) || len(bad) != refused {
			t.Errorf("%q: got %q and %d letters, want %q and %d", content, good, len(bad), want, refused)
		}
	})
}

// FuzzRows reads arbitrary bytes as CSV. It neither panics nor stops for another reason than the
// header.
func FuzzRows(f *testing.F) {
	f.Add("x,1\n\"y\nz\",2\r\n\x00\n\"\n", true)
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, text string, multi bool) {
		s := csvSource[pair](t, put(t, filepath.Join(dir, "f"), "a,b\n"+text))
		s.cfg.csv.MultiLine, s.cfg.maxLine = multi, 50
		if _, err := s.Splits(t.Context()); err != nil {
			return // looks like something else
		}
		readAndRefuse(t, s)
	})
}
