//go:build system

package released

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/port"
)

var (
	bucketDir   = filepath.Join(place, "windows", "bucket")
	bucketFlags = []string{"-interval", "250ms", "-copies-url", "file://" + bucketDir}
)

// storeBucket leaves the bucket of a flow that was killed after a savepoint, and no state directory.
func storeBucket(t *testing.T) {
	address := port.Reserve(t)
	prepare(t, "windows")
	if err := os.Mkdir(bucketDir, 0o777); err != nil {
		t.Fatal(err)
	}
	flags := slices.Concat(bucketFlags, pace["windows"], []string{"-parallelism", "2", "-http", address})
	p := flow("windows", flags...).start(t)
	p.awaitCheckpoints(t, 4, "windows")
	if _, _, text, err := answer("POST", address, "/savepoint?label=before-upgrade", ""); err != nil {
		t.Fatalf("savepoint: %v: %s", err, text)
	}
	p.awaitCheckpoints(t, 5, "windows")
	_ = p.signal(t, syscall.SIGKILL)
	removeAll(t, "windows/state")
}

// TestBuckets resumes a flow of which an earlier release has left only the bucket.
func TestBuckets(t *testing.T) {
	parallel(t)
	eachRelease(t, "bucket", func(t *testing.T, archive string) {
		occupy(t, "windows")
		unpack(t, archive, "windows")
		flow("windows", append([]string{"-parallelism", "3"}, bucketFlags...)...).with(resumes).run(t)
		checkOutput(t, "windows")
		list := flows("checkpoints", "list", "-state", stateOf("windows")).run(t)
		if !strings.Contains(list, "before-upgrade") {
			t.Errorf("the savepoint is not listed:\n%s", list)
		}
	})
}
