//go:build system

package memory

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/test/kit/large"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/process"
)

// diskGoal is the memory goal of the flows with a disk.
const diskGoal = 160 << 20

var limitText = regexp.MustCompile(`up to ([0-9.]+ [KMG]?i?B) of state`)

// TestResidentWithDisk runs flows with several times as much state as their goal leaves memory for. The first process
// stops when the state is near its largest. The second one restores that, and reads the rest of the input.
func TestResidentWithDisk(t *testing.T) {
	if large.Peak(os.Getpid()) == 0 {
		t.Skip("the system does not provide the highest resident memory")
	}
	tests := []large.Work{
		{Kinds: []string{"ttl", "timers"}, Keys: 600_000, Size: 256, Span: 2, Mark: 600_000, Records: 700_000},
		{Kinds: []string{"sessions", "join"}, Keys: 8000, Size: 6400, Span: 4, Mark: 24_000, Records: 40_000},
		{Kinds: []string{"sessions"}, Keys: 16_000, Size: 4000, Behind: 12_000, Span: 4, Mark: 48_000, Records: 64_000},
	}
	for _, w := range tests {
		t.Run(strings.Join(w.Kinds, ","), func(t *testing.T) {
			if !slices.Contains(w.Kinds, "join") {
				long.Only(t)
			}
			w.Out = t.TempDir()
			dir := t.TempDir()
			w.Crawl = 1000
			runWithDisk(t, w, dir, "stopped: read")
			w.Crawl = 0
			runWithDisk(t, w, dir, "restoring checkpoint")
			if err := w.Check(); err != nil {
				t.Error(err)
			}
		})
	}
}

// runWithDisk runs a flow that must say something and stay within its goal.
func runWithDisk(t *testing.T, w large.Work, dir, want string) {
	t.Helper()
	flags := append(w.Flags(), "-memory=160MiB", "-disk=2GiB", "-interval=1s", "-stop-timeout=3m")
	var r report
	process.Start(t, child{Flow: "large", Args: strings.Join(flags, " "), Dir: dir}, 5*time.Minute).Wait(t, &r)
	if r.Code != cluster.ExitOK || !strings.Contains(r.Stderr, want) {
		t.Fatalf("exit code %d, want %d and %q: %s", r.Code, cluster.ExitOK, want, r.Stderr)
	}
	limit := printed(t, limitText, r.Stderr)
	if state := w.Mark * int64(w.Size); state < 2*limit {
		t.Errorf("the strings take %d bytes, and the goal leaves %d for state", state, limit)
	}
	t.Logf("highest resident memory %d MiB, with %d MiB for state", r.Peak>>20, limit>>20)
	checkDiskGoal(t, r)
}

func checkDiskGoal(t *testing.T, r report) {
	t.Helper()
	if r.Peak > diskGoal*11/10 {
		t.Errorf("resident memory: got %d MiB, the goal is %d MiB", r.Peak>>20, diskGoal>>20)
	}
}

// TestHeapFillsWithinPeriod runs flows whose entries keep many times their size alive, and whose first control period
// never ends. So the heap fills within a period, however slow the machine is.
func TestHeapFillsWithinPeriod(t *testing.T) {
	if large.Peak(os.Getpid()) == 0 {
		t.Skip("the system does not provide the highest resident memory")
	}
	tests := []large.Work{
		{Kinds: []string{"sessions"}, Keys: 8000, Size: 4000, Behind: 12_000, Span: 4, Records: 32_000},
		{Kinds: []string{"sessions"}, Keys: 4000, Size: 40, Behind: 4000, Span: 20, Records: 80_000},
	}
	for _, w := range tests {
		t.Run(fmt.Sprint(w.Size, " of ", w.Size+w.Behind), func(t *testing.T) {
			w.Out = t.TempDir()
			var r report
			process.Start(t, child{Unwatched: &w, Dir: t.TempDir()}, 5*time.Minute).Wait(t, &r)
			if r.Code != cluster.ExitOK {
				t.Fatal(r.Stderr)
			}
			t.Logf("highest resident memory %d MiB", r.Peak>>20)
			checkDiskGoal(t, r)
			if err := w.Check(); err != nil {
				t.Error(err)
			}
		})
	}
}

// runUnwatched runs a flow with a control period of an hour, under the memory limit that a program starts with.
func runUnwatched(w large.Work, dir string) error {
	g, err := large.Flow(func() bool { return false }).Build(&w)
	if err != nil {
		return err
	}
	job, err := actors.New(g, actors.Config{
		Dir: dir, ControlPeriod: time.Hour, Goals: governor.Goals{Memory: diskGoal, Disk: 2 << 30},
	})
	if err != nil {
		return err
	}
	defer job.Close()
	debug.SetMemoryLimit(diskGoal - job.Bound().Store - memory.OutsideHeap)
	return job.Run(context.Background())
}
