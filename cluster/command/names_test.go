package command

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
)

// takenParams has parameters with the names of later flags and of flags of other commands.
type takenParams struct {
	Verbose, Version bool
	To, Token, O     string
	Wait             string
	Fresh            string `alias:"stale,older"`
	Range            struct {
		Low int `alias:"least"`
	} `alias:"span"`
	Gone string `help:"-"`
}

func takenFlow() *dataflow.Flow {
	return dataflow.Define("taken", dataflow.BestEffort, func(g *dataflow.Graph, _ takenParams) {
		dataflow.Write(dataflow.Read(g, "lines", lines{}), "out", nowhere{})
	})
}

// TestFlagsGiveWay sets parameters with the names of later flags, on the command line and in the environment. The flags
// are available under their reserved names.
func TestFlagsGiveWay(t *testing.T) {
	for _, c := range []struct {
		args, env, want string
		stderr          string
	}{
		{args: "-verbose -version -to x -token y -o z -wait w", want: "{true true x y z w  {0} }"},
		{args: "run -to x -stale s -span-least 3", want: "{false false x    s {3} }"},
		{args: "-older s -range-least 4 -gone g", want: "{false false     s {4} g}"},
		{args: "-flyball.verbose", want: "{false false     {0} }", stderr: "fingerprint "},
		{env: "FLYBALL__VERBOSE=true", want: "{false false     {0} }", stderr: "fingerprint "},
		{env: "FLYBALL_VERBOSE=true FLYBALL_STALE=s", want: "{true false     s {0} }"},
		{env: "FLYBALL_TOKEN=secret", want: "{false false     {0} }",
			stderr: "FLYBALL_TOKEN is for nodes and no longer sets -token of flow taken; set FLYBALL_PARAM__TOKEN"},
		{env: "FLYBALL_TOKEN=secret FLYBALL_PARAM__TOKEN=mine", want: "{false false  mine    {0} }"},
	} {
		env := map[string]string{}
		for _, v := range strings.Fields(c.env) {
			name, value, _ := strings.Cut(v, "=")
			env[name] = value
		}
		got := try(t, &fakeJob{}, Options{
			Flows: []*dataflow.Flow{takenFlow()}, Env: func(name string) string { return env[name] },
			After: After(func(p takenParams, w io.Writer) error { _, err := fmt.Fprint(w, p); return err }),
		}, c.args)
		if strings.Join(strings.Fields(got.stdout), " ") != strings.Join(strings.Fields(c.want), " ") ||
			!strings.Contains(got.stderr, c.stderr) {
			t.Errorf("%q, %q: got %q and %q, want %q and %q", c.args, c.env, got.stdout, got.stderr, c.want, c.stderr)
		}
		if c.stderr == "" && strings.Contains(got.stderr, "warning") {
			t.Errorf("%q, %q: got a warning without a reason: %q", c.args, c.env, got.stderr)
		}
	}
	help := try(t, nil, Options{Flows: []*dataflow.Flow{takenFlow()}}, "help flags").stdout
	if !strings.Contains(help, "-flyball.verbose ") || strings.Contains(help, "-gone") ||
		strings.Contains(help, "stale") {
		t.Errorf("the help text has hidden names, or lacks the other name of -verbose:\n%s", help)
	}
}

// TestTakenNamesAreRefused has parameters with names of the first release's flags and with a reserved name.
func TestTakenNamesAreRefused(t *testing.T) {
	for _, f := range []*dataflow.Flow{
		flowOf[struct{ Retain int }](),
		flowOf[struct {
			Keep int `alias:"retain"`
		}](),
		flowOf[struct {
			X int `flag:"flyball.x"`
		}](),
	} {
		got := try(t, nil, Options{Flows: []*dataflow.Flow{f}}, "plan")
		if !strings.Contains(got.stderr, "is taken by Flyball") {
			t.Errorf("exit code %d, stderr %q", got.code, got.stderr)
		}
	}
}

// TestArgumentsOfJobs passes flags to another process, including earlier names of parameters.
func TestArgumentsOfJobs(t *testing.T) {
	env := map[string]string{"FLYBALL_MEMORY": "1GiB", "FLYBALL_LOG_LEVEL": "error", "FLYBALL_RETAIN": "7"}
	i, err := newInvocation(takenFlow(), hideNodeVariables(func(name string) string { return env[name] }))
	if err != nil {
		t.Fatal(err)
	}
	if err := i.setArguments([]string{"older=s", "verbose=true", "flyball.verbose=true", "span-least=2"}); err != nil {
		t.Fatal(err)
	}
	want := "verbose=true fresh=s range-low=2 retain=7 flyball.verbose=true"
	if got := strings.Join(i.arguments(), " "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if !i.settings.Verbose || !i.params.(*takenParams).Verbose {
		t.Errorf("the flow's parameter -verbose and the flag of Flyball are mixed up: %v, %v", i.params,
			i.settings.Verbose)
	}
	if err := i.setArguments([]string{"flyball.fresh=x"}); err == nil {
		t.Error("a parameter can be set by a reserved name")
	}
	warnings := fmt.Sprint(i.ignoredVariables(func(name string) string { return env[name] }, true))
	if !strings.Contains(warnings, "FLYBALL_MEMORY is for nodes") {
		t.Errorf("no warning that FLYBALL_MEMORY does not set the goal of a job: %s", warnings)
	}
}

// TestEnvironmentVariables checks the prefixes for flags of the first release and for later flags.
func TestEnvironmentVariables(t *testing.T) {
	for name, want := range map[string]string{
		"log-level": "FLYBALL_LOG_LEVEL", "copies-dir": "FLYBALL_COPIES_DIR", "verbose": "FLYBALL__VERBOSE",
		"spill-dir": "FLYBALL__SPILL_DIR FLYBALL_SPILL_DIR",
	} {
		if got := (&param{name: name}).variables("verbose"); strings.Join(got, " ") != want {
			t.Errorf("-%s: got %v, want %s", name, got, want)
		}
	}
}

// TestOneUnderscore sets a later flag by its short variable, unless any flow of the program has taken the name.
func TestOneUnderscore(t *testing.T) {
	env := func(name string) string { return map[string]string{"FLYBALL_VERBOSE": "true"}[name] }
	for n, isVerbose := range map[int]bool{1: true, 2: false} {
		flows := []*dataflow.Flow{copyFlow("copy"), takenFlow()}[:n]
		got := try(t, &fakeJob{}, Options{Flows: flows, Env: env}, "-flow copy")
		if got.code != ExitOK || strings.Contains(got.stderr, "fingerprint ") != isVerbose {
			t.Errorf("with %d flows: exit code %d, %q", n, got.code, got.stderr)
		}
	}
}
