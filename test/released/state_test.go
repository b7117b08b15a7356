//go:build system

package released

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/port"
)

// bounded has the flows that end by themselves. The directory of each flow is below the place and has its name.
var bounded = []string{
	"kinds", "windows", "joins", "tables", "files", "own", "places", "trades", "rates", "fills", "rolled", "logged",
	"held",
}

// hurry is the file that lets the flow tuned read its input at full speed.
var hurry = filepath.Join(place, "tuned", "hurry")

// parameters returns the parameters of a flow that are the same in all runs.
func parameters(name string) []string {
	dir := filepath.Join(place, name)
	switch name {
	case "files", "own", "follow":
		return []string{"-in", filepath.Join(dir, "in"), "-out", filepath.Join(dir, "out") + "/"}
	case "logged":
		return []string{"-committed", committedFile, "-out", filepath.Join(dir, "out", "o")}
	case "queued":
		return []string{"-dir", dir}
	case "appended":
		return []string{"-database", appendedDatabase}
	case "withheld":
		return nil
	case "tuned":
		return []string{"-hurry", hurry, "-out", filepath.Join(dir, "out", "o")}
	}
	return []string{"-out", filepath.Join(dir, "out", "o")}
}

// programOf returns the program that has a flow.
func programOf(name string) func(args ...string) program {
	switch name {
	case "places", "tuned":
		return second
	case "trades":
		return third
	case "rates":
		return fifth
	case "fills":
		return changes
	case "rolled":
		return rolled
	case "logged":
		return logged
	case "held", "queued":
		return sixth
	case "withheld", "appended":
		return seventh
	}
	return flows
}

// flow returns the command line that runs a flow with its state directory.
func flow(name string, flags ...string) program {
	run := []string{"run", "-flow", name, "-quiet", "-state", stateOf(name)}
	return programOf(name)(slices.Concat(run, parameters(name), flags)...)
}

func stateOf(name string) string { return filepath.Join(place, name, "state") }

// prepare gives a flow an empty directory with its input.
func prepare(t *testing.T, name string) {
	t.Helper()
	removeAll(t, name)
	if err := os.MkdirAll(filepath.Join(place, name, "out"), 0o777); err != nil {
		t.Fatal(err)
	}
	if name == "files" || name == "own" {
		extract(t, "testdata/programs/in.tar.gz", filepath.Join(place, name), "in")
	}
}

// runUndisturbed runs a flow from its beginning to its end.
func runUndisturbed(t *testing.T, name string, flags ...string) {
	t.Helper()
	prepare(t, name)
	if name == "tuned" {
		write(t, hurry, os.O_CREATE, "")
	}
	flow(name, flags...).run(t)
}

// TestPrograms runs the flows of earlier releases from the beginning. They must write the same results.
func TestPrograms(t *testing.T) {
	parallel(t)
	for _, name := range append(slices.Clone(bounded), "tuned") {
		t.Run(name, func(t *testing.T) {
			long.Sample(t, 3)
			t.Parallel()
			occupy(t, name)
			runUndisturbed(t, name, "-interval", "500ms", "-parallelism", "2")
			checkOutput(t, name)
		})
	}
}

// resumes makes a program fail that starts over instead of resuming.
const resumes = "MUST_RESUME=1"

// TestStates resumes flows that an earlier release stopped, or that were killed, in the middle of their work.
func TestStates(t *testing.T) {
	parallel(t)
	for how, parallelism := range map[string]string{"stop": "2", "kill": "3"} {
		for _, name := range bounded {
			eachRelease(t, name+"-"+how, func(t *testing.T, archive string) {
				occupy(t, name)
				unpack(t, archive, name)
				flow(name, "-interval", "500ms", "-parallelism", parallelism).with(resumes).run(t)
				checkOutput(t, name)
			})
		}
		eachRelease(t, "follow-"+how, func(t *testing.T, archive string) {
			occupy(t, "follow")
			unpack(t, archive, "follow")
			goOnFollowing(t)
		})
		eachRelease(t, "queued-"+how, func(t *testing.T, archive string) {
			occupy(t, "queued")
			unpack(t, archive, "queued")
			emptyQueue(t, parallelism)
		})
	}
}

// goOnFollowing lets a log grow and rotate while its flow is down, resumes the flow, and drains it.
func goOnFollowing(t *testing.T) {
	t.Helper()
	address := port.Reserve(t)
	log := filepath.Join(place, "follow", "in", "app.log")
	write(t, log, os.O_APPEND, lines("more", 100))
	if err := os.Rename(log, log+".1"); err != nil {
		t.Fatal(err)
	}
	write(t, log, os.O_CREATE|os.O_EXCL, lines("new", 50))

	p := flow("follow", "-interval", "300ms", "-http", address).start(t)
	p.await(t, "all lines are copied", func() bool {
		return len(written(t, "follow", func(path string) bool { return strings.Contains(path, "copy-") })) >= 3150
	})
	flows("stop", "-drain", "-http", address).run(t)
	p.succeed(t)
	checkOutput(t, "follow")
}

func lines(word string, n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "%s %d\n", word, i+1)
	}
	return b.String()
}

func write(t *testing.T, path string, flag int, text string) {
	t.Helper()
	f, err := os.OpenFile(path, flag|os.O_WRONLY, 0o666)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(f, text); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestSavepoints goes back to a savepoint that an earlier release took, from its directory and from an export.
func TestSavepoints(t *testing.T) {
	parallel(t)
	eachRelease(t, "savepoint", func(t *testing.T, archive string) {
		occupy(t, "windows")
		id := savepoint(t, archive)
		list := flows("checkpoints", "list", "-state", stateOf("windows")).run(t)
		if !strings.Contains(list, "before-upgrade") {
			t.Errorf("the label of the savepoint is not listed:\n%s", list)
		}
		flows("checkpoints", "verify", "-state", stateOf("windows"), id).run(t)
		flow("windows", "-from", id).with(resumes).run(t)
		checkOutput(t, "windows")

		savepoint(t, archive)
		removeAll(t, "windows/state")
		exported := filepath.Join(place, "windows", "exported")
		flows("checkpoints", "import", "-state", stateOf("windows"), exported).run(t)
		flow("windows").with(resumes).run(t)
		checkOutput(t, "windows")
	})
}

// savepoint unpacks a state with a savepoint, returns the savepoint's number and removes the output of
// later checkpoints, as the message asks for that refuses the savepoint otherwise.
func savepoint(t *testing.T, archive string) (id string) {
	t.Helper()
	unpack(t, archive, "windows")
	text, err := os.ReadFile(filepath.Join(place, "windows", "savepoint"))
	if err != nil {
		t.Fatal(err)
	}
	id = strings.TrimSpace(string(text))
	last, err := strconv.Atoi(id)
	if err != nil {
		t.Fatal(err)
	}

	files, err := filepath.Glob(filepath.Join(place, "windows", "out", "o-*"))
	if err != nil {
		t.Fatal(err)
	}
	checkpoint := regexp.MustCompile(`/o-\d+-(\d+)-`)
	for _, file := range files {
		if m := checkpoint.FindStringSubmatch(file); m == nil {
			t.Fatalf("%s has no number of a checkpoint", file)
		} else if n, _ := strconv.Atoi(m[1]); n > last {
			if err := os.Remove(file); err != nil {
				t.Fatal(err)
			}
		}
	}
	return id
}
