package journal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	start    = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	modified = start.Add(time.Nanosecond)
)

func open(t *testing.T, path string) *Journal {
	t.Helper()
	j, err := Open(path, 0, start)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = j.Close() })
	return j
}

// add adds versions of files with the given sizes and commits them.
func add(t *testing.T, j *Journal, size int64, paths ...string) {
	t.Helper()
	for _, p := range paths {
		j.Add(Entry{Kind: Send, Path: p, Size: size, Modified: modified, ChunkSize: 1})
	}
	if err := j.Commit(); err != nil {
		t.Fatal(err)
	}
}

func has(j *Journal, path string, size int64, modified time.Time) bool {
	_, ok := j.Find(path, size, modified)
	return ok
}

// rest returns the remaining entries of a cursor, as path and size.
func rest(t *testing.T, c *Cursor) (all []string) {
	t.Helper()
	for {
		e, ok, _, err := c.Next()
		if err != nil {
			t.Fatal(err)
		}
		if !ok {
			return all
		}
		all = append(all, fmt.Sprint(e.Path, " ", e.Size))
	}
}

func wantRest(t *testing.T, c *Cursor, want ...string) {
	t.Helper()
	if got := rest(t, c); !slices.Equal(got, want) {
		t.Errorf("the cursor has %q, want %q", got, want)
	}
}

func TestIncompleteEndIsRemoved(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	j := open(t, path)
	add(t, j, 1, "a", "b")
	_ = j.Close()
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	lastLine := strings.LastIndexByte(strings.TrimSuffix(string(whole), "\n"), '\n') + 1
	for end := lastLine; end < len(whole); end++ {
		if err := os.WriteFile(path, whole[:end], 0o600); err != nil {
			t.Fatal(err)
		}
		j := open(t, path)
		if !has(j, "a", 1, modified) || has(j, "b", 1, modified) {
			t.Fatalf("with %d of %d bytes: has a: %v, b: %v", end, len(whole), has(j, "a", 1, modified),
				has(j, "b", 1, modified))
		}
		add(t, j, 2, "c")
		wantRest(t, j.Cursor(0, 1, 0), "a 1", "c 2")
		_ = j.Close()
	}
}

func TestLanesHaveAllFiles(t *testing.T) {
	j := open(t, filepath.Join(t.TempDir(), "journal"))
	var want, got []string
	for i := range 100 {
		path := fmt.Sprintf("%02d", i)
		add(t, j, 0, path)
		want = append(want, path+" 0")
	}
	for lane := range 3 {
		files := rest(t, j.Cursor(lane, 3, 0))
		if len(files) < 10 {
			t.Errorf("lane %d has only %d files", lane, len(files))
		}
		got = append(got, files...)
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("the lanes have %q", got)
	}
}

func TestGivenUpFileIsNew(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	j := open(t, path)
	add(t, j, 1, "a", "b")
	c := j.Cursor(0, 1, 0)
	for range 2 {
		e, _, _, err := c.Next()
		if err != nil {
			t.Fatal(err)
		}
		if e.Path == "b" {
			add(t, j, 2, "b") // the later version remains
		}
		j.GiveUp(e)
	}
	if err := j.Commit(); err != nil {
		t.Fatal(err)
	}
	_ = j.Close()
	j = open(t, path)
	if has(j, "a", 1, modified) || !has(j, "b", 2, modified) {
		t.Error("want a journal with the second version of b only")
	}
}

// TestCompact compacts a journal while a cursor is in the middle of it.
func TestCompact(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	j := open(t, path)
	add(t, j, 1, "a", "b", "gone", "c")
	c := j.Cursor(0, 1, 0)
	if _, _, _, err := c.Next(); err != nil {
		t.Fatal(err)
	}
	for size := range int64(minCompacted) {
		j.Add(Entry{Kind: Send, Path: "b", Size: 2 + size, Modified: modified, ChunkSize: 1})
	}
	if !j.IsLarge(3) || j.IsLarge(0) || j.IsLarge(minCompacted) {
		t.Error("want a compaction, except if the directory is empty or has as many files")
	}

	if err := j.Compact(map[Key]bool{KeyOf("a"): true, KeyOf("b"): true, KeyOf("c"): true}); err != nil {
		t.Fatal(err)
	}
	add(t, j, 1, "d")
	last := fmt.Sprint("b ", minCompacted+1)
	wantRest(t, c, "b 1", "gone 1", "c 1", last, "d 1") // the cursor had read the first lines ahead
	if j.IsLarge(3) || has(j, "gone", 1, modified) {
		t.Error("want a small journal without the file that is gone")
	}
	_ = j.Close()
	wantRest(t, open(t, path).Cursor(0, 1, 0), "a 1", "c 1", last, "d 1")
}

// TestLaterJournalWrites lets an earlier attempt go on after the next one has begun.
func TestLaterJournalWrites(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	earlier := open(t, path)
	add(t, earlier, 1, "a")
	later := open(t, path)
	earlier.Add(Entry{Kind: Send, Path: "b", ChunkSize: 1})
	if err := earlier.Commit(); !errors.Is(err, errReplaced) {
		t.Errorf("the earlier journal writes: %v", err)
	}
	if _, _, _, err := earlier.Cursor(0, 1, 0).Next(); !errors.Is(err, errReplaced) {
		t.Errorf("a cursor of the earlier journal has the error %v", err)
	}
	_ = earlier.Close()
	add(t, later, 1, "c")
	wantRest(t, later.Cursor(0, 1, 0), "a 1", "c 1")
}

func TestFinish(t *testing.T) {
	j := open(t, filepath.Join(t.TempDir(), "journal"))
	mark := j.Begin()
	before := j.Snapshot()
	j.Finish(mark, true)
	<-before.Changed
	if !j.Snapshot().Complete {
		t.Error("the journal is not complete")
	}
	mark = j.Begin()
	j.GiveUp(Entry{Path: "a"}) // after the listing has passed the file
	j.Finish(mark, true)
	if j.Snapshot().Complete {
		t.Error("the journal is complete without the new version of a file")
	}
}

// TestNotes begins with a line without an identity, as earlier releases wrote it.
func TestNotes(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	if err := os.WriteFile(path, []byte("+ 7 1 1 1893456000 1 \"a b\"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	want := Entry{Path: "a b", Version: 7, Identity: 1 << 63, Digest: 5}
	j := open(t, path)
	add(t, j, 1, "c")
	want.Kind = Send
	j.Note(want)
	j.Note(Entry{Path: "a b", Version: 6, Identity: 9})
	for _, store := range []func() error{func() error { return j.Commit() }, func() error { return j.Compact(nil) }} {
		if err := errors.Join(store(), j.Close()); err != nil {
			t.Fatal(err)
		}
		j = open(t, path)
		if got, ok := j.Find("a b", 1, modified); !ok || got != want {
			t.Errorf("got %+v, %v; want %+v", got, ok, want)
		}
		wantRest(t, j.Cursor(0, 1, 0), "a b 1", "c 1")
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(`+ 12 34 5 1893456000 1 "a/b \"c\""`))
	f.Add([]byte(`# 12 0 0 -62135596800 0 ff 1e "a"`))
	f.Add([]byte(`. 1 0 0 -62135596800 0 ""`))
	f.Fuzz(func(t *testing.T, line []byte) {
		e, err := parse(line)
		if err != nil {
			return
		}
		again, err := parse(trimNewline(e.append(nil)))
		if err != nil || again != e {
			t.Errorf("%+v is written and read as %+v, %v", e, again, err)
		}
	})
}
