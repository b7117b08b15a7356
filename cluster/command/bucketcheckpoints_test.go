package command

import (
	"context"
	"io"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/blob"
)

// filesBelow returns the contents of the files below a directory, by path.
func filesBelow(t *testing.T, dir string) map[string]string {
	files := map[string]string{}
	if err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		files[path] = string(b)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return files
}

// wantRun runs a command of the flow halves, and returns its standard output.
func wantRun(t *testing.T, command string, code int, want string) string {
	t.Helper()
	got := try(t, nil, halves(nil), command)
	if got.code != code || !strings.Contains(got.stdout+got.stderr, want) {
		t.Fatalf("%s: exit code %d, want %d and %q in:\n%s%s", command, got.code, code, want, got.stdout, got.stderr)
	}
	return got.stdout
}

// stoppedInBucket runs the flow halves up to its middle with a bucket, and returns the flag for that.
func stoppedInBucket(t *testing.T) (flag, bucket, state, out string) {
	bucket, state, out = t.TempDir(), t.TempDir(), t.TempDir()
	flag = " -copies-url file://" + bucket + " "
	got := try(t, nil, halves(make(chan os.Signal, 2)), "-interval -1s -out "+out+" -state "+state+flag)
	if got.code != ExitOK {
		t.Fatal(got.stderr)
	}
	return flag, bucket, state, out
}

// TestCheckpointsInBucket compares each command with its result for the state directory.
func TestCheckpointsInBucket(t *testing.T) {
	flag, bucket, state, out := stoppedInBucket(t)
	before := filesBelow(t, bucket)
	for _, command := range []string{"list -o json @", "show -o json @ 1", "dump @ latest count", "verify @ 1"} {
		want := wantRun(t, "checkpoints "+strings.Replace(command, "@", "-state "+state, 1), ExitOK, "1")
		if at := strings.Index(want, `"states"`); at >= 0 { // only the bucket knows that the output is committed
			want = want[at:]
		}
		wantRun(t, "checkpoints "+strings.Replace(command, "@", flag, 1), ExitOK, want)
	}
	archive, imported := filepath.Join(t.TempDir(), "a"), t.TempDir()+"/state"
	wantRun(t, "checkpoints export"+flag+"1 "+archive, ExitOK, "is in "+archive)
	for command, want := range map[string]string{
		"export" + flag + "1 " + archive:               "name a new file",
		"verify" + flag + "7":                          "has [1]: no such checkpoint",
		"delete -force" + flag + "1":                   "it is the newest",
		"list -copies-url file://" + t.TempDir() + "/": "holds no checkpoints",
	} {
		wantRun(t, "checkpoints "+command, ExitFailure, want)
	}
	wantRun(t, "checkpoints keep"+flag+"1 june", ExitUsage, "a second writer would stop it")
	wantRun(t, "checkpoints import"+flag+archive, ExitUsage, "a second writer would stop it")
	wantRun(t, "checkpoints list -state "+state+flag, ExitOK, "using the state directory")
	if !maps.Equal(filesBelow(t, bucket), before) {
		t.Error("the bucket has changed")
	}

	wantRun(t, "checkpoints import -state "+imported+" "+archive, ExitOK, "checkpoint 1")
	wantRun(t, "-interval -1s -out "+out+" -state "+imported, ExitOK, "")
	if got := readOutput(t, out); strings.Count(got, "\n") != 4 || strings.Count(got, ":2}") != 2 {
		t.Errorf("got the output %q, want the counts 1 and 2 of two words", got)
	}
}

func TestDamageInBucket(t *testing.T) {
	flag, bucket, _, _ := stoppedInBucket(t)
	for path, content := range filesBelow(t, filepath.Join(bucket, "packs")) {
		if err := os.WriteFile(path, make([]byte, len(content)), 0o600); err != nil {
			t.Fatal(err)
		}
		wantRun(t, "checkpoints verify"+flag+"1", ExitFailure, filepath.Base(path))
		wantRun(t, "checkpoints dump"+flag+"1 count", ExitFailure, filepath.Base(path))
		_ = os.Remove(path)
	}
	wantRun(t, "checkpoints list"+flag, ExitFailure, "it is missing")
	wantRun(t, "checkpoints show"+flag+"1", ExitFailure, "it is missing")
}

func TestDeleteSavepointInBucket(t *testing.T) {
	flag, _, state, out := stoppedInBucket(t)
	run := "-interval -1s -retain 1 -out " + out + flag + "-state "
	wantRun(t, "checkpoints keep -state "+state+" 1 june", ExitOK, "")
	wantRun(t, run+state, ExitOK, "")
	wantRun(t, "checkpoints list"+flag, ExitOK, `"june"`)
	wantRun(t, "checkpoints delete"+flag+"1", ExitFailure, "with -force")
	wantRun(t, "checkpoints delete -force"+flag+"1", ExitOK, "is deleted")
	if got := wantRun(t, "checkpoints list"+flag, ExitOK, "final"); strings.Contains(got, "june") {
		t.Errorf("the savepoint is still there:\n%s", got)
	}
	wantRun(t, run+t.TempDir(), ExitOK, "downloading checkpoint 2")
}

// A busyStore calls a function before a pack is read.
type busyStore struct {
	blob.Store
	meanwhile func()
}

func (s busyStore) Get(ctx context.Context, name string, offset, n int64) (io.ReadCloser, error) {
	if strings.HasPrefix(name, "packs/") {
		s.meanwhile()
	}
	return s.Store.Get(ctx, name, offset, n)
}

// TestRetiredIsNoDamage lets the flow go on while a command reads its checkpoint.
func TestRetiredIsNoDamage(t *testing.T) {
	flag, _, state, out := stoppedInBucket(t)
	o := halves(nil)
	o.Blobs = map[string]blob.Opener{"file": func(u *url.URL) (blob.Store, error) {
		s, err := blob.OpenDir(u)
		return busyStore{s, func() { try(t, nil, halves(nil), "-retain 1 -out "+out+flag+"-state "+state) }}, err
	}}
	if got := try(t, nil, o, "checkpoints verify"+flag+"1"); !strings.Contains(got.stderr, "flow has replaced it") {
		t.Errorf("exit code %d and %q", got.code, got.stdout+got.stderr)
	}
}
