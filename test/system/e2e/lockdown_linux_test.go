//go:build system

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/intercept"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/process"
)

// lockDown runs the program $0 as nobody and without a home. It can write only to the directories in the arguments, but
// for the last, which is the test binary. The script needs a mount namespace of its own.
const lockDown = `
while [ $# -gt 1 ]; do
	mkdir -p "$1"
	chown 65534 "$1"
	mount --bind "$1" "$1"
	shift
done
for dir in /tmp /var/tmp /dev/shm; do
	mount --rbind $dir $dir
	mount -o remount,bind,ro $dir
done
cd /
unset HOME USER TMPDIR XDG_CACHE_HOME XDG_CONFIG_HOME XDG_STATE_HOME
exec setpriv --reuid 65534 --regid 65534 --clear-groups "$0"
`

// A container is a directory that all users can read, with a copy of the test binary.
type container string

func newContainer(t *testing.T) container {
	if os.Geteuid() != 0 {
		t.Skip("only root may mount")
	}
	dir, err := os.MkdirTemp("/tmp", "container-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	// If this process wrote the copy, the child of a parallel test could inherit it open, and it would not run.
	process.Program(t, childTimeout, "install", os.Args[0], filepath.Join(dir, "program")).End(t)
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return container(dir)
}

func (c container) command(writable ...string) []string {
	program := filepath.Join(string(c), "program")
	return append([]string{"unshare", "--mount", "sh", "-ec", lockDown, program}, writable...)
}

// lockedNodes is a network whose nodes start with a command.
type lockedNodes struct {
	loopback
	command func(i int) []string
}

func (n lockedNodes) listenOn(i int) (string, []string) { return n.loopback[i], n.command(i) }

// TestLockedDownFailover kills the leader of a job on three nodes without root, a home or a temporary directory.
func TestLockedDownFailover(t *testing.T) {
	t.Parallel()
	testLockedDownFailover(t)
}

func TestFailoverOnPoorFileSystem(t *testing.T) {
	long.Only(t)
	t.Parallel()
	intercept.Children(t, likeWindows(t, syscall.EINVAL))
	testLockedDownFailover(t)
}

func testLockedDownFailover(t *testing.T) {
	const job = "failover"
	box := newContainer(t)
	c := &testCluster{
		t: t, dir: string(box), names: []string{"a", "b", "c"},
		nodes: make([]*process.Process, 3), earlier: make([]string, 3),
	}
	c.network = lockedNodes{newLoopback(t, 3), func(i int) []string {
		return box.command(c.dataDir(i), c.outputDir(job))
	}}
	for i := range c.names {
		c.startNode(i)
	}
	c.awaitReady()
	in := ticks{Start: time.Now().UnixNano(), Rate: 5000}
	c.submit(job, work{flow: job, arguments: []string{
		fmt.Sprint("ticks-start=", in.Start), fmt.Sprint("ticks-rate=", in.Rate), fmt.Sprint("keys=", *failoverKeys),
		"interval=200ms", "parallelism=3",
	}})
	out := committed{c: c, in: in, dir: c.outputDir(job), files: map[string]bool{}}
	out.await(in.dueAt(*failoverKeys))

	j := c.awaitSteady(job, func(j *nodev1.Job) bool { return len(j.Nodes) == len(c.names) })
	leader := slices.Index(c.names, j.Nodes[0])
	_ = c.nodes[leader].Signal(os.Kill)
	out.await(time.Now())

	c.cause(fault{kind: "killed", node: leader}) // starts it again
	c.awaitReady()
	c.endJob(job, nodev1.StopJobRequest_HOW_STOP)
	c.stop()
	out.checkComplete()
}

// TestReadOnlyState reads the state that a kill has left from a read-only mount. The flow then resumes from an export,
// which is imported into a mount point.
func TestReadOnlyState(t *testing.T) {
	t.Parallel()
	box, in := newContainer(t), newInput(t, faultFlights, false)
	c := shortRun(t, in)
	c.State, c.Rate, c.Death = filepath.Join(string(box), "state"), 2000, process.Death{Point: "inject", Nth: 5}
	run(t, c)
	process.Program(t, childTimeout, "chown", "-R", "65534", c.State).End(t)
	_, all, err := snapshot.ReadManifests(c.State)
	if len(all) == 0 {
		t.Fatalf("there is no checkpoint: %v", err)
	}

	latest := all[len(all)-1].ID
	archive, imported := filepath.Join(string(box), "exports", "archive"), filepath.Join(string(box), "imported")
	for _, args := range [][]string{
		{"checkpoints", "verify", "-state", c.State, fmt.Sprint(latest)},
		{"checkpoints", "export", "-state", c.State, fmt.Sprint(latest), archive},
		{"checkpoints", "import", "-state", imported, archive},
	} {
		p := process.StartUnder(t, child{Args: args}, childTimeout, box.command(filepath.Dir(archive), imported)...)
		p.End(t)
	}
	c.State, c.Rate, c.Death = imported, 0, process.Death{}
	if p := mustEnd(t, c); p.Restored != latest {
		t.Errorf("got checkpoint %d, want %d", p.Restored, latest)
	}
	in.want.checkAll(t, c.Out)
}
