package main

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/port"
)

var store = flag.String("store", "", "store the state of the scripts in test/released/testdata/sql under this name")

// Each input of a stored script has twice as many rows. Its table progress has the least n that all have reached.
const half = 60

// TestReleased resumes the state that releases have stored; see test/released/README.md.
func TestReleased(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(root, "test/released/testdata/sql")
	scripts, _ := filepath.Glob(filepath.Join(dir, "*.sql"))
	if *store != "" {
		for _, script := range scripts {
			name := strings.TrimSuffix(filepath.Base(script), ".sql")
			storeScript(t, read(t, script), filepath.Join(dir, *store, name))
		}
	}
	archives, _ := filepath.Glob(filepath.Join(dir, "*", "*.zip"))
	if len(archives) < max(1, len(scripts)) {
		t.Fatalf("%s has %d archives for %d scripts", dir, len(archives), len(scripts))
	}
	for _, archive := range archives {
		if archive == uncorrected {
			continue
		}
		t.Run(archive[len(dir)+1:], func(t *testing.T) {
			u := unpack(t, archive)
			compareLines(t, "steps", u.keptSteps(), read(t, strings.TrimSuffix(archive, ".zip")+".steps"))
			compareLines(t, "result", u.finish(2), read(t, u.dir, "result"))
		})
	}
}

// unpack copies an archive into the directory of a new user.
func unpack(t *testing.T, archive string) *user {
	u := newUser(t)
	z, err := zip.OpenReader(archive)
	must(t, err)
	defer z.Close()
	must(t, os.CopyFS(u.dir, z))
	return u
}

func compareLines(t *testing.T, what, got, want string) {
	t.Helper()
	only := func(a, b string) string {
		return strings.Join(slices.DeleteFunc(strings.Split(a, "\n"), func(line string) bool {
			return strings.Contains("\n"+b, "\n"+line+"\n")
		}), "\n")
	}
	if got != want {
		t.Errorf("%s: unexpected lines:\n%s\nmissing lines:\n%s", what, only(got, want), only(want, got))
	}
}

// keptSteps returns the names of all steps, and fails the test unless a start would keep each.
func (u *user) keptSteps() string {
	out, err := u.shell(program + " plan job.sql -state state -format json").Output()
	var plan struct {
		Start struct {
			Steps []struct{ Step, Action, Why string }
		}
	}
	if err != nil || json.Unmarshal(out, &plan) != nil || len(plan.Start.Steps) == 0 {
		u.t.Fatal(u.run(0, "plan job.sql -state state"))
	}
	var names []string
	for _, s := range plan.Start.Steps {
		names = append(names, s.Step+"\n")
		if s.Action != "keep" {
			u.t.Errorf("a start would %s step %s: %s", s.Action, s.Step, s.Why)
		}
	}
	slices.Sort(names)
	return strings.Join(names, "")
}

var (
	writtenTable = regexp.MustCompile(`'out/(\w+)\.csv'`)
	servedView   = regexp.MustCompile(`MATERIALIZED VIEW (\w+)`)
)

// finish adds the second half of the input, runs the script to its end, and returns all rows of its sinks.
func (u *user) finish(parallelism int) string {
	more, _ := filepath.Glob(filepath.Join(u.dir, "more", "*"))
	for _, file := range more {
		u.append("in/"+filepath.Base(file), read(u.t, file))
	}
	address, script := port.Reserve(u.t), read(u.t, u.dir, "job.sql")
	p := u.start(fmt.Sprint("run job.sql -state state -stop-timeout 3m -parallelism ", parallelism, " -http ", address))
	p.awaitRows("progress", fmt.Sprint(2*half))
	u.run(0, "savepoint -http "+address) // by now all sinks have committed

	var result strings.Builder
	for _, view := range servedView.FindAllStringSubmatch(script, -1) {
		for key := range 3 {
			row := p.awaitPage(fmt.Sprint(address, "/tables/", view[1], "/", key))
			fmt.Fprintln(&result, view[1], strings.TrimSpace(row))
		}
	}
	u.run(0, "stop -drain -http "+address)
	p.wait()
	for _, table := range writtenTable.FindAllStringSubmatch(script, -1) {
		rows := u.rows(table[1])
		if len(rows) == 0 {
			u.t.Errorf("table %s has no rows", table[1])
		}
		for _, row := range rows {
			fmt.Fprintln(&result, table[1], row)
		}
	}
	return result.String()
}

// storeScript writes the files NAME.zip and NAME.steps.
func storeScript(t *testing.T, script, name string) {
	stopped, undisturbed := newUser(t), newUser(t)
	for _, u := range []*user{stopped, undisturbed} {
		u.write("job.sql", script)
		u.writeHalves()
	}
	stopped.write("result", undisturbed.finish(1))
	p := stopped.start("run job.sql -state state -retain 1")
	p.awaitRows("progress", fmt.Sprint(half))
	p.stop()

	var b bytes.Buffer
	z := zip.NewWriter(&b)
	must(t, z.AddFS(os.DirFS(stopped.dir)))
	must(t, z.Close())
	must(t, os.MkdirAll(filepath.Dir(name), 0o777))
	must(t, os.WriteFile(name+".zip", b.Bytes(), 0o666))
	must(t, os.WriteFile(name+".steps", []byte(stopped.keptSteps()), 0o666))
}

// writeHalves writes the inputs a and b. Their keys drift, so some occur in one half only.
func (u *user) writeHalves() {
	random, start := rand.New(rand.NewPCG(1, 2)), time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for i, file := range []string{"a.csv", "b.csv"} {
		u.write("in/"+file, "n,k,v,at\n")
		for n := range 2 * half {
			at := start.Add(time.Duration(7*n+3*i) * time.Second)
			u.append([]string{"in/", "more/"}[n/half]+file,
				fmt.Sprintf("%d,%d,%d,%s\n", n+1, n/25+random.IntN(6)+i, random.IntN(20), at.Format(time.RFC3339)))
		}
	}
}
