package process

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/invariants"
	"github.com/flyball-stream/flyball/test/kit/platform"
)

// Process is a child that runs or has run. Its exported fields are valid after [Process.Wait] or [Process.End].
type Process struct {
	Killed bool   // ended by SIGKILL
	Stderr string // first 8 KiB

	cmd    *exec.Cmd
	over   <-chan struct{} // closed after the timeout
	cancel func()
	out    bytes.Buffer
	err    log
}

// Start starts a child. The caller must wait for its end. After the timeout the child counts as hung.
func Start(t testing.TB, spec any, timeout time.Duration) *Process {
	t.Helper()
	return StartUnder(t, spec, timeout)
}

// StartUnder starts a child by another program, such as strace. The program gets the path of the child as its last
// argument and must run it.
func StartUnder(t testing.TB, spec any, timeout time.Duration, program ...string) *Process {
	t.Helper()
	text, err := json.Marshal(spec)
	if err != nil {
		t.Fatal(err)
	}
	argv := append(program[:len(program):len(program)], os.Args[0])
	return start(t, timeout, childEnv+"="+string(text), argv[0], argv[1:]...)
}

// Program starts another program than the test binary, such as an example. The caller must wait for its end.
func Program(t *testing.T, timeout time.Duration, path string, args ...string) *Process {
	t.Helper()
	return start(t, timeout, "", path, args...)
}

func start(t testing.TB, timeout time.Duration, env, path string, args ...string) *Process {
	t.Helper()
	platform.NeedUnix(t, "the signals")
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	p := &Process{cmd: exec.CommandContext(ctx, path, args...), over: ctx.Done(), cancel: cancel}
	p.cmd.Env = append(os.Environ(), "GOTRACEBACK=all")
	if env != "" {
		p.cmd.Env = append(p.cmd.Env, env)
	}
	p.cmd.Stdout, p.cmd.Stderr = &p.out, &p.err
	p.cmd.Cancel = func() error { return p.Signal(syscall.SIGQUIT) }
	p.cmd.WaitDelay = time.Minute
	if _, err := p.cmd.StdinPipe(); err != nil { // it is closed when the child has ended
		t.Fatal(err)
	}
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return p
}

// Await calls ok again and again until it returns true. After the timeout of the process it fails the test. Goal
// completes the sentence "waited too long for".
func (p *Process) Await(t *testing.T, goal string, ok func() bool) {
	t.Helper()
	for !ok() {
		select {
		case <-p.over:
			t.Fatalf("waited too long for %s; the process has printed:\n%s", goal, head(p.Said()))
		case <-time.After(time.Millisecond):
		}
	}
}

// Wait waits for the child's end and decodes its report into *report. A child that was killed has no report. Any
// other end fails the test.
func (p *Process) Wait(t testing.TB, report any) {
	t.Helper()
	p.wait(t, failed)
	if p.Killed {
		return
	}
	if err := json.Unmarshal(p.out.Bytes(), report); err != nil {
		t.Fatalf("child: report %q: %v\n%s", p.out.String(), err, p.Stderr)
	}
}

// Broken waits for the end of a child that may crash, and reports whether the child has made a report. Only a hang
// or a violated invariant fails the test.
func (p *Process) Broken(t *testing.T, report any) (ok bool) {
	t.Helper()
	defer p.cancel()
	err := p.cmd.Wait()
	p.Stderr = head(p.Said())
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatalf("wait for child: %v", err)
	}
	select {
	case <-p.over:
		t.Fatalf("child hangs:\n%s", p.Said())
	default:
	}
	if strings.Contains(p.Said(), invariants.Prefix) {
		t.Fatalf("child:\n%s", p.Said())
	}
	return json.Unmarshal(p.out.Bytes(), report) == nil
}

// End waits for the end of a program, which must succeed or be killed.
func (p *Process) End(t *testing.T) {
	t.Helper()
	p.wait(t, succeeded)
}

// wait waits for the end of the process, which must be killed or exit with a status up to maxStatus.
func (p *Process) wait(t testing.TB, maxStatus int) {
	t.Helper()
	defer p.cancel()
	err := p.cmd.Wait()
	p.Stderr = head(p.Said())
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatalf("wait for child: %v", err)
	}
	status := p.cmd.ProcessState.Sys().(syscall.WaitStatus)
	select {
	case <-p.over:
		t.Fatalf("child hangs:\n%s", p.Said())
	default:
	}
	switch {
	case status.Signaled() && status.Signal() == syscall.SIGKILL:
		p.Killed = true
		return
	case !status.Exited() || status.ExitStatus() > maxStatus:
		t.Fatalf("child ended with %v:\n%s", p.cmd.ProcessState, p.Stderr)
	}
	if strings.Contains(p.Said(), "DATA RACE") {
		t.Errorf("child:\n%s", p.Stderr)
	}
}

// Said returns what the process has written to standard error so far.
func (p *Process) Said() string { return p.err.String() }

// log is a string that one goroutine writes while others read it.
type log struct {
	mu   sync.Mutex
	text strings.Builder
}

func (s *log) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.Write(b)
}

func (s *log) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.String()
}

// Signal sends a signal. It returns an error if the process has ended.
func (p *Process) Signal(s os.Signal) error { return p.cmd.Process.Signal(s) }

// Ended reports whether the process has ended and nobody has waited for it yet. It is always false outside Linux.
func (p *Process) Ended() bool {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Pid()))
	return bytes.Contains(status, []byte("State:\tZ"))
}

// Pid returns the ID of the process.
func (p *Process) Pid() int { return p.cmd.Process.Pid }

// After calls f after d, unless the test has ended before.
func After(t *testing.T, d time.Duration, f func()) {
	timer := time.AfterFunc(d, f)
	t.Cleanup(func() { timer.Stop() })
}

// head returns the first 8 KiB of a string.
func head(s string) string {
	const limit = 8 << 10
	if len(s) > limit {
		return s[:limit] + "…"
	}
	return s
}
