package file

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestFollowOverwritten writes a file over in place, with and without restarts in between. Each text is read once.
func TestFollowOverwritten(t *testing.T) {
	for _, texts := range [][]string{
		{"a 1", "a 2"}, // the same first line and the same length
		{"a 1", "a 2 3", "a 4"},
		{"a 1", "b 1", "a 1", "b 2", "a 3 4"}, // an earlier first line comes back
	} {
		for _, restarts := range []bool{false, true} {
			path := filepath.Join(t.TempDir(), "log")
			p, _ := followingAt(t, path)
			for _, text := range texts {
				put(t, path, strings.ReplaceAll(text, " ", "\n")+"\n")
				noError(t, os.Chtimes(path, time.Time{}, time.Unix(1e9+int64(len(p.out)%3), 0))) // as cp -p may
				p.readAll()
				p.checkpoint()
				if restarts {
					p.changeWhileDown(func() {})
				}
			}
			p.changeWhileDown(func() { appendTo(t, path, "end\n") })
			if got, want := strings.Join(p.out, " "), strings.Join(texts, " ")+" end"; got != want {
				t.Errorf("with restarts %v: got %q, want %q", restarts, got, want)
			}
		}
	}
}

// TestFollowFileThatComesBack renames a file until its reader has ended. Only its new lines are read afterwards.
func TestFollowFileThatComesBack(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	p, clock := followingAt(t, path)
	put(t, path, "a\nb\n")
	noError(t, os.Chtimes(path, time.Time{}, time.Unix(1e9, 0)))
	p.readAll()
	move(t, path, path+"-away")
	for range 2 {
		p.readAll()
		clock.clock = clock.clock.Add(time.Minute)
	}
	p.readAll()
	p.checkpoint()
	if !p.durable[0].Done {
		t.Fatal("the reader has not ended")
	}

	move(t, path+"-away", path)
	p.readAll()
	appendTo(t, path, "c\n")
	p.changeWhileDown(func() { appendTo(t, path, "d\n") })
	wantLines(t, p.out, "a", "b", "c", "d")
}

// TestFollowReplacedByLongerCopy saves a file as rsync does. The listing may see the copy before or after the reader of
// the old file has ended.
func TestFollowReplacedByLongerCopy(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		for _, appends := range []bool{false, true} {
			path := filepath.Join(t.TempDir(), "log")
			p, _ := followingAt(t, path)
			text := "a\nb\n"
			put(t, path, text)
			p.readAll()
			for i := range 6 {
				line := fmt.Sprintln(i)
				text += line
				if appends {
					replace(t, path, strings.TrimSuffix(text, line))
					p.readAll()
					appendTo(t, path, line)
				} else {
					replace(t, path, text)
				}
				p.readAll()
				p.checkpoint()
				if restarts && i%2 == 0 {
					p.changeWhileDown(func() {})
				}
				p.readAll()
				if i%3 == 2 { // otherwise the next copy comes before the position is durable
					p.checkpoint()
					p.readAll()
					p.checkpoint()
					wantLines(t, p.out, strings.Fields(text)...)
				}
			}
		}
	}
}

func TestFollowReplacedByEditedCopy(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	p, _ := followingAt(t, path)
	put(t, path, "a\nb\nc\n")
	p.readAll()
	replace(t, path, "a\nb\nd\n")
	p.readAll()
	p.checkpoint()
	wantLines(t, p.out, "a", "b", "c", "a", "b", "d")
	if said := fmt.Sprint(p.notes); !strings.Contains(said, "lines may repeat") {
		t.Errorf("the source has reported %s, want a warning of repeats", said)
	}
}

func replace(t *testing.T, path, text string) {
	t.Helper()
	temporary := filepath.Join(filepath.Dir(path), ".next")
	put(t, temporary, text)
	move(t, temporary, path)
}
