//go:build system

package released

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	testprogram "github.com/flyball-stream/flyball/test/kit/program"
)

// commandLine returns the program that the first word names, with the other words as its arguments.
func commandLine(t *testing.T, words ...string) program {
	t.Helper()
	switch words[0] {
	case "suite":
		return suite(words[1:]...)
	case "second":
		return second(words[1:]...)
	case "third":
		return third(words[1:]...)
	case "sixth":
		return sixth(words[1:]...)
	case "flyball-transfer":
		return examined().transfer(t, words[1:]...)
	}
	t.Fatalf("a table names the program %s, which the tests do not build", words[0])
	return program{}
}

// chosenFlow has the flow whose flags a program with several flows takes.
var chosenFlow = map[string][]string{
	"suite": {"FLYBALL_FLOW=numbers"}, "second": {"FLYBALL_FLOW=connectors"}, "third": {"FLYBALL_FLOW=connectors"},
	"sixth": {"FLYBALL_FLOW=connectors"},
}

// withFlags returns a program and its command with flags.
func withFlags(t *testing.T, command string, flags ...string) program {
	t.Helper()
	words := strings.Fields(command)
	return commandLine(t, append(words, flags...)...).with(chosenFlow[words[0]]...)
}

// unheard is a flag that no release has. A flag before it is known, and takes its value, if the
// refusal names this one. No command acts with it.
const unheard = "-no-such-flag-ever"

// refusal returns what a program says about a command line that ends with unheard.
func refusal(t *testing.T, p program) string {
	t.Helper()
	p.args = append(slices.Clone(p.args), unheard)
	r := p.start(t)
	r.code(t)
	return r.said()
}

func known(t *testing.T, command string, flags ...string) bool {
	t.Helper()
	return strings.Contains(refusal(t, withFlags(t, command, flags...)), unheard)
}

// flagRows returns the commands and flags of all releases, each after the name of its program.
func flagRows(t *testing.T) (rows []string) {
	t.Helper()
	for _, row := range table(t, "flags.txt") {
		rows = append(rows, "suite "+row)
	}
	return append(rows, added(t, "flags.txt")...)
}

// TestFlags gives each command the flags, with their values, that earlier releases took.
func TestFlags(t *testing.T) {
	parallel(t)
	flags := map[string][]string{}
	for _, row := range flagRows(t) {
		if command, flag, found := strings.Cut(row, " -"); found {
			flags[command] = append(flags[command], "-"+flag)
		} else if flags[row] == nil {
			flags[row] = []string{}
		}
	}
	for command, all := range flags {
		if p := withFlags(t, command, "-help").start(t); p.code(t) != 0 {
			t.Errorf("no longer there: %s\n%s", command, head(p.said()))
			continue
		}
		if known(t, command, all...) {
			continue
		}
		for _, flag := range all {
			if !known(t, command, flag) {
				t.Errorf("no longer there: %s %s", command, flag)
			}
		}
	}
}

// TestTransferCommand reaches flyball-transfer through the command transfer of the program flyball.
func TestTransferCommand(t *testing.T) {
	t.Parallel()
	path := filepath.Dir(today.transfer(t).path) + string(filepath.ListSeparator) + os.Getenv("PATH")
	p := program{path: testprogram.Build(t, "cluster/cmd/flyball"), args: []string{"transfer", "up", "-help"}}
	if help := p.with("PATH=" + path).run(t); !strings.Contains(help, "-kafka-brokers") {
		t.Errorf("flyball transfer up -help does not print the flags of the sender:\n%s", help)
	}
}

// variableRows returns the variables of all releases: a name, a value that is refused, what the refusal says, the
// program and its arguments.
func variableRows(t *testing.T) (rows []string) {
	t.Helper()
	for _, row := range table(t, "env.txt") {
		rows = append(rows, strings.Join(slices.Insert(strings.Fields(row), 3, "suite"), " "))
	}
	return append(rows, added(t, "env.txt")...)
}

// TestEnvironment gives each variable a value that is refused. The refusal shows that the command reads the variable.
func TestEnvironment(t *testing.T) {
	parallel(t)
	for _, row := range variableRows(t) {
		f := strings.Fields(row)
		name, value, says, command := f[0], f[1], f[2], f[3:]
		p := commandLine(t, command...).with(name + "=" + value).start(t)
		if !p.says(says) {
			t.Errorf("%v no longer reads %s: it does not say %q:\n%s", command, name, says, head(p.said()))
		}
		_ = p.Process.Kill() // a node may go on
		p.code(t)
	}
}

// says waits until a program has printed a text, or has ended without.
func (r *process) says(text string) bool {
	end := time.After(patience)
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-r.over:
			return strings.Contains(r.said(), text)
		case <-end:
			return false
		case <-tick.C:
			if strings.Contains(r.said(), text) {
				return true
			}
		}
	}
}

// TestParameters runs flows with parameters of every kind, and with names that were free when the flows were written.
func TestParameters(t *testing.T) {
	parallel(t)
	args := strings.Fields("run -flow echo -quiet -count 5 -on -wait=2h --since 2026-03-04T05:06:07Z -names a,b " +
		"-names c -mode slow -paint blue -http-addr h -renamed r -limit-low 1 -limit-high=-2")
	got := suite(append(args, "-text", "c d")...).with("FLYBALL_SMALL=7", "FLYBALL_RATIO=0.25").run(t)
	got += suite("-flow=echo", "-quiet").run(t)

	free := []string{"run", "-flow", "free", "-quiet"}
	for _, name := range table(t, "free.txt") {
		free = append(free, "-"+name+"="+name)
	}
	got += suite(free...).run(t)
	for _, line := range table(t, "own.txt") {
		if !strings.Contains(got, line+"\n") {
			t.Errorf("no longer printed: %s\ngot:\n%s", line, head(got))
		}
	}
}

// TestExitCodes ends programs in all ways.
func TestExitCodes(t *testing.T) {
	parallel(t)
	numbers := func(flags ...string) program { return suite(append([]string{"run", "-flow", "numbers"}, flags...)...) }
	for _, tt := range []struct {
		name string
		want int
		p    program
	}{
		{"end of the input", 0, numbers("-n", "20", "-quiet", "-out", "end/x")},
		{"failure", 1, numbers("-n", "20", "-quiet", "-out", "fail/x", "-fail", "5", "-restart-attempts", "0")},
		{"wrong command line", 2, numbers("-n", "x")},
	} {
		p := tt.p.start(t)
		if code := p.code(t); code != tt.want {
			t.Errorf("%s: exit code %d, want %d:\n%s", tt.name, code, tt.want, head(p.said()))
		}
	}

	for _, tt := range []struct {
		signal syscall.Signal
		want   int
		flags  []string
	}{
		{syscall.SIGTERM, 0, nil},
		{syscall.SIGINT, 0, nil},
		{syscall.SIGHUP, 0, nil},
		{syscall.SIGTERM, 130, []string{"-stop-timeout", "1ns"}},
	} {
		removeAll(t, "numbers")
		running := []string{"-quiet", "-out", "numbers/out/x", "-state", "numbers/state", "-interval", "200ms"}
		p := numbers(append(running, tt.flags...)...).start(t)
		p.awaitCheckpoints(t, 2, "numbers")
		if code := p.signal(t, tt.signal); code != tt.want {
			t.Errorf("%v %v: exit code %d, want %d:\n%s", tt.signal, tt.flags, code, tt.want, head(p.said()))
		}
	}
}
