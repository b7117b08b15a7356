//go:build system

package emulated

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/test/kit/process"
	"github.com/flyball-stream/flyball/test/kit/program"
)

var qemu = flag.String("qemu", "", "the emulator, such as qemu-aarch64")

// build returns the commands that run a program on this machine and on arm64.
func build(t *testing.T, dir string) (native, arm []string) {
	if *qemu == "" {
		t.Skip("the deep tier runs this")
	}
	t.Chdir(program.Root(t))
	path := filepath.Join(t.TempDir(), "program")
	cmd := exec.CommandContext(t.Context(), "go", "build", "-C", dir, program.Tags(), "-ldflags=-s", "-o", path)
	cmd.Env = append(os.Environ(), "GOARCH=arm64", "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", dir, err, out)
	}
	return []string{program.Build(t, dir)}, []string{*qemu, path}
}

// start runs a flow with its state in a directory.
func start(t *testing.T, command []string, dir string, args ...string) *process.Process {
	args = slices.Concat(command[1:], []string{"run"}, args, []string{"-state", filepath.Join(dir, "state")})
	return process.Program(t, 20*time.Minute, command[0], args...)
}

// rowsIn returns the sorted lines of the output in a directory.
func rowsIn(t *testing.T, dir string) (rows []string) {
	paths, _ := filepath.Glob(filepath.Join(dir, "out", "[^.]*.jsonl")) // the pattern is valid
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		rows = slices.AppendSeq(rows, strings.Lines(string(text)))
	}
	slices.Sort(rows)
	return rows
}

func output(t *testing.T, command []string, dir string, args ...string) []string {
	start(t, command, dir, append(args, "-out", filepath.Join(dir, "out"), "-parallelism", "2")...).End(t)
	return rowsIn(t, dir)
}

func compare(t *testing.T, got, want []string) {
	t.Helper()
	if len(got) != len(want) || len(want) == 0 {
		t.Fatalf("got %d rows, want %d, and not 0", len(got), len(want))
	}
	for i := range want {
		if got[i] != want[i] {
			t.Fatalf("got %swant %s", got[i], want[i])
		}
	}
	t.Logf("%d rows are equal", len(want))
}

func TestExamples(t *testing.T) {
	for _, name := range []string{"flights", "wordcount"} {
		t.Run(name, func(t *testing.T) {
			native, arm := build(t, "examples/"+name)
			compare(t, output(t, arm, t.TempDir()), output(t, native, t.TempDir()))
		})
	}
}

// TestQuakes compares twelve digits of distances, because the sines of package math differ in their last bits.
func TestQuakes(t *testing.T) {
	native, arm := build(t, "examples/quakes")
	fraction := regexp.MustCompile(`\d+\.\d{8,}`)
	rounded := func(command []string) []string {
		rows := output(t, command, t.TempDir())
		for i, row := range rows {
			rows[i] = fraction.ReplaceAllStringFunc(row, func(text string) string {
				x, _ := strconv.ParseFloat(text, 64) // the pattern admits only numbers
				return strconv.FormatFloat(x, 'g', 12, 64)
			})
		}
		return rows
	}
	compare(t, rounded(arm), rounded(native))
}

func TestNexmark(t *testing.T) {
	native, arm := build(t, "examples/nexmark")
	for _, query := range []string{"q1", "q3", "q4", "q5", "q11"} {
		t.Run(query, func(t *testing.T) {
			args := []string{"-query", query, "-n", "50000", "-final"}
			compare(t, output(t, arm, t.TempDir(), args...), output(t, native, t.TempDir(), args...))
		})
	}
}

// TestStateMoves kills a flow on one architecture, and resumes it on the other.
func TestStateMoves(t *testing.T) {
	native, arm := build(t, "examples/nexmark")
	args := []string{"-query", "q4", "-n", "50000", "-rate", "5000", "-final", "-interval", "200ms"}
	want, dir := output(t, native, t.TempDir(), args...), t.TempDir()
	latest := func() uint64 {
		if _, all, _ := snapshot.ReadManifests(filepath.Join(dir, "state")); len(all) > 0 {
			return all[len(all)-1].ID
		}
		return 0
	}
	for _, command := range [][]string{arm, native} {
		before := latest()
		p := start(t, command, dir, append(args, "-out", filepath.Join(dir, "out"))...)
		p.Await(t, "checkpoints", func() bool { return latest() >= before+3 || p.Ended() })
		_ = p.Signal(os.Kill)
		p.End(t)
		if !p.Killed {
			t.Fatal("the flow has ended before the kill")
		}
	}
	compare(t, output(t, arm, dir, args...), want)
}

// moreSQL follows the views of the example. It has products and sums of floats, which arm64 could fuse.
const moreSQL = `
CREATE TABLE late WITH (connector = 'file', path = 'OUT/late.json') AS SELECT * FROM hours;
CREATE TABLE spread WITH (connector = 'file', path = 'OUT/spread.json') AS
  SELECT origin, window_start, stddev(delay::float8 / 7) AS deviation, sum(delay::float8 * 0.1 + 0.3) AS total,
    (max(delay) * 0.37::float8 * interval '1.1 months')::text AS span
  FROM tumble(flights, date, interval '1 day')
  GROUP BY origin, window_start;
`

func TestSQL(t *testing.T) {
	native, arm := build(t, "cluster/cmd/flyball-sql")
	example, err := os.ReadFile("examples/sql/flights.sql")
	if err != nil {
		t.Fatal(err)
	}
	rows := func(command []string) []string {
		dir := t.TempDir()
		views, _, _ := strings.Cut(string(example), "\nSELECT *")
		script := filepath.Join(dir, "job.sql")
		text := views + strings.ReplaceAll(moreSQL, "OUT", filepath.Join(dir, "out"))
		if err := os.WriteFile(script, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		start(t, command, dir, script, "-parallelism", "1").End(t)
		return rowsIn(t, dir)
	}
	compare(t, rows(arm), rows(native))
}
