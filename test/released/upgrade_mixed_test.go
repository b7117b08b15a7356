//go:build servers

package released

import (
	"encoding/json"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
)

// This file has the cases of [TestUpgradeAndBack] for a release that has commit logs.

// withoutCheckpoints leaves the commits of a job to its log, so that each change of the build has to carry one over.
var withoutCheckpoints = []string{"-interval", "1h", "-latency", "100ms"}

// loggedProcessAndBack lets each build resume from the other's stop, or from the log that its kill has left.
func loggedProcessAndBack(u *upgrade, before, after string, isKilled bool) {
	t := u.t
	for _, path := range []string{before, after, before} {
		u.feed()
		u.startProcess(path, "1h")
		u.feedAllKeys()
		u.awaitCommits()
		u.awaitTotals(0)
		u.feed() // the process may or may not commit these lines
		if isKilled {
			u.nodes[0].signal(t, syscall.SIGKILL)
			requireCommits(t, filepath.Join(u.dir, "state"))
		} else {
			u.nodes[0].terminate(t)
		}
	}
	u.startProcess(before, "1h")
	u.awaitTotals(0)
	u.nodes[0].terminate(t)
}

// loggedClusterAndBack replaces the nodes one by one in both directions. The job must commit through its log with each
// mix of builds.
func loggedClusterAndBack(u *upgrade, before, after string, isKilled bool) {
	t := u.t
	for i := range u.nodes {
		u.start(i, before)
	}
	u.awaitReady()
	u.ask(0, "submit", append([]string{
		"-detach", "-name", "running", "count", "-in", "in", "-out", "out/running", "-parallelism", "3",
	}, withoutCheckpoints...)...).run(t)
	u.awaitReady()
	u.checkMix(after)

	for i := range u.nodes {
		u.replace(i, after)
		u.checkMix(after)
	}
	for i := range u.nodes {
		if i == 0 && isKilled {
			u.killWithLog()
		} else {
			u.stop(i)
		}
		u.start(i, before)
		u.awaitReady()
		u.checkMix(after)
	}
	u.ask(0, "stop", "running").run(t)
}

// killWithLog kills the first node while the job commits on it.
func (u *upgrade) killWithLog() {
	u.t.Helper()
	dir := filepath.Join(u.dir, "n0", "jobs", "running")
	poll(u.t, "the first node has a log", func() bool {
		u.feed()
		return len(commitLogs(dir)) > 0
	})
	u.awaitMoreCommits()
	u.nodes[0].signal(u.t, syscall.SIGKILL)
	requireCommits(u.t, dir)
}

// awaitMoreCommits feeds the job until a node has counted some further commits through the log. It returns that node,
// which leads the job.
func (u *upgrade) awaitMoreCommits() (leader int) {
	u.t.Helper()
	least := map[int]float64{} // a counter begins again when the job moves
	poll(u.t, "the job commits through its log", func() bool {
		u.feed()
		for leader = range u.nodes {
			n := measured(u.address(leader), "flyball_commits_total", "")
			if before, ok := least[leader]; !ok || n < before {
				least[leader] = n
			} else if n >= before+5 {
				return true
			}
		}
		return false
	})
	return leader
}

// checkMix waits for commits that change all rows, and reads these through each node. A node can watch a row if both it
// and the job have today's program.
func (u *upgrade) checkMix(todays string) {
	t := u.t
	t.Helper()
	u.feedAllKeys()
	leader, isNew, news := 0, map[int]bool{}, 0
	for i, node := range u.nodes {
		if isNew[i] = node.Path == todays; isNew[i] {
			news++
		}
	}
	poll(t, "the job commits with the build of the majority", func() bool {
		leader = u.awaitMoreCommits()
		return isNew[leader] == (news >= 2)
	})
	for i := range u.nodes {
		u.awaitTotals(i)
		switch {
		case !isNew[i]:
			u.awaitWatch(i, http.StatusNotFound)
		case !isNew[leader]:
			u.awaitWatch(i, http.StatusServiceUnavailable)
		default:
			u.checkWatched(u.awaitWatch(i, http.StatusOK))
		}
	}
}

// watchedKey is the key that watchers ask for.
const watchedKey = "k0"

// awaitWatch returns a node's answer to a watcher, which must have a status. Before it, the table may be unavailable.
func (u *upgrade) awaitWatch(i, want int) (text string) {
	u.t.Helper()
	var status int
	poll(u.t, "the node answers a watcher", func() bool {
		var err error
		status, _, text, err = answer("GET", u.address(i), "/watch/totals/"+watchedKey+"?once", "")
		return err == nil && (status == want || status != http.StatusServiceUnavailable)
	})
	if status != want {
		u.t.Fatalf("node %d answers a watcher with the status %d, want %d: %s", i, status, want, text)
	}
	return text
}

// checkWatched compares the row in a stream of events with the model.
func (u *upgrade) checkWatched(text string) {
	u.t.Helper()
	rows := map[string]int{}
	for line := range strings.Lines(text) {
		var event tableEvent
		if data, ok := strings.CutPrefix(line, "data: "); ok && json.Unmarshal([]byte(data), &event) == nil {
			for _, c := range event.Changes {
				rows[c.Key] = c.Row
			}
		}
	}
	if want := u.counts[watchedKey]; len(rows) != 1 || rows[watchedKey] != want {
		u.t.Errorf("a watcher gets %v, want %d for %s", rows, want, watchedKey)
	}
}
