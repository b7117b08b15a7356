package command

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/node"
	"github.com/flyball-stream/flyball/dataflow"
)

// TestDisasterCommands exports the savepoint of a running job, and recovers its cluster from the stopped node.
func TestDisasterCommands(t *testing.T) {
	t.Chdir(t.TempDir())
	data, err := filepath.Abs("node")
	if err != nil {
		t.Fatal(err)
	}
	want := func(t *testing.T, args string, code int, words ...string) string {
		t.Helper()
		got := try(t, nil, Options{Flows: []*dataflow.Flow{countFlow}}, args)
		text := got.stdout + got.stderr
		for _, w := range append(words, "") {
			if got.code != code || !strings.Contains(text, w) {
				t.Fatalf("%s: got %d, %s; want %d, %s", args, got.code, text, code, w)
			}
		}
		return got.stdout
	}

	t.Run("before", func(t *testing.T) {
		to := " -to " + startNode(t, "-data", data)
		want(t, "submit"+to+" -detach count -out out/count", ExitOK)
		id := regexp.MustCompile(`\d+`).FindString(want(t, "savepoint"+to+" count", ExitOK))
		want(t, "checkpoints export"+to+" count "+id+" archive", ExitOK)
		want(t, "checkpoints import -state copy archive", ExitOK, "checkpoint "+id+" of flow count")
		want(t, "checkpoints export"+to+" count 999 none", ExitFailure, "999")
		if _, err := os.Stat("none"); err == nil {
			t.Error("an export that has failed leaves a file")
		}
		want(t, "nodes recover -yes -data node", ExitFailure, "another process has")
	})

	want(t, "nodes recover", ExitUsage, "-data DIR")
	want(t, "nodes recover -data copy", ExitFailure, "it has no Raft log")
	plan := want(t, "nodes recover -data node", ExitFailure, "resumes from checkpoint", "cannot be fenced",
		`step "counts"`, "nothing has changed", "stay off")
	if again := want(t, "nodes recover -data node -yes", ExitOK, "is recovered"); !strings.HasPrefix(again, plan) {
		t.Errorf("the plan was\n%s\nand then\n%s", plan, again)
	}

	t.Run("after", func(t *testing.T) {
		want(t, "jobs -to "+startNode(t, "-data", data), ExitOK, "count")
	})
	want(t, "nodes recover -rejoin -data node", ExitOK, "-join")
}

func TestRecoveryNamesCommits(t *testing.T) {
	const taken = "checkpoint 1 of 2026-01-02 03:04:05 UTC"
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for want, j := range map[string]node.RecoveredJob{
		taken + "\n":                                          {Taken: at},
		"commit 5, which follows " + taken:                    {Taken: at, HasLog: true, Commit: 5},
		taken + " or the last commit after it":                {Taken: at, HasLog: true},
		"checkpoint 1 or the last commit after it, and needs": {HasLog: true},
	} {
		j.Checkpoint = 1
		got := describeRecovery(&node.Recovery{Survivor: &control.Survivor{}, Jobs: []node.RecoveredJob{j}})
		if !strings.Contains(got, "resumes from "+want) || strings.Contains(got, "fenced") { // the job has no sink
			t.Errorf("got\n%s\nwant %q", got, want)
		}
	}
}

// TestRecoverFromCommit copies the directory of a node as a kill would leave it. The plan must name the commit that a
// reader has seen.
func TestRecoverFromCommit(t *testing.T) {
	w, data, survivor := newWordServer(), t.TempDir(), t.TempDir()
	address := startNodeOf(t, w.Flows, "-data", data)
	w.want(t, "submit -detach -to "+address+" words -interval 1h -latency 50ms", ExitOK, "")
	var seen string
	for _, word := range []string{"ash", "birch", "cedar"} {
		seen = w.commit(t, address+"/jobs/words", word)
	}
	if err := os.CopyFS(survivor, os.DirFS(data)); err != nil {
		t.Fatal(err)
	}
	w.want(t, "nodes recover -data "+survivor, ExitFailure, "resumes from commit "+seen+", which follows checkpoint")
}
