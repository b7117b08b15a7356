package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/http"
)

// TestBucketReplacesState stops a flow in the middle, and lets it go on without its state directory.
func TestBucketReplacesState(t *testing.T) {
	bucket, out := t.TempDir(), t.TempDir()
	flags := " -interval -1s -out " + out + " -copies-url file://" + bucket + "/"
	for _, c := range []struct {
		command    string
		interrupts chan os.Signal
		want       string
	}{
		{"plan", nil, "from the beginning"},
		{"run", make(chan os.Signal, 2), "copied to file://" + bucket + " before output"},
		{"plan", nil, "would download checkpoint 1 from file://" + bucket + "\n"},
		{"run", nil, "downloading checkpoint 1"},
		{"run", nil, "to start over, also name a new directory"},
	} {
		got := try(t, nil, halves(c.interrupts), c.command+flags+" -state "+t.TempDir())
		if got.code != ExitOK || !strings.Contains(got.stdout+got.stderr, c.want) {
			t.Fatalf("%s: exit code %d, want %q in:\n%s%s", c.command, got.code, c.want, got.stdout, got.stderr)
		}
	}
	if got := readOutput(t, out); strings.Count(got, "\n") != 4 || strings.Count(got, ":2}") != 2 {
		t.Errorf("got the output %q, want the counts 1 and 2 of two words", got)
	}
}

// TestBucketWarnsOfLostFiles resumes after a stop. A consumer has taken the output, or the whole directory is gone.
func TestBucketWarnsOfLostFiles(t *testing.T) {
	for gone, warns := range map[string]bool{"*.jsonl": false, "*": true} {
		out := t.TempDir()
		flags := "-interval -1s -out " + out + " -copies-url file://" + t.TempDir() + " -state "
		try(t, nil, halves(make(chan os.Signal, 2)), flags+t.TempDir())
		names, _ := filepath.Glob(filepath.Join(out, gone))
		for _, name := range names {
			_ = os.Remove(name)
		}
		got := try(t, nil, halves(nil), flags+t.TempDir())
		if len(names) == 0 || got.code != ExitOK || strings.Contains(got.stderr, "not on this machine") != warns {
			t.Errorf("without %q: exit code %d and %q", names, got.code, got.stderr)
		}
	}
}

func TestPlanNamesRequestsOfWebhooks(t *testing.T) {
	o := Options{Flows: []*dataflow.Flow{
		dataflow.Define("hooks", dataflow.AtLeastOnce, func(g *dataflow.Graph, _ struct{}) {
			file.WriteJSON(http.ReadJSON[int](g, "in", http.Listener{Address: "localhost:8090"}), "out", "-")
		}),
	}}
	got := try(t, nil, o, "plan -copies-url file://"+t.TempDir())
	if want := "3.46M requests a day"; !strings.Contains(got.stdout, want) { // 4 for each 100ms
		t.Errorf("want %q in:\n%s%s", want, got.stdout, got.stderr)
	}
}

func TestWrongBuckets(t *testing.T) {
	for flags, want := range map[string]string{
		"-copies-url backup/orders":           "want a URL such as",
		"-copies-url s3://bucket/orders":      "objects.Blobs",
		"-copies-url gs://bucket":             "only for file://",
		"-copies-url s3://key:hunter2@bucket": "pass keys in the environment",
		"-copies-url file://backup":           "three slashes",
		"-copies-url file:///no/such/mount":   "mount its file system",
		"-copies-lag 1m":                      "name the checkpoint store with -copies-url",
	} {
		got := try(t, nil, halves(nil), flags+" -out "+t.TempDir())
		if got.code != ExitUsage || !strings.Contains(got.stderr, want) || strings.Contains(got.stderr, "hunter2") {
			t.Errorf("%s: exit code %d and %q, want %d and %q", flags, got.code, got.stderr, ExitUsage, want)
		}
	}
}
