package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/platform"
)

// asProgram makes the test binary behave as the program.
const asProgram = "FLYBALL_TRANSFER_TEST"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		main()
	}
	os.Exit(m.Run())
}

// program returns a call of the program with a state directory and a topic of the test.
func program(t testing.TB, home, topic string, args ...string) *exec.Cmd {
	t.Helper()
	brokers := os.Getenv("KAFKA_BROKERS")
	if brokers == "" {
		t.Fatal("KAFKA_BROKERS is not set; `make servers` starts a broker and prints its address")
	}
	c := exec.Command(os.Args[0], append(args, "-kafka-brokers", brokers, "-topic", topic)...)
	c.Env = append(os.Environ(), asProgram+"=1", "XDG_STATE_HOME="+home, "FLYBALL_INTERVAL=500ms")
	return c
}

// output runs a command to its end and returns its output.
func output(t testing.TB, c *exec.Cmd) string {
	t.Helper()
	b, err := c.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", c.Args[1:], err, b)
	}
	return string(b)
}

func newTopic(t testing.TB, home string) string {
	topic := fmt.Sprintf("%s-%d", strings.NewReplacer("/", "-", " ", "-").Replace(t.Name()), time.Now().UnixNano())
	output(t, program(t, home, topic, "topics"))
	return topic
}

// A log has the output of a process, which may still be running.
type log struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// An end is the sender or the receiver, which is started again after each fault.
type end struct {
	t     testing.TB
	start func() *exec.Cmd
	cmd   *exec.Cmd
	name  string // of the program
	input io.WriteCloser
	log   *log
	ended chan error
	used  time.Duration // processor time of ended processes
	rss   int64         // most memory of any process, in bytes
}

func startEnd(t testing.TB, start func() *exec.Cmd) *end {
	e := &end{t: t, start: start}
	e.run()
	t.Cleanup(func() {
		if e.cmd.ProcessState == nil {
			e.stop(syscall.SIGKILL)
		}
	})
	return e
}

func (e *end) run() {
	e.t.Helper()
	e.cmd, e.log = e.start(), &log{}
	e.name = filepath.Base(e.cmd.Args[0]) + " " + e.cmd.Args[1]
	e.cmd.Stdout, e.cmd.Stderr = e.log, e.log
	input, err := e.cmd.StdinPipe()
	if err != nil {
		e.t.Fatal(err)
	}
	e.input = input
	if err := e.cmd.Start(); err != nil {
		e.t.Fatal(err)
	}
	cmd, ended := e.cmd, make(chan error, 1)
	e.ended = ended
	go func() { ended <- cmd.Wait() }()
}

// quit ends a program of OpenMSIStream, which reads commands.
func (e *end) quit() {
	_, _ = io.WriteString(e.input, "quit\n")
	e.wait()
}

// stop ends the process with a signal. It fails the test if the process has ended before.
func (e *end) stop(signal syscall.Signal) {
	e.t.Helper()
	sent := e.cmd.Process.Signal(signal)
	err := e.wait()
	if sent != nil || signal != syscall.SIGKILL && err != nil {
		e.t.Errorf("%v ended: %v, %v\n%s", e.cmd.Args[1:], sent, err, e.log)
	}
}

func (e *end) wait() error {
	err := <-e.ended
	state := e.cmd.ProcessState
	e.used += state.UserTime() + state.SystemTime()
	e.rss = max(e.rss, platform.Peak(state))
	return err
}

func (e *end) restart() {
	e.t.Helper()
	e.stop(syscall.SIGKILL)
	e.run()
}

// await waits until a condition is true.
func await(t testing.TB, what string, ends []*end, condition func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	for {
		began := time.Now()
		if condition() {
			return
		}
		pause := max(20*time.Millisecond, 5*time.Since(began)) // a condition may look at many files
		for _, e := range ends {
			select {
			case err := <-e.ended:
				e.ended <- err
				t.Fatalf("%v ended: %v\n%s", e.cmd.Args[1:], err, e.log)
			default:
			}
		}
		select {
		case <-ctx.Done():
			for _, e := range ends {
				t.Logf("%v\n%s", e.cmd.Args[1:], e.log)
			}
			t.Fatalf("no %s", what)
		case <-time.After(pause):
		}
	}
}
