package command

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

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
