//go:build system

package stack

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/invariants"
	"github.com/flyball-stream/flyball/test/draw"
)

var (
	isPlanted = flag.Bool("planted", false, "let TestSeeds look for each planted bug, and print a table")
	replays   = flag.Int("replays", 10, "with -planted, how often the seed that finds a bug is played again")
)

// findPlanted looks for each planted bug in the seeds that the flags name.
func findPlanted(t *testing.T) {
	var mu sync.Mutex
	table := "| bug | first seed | broken rule | fails again |\n|---|---|---|---|\n"
	t.Cleanup(func() { fmt.Print(table) })
	for _, path := range plantedBugs(t) {
		name := strings.TrimSuffix(filepath.Base(path), ".patch")
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			row := findBug(t, buildWith(t, path))
			t.Log(row)
			mu.Lock()
			defer mu.Unlock()
			table += fmt.Sprintf("| %s | %s |\n", name, row)
		})
	}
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

// buildWith returns this test's binary with a patch.
func buildWith(t *testing.T, patch string) (program string) {
	files, err := applyPatch(patch)
	dir, overlay := t.TempDir(), map[string]string{}
	for name, text := range files {
		overlay[name] = filepath.Join(dir, fmt.Sprint(len(overlay), ".go"))
		err = errors.Join(err, os.WriteFile(overlay[name], []byte(text), 0o600))
	}
	list, _ := json.Marshal(map[string]any{"Replace": overlay}) // only strings
	if err := errors.Join(err, os.WriteFile(filepath.Join(dir, "overlay.json"), list, 0o600)); err != nil {
		t.Fatal(err)
	}
	program = filepath.Join(dir, "stack.test")
	tags := "-tags=system"
	if invariants.Enabled {
		tags += ",invariants"
	}
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", tags, "-ldflags=-s -w",
		"-overlay", filepath.Join(dir, "overlay.json"), "-o", program)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build with %s: %v\n%s", patch, err, out)
	}
	return program
}
