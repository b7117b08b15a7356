//go:build servers

package released

import (
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

const (
	// beforeLogs is the last release without commit logs.
	beforeLogs version = "85edd910"
	// formatRefusal is its message for a directory with one.
	formatRefusal = "state of another format"
)

// A roundTrip takes a job from the program of a release to today's, and back.
type roundTrip func(u *upgrade, before, after string, isKilled bool)

// TestUpgradeAndBack upgrades a flow that commits between checkpoints, from a release that cannot and from one that
// can. It goes back to each release in the ways that the manual describes.
func TestUpgradeAndBack(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	after := today.build(t, dir, "served")
	for _, r := range []struct {
		version
		port             int
		process, cluster roundTrip
	}{
		{beforeLogs, 7840, processAndBack, clusterAndBack},
		{sixthRelease, 7852, loggedProcessAndBack, loggedClusterAndBack},
	} {
		t.Run(string(r.version), func(t *testing.T) {
			t.Parallel()
			before := r.build(t, dir, "served")
			for i, c := range []struct {
				name     string
				test     roundTrip
				isKilled bool
			}{
				{"process-stop", r.process, false},
				{"process-kill", r.process, true},
				{"cluster-stop", r.cluster, false},
				{"cluster-kill", r.cluster, true},
			} {
				t.Run(c.name, func(t *testing.T) {
					t.Parallel()
					u := &upgrade{t: t, dir: t.TempDir(), port: r.port + 3*i, counts: map[string]int{}}
					u.feed()
					c.test(u, before, after, c.isKilled)
					u.checkOutput()
				})
			}
		})
	}
}

// startProcess starts the job as a single process, in place of the first node.
func (u *upgrade) startProcess(path, interval string) *process {
	u.nodes[0] = program{path: path, dir: u.dir, args: []string{
		"-state", "state", "-in", "in", "-out", "out/running", "-parallelism", "2", "-http", u.address(0),
		"-interval", interval, "-latency", "100ms",
	}}.start(u.t)
	return u.nodes[0]
}

func processAndBack(u *upgrade, before, after string, isKilled bool) {
	t, state := u.t, filepath.Join(u.dir, "state")
	u.startProcess(before, "200ms")
	u.awaitTotals(0)
	u.nodes[0].terminate(t)

	u.startProcess(after, "1h")
	u.awaitCommits()
	u.awaitTotals(0)
	if isKilled {
		u.nodes[0].signal(t, syscall.SIGKILL)
		requireCommits(t, state)
		unsealed := filepath.Dir(glob(t, filepath.Join(state, "volume-*", "writing"))[0])
		want := digests(t, u.dir)
		if p := u.startProcess(before, "200ms"); p.code(t) == 0 || !strings.Contains(p.said(), formatRefusal) {
			t.Fatalf("the release has not refused the log:\n%s", p.said())
		}
		got := digests(t, u.dir)
		all := maps.Clone(got)
		maps.Copy(all, want)
		for path := range all {
			// The release seals the volume of the killed process, as after any crash, before it learns of the log.
			if got[path] != want[path] && !strings.HasPrefix(path, unsealed) {
				t.Errorf("the release has changed %s", path)
			}
		}
		u.startProcess(after, "1h")
		u.awaitTotals(0)
	}
	u.nodes[0].terminate(t)
	u.requireNoLog("state", "after a clean stop")
	u.checkOutput()

	u.startProcess(before, "200ms")
	u.feedAllKeys()
	u.awaitTotals(0)
	u.nodes[0].terminate(t)
}

func clusterAndBack(u *upgrade, before, after string, isKilled bool) {
	t := u.t
	for i := range u.nodes {
		u.start(i, before)
	}
	u.awaitReady()
	u.ask(0, "submit", "-detach", "-name", "running", "count", "-in", "in", "-out", "out/running", "-parallelism", "3",
		"-interval", "2s", "-latency", "100ms").run(t)
	u.awaitReady()

	u.watch = func() { u.requireNoLog(".", "while a node runs the release") }
	for i := range u.nodes {
		if i == len(u.nodes)-1 {
			u.watch = nil // the others begin their logs when this node has left the cluster, before its process ends
		}
		u.stop(i)
		u.requireNoLog(fmt.Sprint("n", i), "under the release")
		u.start(i, after)
		u.awaitReady()
		u.awaitTotals(i)
	}
	u.awaitCommits()
	poll(t, "the first node has a log", func() bool {
		u.feed()
		return len(commitLogs(filepath.Join(u.dir, "n0"))) > 0
	})

	for i := range u.nodes {
		if i == 0 && isKilled {
			u.killAndClear(before)
		} else {
			u.stop(i)
			u.requireNoLog(fmt.Sprint("n", i, "/jobs"), "after a clean stop")
		}
		u.start(i, before)
		u.awaitReady()
		u.awaitTotals(i)
		poll(t, "the logs are cut", func() bool { return len(u.liveLogs()) == 0 })
		u.watch = func() {
			if logs := u.liveLogs(); len(logs) > 0 {
				t.Fatalf("there are logs after a node has gone back: %v", logs)
			}
		}
	}
	u.feedAllKeys()
	u.awaitTotals(0)
	u.ask(0, "stop", "running").run(t)
}

// killAndClear kills the first node, and lets it return with a release that cannot read its log. When the job runs on
// the other nodes, it stops the node and removes the job's directory.
func (u *upgrade) killAndClear(release string) {
	t, dir := u.t, filepath.Join(u.dir, "n0", "jobs", "running")
	u.nodes[0].signal(t, syscall.SIGKILL)
	if len(commitLogs(dir)) == 0 {
		t.Fatal("the killed node has no log")
	}
	u.start(0, release)
	u.nodes[0].await(t, "the start", func() bool { return strings.Contains(u.nodes[0].said(), "node n0 at ") })
	u.feedAllKeys()
	u.awaitTotals(1)
	u.stop(0)
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
}

// feedAllKeys appends a line for each key, so that the output shows all state.
func (u *upgrade) feedAllKeys() {
	for goal := len(u.want) + inputKeys; len(u.want) < goal; {
		u.feed()
	}
}

// awaitTotals waits until a node serves the counts of the whole input.
func (u *upgrade) awaitTotals(i int) {
	u.t.Helper()
	for key, want := range u.counts {
		u.nodes[i].await(u.t, fmt.Sprint("the count ", want, " of ", key), func() bool {
			got, _ := served(u.address(i), "totals", key)
			if got > want {
				u.t.Fatalf("node %d counts %s %d times, want %d", i, key, got, want)
			}
			return got == want
		})
	}
}

// awaitCommits feeds the job until it has made some commits through its log.
func (u *upgrade) awaitCommits() {
	u.t.Helper()
	poll(u.t, "the job commits between checkpoints", func() bool {
		u.feed()
		for i, node := range u.nodes {
			if node != nil && measured(u.address(i), "flyball_commits_total", "") >= 10 {
				return true
			}
		}
		return false
	})
}

// liveLogs returns the logs of all nodes but for their replicas. A replica that is no longer updated keeps its log.
func (u *upgrade) liveLogs() (logs []string) {
	for i := range u.nodes {
		logs = append(logs, commitLogs(filepath.Join(u.dir, fmt.Sprint("n", i), "jobs"))...)
	}
	return logs
}

func (u *upgrade) requireNoLog(dir, when string) {
	u.t.Helper()
	if logs := commitLogs(filepath.Join(u.dir, dir)); len(logs) > 0 {
		u.t.Fatalf("%s has logs %s: %v", dir, when, logs)
	}
}

// digests returns a hash of each file below a directory.
func digests(t *testing.T, dir string) map[string]string {
	t.Helper()
	sums := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		h := sha256.New()
		_, err = io.Copy(h, f)
		sums[path] = string(h.Sum(nil))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return sums
}
