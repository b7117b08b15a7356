//go:build system

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/intercept"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/process"
)

// poorShare plays a file system that has neither links nor fallocate, and cannot sync a directory.
func poorShare(answer syscall.Errno) func(intercept.Call) syscall.Errno {
	return func(c intercept.Call) syscall.Errno {
		switch c.Name {
		case "link", "fallocate":
			return answer
		case "sync":
			if info, err := os.Stat(c.Paths[0]); err == nil && info.IsDir() {
				return answer
			}
		}
		return 0
	}
}

// toleratedOnWindows matches the files that may be open when they are replaced or removed. Package volume opens the
// files of a store in a way that allows it, and a node removes its probe a second time.
var toleratedOnWindows = regexp.MustCompile(`/(volume-\d+|checkpoint-\d+|CATALOGUE|FLYBALL|\.probe-\d+)(\.gone)?(/|$)`)

// likeWindows is poorShare, and fails the test on the calls that Windows refuses for open or mapped files.
func likeWindows(t *testing.T, answer syscall.Errno) func(intercept.Call) syscall.Errno {
	return func(c intercept.Call) syscall.Errno {
		for _, path := range c.Paths {
			switch {
			case path == "" || t.Context().Err() != nil:
			case c.Name == "truncate":
				if c.IsMapped(path) && !strings.Contains(path, "control.db") { // bbolt has other code for Windows
					t.Errorf("truncate %s, which is mapped", path)
				}
			case (c.Name == "rename" || c.Name == "remove") && !toleratedOnWindows.MatchString(path):
				for _, open := range c.OpenFiles() {
					if open == path || c.Name == "rename" && strings.HasPrefix(open, path+"/") {
						t.Errorf("%s %s, while %s is open", c.Name, path, open)
					}
				}
			}
		}
		return poorShare(answer)(c)
	}
}

func shortRun(t *testing.T, in input) child {
	dir := t.TempDir()
	return child{
		In: in.path, Out: filepath.Join(dir, "out"), State: filepath.Join(dir, "state"),
		Parallelism: 2, Split: 128 << 10, Rate: 40_000, Interval: 15 * time.Millisecond,
	}
}

// TestPoorFileSystem kills and resumes a flow whose state and output are on such a file system.
func TestPoorFileSystem(t *testing.T) {
	t.Parallel()
	in := newInput(t, faultFlights, false)
	for _, answer := range []syscall.Errno{syscall.EINVAL, syscall.ENOTSUP, syscall.ENOSYS}[:long.Cases(1, 1, 3)] {
		t.Run(answer.Error(), func(t *testing.T) {
			intercept.Children(t, likeWindows(t, answer))
			c := shortRun(t, in)
			c.Rate, c.Death = 2000, process.Death{Point: "inject", Nth: 5}
			if p := run(t, c); !p.Killed {
				t.Fatalf("got %+v, want a kill", p.report)
			}
			c.Rate, c.Death = 0, process.Death{}
			if p := mustEnd(t, c); p.Restored == 0 || len(p.Damaged) > 0 {
				t.Errorf("got %+v, want it to resume without damage", p.report)
			}
			in.want.checkAll(t, c.Out)
		})
	}
}

// TestFailedSyncOfDirectory tells a broken disk from one that lacks the call.
func TestFailedSyncOfDirectory(t *testing.T) {
	t.Parallel()
	intercept.Children(t, poorShare(syscall.EIO))
	mustFail(t, shortRun(t, newInput(t, faultFlights, false)), "sync", syscall.EIO.Error())
}

func TestFileSystemWithoutLocks(t *testing.T) {
	t.Parallel()
	intercept.Children(t, func(c intercept.Call) syscall.Errno {
		return map[string]syscall.Errno{"flock": syscall.ENOLCK}[c.Name]
	})
	c := shortRun(t, newInput(t, faultFlights, false))
	mustFail(t, c, c.State, "another file system")
}

func TestTemporaryStateIsNotSynced(t *testing.T) {
	t.Parallel()
	in := newInput(t, faultFlights, false)
	c := shortRun(t, in)
	c.State = ""
	var ofOutput atomic.Int64
	intercept.Children(t, func(call intercept.Call) syscall.Errno {
		switch {
		case call.Name == "sync" && strings.HasPrefix(call.Paths[0], filepath.Dir(c.Out)):
			if strings.HasSuffix(call.Paths[0], ".pending") {
				ofOutput.Add(1)
			}
		case call.Name == "sync" || call.Name == "msync" || call.Name == "fallocate":
			t.Errorf("%s %v", call.Name, call.Paths)
		}
		return 0
	})
	mustEnd(t, c)
	in.want.checkAll(t, c.Out)
	if files, _ := filepath.Glob(filepath.Join(c.Out, "*.jsonl")); ofOutput.Load() < int64(max(1, len(files))) {
		t.Errorf("%d syncs for %d files of output", ofOutput.Load(), len(files))
	}
}
