//go:build system

package e2e

import (
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/writers"
)

var allCommit = flag.Bool("commits", false, "let each flow of TestPowerCut commit between checkpoints")

// cutsPerRun is the largest number of power cuts during one run of a flow.
const cutsPerRun = 8

// TestPowerCut runs flows on a file system in a file. It pauses the flow and copies the file. The copy has only what
// the file system has given to its disk, like the disk of a machine after a power cut. The flow must resume in each
// copy.
//
// Every other flow commits between checkpoints, to a sink outside that disk. What it has published there outlasts the
// cut, so a commit that the disk has lost shows as repeated lines.
func TestPowerCut(t *testing.T) {
	t.Parallel()
	writers.Each(t, testPowerCut)
}

func testPowerCut(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("only root may mount a file system")
	}
	backlog, live := newInput(t, faultFlights, false), newInput(t, 6000, false)
	rnd := rand.New(rand.NewPCG(*seed, 11))
	dir, err := os.MkdirTemp("", "flyball-cut-") // stays if the test fails
	if err != nil {
		t.Fatal(err)
	}
	cuts := cmp.Or(*trials, long.Cases(1, 1, cutsPerRun))
	for cut, run := 0, *seed; cut < cuts; run++ {
		in, commits := backlog, *allCommit || run%2 == 1
		if commits {
			in = live
		}
		images := cutPower(t, in, rnd, filepath.Join(dir, "disk"), min(cutsPerRun, (cuts+1)/2, cuts-cut), commits)
		for i, image := range images {
			t.Run(fmt.Sprint(cut+i), func(t *testing.T) { resumeOnImage(t, in, image, commits) })
			if t.Failed() {
				t.Fatalf("kept: %s", image)
			}
			if err := errors.Join(os.Remove(image), os.RemoveAll(countsOf(image))); err != nil {
				t.Fatal(err)
			}
		}
		cut += len(images)
	}
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
}

// cutPower runs a flow and returns up to n copies of its disk. The last copy has output, so that even a single
// cut has something to lose.
func cutPower(t *testing.T, in input, rnd *rand.Rand, disk string, n int, commits bool) (images []string) {
	runTool(t, "truncate", "-s", "192M", disk)
	runTool(t, "mkfs.ext4", "-q", disk)
	dir, unmount := mountImage(t, disk)
	defer unmount()
	c := childIn(t, dir, in)
	c.Rate, c.Interval = 25_000, time.Duration(5+rnd.IntN(30))*time.Millisecond
	c.Attempts, c.UserAttempts, c.Backoff = 2, 2, time.Millisecond
	if rnd.IntN(2) == 0 {
		c.Panic = 256 * (1 + rnd.Int64N(60))
	}
	if commits {
		c.Panic /= 16 // the flow is slower
		// A busy machine needs a long interval to have room for commits.
		c.Interval, c.CommitGap = time.Second, time.Duration(1+rnd.IntN(10))*time.Millisecond
		c.Counts, c.Rate, c.Arrivals = t.TempDir(), 0, 500
	}

	p := start(t, c)
	p.awaitListening(t)
	for i := range n {
		if commits && i == min(1, n-1) { // the first of several cuts meets the start
			p.Await(t, "a commit between checkpoints", func() bool {
				return p.Ended() || len(filesIn(c.Counts, "counts-interim-*")) > 0
			})
		} else if !commits && i == n-1 {
			p.Await(t, "output", func() bool { return len(filesIn(c.Out, "hourly-*")) > 0 })
		}
		<-time.After(time.Duration(rnd.IntN(250)) * time.Millisecond)
		if p.Signal(syscall.SIGSTOP) != nil {
			break // the flow has ended
		}
		image := fmt.Sprintf("%s-%d", disk, i)
		if commits {
			copyDiskAndCounts(t, image, disk, c.Counts)
		} else {
			copyDisk(t, image, disk)
		}
		images = append(images, image)
		if i == n-1 {
			_ = p.Signal(os.Interrupt)
		}
		_ = p.Signal(syscall.SIGCONT)
	}
	// A flow that panics while it stops does not restart.
	p.wait(t)
	if p.Err != "" && !strings.Contains(p.Err, panicText) {
		t.Fatalf("child: %s", p.Err)
	}
	if commits {
		interim := len(filesIn(c.Counts, "counts-interim-*"))
		t.Logf("%d of %d transactions were between checkpoints", interim, len(filesIn(c.Counts, "counts-*")))
		if interim == 0 {
			t.Fatalf("nothing was committed between checkpoints:\n%s", p.Said())
		}
	}
	return images
}

// filesIn returns the paths in a directory whose names match a pattern.
func filesIn(dir, pattern string) []string {
	paths, _ := filepath.Glob(filepath.Join(dir, pattern)) // fails only for a malformed pattern
	return paths
}

// childIn returns a child with its state and output in a directory.
func childIn(t *testing.T, dir string, in input) child {
	return child{
		In: in.path, Out: filepath.Join(dir, "out"), State: filepath.Join(dir, "state"),
		Parallelism: 2, Split: 128 << 10, PlainWriter: writers.IsPlain(t),
	}
}

// copyDisk copies a disk. It repeats the copy if the kernel has written to the disk meanwhile.
func copyDisk(t *testing.T, to, disk string) {
	t.Helper()
	device := filepath.Base(runTool(t, "losetup", "-n", "-O", "NAME", "-j", disk))
	writes := func() string {
		b, err := os.ReadFile("/sys/block/" + device + "/stat")
		if err != nil {
			t.Fatal(err)
		}
		return strings.Join(strings.Fields(string(b))[4:7], " ")
	}
	for range 100 {
		before := writes()
		runTool(t, "cp", "--sparse=always", disk, to)
		if writes() == before {
			return
		}
	}
	t.Fatalf("%s was written during each of 100 copies", disk)
}

// copyDiskAndCounts copies a disk, and the counts that were published at that time.
func copyDiskAndCounts(t *testing.T, to, disk, counts string) {
	t.Helper()
	var published []string
	for isSettled := false; !isSettled; { // a signal does not stop a process at once
		published = filesIn(counts, "counts-*")
		copyDisk(t, to, disk)
		isSettled = slices.Equal(published, filesIn(counts, "counts-*"))
	}
	if err := os.Mkdir(countsOf(to), 0o700); err != nil {
		t.Fatal(err)
	}
	if len(published) > 0 {
		runTool(t, "cp", append(published, countsOf(to))...)
	}
}

// countsOf returns the directory of the counts that belong to the copy of a disk.
func countsOf(image string) string { return image + ".counts" }

// wantCounts returns the lines of writeCounts.
func wantCounts(t *testing.T, in input) oracle {
	lines := map[string]bool{}
	for line := range in.want["ever"] {
		var r row
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatal(err)
		}
		for n := range r.Flights {
			lines[fmt.Sprintf(countLine, r.Key, n+1)] = true
		}
	}
	return oracle{"counts": lines}
}

// resumeOnImage resumes the flow on the copy of a disk.
func resumeOnImage(t *testing.T, in input, image string, commits bool) {
	dir, unmount := mountImage(t, image)
	defer unmount()
	c := childIn(t, dir, in)
	if commits {
		c.Counts, c.CommitGap, c.Arrivals = countsOf(image), time.Millisecond, 1e6
	}
	in.want.checkVisible(t, c.Out)
	if p := mustEnd(t, c); len(p.Damaged) > 0 {
		t.Errorf("damaged checkpoints: %v", p.Damaged)
	}
	in.want.checkAll(t, c.Out)
	if commits {
		wantCounts(t, in).checkAll(t, c.Counts)
	}
}

// mountImage mounts the file system in a file.
func mountImage(t *testing.T, disk string) (dir string, unmount func()) {
	t.Helper()
	dir = disk + ".mount"
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("mount", "-o", "loop", disk, dir).CombinedOutput(); err != nil {
		t.Skipf("mount %s: %v\n%s", disk, err, out)
	}
	return dir, func() {
		runTool(t, "umount", dir)
		if err := os.Remove(dir); err != nil {
			t.Error(err)
		}
	}
}

// runTool runs a command and returns its output without surrounding spaces.
func runTool(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
	return strings.TrimSpace(string(out))
}
