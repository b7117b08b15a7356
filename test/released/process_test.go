//go:build system || servers

package released

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/wait"
)

const patience = 3 * time.Minute // for one command on a busy machine

// A program is a command line, with variables of its environment.
type program struct {
	path string
	dir  string // to run in; empty for a temporary one
	args []string
	env  []string
}

func (p program) with(env ...string) program {
	p.env = slices.Concat(p.env, env)
	return p
}

// A process is a program that runs. Its output goes to a file, so that it is never lost and never blocks the program.
type process struct {
	*exec.Cmd
	log  string
	over chan struct{} // closed at its end
	err  error         // valid then
}

// start starts a program. The test kills it at the latest when it ends.
func (p program) start(t *testing.T) *process {
	t.Helper()
	temporary := t.TempDir()
	out, err := os.CreateTemp(temporary, "output")
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()

	ctx, cancel := context.WithCancel(context.Background())
	r := &process{Cmd: exec.CommandContext(ctx, p.path, p.args...), log: out.Name(),
		over: make(chan struct{})}
	r.Dir, r.Stdout, r.Stderr = cmp.Or(p.dir, temporary), out, out
	r.Env = append(os.Environ(), p.env...)
	if err := r.Start(); err != nil {
		cancel()
		t.Fatal(err)
	}
	go func() {
		r.err = r.Wait()
		close(r.over)
	}()
	t.Cleanup(func() {
		cancel()
		<-r.over
	})
	return r
}

// said returns the output so far.
func (r *process) said() string {
	text, err := os.ReadFile(r.log)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// code waits for the end and returns the exit code, -1 after a signal.
func (r *process) code(t *testing.T) int {
	t.Helper()
	select {
	case <-r.over:
	case <-time.After(patience):
		_ = r.Process.Signal(syscall.SIGQUIT)
		<-r.over
		t.Fatalf("%v has not ended in time:\n%s", r.Args, head(r.said()))
	}
	return r.ProcessState.ExitCode()
}

// succeed waits for the end, which must be a success, and returns the output.
func (r *process) succeed(t *testing.T) string {
	t.Helper()
	if code := r.code(t); code != 0 {
		t.Fatalf("%v: exit code %d, want 0:\n%s", r.Args, code, head(r.said()))
	}
	return r.said()
}

// await waits until ok reports true. The process must not end before.
func (r *process) await(t *testing.T, goal string, ok func() bool) {
	t.Helper()
	if err := wait.Until(r.over, func() (bool, any) { return ok(), head(r.said()) }); err != nil {
		t.Fatalf("waiting for %s of %v: %v", goal, r.Args, err)
	}
}

// checkpointFile is the name of a manifest in a state directory.
var checkpointFile = regexp.MustCompile(`^checkpoint-(\d{8})$`)

// latestCheckpoint returns the highest number of a checkpoint below a directory, 0 if there is none.
func latestCheckpoint(dir string) (latest int) {
	_ = filepath.WalkDir(dir, func(_ string, e os.DirEntry, err error) error {
		if err != nil {
			return nil // it was removed while it was listed
		}
		if m := checkpointFile.FindStringSubmatch(e.Name()); m != nil {
			id, _ := strconv.Atoi(m[1]) // it has eight digits
			latest = max(latest, id)
		}
		return nil
	})
	return latest
}

// awaitCheckpoints waits until there are n checkpoints more than now below a directory.
func (r *process) awaitCheckpoints(t *testing.T, n int, dir string) {
	t.Helper()
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(r.Dir, dir)
	}
	goal := latestCheckpoint(dir) + n
	r.await(t, fmt.Sprint("checkpoint ", goal), func() bool { return latestCheckpoint(dir) >= goal })
}

// run runs a program to its successful end and returns its output.
func (p program) run(t *testing.T) string {
	t.Helper()
	return p.start(t).succeed(t)
}

// answer asks a program over HTTP and returns the status, the content type and the body.
func answer(method, address, path, body string) (status int, kind, text string, err error) {
	q, err := http.NewRequest(method, "http://"+address+path, strings.NewReader(body))
	if err != nil {
		return 0, "", "", err
	}
	if body != "" {
		q.Header.Set("Content-Type", "application/json")
	}
	client := http.Client{Timeout: 30 * time.Second}
	r, err := client.Do(q)
	if err != nil {
		return 0, "", "", err
	}
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	return r.StatusCode, r.Header.Get("Content-Type"), string(b), err
}

// signal ends a process and returns its exit code.
func (r *process) signal(t *testing.T, s syscall.Signal) int {
	t.Helper()
	if err := r.Process.Signal(s); err != nil {
		t.Fatal(err)
	}
	return r.code(t)
}

// head returns the beginning of a long text.
func head(s string) string {
	const most = 4 << 10
	if len(s) > most {
		return s[:most] + "…"
	}
	return s
}
