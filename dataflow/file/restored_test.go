package file

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// followingAt returns processes that follow a path with one clock.
func followingAt(t *testing.T, path string) (*process, *script) {
	t.Helper()
	clock := &script{}
	return newProcess(t, func() *sourceOf[string] {
		s := following(path)
		s.watch = &scripted{clock, clock.Now}
		return s
	}), clock
}

// changeWhileDown changes files while the flow does not run.
func (p *process) changeWhileDown(change func()) {
	p.t.Helper()
	p.readAll()
	p.checkpoint()
	p.kill()
	change()
	p.start()
	p.readAll()
	p.checkpoint()
}

func move(t *testing.T, from, to string) {
	t.Helper()
	if err := os.Rename(from, to); err != nil {
		t.Fatal(err)
	}
}

// replaceByCopy replaces a file by another one with the same text.
func replaceByCopy(t *testing.T, path string) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err == nil {
		move(t, path, path+"~")
		err = errors.Join(os.WriteFile(path, text, 0o666), os.Remove(path+"~"))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// TestFollowWhileDown changes followed files while the flow does not run. Each line is read once.
func TestFollowWhileDown(t *testing.T) {
	type story struct {
		before, after []string
		change        func(a, b string)
		note          string // part of what is logged
	}
	for name, c := range map[string]story{
		"removed": {[]string{"a1"}, []string{"b2"}, func(a, b string) {
			os.Remove(a)
			appendTo(t, b, "b2\n")
		}, "its end at the last check, was read"},
		"restored from a copy": {[]string{"a1", "a2"}, []string{"a3"}, func(a, _ string) {
			replaceByCopy(t, a)
			appendTo(t, a, "a3\n")
		}, ""},
		"made anew": {[]string{"a1", "a2"}, []string{"x"}, func(a, _ string) {
			os.Remove(a)
			appendTo(t, a, "x\n")
		}, "its end at the last check, was read"},
		"made anew with the same first line": {[]string{"a1", "a2"}, []string{"a1", "x", "y"}, func(a, _ string) {
			move(t, a, a+"~") // or else the new one might have its inode and be made at its time
			appendTo(t, a, "a1\nx\ny\n")
			os.Remove(a + "~")
		}, "its end at the last check, was read"},
		"compressed": {[]string{"a1"}, []string{"a2", "new"}, func(a, _ string) {
			appendTo(t, a, "a2\n")
			put(t, a+".1.gz", gzipped("a1\na2\n"))
			os.Remove(a)
			appendTo(t, a, "new\n")
		}, ""},
		"emptied and compressed": {[]string{"a1"}, []string{"a2", "new"}, func(a, _ string) {
			put(t, a+".1.zst", zstded("a1\na2\n"))
			os.Truncate(a, 0)
			appendTo(t, a, "new\n")
		}, ""},
		"cut": {[]string{"a1", "a2", "a3"}, []string{"a1", "new"}, func(a, _ string) {
			os.Truncate(a, 3)
			appendTo(t, a, "new\n")
		}, "emptied or written over"},
	} {
		dir := t.TempDir()
		a, b := filepath.Join(dir, "a.log"), filepath.Join(dir, "b.log")
		p, clock := followingAt(t, filepath.Join(dir, "*.log"))
		appendTo(t, a, strings.Join(c.before, "\n")+"\n")
		appendTo(t, b, "b1\n")
		p.changeWhileDown(func() {
			clock.clock = clock.clock.Add(time.Minute)
			c.change(a, b)
		})
		want := append(append([]string{"b1"}, c.before...), c.after...)
		slices.Sort(want)
		slices.Sort(p.out)
		if !slices.Equal(p.out, want) {
			t.Errorf("%s: got %q, want %q; notes: %q", name, p.out, want, p.notes)
		}
		if notes := strings.Join(p.notes, "; "); c.note == "" && notes != "" || !strings.Contains(notes, c.note) {
			t.Errorf("%s: notes %q, want %q", name, notes, c.note)
		}
		p.out = nil
		p.changeWhileDown(func() {})
		if len(p.out) > 0 {
			t.Errorf("%s: after another restart %q were read again", name, p.out)
		}
	}
}

// TestFollowChangedLink follows a symbolic link that is set to other files, as the kubelet does,
// with and without the flow running.
func TestFollowChangedLink(t *testing.T) {
	dir := t.TempDir()
	link, pods := filepath.Join(dir, "c.log"), filepath.Join(dir, "pods")
	os.Mkdir(pods, 0o777)
	set := func(name, text string) {
		put(t, filepath.Join(pods, name), text)
		os.Remove(link)
		if err := os.Symlink(filepath.Join(pods, name), link); err != nil {
			t.Fatal(err)
		}
	}
	set("0", "one\n")
	p, _ := followingAt(t, link)
	p.readAll()
	set("1", "two\n")
	p.readAll()
	p.changeWhileDown(func() {
		appendTo(t, filepath.Join(pods, "1"), "three\n")
		move(t, filepath.Join(pods, "1"), filepath.Join(pods, "1.old"))
		set("2", "four\n")
		os.Remove(filepath.Join(pods, "0"))
	})
	slices.Sort(p.out)
	wantLines(t, p.out, "four", "one", "three", "two")
}

// TestFollowLost removes text before it was read. The loss is refused once, and the remaining text
// is read.
func TestFollowLost(t *testing.T) {
	for name, change := range map[string]func(path string){
		"emptied": func(path string) { os.Truncate(path, 0); appendTo(t, path, "new\n") },
		"removed": func(path string) { os.Remove(path); appendTo(t, path, "new\n") },
	} {
		path := filepath.Join(t.TempDir(), "log")
		appendTo(t, path, "a\nb\nunread\n")
		s := following(path)
		split := splitsOf(t, s, 1)[0]
		r, err := s.Open(t.Context(), split, nil)
		if err != nil {
			t.Fatal(err)
		}
		pool := operator.NewPool[string]()
		b := pool.Get()
		for range operator.BatchSize - 2 {
			b.Append("", 0)
		}
		if _, err := dataflowtest.Fetch(t.Context(), r, b); err != nil {
			t.Fatal(err)
		}
		offset := r.Offset()
		r.Close()
		change(path)
		wait := slices.Repeat([]func(){func() {}}, 20)
		s = following(path, wait...)
		r, err = s.Open(t.Context(), split, offset)
		if err != nil {
			t.Fatal(err)
		}
		var refused []dataflow.DeadLetter
		for err == nil {
			var some []dataflow.DeadLetter
			b := pool.Get()
			some, err = dataflowtest.Fetch(t.Context(), r, b)
			refused = append(refused, some...)
			offset = r.Offset()
			if len(b.Values) > 0 {
				t.Errorf("%s: got %q", name, b.Values)
			}
		}
		if len(refused) != 1 || !strings.Contains(refused[0].Error, "7 bytes after byte 4 were not read") {
			t.Errorf("%s: refused %+v, want the 7 bytes after byte 4 once", name, refused)
		}
		if got, _, ended := readUntilEnd(t, following(path), split, offset); len(got) > 0 || !ended {
			t.Errorf("%s: refused again or read %q after a restart", name, got)
		}
		r.Close()
	}
}

// TestFollowSimilarFiles follows files that begin alike, that are the same file with two names, or
// that have no record yet.
func TestFollowSimilarFiles(t *testing.T) {
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	long := strings.Repeat("long", 10_000)
	appendTo(t, at("a.log"), "head\na\n")
	appendTo(t, at("b.log"), "head\n")
	appendTo(t, at("empty.log"), "")
	appendTo(t, at("long.log"), long+"\nshort\n")
	if err := os.Link(at("a.log"), at("same.log")); err != nil {
		t.Skip(err)
	}
	p, clock := followingAt(t, at("*.log"))
	p.readAll()
	appendTo(t, at("c.log"), "head\n") // it may become a copy of the others
	p.readAll()
	os.Remove(at("a.log"))
	appendTo(t, at("same.log"), "a more\n")
	clock.clock = clock.clock.Add(time.Minute)
	p.readAll()
	appendTo(t, at("same.log"), "and more\n")
	appendTo(t, at("empty.log"), "begun\n")
	appendTo(t, at("b.log"), "b\n")
	appendTo(t, at("c.log"), "c\n")
	p.readAll()
	p.checkpoint()
	got := slices.Sorted(slices.Values(p.out))
	want := []string{"head", "a", "head", long, "short", "head", "a more", "and more", "begun", "b", "c"}
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("got %.300q, want %.300q; notes: %q", got, want, p.notes)
	}
}

// TestFollowCopiesOfThePath follows a directory in which a file is rotated by copying.
func TestFollowCopiesOfThePath(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "a.log")
	appendTo(t, path, "banner\na\n")
	p, _ := followingAt(t, dir)
	p.readAll()
	appendTo(t, path, "b\n")
	copyAndEmpty(t, path, path+".1")
	appendTo(t, path, "banner\nc\n")
	p.readAll()
	put(t, path+".2", "banner\nc\n") // the next copy is made, but nothing emptied yet
	p.readAll()
	os.Truncate(path, 0)
	appendTo(t, path, "d\n")
	p.readAll()
	p.changeWhileDown(func() { appendTo(t, path, "e\n") })
	wantLines(t, p.out, "banner", "a", "b", "banner", "c", "d", "e")
	if len(p.notes) > 0 {
		t.Errorf("notes: %q", p.notes)
	}
}

// TestFollowReportsCompressed lists compressed files with an error for each.
func TestFollowReportsCompressed(t *testing.T) {
	dir := t.TempDir()
	put(t, filepath.Join(dir, "a.gz"), gzipped("a\n"))
	appendTo(t, filepath.Join(dir, "b"), "b\n")
	splits, err := following(dir).Splits(t.Context())
	var notes operator.Unlisted
	if !errors.As(err, &notes) || len(notes) != 1 || !strings.Contains(err.Error(), "compressed") ||
		!strings.Contains(err.Error(), "a.gz") || len(splits) != 1 {
		t.Errorf("got %d splits and %v", len(splits), err)
	}
}

// TestFollowHalfRecord lists a file once its first record is complete. The record has several
// lines.
func TestFollowHalfRecord(t *testing.T) {
	type row struct{ A, B string }
	path := filepath.Join(t.TempDir(), "log")
	s := csvSource[row](t, path)
	s.cfg.follow, s.cfg.csv.MultiLine = true, true
	s.watch = &scripted{&script{}, time.Now}
	for _, part := range []string{"A,B\n", "1,\"two\n", "lines\n", "and"} {
		appendTo(t, path, part)
		if splits, err := s.Splits(t.Context()); err != nil || len(splits) != 0 {
			t.Fatalf("after %q: %d splits, %v", part, len(splits), err)
		}
	}
	appendTo(t, path, " more\"\n")
	splits, err := s.Splits(t.Context())
	if err != nil || len(splits) != 1 {
		t.Fatalf("%d splits, %v", len(splits), err)
	}
	got, _, _ := readSplit(t, s, splits[0], nil, 1<<30)
	if want := []row{{"1", "two\nlines\nand more"}}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestFollowFreesMemory checks the memory of a reader while its file is silent, and after it has
// read a line.
func TestFollowFreesMemory(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	s, waits := following(path), 0
	var r *typedReader[string]
	var b *operator.Records[string]
	plan := &script{steps: []func(){func() {
		waits++
		if cap(r.reader.Scanner.Unread()) > split.MaxChecked || cap(b.Values) > 0 {
			t.Errorf("a silent reader has a buffer of %d bytes and a batch of %d",
				cap(r.reader.Scanner.Unread()), cap(b.Values))
		}
		appendTo(t, path, "b\n")
	}}}
	s.watch = &scripted{plan, plan.Now}
	appendTo(t, path, "a\n")
	opened, err := s.Open(t.Context(), splitsOf(t, s, 1)[0], nil)
	if err != nil {
		t.Fatal(err)
	}
	defer opened.Close()
	r = opened.(*typedReader[string])
	pool := operator.NewPool[string]()
	for _, want := range []string{"a", "b"} {
		b = pool.Get()
		if _, err := dataflowtest.Fetch(t.Context(), r, b); err != nil {
			t.Fatal(err)
		}
		wantLines(t, b.Values, want)
		if cap(b.Values) > 8 {
			t.Errorf("a line is in a batch of %d", cap(b.Values))
		}
		b.Release()
	}
	if waits != 1 || cap(pool.Get().Values) < operator.BatchSize {
		t.Errorf("the reader waited %d times, or the pool has small batches", waits)
	}
}

// A changingNotifier changes files whenever a reader asks for the time.
type changingNotifier struct {
	*script
	change func()
}

func (r *changingNotifier) Now() time.Time {
	r.change()
	return r.script.Now()
}

// TestFollowGrowsBeforeSleep appends to a silent file after the reader has seen its end and before
// it closes the file.
func TestFollowGrowsBeforeSleep(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	s, appended := following(path), false
	p := &changingNotifier{script: &script{steps: make([]func(), 5)}}
	for i := range p.steps {
		p.steps[i] = func() { p.clock = p.clock.Add(5 * time.Minute) }
	}
	p.change = func() {
		if !appended && len(p.steps) < 5 {
			appendTo(t, path, "b\n")
			appended = true
		}
	}
	s.watch = &scripted{p, p.Now}
	appendTo(t, path, "a\n")
	got, _, _ := readUntilEnd(t, s, splitsOf(t, s, 1)[0], nil)
	wantLines(t, got, "a", "b")
}

// TestFollowInodeReused creates a file with the first line and the inode of a file that was read
// and removed.
func TestFollowInodeReused(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	p, _ := followingAt(t, path)
	appendTo(t, path, "a\n")
	was := pieceOf(t, path)
	p.readAll()
	os.Remove(path)
	p.readAll() // closes the file
	for range 3_000 {
		appendTo(t, path, "a\n")
		now := pieceOf(t, path)
		if was.Created != 0 && now.Created != was.Created && now.Inode == was.Inode {
			p.readAll()
			p.checkpoint()
			wantLines(t, p.out, "a", "a")
			return
		}
		os.Remove(path) // it has another inode, or was made within the same tick of the clock
	}
	t.Skip("the file system does not give inodes again, or does not say when files were made")
}

// pieceOf returns the piece of a file for a source without earlier listings.
func pieceOf(t *testing.T, path string) split.Piece {
	t.Helper()
	p, err := split.Parse(splitsOf(t, following(path), 1)[0])
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// TestFollowRestoredLater restores a file that was read and removed, with additional lines.
func TestFollowRestoredLater(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	p, _ := followingAt(t, path)
	appendTo(t, path, "a\nb\n")
	p.changeWhileDown(func() { os.Remove(path) })
	p.changeWhileDown(func() { put(t, path, "a\nb\nc\n") })
	p.changeWhileDown(func() { appendTo(t, path, "d\n") })
	wantLines(t, p.out, "a", "b", "c", "d")
}
