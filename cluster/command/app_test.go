package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/http"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/golden"
)

func TestHelp(t *testing.T) {
	o := Options{Flows: []*dataflow.Flow{copyFlow("copy")}}
	for name, args := range map[string]string{
		"help.txt": "-h", "help-flags.txt": "help flags", "help-commands.txt": "help commands",
		"help-run.txt": "run --help", "help-plan.txt": "plan -help",
		"help-checkpoints.txt": "checkpoints -h", "help-delete.txt": "checkpoints delete -h",
	} {
		got := try(t, nil, o, args)
		if got.code != ExitOK || got.stderr != "" {
			t.Errorf("%s: exit code %d, stderr %q", args, got.code, got.stderr)
		}
		golden.Compare(t, name, got.stdout)
		if lines := strings.Count(got.stdout, "\n"); name == "help.txt" && lines > 24 {
			t.Errorf("-help has %d lines", lines)
		}
	}
	client := try(t, nil, Options{}, "-help").stdout + try(t, nil, Options{}, "help commands").stdout
	if strings.Contains(client, "  submit ") || strings.Contains(client, "-parallelism") ||
		!strings.Contains(client, "prog jobs -to") {
		t.Errorf("a program without flows offers to run some:\n%s", client)
	}
}

func TestHelpOfLargeStructs(t *testing.T) {
	type params struct {
		In    string
		Hooks http.Listener
		Out   http.Endpoint
	}
	o := Options{Flows: []*dataflow.Flow{dataflow.Define("f", dataflow.ExactlyOnce, func(*dataflow.Graph, params) {})}}
	first, all := try(t, nil, o, "-help").stdout, try(t, nil, o, "help flags").stdout
	if strings.Count(first, "\n") > 24 || !strings.Contains(first, "-out-url") || !strings.Contains(all, "-hooks-path") {
		t.Errorf("got\n%s\nand\n%s", first, all)
	}
}

func TestPlanCommand(t *testing.T) {
	o := Options{Flows: []*dataflow.Flow{copyFlow("copy")}}
	for format, want := range map[string]string{
		"text": "flow copy: exactly-once", "dot": `digraph "copy" {`, "json": `"flow": "copy"`,
	} {
		got := try(t, nil, o, "plan -parallelism 2 -format "+format)
		if got.code != ExitOK || !strings.Contains(got.stdout, want) {
			t.Errorf("%s: exit code %d, stdout %q, want %q in it", format, got.code, got.stdout, want)
		}
	}
}

func TestUsageErrors(t *testing.T) {
	one := []*dataflow.Flow{copyFlow("copy")}
	two := append(one, copyFlow("other"))
	for _, c := range []struct {
		flows      []*dataflow.Flow
		args, want string
	}{
		{one, "-inn x", "no such flag -inn; did you mean -in?"},
		{one, "-in", "flag needs an argument: -in"},
		{one, "-delay soon", "-delay: want a duration"},
		{one, "-loud=perhaps", "-loud: want true or false"},
		{one, "-parallelism 0", "-parallelism: want more than 0"},
		{one, "-latency -1s", "-latency: want 0 or more"},
		{one, "-memory much", "-memory: want a size with a unit, such as 512MiB"},
		{one, "-memory 512", "-memory: want a size with a unit, such as 512MiB"},
		{one, "-governor best", "-governor: want none, pid or governor"},
		{one, "-from 3", "needs the state directory, -state DIR"},
		{one, "-log-level all", "-log-level: want debug, info, warn or error"},
		{one, "-log-format xml", "-log-format: want text or json"},
		{one, "walk", `unexpected argument "walk"`},
		{one, "run now", `unexpected argument "now"`},
		{one, "plan -format pdf", "-format: want text, dot or json"},
		{one, "-flow nope", "no such flow; its flows are copy"},
		{two, "", "choose a flow with -flow NAME; its flows are copy, other"},
		{two, "-in x", "choose a flow with -flow NAME; its flows are copy, other"},
		{nil, "run", "this program has no flows"},
		{one, "checkpoints", "checkpoints: want one of list, show"},
		{one, "dev -n 3 -port 65534", "want a port up to 65535 for each node"},
		{one, "dev -n 9223372036854775807", "want a port up to 65535 for each node"},
		{one, "checkpoints repair", "checkpoints: want one of list, show"},
		{one, "checkpoints list", "name the state directory with -state DIR"},
		{one, "checkpoints show -state x", "checkpoints show: want [JOB] ID"},
		{one, "checkpoints show -state x 1 2 3", `unexpected argument "3"`},
	} {
		got := try(t, &fakeJob{}, Options{Flows: c.flows}, c.args)
		if got.code != ExitUsage || !strings.Contains(got.stderr, c.want) {
			t.Errorf("%q: exit code %d, stderr %q, want %d and %q",
				c.args, got.code, got.stderr, ExitUsage, c.want)
		}
		if strings.Count(got.stderr, "prog: ") != 1 {
			t.Errorf("%q: stderr %q, want the error once", c.args, got.stderr)
		}
	}
}

func TestFlags(t *testing.T) {
	env := func(name string) string {
		return map[string]string{"FLYBALL_IN": "env.txt", "FLYBALL_RETAIN": "5"}[name]
	}
	for args, want := range map[string]string{
		"":                           "env.txt 15m0s false 1 5 10s",
		"-in x":                      "x 15m0s false 1 5 10s",
		"--in=x --loud":              "x 15m0s true 1 5 10s",
		"run -loud=false -delay 1m":  "env.txt 1m0s false 1 5 10s",
		"-delay 1m run -retain 2":    "env.txt 1m0s false 1 2 10s",
		"run -parallelism 4 -flow a": "env.txt 15m0s false 4 5 10s",
		"-interval -1s":              "env.txt 15m0s false 1 5 -1s",
	} {
		var got string
		job := &fakeJob{}
		r := try(t, job, Options{
			Flows: []*dataflow.Flow{copyFlow("a"), copyFlow("b")}[:1], Env: env,
			After: After(func(p copyParams, _ io.Writer) error {
				got = fmt.Sprint(p.In, " ", p.Delay, " ", p.Loud)
				return nil
			}),
		}, args)
		got += fmt.Sprint(" ", job.cfg.Parallelism, " ", job.cfg.Retain, " ", job.cfg.CheckpointInterval)
		if got != want || r.code != ExitOK {
			t.Errorf("%q: got %q, exit code %d, want %q; %s", args, got, r.code, want, r.stderr)
		}
	}
}

func TestEnvironmentError(t *testing.T) {
	got := try(t, &fakeJob{}, Options{
		Flows: []*dataflow.Flow{copyFlow("copy")},
		Env:   func(name string) string { return map[string]string{"FLYBALL_DELAY": "x"}[name] },
	}, "")
	want := `environment variable FLYBALL_DELAY="x": want a duration`
	if got.code != ExitUsage || !strings.Contains(got.stderr, want) {
		t.Errorf("exit code %d, stderr %q, want %q", got.code, got.stderr, want)
	}
}

func TestRunPrints(t *testing.T) {
	job := &fakeJob{stats: sampleStats()}
	job.run = func(context.Context) error {
		job.cfg.Events.Restored(6, time.Now().Add(-time.Hour))
		return nil
	}
	got := try(t, job, Options{
		Flows: []*dataflow.Flow{copyFlow("copy")},
		After: func(_ any, w io.Writer) error { _, err := io.WriteString(w, "result\n"); return err },
	}, "-state dir")
	if got.code != ExitOK || got.stdout != "result\n" || !job.closed {
		t.Errorf("exit code %d, stdout %q, closed %v", got.code, got.stdout, job.closed)
	}
	for _, want := range []string{
		"flow copy, exactly-once\n", "state in dir", "memory bound 1.0 MiB", "restoring checkpoint 6, taken 1h ago",
		"flow clicks ended: read 1,250,000 records and wrote 300 in ",
	} {
		if !strings.Contains(got.stderr, want) {
			t.Errorf("stderr %q, want %q in it", got.stderr, want)
		}
	}
	for _, args := range []string{"-verbose", "-log-level debug"} {
		all := try(t, &fakeJob{}, Options{Flows: []*dataflow.Flow{copyFlow("copy")}}, args).stderr
		for _, want := range []string{"fingerprint ", "plan lines → out ×1; 1 task, 0 channels", "in flight 0 B"} {
			if strings.Contains(got.stderr, want) || !strings.Contains(all, want) {
				t.Errorf("%s: stderr %q, want %q in it, and not without the flag", args, all, want)
			}
		}
	}
	quiet := try(t, &fakeJob{stats: sampleStats()},
		Options{Flows: []*dataflow.Flow{copyFlow("copy")}}, "-quiet")
	if strings.Count(quiet.stderr, "\n") != 1 {
		t.Errorf("quiet: stderr %q, want only the summary", quiet.stderr)
	}
}

func TestRunFails(t *testing.T) {
	failure := &message.TaskError{
		Flow: "copy", Step: "shout", Attempt: 1, Kind: message.User,
		Err: &operator.Panic{Value: "boom", Record: `"hello"`, Stack: []byte("main.shout(…)")},
	}
	after := false
	got := try(t, &fakeJob{run: func(context.Context) error { return failure }}, Options{
		Flows: []*dataflow.Flow{copyFlow("copy")},
		After: func(any, io.Writer) error { after = true; return nil },
	}, "")
	if got.code != ExitFailure || after {
		t.Errorf("exit code %d, After called %v, want %d and not", got.code, after, ExitFailure)
	}
	for _, want := range []string{
		`step "shout"`, `user code panicked: boom, at record "hello"`, "main.shout(…)",
		"The step failed. Fix it and rerun",
	} {
		if strings.Count(got.stderr, want) != 1 {
			t.Errorf("stderr %q, want %q once", got.stderr, want)
		}
	}
}

func TestInterrupt(t *testing.T) {
	t.Run("once", func(t *testing.T) {
		interrupts := make(chan os.Signal, 2)
		interrupts <- syscall.SIGINT
		stopped := false
		job := &fakeJob{run: func(ctx context.Context) error {
			<-ctx.Done()
			stopped = true
			return nil
		}}
		got := try(t, job, Options{
			Flows: []*dataflow.Flow{copyFlow("copy")}, Interrupts: interrupts,
			After: func(any, io.Writer) error { return errors.New("called") },
		}, "")
		if got.code != ExitOK || !stopped || !job.closed {
			t.Errorf("exit code %d, stopped %v, closed %v", got.code, stopped, job.closed)
		}
		for _, want := range []string{"stopping with a final checkpoint", "stopped: read"} {
			if !strings.Contains(got.stderr, want) {
				t.Errorf("stderr %q, want %q in it", got.stderr, want)
			}
		}
	})
	t.Run("twice", func(t *testing.T) {
		interrupts := make(chan os.Signal, 2)
		interrupts <- syscall.SIGINT
		interrupts <- syscall.SIGTERM
		hang := make(chan struct{})
		defer close(hang)
		job := &fakeJob{run: func(context.Context) error { <-hang; return nil }}
		got := try(t, job, Options{
			Flows: []*dataflow.Flow{copyFlow("copy")}, Interrupts: interrupts, now: steppingClock(sameRequest),
		}, "")
		if got.code != ExitAborted || !strings.Contains(got.stderr, "aborted") {
			t.Errorf("exit code %d, stderr %q, want %d", got.code, got.stderr, ExitAborted)
		}
	})
}

// TestRunAndResume runs a flow twice on the real engine, with the same state directory.
func TestRunAndResume(t *testing.T) {
	o := Options{Flows: []*dataflow.Flow{copyFlow("copy")}}
	dir := t.TempDir()
	first := try(t, nil, o, "-state "+dir)
	if first.code != ExitOK || !strings.Contains(first.stderr, "read 2 records and wrote 2") {
		t.Fatalf("exit code %d, stderr %q", first.code, first.stderr)
	}
	second := try(t, nil, o, "-state "+dir)
	if second.code != ExitOK || !strings.Contains(second.stderr, "nothing was left to do") {
		t.Errorf("exit code %d, stderr %q", second.code, second.stderr)
	}
}

func TestWrongFlowsAreRefused(t *testing.T) {
	for _, c := range []struct {
		flows []*dataflow.Flow
		want  string
	}{
		{[]*dataflow.Flow{copyFlow("a"), copyFlow("a")}, `are named "a"`},
		{[]*dataflow.Flow{nil}, "is nil"},
	} {
		got := try(t, nil, Options{Flows: c.flows}, "plan")
		if got.code != ExitFailure || !strings.Contains(got.stderr, c.want) {
			t.Errorf("exit code %d, stderr %q, want %q", got.code, got.stderr, c.want)
		}
	}
}

// TestCommandLineReplacesListFromEnvironment sets a list in the environment and on the command line.
func TestCommandLineReplacesListFromEnvironment(t *testing.T) {
	type params struct{ Tag []string }
	f := dataflow.Define("tags", dataflow.BestEffort, func(g *dataflow.Graph, p params) {
		dataflow.Write(dataflow.Read(g, "lines", lines{}), "out", nowhere{})
	})
	for args, want := range map[string]string{"": "[a b]", "-tag c -tag d,e": "[c d e]"} {
		got := try(t, &fakeJob{}, Options{
			Flows: []*dataflow.Flow{f},
			Env:   func(name string) string { return map[string]string{"FLYBALL_TAG": "a,b"}[name] },
			After: After(func(p params, w io.Writer) error { _, err := fmt.Fprint(w, p.Tag); return err }),
		}, args)
		if got.stdout != want {
			t.Errorf("%q: got %q, want %q; %s", args, got.stdout, want, got.stderr)
		}
	}
}

// TestPlanWarnings are printed at the start of a run and in the plan.
func TestPlanWarnings(t *testing.T) {
	f := dataflow.Define("loose", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		dataflow.Read(g, "lines", lines{"in.txt"})
	})
	o := Options{Flows: []*dataflow.Flow{f}}
	for args, shown := range map[string]func(trial) string{
		"run": func(r trial) string { return r.stderr }, "plan": func(r trial) string { return r.stdout },
	} {
		r := try(t, &fakeJob{}, o, args)
		at := strings.Index(shown(r), "warning: ")
		if r.code != 0 || at < 0 || !strings.Contains(shown(r)[at:], `step "lines": no step consumes its records`) {
			t.Errorf("%s: exit %d without the warning:\n%s", args, r.code, shown(r))
		}
	}
}
