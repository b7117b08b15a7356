//go:build servers

package released

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	testprogram "github.com/flyball-stream/flyball/test/kit/program"
)

// TestUpgrade replaces the nodes of a release's cluster one by one with today's, as the manual says, while a job
// runs. Each line of its input must be counted once. Nodes of both builds list and delete the savepoints of a stopped
// job meanwhile, for which they ask each other.
func TestUpgrade(t *testing.T) {
	t.Parallel()
	for release, port := range map[version]int{"bd19e093": 7831, "f0b52644": 7834, "85edd910": 7837} {
		t.Run(string(release), func(t *testing.T) { testUpgrade(t, release, port) })
	}
}

func testUpgrade(t *testing.T, release version, port int) {
	t.Parallel()
	u := &upgrade{t: t, dir: t.TempDir(), port: port, counts: map[string]int{}}
	before, after := release.count(t, u.dir), today.count(t, u.dir)
	u.feed()
	for i := range u.nodes {
		u.start(i, before)
	}
	u.awaitReady()
	for _, job := range []string{"running", "stopped"} {
		u.ask(0, "submit", "-detach", "-name", job, "count", "-in", "in", "-out", "out/"+job, "-parallelism", "3",
			"-interval", "500ms").run(t)
	}
	for _, label := range []string{"first", "second", "third"} {
		u.ask(0, "savepoint", "-label", label, "stopped").run(t)
	}
	u.ask(0, "stop", "stopped").run(t)
	u.awaitReady()

	u.replace(0, after)
	u.deleteSavepoint(0, "first")  // today's build asks the release
	u.deleteSavepoint(2, "second") // and the other way round
	if release == "bd19e093" {
		u.awaitState(after, 2, "runs a release of Flyball that cannot do this; upgrade it")
		u.awaitState(after, 0, "whose release of Flyball shows neither records nor state")
	}
	u.replace(1, after)
	u.replace(2, after)
	u.awaitState(after, 0, "acc: 1 entry")

	poll(t, "the output is complete", func() bool { return len(u.output()) >= len(u.want) })
	u.ask(0, "stop", "running").run(t)
	u.checkOutput()
	if got := u.savepoints(0); len(got) != 1 || got["third"] == "" {
		t.Errorf("the stopped job has the savepoints %v, want the third", got)
	}
}

// count builds testdata/count in a directory, and returns its path.
func (v version) count(t *testing.T, dir string) string {
	t.Helper()
	return v.build(t, dir, "count")
}

// build builds a program of testdata in a directory, and returns its path.
func (v version) build(t *testing.T, dir, name string) string {
	t.Helper()
	module := filepath.Join(dir, "module"+string(v))
	if err := newModule(module, name, v.source(t)); err != nil {
		t.Fatal(err)
	}
	_, err := output(module, "go", "build", "-mod=mod", "-buildvcs=false", testprogram.Tags(), "-ldflags=-w",
		"-o", name)
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(module, name)
}

// An upgrade is a cluster of three servers, and the input of its jobs.
type upgrade struct {
	t     *testing.T
	dir   string
	port  int // of the first node
	nodes [3]*process
	watch func() // if set, it is called with each feed

	counts map[string]int // of each line of the input
	want   []string       // the output of the input so far
}

// address returns the address of a node. The host is this process's own in the loopback range, so that nothing takes a
// port while its node is replaced.
func (u *upgrade) address(i int) string {
	pid := os.Getpid()
	return fmt.Sprintf("127.%d.%d.%d:%d", 1+pid>>16, pid>>8&255, pid&255, u.port+i)
}

func (u *upgrade) start(i int, path string) {
	name, join := fmt.Sprint("n", i), u.address(0)+","+u.address(1)+","+u.address(2)
	p := program{path: path, dir: u.dir, args: []string{
		"node", "-name", name, "-data", name, "-listen", u.address(i), "-join", join,
		"-server", "-bootstrap-expect", "3", "-network", "lan", "-drain-timeout", "2m",
	}}.start(u.t)
	u.nodes[i] = p
	u.t.Cleanup(func() {
		if u.t.Failed() {
			u.t.Logf("%s of %s:\n%s", name, path, p.said())
		}
	})
}

// ask returns a command of a node's program that asks that node.
func (u *upgrade) ask(i int, command string, args ...string) program {
	return program{
		path: u.nodes[i].Path, dir: u.dir,
		args: slices.Concat(strings.Fields(command), []string{"-to", u.address(i)}, args),
	}
}

// awaitState has a program ask a node for the state of a key, until it prints some words.
func (u *upgrade) awaitState(path string, i int, words string) {
	u.t.Helper()
	var said []byte
	if !eventually(func() bool {
		said, _ = exec.Command(path, "state", "-to", u.address(i), "running", "count", "k0").CombinedOutput()
		return strings.Contains(string(said), words)
	}) {
		u.t.Fatalf("the command state prints %q through node %d, want %q", said, i, words)
	}
}

// inputKeys is the number of different lines in the input.
const inputKeys = 101

// feed appends lines to the input.
func (u *upgrade) feed() {
	if u.watch != nil {
		u.watch()
	}
	dir := filepath.Join(u.dir, "in")
	err := os.MkdirAll(dir, 0o777)
	for i := 0; i < 3 && err == nil; i++ {
		var f *os.File
		if f, err = os.OpenFile(fmt.Sprint(dir, "/", i), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o666); err == nil {
			key := fmt.Sprint("k", len(u.want)%inputKeys)
			u.counts[key]++
			u.want = append(u.want, fmt.Sprint(key, " ", u.counts[key]))
			_, err = fmt.Fprintln(f, key)
			_ = f.Close()
		}
	}
	if err != nil {
		u.t.Fatal(err)
	}
}

// awaitReady feeds the jobs until all nodes have been ready some times in a row.
func (u *upgrade) awaitReady() {
	u.t.Helper()
	rounds, why := 0, ""
	isReady := eventually(func() bool {
		u.feed()
		rounds++
		for i := range u.nodes {
			if status, _, text, err := answer("GET", u.address(i), "/readyz", ""); status != http.StatusOK {
				rounds, why = 0, fmt.Sprint("node ", i, ": ", text, err)
			}
		}
		return rounds == 20
	})
	if !isReady {
		u.t.Fatalf("waited too long until the cluster is ready: %s", why)
	}
}

// replace stops a node, starts it with another program, and waits until the cluster is ready.
func (u *upgrade) replace(i int, path string) {
	u.t.Helper()
	u.stop(i)
	u.start(i, path)
	u.awaitReady()
}

// stop ends a node, which must hand over its work.
func (u *upgrade) stop(i int) {
	u.t.Helper()
	old := u.nodes[i]
	if err := old.Process.Signal(syscall.SIGTERM); err != nil {
		u.t.Fatal(err)
	}
	poll(u.t, "the node has ended", func() bool {
		u.feed()
		select {
		case <-old.over:
			return true
		default:
			return false
		}
	})
	if log := old.succeed(u.t); strings.Contains(log, "could not hand over") {
		u.t.Errorf("node %d has stopped with work", i)
	}
}

// savepoints returns the numbers of the stopped job's savepoints as a node lists them, by their labels.
func (u *upgrade) savepoints(i int) map[string]string {
	u.t.Helper()
	var list struct{ Checkpoints []struct{ ID, Label string } }
	poll(u.t, "the node lists the savepoints", func() bool {
		const path = "/node.v1.AdminService/ListCheckpoints"
		status, _, text, _ := answer("POST", u.address(i), path, `{"name": "stopped"}`)
		return status == http.StatusOK && json.Unmarshal([]byte(text), &list) == nil
	})
	ids := map[string]string{}
	for _, c := range list.Checkpoints {
		if c.Label != "" {
			ids[c.Label] = c.ID
		}
	}
	return ids
}

// deleteSavepoint deletes a savepoint of the stopped job at one node. No node may list it afterwards.
func (u *upgrade) deleteSavepoint(at int, label string) {
	u.t.Helper()
	u.ask(at, "checkpoints delete", "stopped", u.savepoints(at)[label]).run(u.t)
	u.awaitReady()
	for i := range u.nodes {
		if got := u.savepoints(i); got[label] != "" || got["third"] == "" {
			u.t.Errorf("node %d lists %v after the deletion of %s", i, got, label)
		}
	}
}

// checkOutput compares the output of the running job, which has been stopped, with what its input gives.
func (u *upgrade) checkOutput() {
	u.t.Helper()
	if got := u.output(); !slices.Equal(got, slices.Sorted(slices.Values(u.want))) {
		u.t.Errorf("the %d lines of output are not the %d that the input gives", len(got), len(u.want))
	}
}

// output returns the committed output of the running job, sorted.
func (u *upgrade) output() (lines []string) {
	paths, _ := filepath.Glob(filepath.Join(u.dir, "out", "running-*")) // the pattern is valid
	for _, path := range paths {
		text, err := os.ReadFile(path)
		for line := range strings.Lines(string(text)) {
			var entry struct {
				Key   string
				Value int
			}
			if err = json.Unmarshal([]byte(line), &entry); err != nil {
				break
			}
			lines = append(lines, fmt.Sprint(entry.Key, " ", entry.Value))
		}
		if err != nil {
			u.t.Fatal(err)
		}
	}
	slices.Sort(lines)
	return lines
}
