//go:build system

package stack

import (
	"flag"
	"fmt"
	"testing"

	"github.com/flyball-stream/flyball/test/draw"
	"github.com/flyball-stream/flyball/test/kit/planted"
)

var (
	isPlanted = flag.Bool("planted", false, "let TestSeeds look for each planted bug, and print a table")
	replays   = flag.Int("replays", 10, "with -planted, how often the seed that finds a bug is played again")
)

// findPlanted looks for each planted bug in the seeds that the flags name.
func findPlanted(t *testing.T) {
	columns := []string{"first seed", "broken rule", "fails again"}
	planted.Search(t, "testdata/planted", []string{"system"}, columns, findBug)
}

// findBug returns the cells of the table for a program with a bug.
func findBug(t *testing.T, program string) string {
	for _, seed := range draw.AskedSeeds() {
		s := drawStory(seed)
		v := playWith(t, program, s)
		if !v.failed() {
			continue
		}
		if without := playHere(t, s); without.failed() {
			t.Errorf("seed %d fails without the bug, too: %s", seed, without.Why)
			continue
		}
		t.Log(v.Why)
		again := 0
		for range *replays {
			if playWith(t, program, s).failed() {
				again++
			}
		}
		return fmt.Sprintf("%d | %s | %d of %d", seed, v.Rule, again, *replays)
	}
	t.Error("no seed finds the bug")
	return "none | |"
}
