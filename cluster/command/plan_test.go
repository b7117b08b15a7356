package command

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
)

func TestPlanWithMemoryGoal(t *testing.T) {
	plan := func(flags string) trial { return try(t, nil, halves(nil), "plan -out "+t.TempDir()+" "+flags) }
	const bound = "memory bound 512 MiB, with up to"
	if got := plan("-memory 512MiB"); got.code != ExitOK || !strings.Contains(got.stdout, bound) {
		t.Errorf("exit code %d, stdout %q, stderr %q", got.code, got.stdout, got.stderr)
	}
	if got := plan("-memory 512MiB -o json"); !json.Valid([]byte(got.stdout)) || !strings.Contains(got.stderr, bound) {
		t.Errorf("as JSON: stdout %q, stderr %q", got.stdout, got.stderr)
	}
	got := plan("-memory 70MiB -parallelism 8")
	if got.code == ExitOK || !strings.Contains(got.stderr, "cannot be met") {
		t.Errorf("too low: exit code %d, stderr %q", got.code, got.stderr)
	}
	if got := plan("-nodes 8 -parallelism 8"); !strings.Contains(got.stdout, "over 15 channels") { // a row and a column
		t.Errorf("on 8 nodes: stdout %q, stderr %q", got.stdout, got.stderr)
	}
}

// TestSecondRun checks that the remedy for the output of another run comes first.
func TestSecondRun(t *testing.T) {
	type params struct{ In, Out string }
	f := dataflow.Define("copy", dataflow.ExactlyOnce, func(g *dataflow.Graph, p params) {
		file.WriteLines(file.ReadLines(g, "in", p.In), "out", p.Out)
	})
	o := Options{Flows: []*dataflow.Flow{f}}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "in"), []byte("a\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	run := func(args string) trial { return try(t, nil, o, strings.ReplaceAll(args, "@", dir+"/")) }
	if got := run("-in @in -out @a/x"); got.code != ExitOK {
		t.Fatal(got.stderr)
	}
	got := run("-in @in -out @a/x")
	if !strings.Contains(got.stderr, "belongs to another run. If its results are not needed, remove them:\n  rm -f ") {
		t.Errorf("a second run: %s", got.stderr)
	}
}

func TestChangesFirst(t *testing.T) {
	got := changesFirst([]restore.Change{
		{Step: "a", Action: restore.Keep}, {Step: "b", Action: restore.Add}, {Step: "c", Action: restore.Refuse},
	})
	if got[0].Step+got[1].Step+got[2].Step != "cba" {
		t.Errorf("the steps are in the order %v", got)
	}
}

func TestPlanShowsCommits(t *testing.T) {
	o := Options{Flows: []*dataflow.Flow{servingFlow}}
	for flags, want := range map[string]string{
		"":                           "at most every 50ms, the default",
		"-interval 1m -latency 20ms": "at most every 5ms, for -latency 20ms",
		"-interval 1s":               "every 1s, because -interval is set, and -latency is not",
		"-batch 1s":                  "only at checkpoints, because it works in micro-batches",
		"-copies-url " + t.TempDir(): "because its checkpoints go to a checkpoint store",
	} {
		var object struct{ Commits struct{ Text string } }
		got := try(t, nil, o, "plan -o json "+flags)
		err := json.Unmarshal([]byte(got.stdout), &object)
		if err != nil || !strings.Contains(object.Commits.Text, want) {
			t.Errorf("%q: got %q, %v, stderr %q; want %q", flags, object.Commits.Text, err, got.stderr, want)
		}
		if got := try(t, nil, o, "plan "+flags); !strings.Contains(got.stdout, "\ncommits: "+object.Commits.Text+"\n") {
			t.Errorf("%q: stdout %q", flags, got.stdout)
		}
	}
}

// TestStartNamesFlagsAgainstCommits also has the flags to which the remedies lead.
func TestStartNamesFlagsAgainstCommits(t *testing.T) {
	flow := dataflow.Define("short", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		byNumber := dataflow.KeyBy(gen.Sequence(g, "numbers", 3), "by-number", func(n int64) int64 { return n })
		dataflow.Serve(dataflow.Fold(byNumber, "count", agg.Count[int64]()), "counts")
	})
	const interval = "because -interval is set, and -latency is not"
	const batch = "because it works in micro-batches (-batch)"
	bucket := "-copies-url file://" + filepath.ToSlash(t.TempDir())
	for _, c := range []struct{ flags, cause, remedy string }{
		{"", "", ""},
		{"-interval 10s -latency 1s", "", ""},
		{"-interval 10s", ", every 10s, " + interval, "remove -interval or add -latency"},
		{"-governor pid -interval 10s", ", every 10s, because -interval is set", "remove -interval"},
		{"-governor pid", "", ""},
		{"-interval -1s -latency 1s", ", because -interval turns the periodic ones off", "remove -interval"},
		{"-batch 10ms", ", " + batch, "remove -batch"},
		{
			"-batch 10ms -interval 1s", ", " + batch + ", and " + interval,
			"remove -batch, and remove -interval or add -latency",
		},
		{
			bucket, ", every 10s, because its checkpoints go to a directory (-copies-url)",
			"take checkpoints more often (-interval)",
		},
	} {
		got := try(t, nil, Options{Flows: []*dataflow.Flow{flow}}, "run "+c.flags)
		_, notice, _ := strings.Cut(got.stderr, "output is committed only at checkpoints")
		notice, _, _ = strings.Cut(notice, "\n")
		cause, remedy, _ := strings.Cut(notice, "; for fresher output, ")
		if got.code != ExitOK || cause != c.cause || remedy != c.remedy {
			t.Errorf("%+v: exit code %d, stderr %q", c, got.code, got.stderr)
		}
	}
}
