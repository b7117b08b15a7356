//go:build system

package released

import (
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/port"
)

// pace slows a flow down, so that it is in the middle of its work after some checkpoints.
var pace = map[string][]string{
	"kinds": {"-rate", "125"}, "joins": {"-rate", "100"}, "windows": {"-rate", "300"}, "tables": {"-rate", "300"},
	"files": {"-pace", "4ms"}, "follow": {"-pace", "7ms"}, "own": {"-pace", "14ms"}, "places": {"-rate", "100"},
	"trades": {"-rate", "100"}, "rates": {"-rate", "120"}, "fills": {"-pace", "10ms"}, "rolled": {"-rate", "100"},
	"held": {"-pace", "10ms"}, "queued": {"-pace", "15ms"},
}

// TestStore builds a release and stores what later ones must keep; see README.md. It changes no file that exists.
func TestStore(t *testing.T) {
	if *store == "" {
		t.Skip("this stores the state of a release, with -store COMMIT")
	}
	built(t)
	t.Run("api", func(t *testing.T) {
		storeFile(t, filepath.Join("testdata", "api", *store+".go.txt"), func() string { return names(t, *store) })
		storeFile(t, filepath.Join("testdata", "api", *store+".proto.txt"), func() string { return schemas(t) })
	})
	t.Run("flags", storeFlags)
	t.Run("metrics", func(t *testing.T) { storeTable(t, "metrics.txt", askAll(t).rows(), metricRows(t)) })
	t.Run("expected", func(t *testing.T) {
		for _, name := range append(slices.Clone(bounded), "tuned") {
			storeExpected(t, name)
		}
	})

	for _, name := range append(slices.Clone(bounded), "follow", "queued") {
		for _, how := range []string{"stop", "kill"} {
			storeArchive(t, name+"-"+how, func(t *testing.T) { storeState(t, name, how) }, name)
		}
	}
	storeArchive(t, "savepoint", storeSavepoint, "windows")
	storeArchive(t, "bucket", storeBucket, "windows")
	storeArchive(t, "withheld-kill", storeWithheld, "withheld")
	storeArchive(t, "appended-kill", storeAppended, "appended")
	storeArchive(t, "replaced-kill", storeReplaced, "follow")
	for _, c := range clusters {
		signal := syscall.SIGTERM
		if strings.HasSuffix(c.archive, "kill") {
			signal = syscall.SIGKILL
		}
		storeArchive(t, c.archive, func(t *testing.T) { storeCluster(t, c.cluster, c.job, signal) }, c.dir, c.job)
	}
	storeArchive(t, "tuned-kill", storeTuned, "tuned")
	storeArchive(t, "elastic-kill", storeElastic, elastic.dir, "tuned", "windows")
}

// storeArchive packs the directories that a subtest leaves behind.
func storeArchive(t *testing.T, name string, leave func(*testing.T), dirs ...string) {
	t.Helper()
	archive := filepath.Join("testdata", "state", *store, name+".tar.gz")
	if exists(archive) {
		return
	}
	t.Run(name, func(t *testing.T) {
		if err := os.MkdirAll(filepath.Dir(archive), 0o777); err != nil {
			t.Fatal(err)
		}
		removeAll(t, dirs...)
		leave(t)
		pack(t, archive, dirs...)
	})
}

// storeFlags stores the commands, flags and variables that earlier releases did not have.
func storeFlags(t *testing.T) {
	commands := listCommands(t)
	var rows []string
	for _, c := range commands {
		rows = append(rows, c.rows(t)...)
	}
	storeTable(t, "flags.txt", rows, flagRows(t))
	storeTable(t, "env.txt", listVariables(t, commands), variableRows(t))
}

// storeExpected stores the output of an undisturbed run, which all later releases must write.
func storeExpected(t *testing.T, name string) {
	t.Helper()
	storeFile(t, filepath.Join("testdata", "programs", "expected", name+".txt.gz"), func() string {
		runUndisturbed(t, name)
		var packed strings.Builder
		z := gzip.NewWriter(&packed)
		lines := written(t, name, func(string) bool { return true })
		if _, err := io.WriteString(z, strings.Join(lines, "\n")+"\n"); err != nil {
			t.Fatal(err)
		}
		if err := z.Close(); err != nil {
			t.Fatal(err)
		}
		return packed.String()
	})
}

// storeState leaves a flow in the middle of its work.
func storeState(t *testing.T, name, how string) {
	t.Helper()
	prepare(t, name)
	if name == "logged" {
		storeLogged(t, how)
		return
	}
	if name == "follow" { // it writes the lines that it reads, and a count for each word
		if err := os.MkdirAll(filepath.Join(place, "follow", "in"), 0o777); err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		for i := 1; i <= 3000; i++ {
			fmt.Fprintf(&log, "w%d %d first\n", i%10, i)
		}
		write(t, filepath.Join(place, "follow", "in", "app.log"), os.O_CREATE, log.String())
	}
	if name == "fills" { // it is left in the middle of the fill that follows
		p := flow(name, "-first", "-interval", "250ms", "-rate", "700").start(t)
		p.awaitCheckpoints(t, 8, name)
		p.signal(t, syscall.SIGTERM)
	}
	p := flow(name, append([]string{"-interval", "250ms", "-parallelism", "2"}, pace[name]...)...).start(t)
	checkpoints := 8
	if name == "files" || name == "follow" { // each waits for a second or more behind the slow step
		checkpoints = 2
	}
	p.awaitCheckpoints(t, checkpoints, name)
	if how == "kill" {
		_ = p.signal(t, syscall.SIGKILL)
	} else if code := p.signal(t, syscall.SIGTERM); code != 0 {
		t.Fatalf("%s stopped with exit code %d:\n%s", name, code, p.said())
	}
	if strings.Contains(p.said(), " ended: ") {
		t.Fatalf("flow %s had read all its input before it was to stop; slow it down", name)
	}
}

// storeSavepoint takes a savepoint, with later checkpoints behind it, and exports it.
func storeSavepoint(t *testing.T) {
	address := port.Reserve(t)
	prepare(t, "windows")
	flags := []string{"-interval", "250ms", "-parallelism", "2", "-http", address}
	p := flow("windows", append(flags, pace["windows"]...)...).start(t)
	p.awaitCheckpoints(t, 6, "windows")
	_, _, text, err := answer("POST", address, "/savepoint?label=before-upgrade", "")
	id := regexp.MustCompile(`\d+`).FindString(text)
	if err != nil || id == "" {
		t.Fatalf("savepoint: %v: %s", err, text)
	}
	p.awaitCheckpoints(t, 3, "windows")
	p.signal(t, syscall.SIGTERM)

	write(t, filepath.Join(place, "windows", "savepoint"), os.O_CREATE, id+"\n")
	exported := filepath.Join(place, "windows", "exported")
	flows("checkpoints", "export", "-state", stateOf("windows"), id, exported).run(t)
}

// storeCluster stops or kills a cluster with a job in progress.
func storeCluster(t *testing.T, c cluster, job string, signal syscall.Signal) {
	t.Helper()
	prepare(t, job)
	nodes := c.start(t)
	nodes[0].await(t, "the cluster is ready", func() bool { return succeeds(c.address(0), "/readyz") })
	if job == "logged" {
		c.submit(job, append([]string{"-parallelism", "3"}, loggedFlags...)...).run(t)
		killWithLogs(t, nodes, c.address(0), filepath.Join(place, c.dir))
		return
	}
	c.submit(job, append([]string{"-interval", "300ms", "-parallelism", fmt.Sprint(max(3, c.size))}, pace[job]...)...).run(t)
	nodes[0].awaitCheckpoints(t, 8, c.dir)
	signalAll(t, nodes, signal)
}

// storeTuned kills a program that was rescaled and tuned.
func storeTuned(t *testing.T) {
	prepare(t, "tuned")
	address := port.Reserve(t)
	p := flow("tuned", append([]string{"-tune", "on", "-http", address}, tunedFlags...)...).start(t)
	p.awaitCheckpoints(t, 2, "tuned")
	second("rescale", "-http", address, fmt.Sprint(rescaled)).run(t)
	awaitTuning(t, p, "tuned", func(flags ...string) program {
		return second(append([]string{"tune", "-http", address}, flags...)...)
	})
	p.signal(t, syscall.SIGKILL)
}

// awaitTuning waits for a step of the tuner, ends its trials, and describes it in tunerFile when the checkpoints below
// a directory have it.
func awaitTuning(t *testing.T, job *process, dir string, tune func(flags ...string) program) {
	t.Helper()
	askTuner(t, job, tune("-o", "json"), tuner.hasTuned)
	tune("-mode", "advise").run(t)
	job.awaitCheckpoints(t, 3, dir)
	_, text := askTuner(t, job, tune("-o", "json"), tuner.hasTuned)
	write(t, tunerFile, os.O_CREATE, text)
}

// storeElastic kills the cluster elastic after its history.
func storeElastic(t *testing.T) {
	c := elastic
	unpackStoppedJob(t)
	prepare(t, "tuned")
	nodes := c.start(t)
	nodes[0].await(t, "the stopped job is taken over", func() bool { return c.job("windows").isOver() })

	fourth := c.node(3, "-join", c.address(0)).start(t)
	fourth.await(t, "a fourth node", func() bool {
		return succeeds(c.address(3), "/readyz") && strings.Contains(c.ask("nodes").run(t), "n4")
	})
	fourth.signal(t, syscall.SIGKILL)
	nodes[0].await(t, "its removal", func() bool { return c.ask("nodes remove", "n4").start(t).code(t) == 0 })
	nodes[0].await(t, "the cluster is ready", func() bool { return succeeds(c.address(0), "/readyz") })

	c.submit("tuned", append([]string{"-tune", "on"}, tunedFlags...)...).run(t)
	c.ask("rescale", "tuned", fmt.Sprint(rescaled)).run(t)
	awaitTuning(t, nodes[0], c.dir, func(flags ...string) program { return c.ask("tune", append(flags, "tuned")...) })
	signalAll(t, nodes, syscall.SIGKILL)
	checkRules(t)
}

// unpackStoppedJob gives two nodes of elastic the directories of nodes of the first release. It marks their job as
// stopped, because only the takeover of a job that does not run is a command of rules 3.
func unpackStoppedJob(t *testing.T) {
	t.Helper()
	unpack(t, filepath.Join("testdata", "state", firstRelease, "peers-stop.tar.gz"), "cluster", "windows")
	if err := os.Rename(filepath.Join(place, "cluster"), filepath.Join(place, elastic.dir)); err != nil {
		t.Fatal(err)
	}
	for _, file := range glob(t, filepath.Join(place, elastic.dir, "*", "jobs", "windows", "job.json")) {
		record, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		write(t, file, os.O_TRUNC, strings.Replace(string(record), "STATE_RUNNING", "STATE_STOPPED", 1))
	}
}
