package main

import (
	"context"
	"encoding/csv"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

const program = "flyball-sql"

// root is the directory of the checkout.
var root, _ = filepath.Abs("../../..")

// TestMain is the program if it is called by that name, so nothing else is linked.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == program {
		main()
	}
	os.Exit(m.Run())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A user types commands in a directory, and has the program in the PATH.
type user struct {
	t        *testing.T
	ctx      context.Context
	dir, bin string
}

// These limits end a test that hangs. A busy machine may take minutes to start a job. The limit of flyball_wait is the
// shorter one, because its error names the cause.
const (
	testLimit = 12 * time.Minute
	waitLimit = "8 min"
)

func newUser(t *testing.T) *user {
	ctx, cancel := context.WithTimeout(t.Context(), testLimit)
	t.Cleanup(cancel)
	u := &user{t, ctx, t.TempDir(), t.TempDir()}
	self, err := os.Executable()
	must(t, err)
	must(t, os.Symlink(self, filepath.Join(u.bin, program)))
	return u
}

func (u *user) write(name, text string)  { u.put(name, text, os.O_TRUNC) }
func (u *user) append(name, text string) { u.put(name, text, os.O_APPEND) }

func (u *user) put(name, text string, mode int) {
	path := filepath.Join(u.dir, name)
	must(u.t, os.MkdirAll(filepath.Dir(path), 0o777))
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|mode, 0o666)
	must(u.t, err)
	defer f.Close()
	_, err = f.WriteString(text)
	must(u.t, err)
}

func read(t *testing.T, path ...string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(path...))
	must(t, err)
	return string(b)
}

func (u *user) shell(line string) *exec.Cmd {
	c := exec.CommandContext(u.ctx, "sh", "-ec", line)
	c.Dir, c.WaitDelay = u.dir, time.Second
	c.Env = append(c.Environ(), "PATH="+u.bin+":"+os.Getenv("PATH"), "TMPDIR="+u.bin, "no_proxy=*")
	return c
}

// run runs the program, and compares its exit code and parts of its output.
func (u *user) run(code int, args string, texts ...string) string {
	u.t.Helper()
	c := u.shell("exec " + program + " " + args)
	out, err := c.CombinedOutput()
	if c.ProcessState.ExitCode() != code {
		u.t.Fatalf("%s: got %v, want the exit code %d\n%s", args, err, code, out)
	}
	for _, text := range texts {
		if !strings.Contains(string(out), text) {
			u.t.Errorf("%s does not print %q:\n%s", args, text, out)
		}
	}
	return string(out)
}

// A process is the program in the background.
type process struct {
	*user
	cmd   *exec.Cmd
	log   string
	ended chan struct{}
}

func (u *user) start(args string) *process {
	log, err := os.CreateTemp(u.bin, "log")
	must(u.t, err)
	defer log.Close()
	p := &process{u, u.shell("exec " + program + " " + args), log.Name(), make(chan struct{})}
	p.cmd.Stdout, p.cmd.Stderr = log, log
	must(u.t, p.cmd.Start())
	go func() { _ = p.cmd.Wait(); close(p.ended) }()
	u.t.Cleanup(func() {
		p.kill()
		if u.t.Failed() || strings.Contains(p.said(), "DATA RACE") {
			u.t.Errorf("%s has printed:\n%s", args, p.said())
		}
	})
	return p
}

func (p *process) said() string { return read(p.t, p.log) }

func (p *process) kill() {
	_ = p.cmd.Process.Kill() // it may have ended
	<-p.ended
}

// stop ends the process with a final checkpoint.
func (p *process) stop() {
	must(p.t, p.cmd.Process.Signal(syscall.SIGTERM))
	p.wait()
}

func (p *process) wait() {
	p.t.Helper()
	<-p.ended
	if !p.cmd.ProcessState.Success() {
		p.t.Fatalf("the program has ended with %v", p.cmd.ProcessState)
	}
}

// await waits while the process runs until lack returns "".
func (p *process) await(lack func() string) {
	p.t.Helper()
	for why := lack(); why != ""; why = lack() {
		select {
		case <-p.ended:
			p.t.Fatalf("the program has ended, or the time is over: %s", why)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func (p *process) awaitRows(table string, want ...string) {
	p.t.Helper()
	p.await(func() string {
		if got := p.rows(table); !slices.Equal(got, want) {
			return fmt.Sprintf("%s has %q, want %q", table, got, want)
		}
		return ""
	})
}

// rows returns the sorted rows of the files out/TABLE-*.csv. It adds up their weights if they have some.
func (u *user) rows(table string) (rows []string) {
	files, _ := filepath.Glob(filepath.Join(u.dir, "out", table+"-*.csv"))
	weights := map[string]int{}
	for _, file := range files {
		lines, err := csv.NewReader(strings.NewReader(read(u.t, file))).ReadAll()
		must(u.t, err)
		for _, cells := range lines[1:] {
			weight, last := 1, len(cells)-1
			if lines[0][last] == "weight" {
				weight, err = strconv.Atoi(cells[last])
				must(u.t, err)
				cells = cells[:last]
			}
			weights[strings.Join(cells, ",")] += weight
		}
	}
	for _, row := range slices.Sorted(maps.Keys(weights)) {
		if n := weights[row]; n == 1 {
			rows = append(rows, row)
		} else if n != 0 {
			rows = append(rows, fmt.Sprintf("%s (%d times)", row, n))
		}
	}
	return rows
}

// awaitPage returns the body of a URL without its scheme, once that has the status 200.
func (p *process) awaitPage(url string) (body string) {
	p.t.Helper()
	p.await(func() string {
		r, err := http.Get("http://" + url)
		if err != nil {
			return err.Error()
		}
		defer r.Body.Close()
		b, err := io.ReadAll(r.Body)
		body = string(b)
		if err != nil || r.StatusCode != http.StatusOK {
			return fmt.Sprintln(url, r.Status, body, err)
		}
		return ""
	})
	return body
}
