// Package planted measures a randomized test by the bugs that it finds. Each bug is a patch of the product, which is
// applied only to a build of the test.
package planted

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// Check fails the test if a directory has too few patches, or one that no longer fits the code.
func Check(t *testing.T, dir string, least int) {
	for _, path := range patches(t, dir, least) {
		if _, err := applyPatch(moduleRoot(t), path); err != nil {
			t.Error(err)
		}
	}
}

// Search builds the running test's package with some tags and each patch of a directory, and calls find with each
// program in a parallel subtest. It prints a Markdown table, for which find returns the cells of the columns.
func Search(t *testing.T, dir string, tags, columns []string, find func(t *testing.T, program string) string) {
	var mu sync.Mutex
	table := fmt.Sprintf("| bug | %s |\n|---|%s\n", strings.Join(columns, " | "), strings.Repeat("---|", len(columns)))
	t.Cleanup(func() { fmt.Print(table) })
	for _, path := range patches(t, dir, 1) {
		name := strings.TrimSuffix(filepath.Base(path), ".patch")
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			row := find(t, buildWith(t, path, tags))
			t.Log(row)
			mu.Lock()
			defer mu.Unlock()
			table += fmt.Sprintf("| %s | %s |\n", name, row)
		})
	}
}

func patches(t *testing.T, dir string, least int) []string {
	paths, err := filepath.Glob(filepath.Join(dir, "*.patch"))
	if err != nil || len(paths) < least {
		t.Fatalf("got %d patches, %v, want %d or more", len(paths), err, least)
	}
	return paths
}

// moduleRoot returns the nearest directory above the test that has a go.mod.
func moduleRoot(t *testing.T) string {
	dir, err := os.Getwd()
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
	}
	t.Fatalf("the test is in no module (error: %v)", err)
	return ""
}

// buildWith returns this test's binary with a patch.
func buildWith(t *testing.T, patch string, tags []string) (program string) {
	files, err := applyPatch(moduleRoot(t), patch)
	dir, overlay := t.TempDir(), map[string]string{}
	for name, text := range files {
		overlay[name] = filepath.Join(dir, fmt.Sprint(len(overlay), ".go"))
		err = errors.Join(err, os.WriteFile(overlay[name], []byte(text), 0o600))
	}
	list, _ := json.Marshal(map[string]any{"Replace": overlay}) // only strings
	if err := errors.Join(err, os.WriteFile(filepath.Join(dir, "overlay.json"), list, 0o600)); err != nil {
		t.Fatal(err)
	}
	program = filepath.Join(dir, "planted.test")
	if invariants.Enabled {
		tags = append(slices.Clip(tags), "invariants")
	}
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-tags="+strings.Join(tags, ","),
		"-ldflags=-s -w", "-overlay", filepath.Join(dir, "overlay.json"), "-o", program)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build with %s: %v\n%s", patch, err, out)
	}
	return program
}
