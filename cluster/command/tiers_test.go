package command

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/cluster/tiers"
	"github.com/flyball-stream/flyball/test/kit/long"
)

func checkEmpty(t *testing.T, dir string) {
	t.Helper()
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		t.Errorf("%s has %v, %v; want nothing", dir, files, err)
	}
}

// TestTiers measures a directory, a bucket and a node, and passes the result to simulate.
func TestTiers(t *testing.T) {
	long.Gate(t)
	dir, out := t.TempDir(), t.TempDir()
	node := startNode(t, "-token", "secret")
	picture := filepath.Join(out, "tiers.svg")
	got := try(t, nil, Options{},
		"-to "+node+" tiers -token secret -size 2MB -o json -picture "+picture+" -dir "+dir+" -dir "+dir+
			" -url file://"+dir)
	r, err := tiers.Read(strings.NewReader(got.stdout))
	if got.code != ExitOK || err != nil || len(r.Tiers) != 3 || !strings.Contains(got.stderr, "3 of 3, node a: ") {
		t.Fatalf("got %+v, %v", got, err)
	}
	checkEmpty(t, dir)
	if text, err := os.ReadFile(picture); err != nil || !strings.Contains(string(text), "node a: survives") {
		t.Errorf("the picture is %s, %v", text, err)
	}

	measured, plan := filepath.Join(out, "tiers.json"), filepath.Join(out, "plan.json")
	for path, text := range map[string]string{measured: got.stdout, plan: `{"duration": "1s", "stages": [
		{"name": "a", "load": {"rate": 1000}, "state": {"size": "1GB", "misses": 0.25}}]}`} {
		if err := os.WriteFile(path, []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	got = try(t, nil, Options{}, "simulate -tiers "+measured+" "+plan)
	if !regexp.MustCompile(`(?s)Predicted.*\ntier node a +0.25 .*Predicted.*\nnode a `).MatchString(got.stdout) {
		t.Errorf("got %+v", got)
	}
	got = try(t, nil, Options{}, "tiers -to "+node)
	if got.code != ExitFailure || strings.Contains(got.stderr, "1 of") {
		t.Errorf("without the token: got %+v", got)
	}
}

// TestTiersInterrupted interrupts a survey that would take very long. It has no nodes, whatever the environment says.
func TestTiersInterrupted(t *testing.T) {
	dir, interrupts, over := t.TempDir(), make(chan os.Signal, 1), make(chan int)
	said := &buffer{news: make(chan struct{}, 1)}
	go func() {
		over <- Run(t.Context(), Options{
			Args: []string{"prog", "tiers", "-dir", dir}, Stdout: said, Stderr: said, Interrupts: interrupts,
			Env: func(name string) string { return map[string]string{"FLYBALL_TO": "not an address"}[name] },
		})
	}()
	said.await(t, regexp.MustCompile(`tier 1 of 1`))
	interrupts <- syscall.SIGINT
	if code := <-over; code != ExitAborted {
		t.Errorf("exit code %d, want %d:\n%s", code, ExitAborted, said)
	}
	checkEmpty(t, dir)
}

func TestTiersRefuses(t *testing.T) {
	dir := t.TempDir()
	for args, says := range map[string]string{
		"tiers -dir " + filepath.Join(dir, "missing"):            "name a directory that exists",
		"tiers -dir tiers_test.go":                               "it is a file",
		"tiers -size 100":                                        "at least 2.0 MB",
		"tiers -picture " + filepath.Join(dir, "missing", "svg"): "-picture",
		"tiers -url s3://bucket":                                 "no client for s3",
		"simulate -tiers - -":                                    "only one",
	} {
		if got := try(t, nil, Options{}, args); got.code != ExitUsage || !strings.Contains(got.stderr, says) {
			t.Errorf("%s: got %+v, want %q", args, got, says)
		}
	}
}

// TestOwnCommandNamedTiers runs programs that were written before Flyball had the command.
func TestOwnCommandNamedTiers(t *testing.T) {
	for _, name := range []string{"tiers", "tiers list"} {
		o := Options{Commands: []Command{{Name: name, Run: func(_ context.Context, out io.Writer, _ []string) error {
			_, err := io.WriteString(out, "gold")
			return err
		}}}}
		if got := try(t, nil, o, name); got.code != ExitOK || got.stdout != "gold" {
			t.Errorf("%s: got %+v", name, got)
		}
		if got := try(t, nil, o, "flyball.tiers -help"); got.code != ExitOK || !strings.Contains(got.stdout, "-size") {
			t.Errorf("flyball.tiers beside %s: got %+v", name, got)
		}
	}
}
