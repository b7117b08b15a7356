package command

import (
	"context"
	"errors"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/cluster/internal/runner"
	"github.com/flyball-stream/flyball/dataflow"
)

// TestSecondSignal sends two signals at several intervals. Signals in quick succession, as from timeout(1), are one
// request.
func TestSecondSignal(t *testing.T) {
	for pause, want := range map[time.Duration]int{
		0: ExitOK, 499 * time.Millisecond: ExitOK, 500 * time.Millisecond: ExitAborted,
	} {
		synctest.Test(t, func(t *testing.T) {
			interrupts, over := make(chan os.Signal, 2), make(chan struct{})
			defer close(over)
			job := &fakeJob{run: func(ctx context.Context) error {
				<-ctx.Done()
				select {
				case <-time.After(time.Second): // the final checkpoint
				case <-over:
				}
				return nil
			}}
			go func() {
				interrupts <- syscall.SIGTERM
				<-time.After(pause)
				interrupts <- syscall.SIGTERM
			}()
			got := try(t, job, Options{Flows: []*dataflow.Flow{copyFlow("copy")}, Interrupts: interrupts}, "")
			if got.code != want {
				t.Errorf("%v apart: exit code %d, want %d; %s", pause, got.code, want, got.stderr)
			}
		})
	}
}

// TestStopHasAnEnd stops a job that never ends. The process must end without it.
func TestStopHasAnEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		interrupts, over := make(chan os.Signal, 1), make(chan struct{})
		defer close(over)
		interrupts <- syscall.SIGTERM
		job := &fakeJob{run: func(context.Context) error { <-over; return nil }}
		began := time.Now()
		o := Options{Flows: []*dataflow.Flow{copyFlow("copy")}, Interrupts: interrupts}
		got := try(t, job, o, "-stop-timeout 3s")
		if took := time.Since(began); got.code != ExitAborted || took > 3*time.Second+runner.Grace+2*flushTimeout {
			t.Errorf("exit code %d after %v; %s", got.code, took, got.stderr)
		}
	})
}

// TestUnfinishedStop runs a job that could not take its final checkpoint. The error must say where the next run starts.
func TestUnfinishedStop(t *testing.T) {
	tests := map[string]string{
		"":                      "the next run starts from the beginning",
		"-state " + t.TempDir(): "the next run resumes from the last commit",
	}
	for args, want := range tests {
		job := &fakeJob{run: func(context.Context) error { return actors.ErrUnfinished }}
		got := try(t, job, Options{Flows: []*dataflow.Flow{copyFlow("copy")}}, args)
		if got.code != ExitAborted || !job.closed || !strings.Contains(got.stderr, want) ||
			!strings.Contains(got.stderr, "aborted: read") {
			t.Errorf("%q: exit code %d, closed %v, stderr %q", args, got.code, job.closed, got.stderr)
		}
	}
}

// TestSignalWhileNothingIsRead stops a flow whose output blocks.
func TestSignalWhileNothingIsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, interrupts := newGate(), make(chan os.Signal, 1)
		interrupts <- syscall.SIGTERM
		job := &fakeJob{run: func(ctx context.Context) error { <-ctx.Done(); return nil }}
		code := Run(t.Context(), Options{
			Flows: []*dataflow.Flow{copyFlow("copy")}, Stdout: g, Stderr: g, Interrupts: interrupts,
			Args: []string{"prog"}, Env: func(string) string { return "" }, engine: engineOf(job),
		})
		if code != ExitOK || !job.closed {
			t.Errorf("exit code %d, closed %v", code, job.closed)
		}
		g.open.Done()
	})
}

// startServing runs a job with a status server. It returns the server's address and a channel with the exit code.
func startServing(t *testing.T, job *fakeJob, flags ...string) (address string, code chan int) {
	stderr := &buffer{news: make(chan struct{}, 1)}
	code = make(chan int, 1)
	go func() {
		code <- Run(context.Background(), Options{
			Flows: []*dataflow.Flow{copyFlow("copy")}, Stdout: stderr, Stderr: stderr,
			Args: append([]string{"prog", "-http", "127.0.0.1:0"}, flags...), engine: engineOf(job),
			Env: func(string) string { return "" },
		})
	}()
	return stderr.await(t, regexp.MustCompile(`status at http://(\S+)/`))[1], code
}

// TestStopCommand stops and drains programs. The command must return after the program has ended.
func TestStopCommand(t *testing.T) {
	for args, want := range map[string]string{
		"": "flow  stopped", "-drain ": "flow  ended",
	} {
		job := &fakeJob{drained: make(chan struct{})}
		how := ""
		job.run = func(ctx context.Context) error {
			select {
			case <-ctx.Done():
				how = "stopped"
			case <-job.drained:
				how = "ended"
			}
			return nil
		}
		address, code := startServing(t, job)
		got := try(t, nil, Options{}, "stop "+args+"-http "+address)
		if got.code != ExitOK || !strings.HasPrefix(got.stdout, want) || !job.closed {
			t.Errorf("%q: got %d: %s%s", args, got.code, got.stdout, got.stderr)
		}
		if c := <-code; c != ExitOK || !strings.HasSuffix(want, how) {
			t.Errorf("%q: the program %s with exit code %d", args, how, c)
		}
	}
}

// TestProgramRefusesToForget wants the flow to go on after cancel -forget, and to stop after a plain cancel.
func TestProgramRefusesToForget(t *testing.T) {
	dir := t.TempDir()
	for remedy, flags := range map[string][]string{"with forget -state ": {"-state", dir}, "it has no -state": nil} {
		running := make(chan context.Context, 1)
		address, code := startServing(t, &fakeJob{run: func(ctx context.Context) error {
			running <- ctx
			<-ctx.Done()
			return nil
		}}, flags...)
		ctx := <-running
		expect(t, "cancel -forget other -to "+address, ExitFailure, remedy)
		if ctx.Err() != nil {
			t.Fatal("the flow is stopped")
		}
		expect(t, "cancel other -to "+address, ExitOK, "stopped")
		if c := <-code; c != ExitOK {
			t.Errorf("the program ends with exit code %d", c)
		}
	}
}

// TestDrainWarnsOfUnreadInput drains a flow with endless input. The program and the command must print the warning.
func TestDrainWarnsOfUnreadInput(t *testing.T) {
	stderr, code := &buffer{news: make(chan struct{}, 1)}, make(chan int, 1)
	t.Chdir(t.TempDir())
	go func() {
		code <- Run(context.Background(), Options{
			Flows: []*dataflow.Flow{countFlow}, Stdout: stderr, Stderr: stderr, Env: func(string) string { return "" },
			Args: []string{"prog", "-quiet=false", "-http", "127.0.0.1:0", "-out", "x", "-state", "state"},
		})
	}()
	address := stderr.await(t, regexp.MustCompile(`status at (http://\S+)`))[1]
	got := try(t, nil, Options{}, "stop -drain -http "+address)
	const want = `left input unread: 16 of 16 splits of "numbers" had not ended`
	if c := <-code; got.code != ExitOK || c != ExitOK || !strings.Contains(got.stdout, want) ||
		!strings.Contains(stderr.String(), want) {
		t.Errorf("exit codes %d and %d, %q and %q, want %q in both", got.code, c, got.stdout, stderr, want)
	}
}

// TestSavepointOfProgram takes savepoints of a program outside a cluster.
func TestSavepointOfProgram(t *testing.T) {
	job := &fakeJob{run: func(ctx context.Context) error { <-ctx.Done(); return nil }}
	address, code := startServing(t, job)
	for args, want := range map[string]string{
		"-label june": "checkpoint 7\n", "-o json": `"checkpoint": "7"`,
		"-label refused": "savepoint: the flow is not running", "-label " + strings.Repeat("x", 121): "longer than 120",
	} {
		got := try(t, nil, Options{}, "savepoint "+args+" -http http://"+address+"/")
		if !strings.Contains(got.stdout+got.stderr, want) {
			t.Errorf("%s: got %d: %s%s, want %s", args, got.code, got.stdout, got.stderr, want)
		}
	}
	if got := try(t, nil, Options{}, "stop -http "+address); got.code != ExitOK || <-code != ExitOK {
		t.Errorf("got %d: %s", got.code, got.stderr)
	}
}

// TestStopCommandReportsErrors stops a program that fails while it stops, and programs that cannot be reached.
func TestStopCommandReportsErrors(t *testing.T) {
	job := &fakeJob{run: func(ctx context.Context) error { <-ctx.Done(); return errors.New("disk full") }}
	address, code := startServing(t, job)
	got := try(t, nil, Options{}, "stop -http "+address)
	if c := <-code; got.code != ExitFailure || c != ExitFailure || !strings.Contains(got.stderr, "stop: disk full") {
		t.Errorf("got %d and %d: %s", got.code, c, got.stderr)
	}
	for args, want := range map[string]string{
		"stop": "stop: name a job", "stop it now": `unexpected argument "now"`,
		"stop -http " + address: "ask the program at ",
	} {
		if got := try(t, nil, Options{}, args); got.code == ExitOK || !strings.Contains(got.stderr, want) {
			t.Errorf("%s: got %d: %s", args, got.code, got.stderr)
		}
	}
}

// TestStopOfOtherServer sends the request to a server that is not a program of Flyball.
func TestStopOfOtherServer(t *testing.T) {
	srv := httptest.NewServer(nil)
	defer srv.Close()
	got := try(t, nil, Options{}, "stop -http "+strings.TrimPrefix(srv.URL, "http://"))
	if got.code != ExitFailure || !strings.Contains(got.stderr, "is it a program?") {
		t.Errorf("another server: got %d: %s", got.code, got.stderr)
	}
}
