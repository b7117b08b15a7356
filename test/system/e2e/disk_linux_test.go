//go:build system

package e2e

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/process"
)

// A diskError is a system call that fails once. It fails the nth time that the flow makes the call on the files.
type diskError struct {
	call, err string
	nth       int
	on        files
}

// files says which files a diskError affects.
type files int

const (
	anyFile  files = iota
	ofState        // in the state directory
	ofOutput       // output that is not yet visible
)

// strace returns the command line that causes the error in its last argument, a child. With -D the child is our own
// child process, and strace is a grandchild.
func (e diskError) strace(c child, log string) []string {
	args := []string{"strace", "-D", "-f", "-qqq", "-o", log, "-e", "trace=" + e.call,
		"-e", fmt.Sprintf("inject=%s:error=%s:when=%d", e.call, e.err, e.nth)}
	var paths []string
	switch e.on {
	case anyFile:
		return append(args, "--seccomp-bpf")
	case ofState:
		paths = stateFiles(c.State)
	case ofOutput:
		paths = outputFiles(c.Out)
	}
	for _, p := range paths {
		args = append(args, "-P", p)
	}
	return args
}

// outputFiles returns the paths of the first files that the flow's sinks write.
func outputFiles(out string) (paths []string) {
	for _, sink := range []string{"hourly", "ever"} {
		for run := range 4 {
			for n := range 6 {
				for subtask := range 3 {
					name := fmt.Sprintf(".%s-%04d-%08d-%03d.jsonl.pending", sink, run+1, n+1, subtask)
					paths = append(paths, filepath.Join(out, "."+sink+".jsonl.work", name))
				}
			}
		}
	}
	return paths
}

// stateFiles returns the paths of all files that the flow may create in its state directory.
func stateFiles(state string) []string {
	paths := []string{state}
	for _, name := range []string{"FLYBALL", "FLYBALL.part", "LOCK", "CATALOGUE", "CATALOGUE.part"} {
		paths = append(paths, filepath.Join(state, name))
	}
	for n := 1; n <= 12; n++ {
		manifest := filepath.Join(state, fmt.Sprintf("checkpoint-%08d", n))
		paths = append(paths, manifest, manifest+".part")
	}
	for v := 1; v <= 12; v++ {
		dir := filepath.Join(state, fmt.Sprintf("volume-%08d", v))
		paths = append(paths, dir, dir+".gone")
		for _, name := range []string{
			"000001.vlog", "000001.sst", "000001.sst.part", "MANIFEST", "MANIFEST.part", "SEAL", "SEAL.part",
			"DISCARD", "writing", "writing/00001.mem", "writing/MANIFEST", "writing/MANIFEST-REWRITE",
			"writing/KEYREGISTRY", "writing/BALLAST", "writing/000001.sst",
		} {
			paths = append(paths, filepath.Join(dir, name))
		}
	}
	return paths
}

// diskCalls are the system calls that may fail, each with its largest number in a run. Calls that Go's runtime needs
// for itself fail only on files of the state.
var diskCalls = []struct {
	call string
	most int
	on   files
}{
	{"openat", 150, anyFile}, {"openat", 60, ofState}, {"read", 20, ofState}, {"pread64", 20, ofState},
	{"write", 12, ofState}, {"fsync", 150, anyFile}, {"fsync", 25, ofState}, {"msync", 60, anyFile},
	{"ftruncate", 20, anyFile}, {"fallocate", 8, anyFile}, {"mmap", 12, ofState}, {"munmap", 12, ofState},
	{"renameat", 8, anyFile}, {"unlinkat", 40, anyFile}, {"mkdirat", 6, anyFile}, {"linkat", 60, anyFile},
	{"newfstatat", 60, anyFile}, {"fstat", 40, ofState}, {"getdents64", 20, anyFile}, {"flock", 2, anyFile},
	{"close", 40, ofState}, {"fadvise64", 20, anyFile}, {"pwrite64", 60, anyFile},
	{"write", 6, ofOutput}, {"fsync", 6, ofOutput}, {"close", 6, ofOutput}, {"openat", 6, ofOutput},
}

func randomDiskError(rnd *rand.Rand) diskError {
	c := diskCalls[rnd.IntN(len(diskCalls))]
	errs := []string{"EIO", "EIO", "ENOSPC", "EMFILE"}
	nth := 1 + rnd.IntN(1+rnd.IntN(c.most)) // early calls more often, because some runs are short
	return diskError{c.call, errs[rnd.IntN(len(errs))], nth, c.on}
}

// TestDiskErrors lets one system call of a flow fail in each trial. The flow may start, run, restart or stop at that
// moment. The next run must resume from the latest checkpoint without damage, and the output must be right. The seed
// of a trial decides everything except the timing.
func TestDiskErrors(t *testing.T) {
	t.Parallel()
	out, err := exec.Command("strace", "-D", "-f", "-qqq", "-o", "/dev/null", "true").CombinedOutput()
	if err != nil {
		t.Skipf("strace, which causes the errors, is missing (apt-get install strace) or may not trace: %v\n%s",
			err, out)
	}
	in := newInput(t, faultFlights, false)
	outcomes := map[string]int{}
	for i := range cmp.Or(*trials, long.Cases(4, 8, 20)) {
		own := *seed + uint64(i)
		t.Run(fmt.Sprint(own), func(t *testing.T) {
			outcomes[diskTrial(t, in, rand.New(rand.NewPCG(own, 7)))]++
		})
	}
	for _, o := range slices.Sorted(maps.Keys(outcomes)) {
		t.Logf("%4d %s", outcomes[o], o)
	}
}

// diskTrial runs a flow with one error, and once more without errors to the end of its input. It returns the effect of
// the error.
func diskTrial(t *testing.T, in input, rnd *rand.Rand) string {
	dir := t.TempDir()
	c := child{
		In: in.path, Out: filepath.Join(dir, "out"), State: filepath.Join(dir, "state"),
		Parallelism: 1 + rnd.IntN(3), Split: 128 << 10, Rate: 40_000, Interval: 15 * time.Millisecond,
		Backoff: time.Millisecond, Timeout: 2 * childTimeout,
	}
	switch rnd.IntN(3) {
	case 0: // start without state
	case 1: // resume after a kill
		k := c
		k.Death = process.Death{Point: "inject", Nth: 3 + rnd.IntN(5)}
		run(t, k)
	case 2: // resume after a stop
		start(t, c).interruptAfter(t, 200*time.Millisecond).wait(t)
	}

	failing := c
	failing.Attempts, failing.UserAttempts = 3, 3
	if rnd.IntN(2) == 0 { // the flow also restarts within the process
		failing.Panic = 256 * (1 + rnd.Int64N(20))
	}
	interrupt := time.Hour
	e := randomDiskError(rnd)
	if rnd.IntN(3) > 0 {
		interrupt = time.Duration(50+rnd.IntN(600)) * time.Millisecond
	}
	effect, details := runWithDiskError(t, failing, e, interrupt)

	seen := in.want.checkVisible(t, c.Out)
	c.Rate = 0
	last := run(t, c)
	if last.Err != "" || last.Killed || len(last.Damaged) > 0 {
		t.Errorf("after %s\nthe next run: %+v\n%s", details, last.report, last.Stderr)
	}
	in.want.checkAll(t, c.Out).mustContain(t, seen)
	t.Log(details)
	if t.Failed() {
		keepFiles(t, dir)
	}
	return effect
}

// runWithDiskError runs a child until its end or an interrupt, and returns the effect of the error.
func runWithDiskError(t *testing.T, c child, e diskError, interrupt time.Duration) (effect, details string) {
	t.Helper()
	log := filepath.Join(t.TempDir(), "strace")
	p := &running{Process: process.StartUnder(t, c, c.Timeout, e.strace(c, log)...)}
	p.Await(t, "strace to start", func() bool { // an interrupt would end strace before that
		_, err := os.Stat(log)
		return err == nil
	})
	// The child may fail before it listens for interrupts. Then the interrupt ends it.
	process.After(t, interrupt, func() { _ = p.Signal(os.Interrupt) })
	reported := p.Broken(t, &p.report)

	calls, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	switch {
	case !strings.Contains(string(calls), "(INJECTED)"):
		effect = "no call failed"
	case !reported:
		effect = "the process died"
	case p.Err != "":
		effect = "the flow failed with an error"
	default:
		effect = "the flow continued"
	}
	return effect, fmt.Sprintf("%+v: %s: %s\n%s", e, effect, p.Err, p.Stderr)
}

// keepFiles copies the directories of a failed trial to a place that outlives the test.
func keepFiles(t *testing.T, dir string) {
	to, err := os.MkdirTemp("", "flyball-disk-")
	if err == nil {
		err = os.CopyFS(to, os.DirFS(dir))
	}
	t.Logf("the files are kept in %s (%v)", to, err)
}
