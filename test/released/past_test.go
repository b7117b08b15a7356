//go:build system

package released

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

var (
	// appendedDatabase is the database of the flow appended, and lastCommitFile has the number of its last commit.
	appendedDatabase = filepath.Join(place, "appended", "out", "sums.db")
	lastCommitFile   = filepath.Join(place, "appended", "commit")
	// wayBack matches the first commit that an error offers.
	wayBack = regexp.MustCompile(`-from (\d+)`)
)

// storeAppended kills the flow appended, and gives it a database that has lost the commits of some checkpoints.
func storeAppended(t *testing.T) {
	prepare(t, "appended")
	p := flow("appended", "-interval", "2s", "-latency", "100ms", "-rate", "100", "-retain", "1", "-parallelism", "2").
		start(t)
	p.await(t, "some rows", func() bool {
		q := seventh("query", appendedDatabase, "SELECT count(*) > 300 FROM sums").start(t)
		return q.code(t) == 0 && q.said() == "1\n"
	})
	backup := filepath.Join(t.TempDir(), "backup")
	seventh("query", appendedDatabase, "VACUUM INTO '"+backup+"'").run(t)
	for range 3 {
		p.awaitCheckpoints(t, 1, "appended")
	}
	p.signal(t, syscall.SIGKILL)

	for _, file := range glob(t, appendedDatabase+"*") {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile(backup)
	if err != nil {
		t.Fatal(err)
	}
	write(t, appendedDatabase, os.O_CREATE, string(text))

	plan := seventh("plan", "-flow", "appended", "-state", stateOf("appended"), "-database", appendedDatabase).start(t)
	plan.code(t)
	offer := wayBack.FindStringSubmatch(plan.said())
	if offer == nil {
		t.Fatalf("the plan offers no commit:\n%s", plan.said())
	}
	commit, _ := strconv.ParseUint(offer[1], 10, 64) // it has only digits
	if m := latestManifest("appended"); !m.Past.HasRecord(commit) || commit >= m.ID {
		t.Fatalf("commit %d is not in the log of an earlier checkpoint; store it again: %+v", commit, m.Past)
	}
	write(t, lastCommitFile, os.O_CREATE, offer[1])
}

// TestKeptCommits returns to a commit that an earlier release has kept only for a database that loses later ones.
func TestKeptCommits(t *testing.T) {
	parallel(t)
	var want []string
	var sums [10]int
	for i := range 2000 {
		sums[i%10] += i
		want = append(want, fmt.Sprint(i%10, ":", sums[i%10]))
	}
	slices.Sort(want)

	eachRelease(t, "appended-kill", func(t *testing.T, archive string) {
		occupy(t, "appended")
		unpack(t, archive, "appended")
		commit, err := os.ReadFile(lastCommitFile)
		if err != nil {
			t.Fatal(err)
		}
		p := flow("appended").with(resumes).start(t)
		code := p.code(t)
		if offer := wayBack.FindStringSubmatch(p.said()); code == 0 || offer == nil || offer[1] != string(commit) {
			t.Fatalf("exit code %d, want a refusal that offers commit %s:\n%s", code, commit, p.said())
		}

		flow("appended", "-from", string(commit), "-parallelism", "3").with(resumes).run(t)
		got := strings.Fields(seventh("query", appendedDatabase, "SELECT digit || ':' || total FROM sums").run(t))
		slices.Sort(got)
		report(t, "missing", without(want, got))
		report(t, "too many", without(got, want))
	})
}
