package large

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sort"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/governor"
)

// GoalFor returns the lowest memory goal, in whole MiB, that leaves some bytes for the state of a flow with a disk.
// Params is nil for a flow without parameters, or points to them.
func GoalFor(f *dataflow.Flow, params any, parallelism int, state int64) (goal string, err error) {
	if params == nil {
		params = f.Params()
	}
	g, err := f.Build(params)
	if err != nil {
		return "", err
	}
	const most = 1 << 16
	var refused error
	mib := sort.Search(most, func(mib int) bool {
		goals := governor.Goals{Memory: int64(max(mib, 1)) << 20, Disk: 1 << 30}
		job, err := actors.New(g, actors.Config{Parallelism: parallelism, Goals: goals})
		if err != nil {
			refused = err
			return false
		}
		defer job.Close()
		return job.Bound().State >= state
	})
	if mib == most {
		return "", errors.Join(fmt.Errorf("no memory goal leaves %d bytes for state", state), refused)
	}
	return fmt.Sprint(mib, "MiB"), nil
}

var stateText = regexp.MustCompile(`state of [0-9,]+ entr(?:y|ies) in ([0-9.]+ [KMG]?i?B)`)

// PrintedState returns the memory of the state that the summary of a run names, in bytes, or 0 if there is none.
func PrintedState(said string) int64 {
	found := stateText.FindStringSubmatch(said)
	if found == nil {
		return 0
	}
	n, _ := humanize.ParseBytes(found[1])
	return int64(n)
}

// SpillFiles returns paths to the files below dir that a process has open and has removed. It needs /proc.
func SpillFiles(pid int, dir string) (paths []string) {
	dir, _ = filepath.Abs(dir)
	dir, _ = filepath.EvalSymlinks(dir)
	open, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
	for _, path := range open {
		target, _ := os.Readlink(path)
		if dir != "" && strings.HasPrefix(target, dir+"/") && strings.HasSuffix(target, " (deleted)") {
			paths = append(paths, path)
		}
	}
	return paths
}

// SpilledBytes returns the length of the [SpillFiles].
func SpilledBytes(pid int, dir string) (n int64) {
	for _, path := range SpillFiles(pid, dir) {
		if info, err := os.Stat(path); err == nil {
			n += info.Size()
		}
	}
	return n
}

// LatestCheckpoint returns the highest number of a manifest in a state directory, or 0.
func LatestCheckpoint(dir string) (latest uint64) {
	files, _ := os.ReadDir(dir)
	for _, f := range files {
		digits, ok := strings.CutPrefix(f.Name(), "checkpoint-")
		if n, err := strconv.ParseUint(digits, 10, 64); ok && err == nil {
			latest = max(latest, n)
		}
	}
	return latest
}
