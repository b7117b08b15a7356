package file

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/platform"
)

// advance lists the files every two minutes of a duration, and returns the forgotten splits.
func (p *process) advance(clock *script, d time.Duration) (gone []string) {
	p.t.Helper()
	for range int(d / (2 * time.Minute)) {
		clock.clock = clock.clock.Add(2 * time.Minute)
		p.list()
		gone = append(gone, p.source.Forgotten()...)
	}
	for _, id := range gone {
		delete(p.splits, id)
	}
	p.order = slices.DeleteFunc(p.order, func(id string) bool { return slices.Contains(gone, id) })
	p.durable = slices.DeleteFunc(p.durable, func(c operator.Committed) bool {
		return slices.Contains(gone, c.Split.ID)
	})
	return gone
}

// TestForgotten removes, renames and hides files that were read. The position of a file is
// forgotten only if complete listings have missed the file for an hour.
func TestForgotten(t *testing.T) {
	platform.NeedUnix(t, "the rules for open files")
	for name, c := range map[string]struct {
		change func(dir string)
		back   func(dir string) // after half an hour
		gone   int
	}{
		"removed": {func(dir string) { os.Remove(filepath.Join(dir, "a.log")) }, nil, 1},
		"removed with its directory": {func(dir string) {
			os.RemoveAll(filepath.Join(dir, "sub"))
		}, nil, 1},
		"removed from a directory that stays empty": {func(dir string) {
			os.Remove(filepath.Join(dir, "sub", "c.log"))
		}, nil, 1},
		"renamed": {func(dir string) {
			move(t, filepath.Join(dir, "a.log"), filepath.Join(dir, "a.old"))
		}, nil, 0},
		"copied and emptied": {func(dir string) {
			copyAndEmpty(t, filepath.Join(dir, "a.log"), filepath.Join(dir, "a.log.1"))
		}, nil, 0},
		"away for a while": {func(dir string) {
			move(t, filepath.Join(dir, "a.log"), dir+".away")
		}, func(dir string) { move(t, dir+".away", filepath.Join(dir, "a.log")) }, 0},
		"nothing is mounted": {func(dir string) {
			move(t, dir, dir+".away")
			os.Mkdir(dir, 0o777)
		}, nil, 0},
		"the directory is missing":     {func(dir string) { move(t, dir, dir+".away") }, nil, 0},
		"the directory cannot be read": {func(dir string) { move(t, dir, dir+".away"); put(t, dir, "") }, nil, 0},
		"nothing is mounted in a part": {func(dir string) {
			move(t, filepath.Join(dir, "sub"), dir+".away")
			os.Mkdir(filepath.Join(dir, "sub"), 0o777)
		}, nil, 0},
	} {
		dir := filepath.Join(t.TempDir(), "in")
		if err := os.MkdirAll(filepath.Join(dir, "sub"), 0o777); err != nil {
			t.Fatal(err)
		}
		appendTo(t, filepath.Join(dir, "a.log"), "a\n")
		appendTo(t, filepath.Join(dir, "b.log"), "b\n")
		appendTo(t, filepath.Join(dir, "sub", "c.log"), "c\n")
		p, clock := followingAt(t, dir)
		clock.clock = time.Now()
		p.readAll()
		c.change(dir)
		clock.clock = clock.clock.Add(time.Minute)
		p.readAll()
		clock.clock = clock.clock.Add(time.Minute)
		p.readAll()
		p.checkpoint()
		gone := p.advance(clock, 40*time.Minute)
		if c.back != nil {
			c.back(dir)
		}
		gone = append(gone, p.advance(clock, 40*time.Minute)...)
		p.checkpoint() // with the trace
		if gone = append(gone, p.advance(clock, 2*time.Minute)...); len(gone) != c.gone {
			t.Errorf("%s: %d positions are forgotten, want %d; notes: %q", name, len(gone), c.gone, p.notes)
		}
		p.out = nil
		p.changeWhileDown(func() {
			for _, of := range []string{dir, filepath.Join(dir, "sub")} {
				_, err := os.Stat(dir + ".away")
				if err == nil && strings.Contains(name, "mounted in a part") == (of != dir) {
					os.Remove(of)
					move(t, dir+".away", of)
				}
			}
		})
		if len(p.out) > 0 {
			t.Errorf("%s: after a restart %q were read again", name, p.out)
		}
	}
}

// TestForgottenAcrossRestarts restarts every 18 minutes. A file that comes back in between begins its hour anew.
func TestForgottenAcrossRestarts(t *testing.T) {
	dir, away := t.TempDir(), filepath.Join(t.TempDir(), "b.log")
	for _, name := range []string{"a.log", "b.log", "c.log"} {
		appendTo(t, filepath.Join(dir, name), name+"\n")
	}
	p, clock := followingAt(t, dir)
	clock.clock = time.Now()
	p.readAll()
	noError(t, os.Remove(filepath.Join(dir, "a.log")))
	move(t, filepath.Join(dir, "b.log"), away)
	for range 2 {
		clock.clock = clock.clock.Add(time.Minute)
		p.readAll()
	}

	for run, want := range []string{"abc", "abc", "abc", "abc", "bc", "c", "c", "c"} { // run 3 adds the trace
		p.changeWhileDown(func() {
			switch run {
			case 1:
				move(t, away, filepath.Join(dir, "b.log"))
			case 2:
				move(t, filepath.Join(dir, "b.log"), away)
			}
		})
		p.advance(clock, 18*time.Minute)
		got := ""
		for _, c := range p.durable {
			if name, _ := p.source.DescribeSplit(c.Split, nil); filepath.Ext(name) == ".log" {
				got += filepath.Base(name)[:1]
			}
		}
		if got != want {
			t.Errorf("after run %d the checkpoint has the files %s, want %s", run, got, want)
		}
	}
	if len(p.durable) != 2 || len(p.out) != 3 {
		t.Errorf("%d splits are left and %q were read, want c.log, the trace and each line once", len(p.durable), p.out)
	}
}
