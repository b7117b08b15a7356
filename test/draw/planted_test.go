package draw

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/planted"
)

var isPlanted = flag.Bool("planted", false, "look for each planted bug in the -seeds, and print a table")

func TestPatchesApply(t *testing.T) {
	planted.Check(t, "testdata/planted/runs", 8)
	planted.Check(t, "testdata/planted/changes", 2)
	planted.Check(t, "testdata/planted/watched", 2)
}

var (
	startedSeed = regexp.MustCompile(`=== RUN +\w+/(\d+)`)
	brokenRule  = regexp.MustCompile(`(?:\.go:\d+: at \S+ |panic: )(.{0,160})`)
)

// findPlanted looks for each bug of a directory in the seeds that the flags name.
func findPlanted(t *testing.T, dir string) {
	if *seeds == 0 {
		t.Fatal("-planted needs -seeds")
	}
	planted.Search(t, dir, nil, []string{"first seed", "finding"}, func(t *testing.T, program string) string {
		out, err := playIn(t, program, AskedSeeds(), "-test.v", "-test.failfast")
		started := startedSeed.FindAllSubmatch(out, -1)
		if err == nil || started == nil {
			t.Errorf("no seed finds the bug (error: %v)", err)
			return "none |"
		}
		seed, _ := strconv.ParseUint(string(started[len(started)-1][1]), 10, 64) // only digits
		if out, err := playIn(t, os.Args[0], []uint64{seed}); err != nil {
			t.Errorf("seed %d fails without the bug, too:\n%s", seed, out)
		}
		if found := brokenRule.FindSubmatch(out); found != nil {
			return fmt.Sprintf("%d | %s", seed, found[1])
		}
		return fmt.Sprintf("%d | %v", seed, err)
	})
}
