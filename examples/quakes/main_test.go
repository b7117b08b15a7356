//go:build system

package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/test/kit/golden"
)

// TestQuakes runs the program on its sample, and compares the summary and the map, which docs/background/spatial.md
// shows.
func TestQuakes(t *testing.T) {
	for _, parallelism := range []int{3, 1} {
		var stdout, stderr bytes.Buffer
		dir := t.TempDir()
		code := cluster.Run(t.Context(), cluster.Options{
			Flows: []*dataflow.Flow{Quakes}, After: cluster.After(show), Stdout: &stdout, Stderr: &stderr,
			Args: []string{"quakes", "-quiet", "-out", dir, "-parallelism", fmt.Sprint(parallelism)},
		})
		drawn, err := os.ReadFile(filepath.Join(dir, "map.svg"))
		if code != cluster.ExitOK || err != nil {
			t.Fatalf("exit code %d, %v:\n%s", code, err, &stderr)
		}
		golden.Compare(t, "summary.golden", strings.ReplaceAll(stdout.String(), dir, "DIR"))
		golden.Compare(t, "map.svg", string(drawn))
		if testing.Short() {
			break
		}
	}
}

func TestNamesStayText(t *testing.T) {
	s := summary{alerts: []Alert{{Search: City{Name: "<b>&"}}}}
	if drawn := string(s.draw()); !strings.Contains(drawn, "&lt;b&gt;&amp;") {
		t.Error("the name of a city is not escaped")
	}
}

// TestManualCode finds each line of Go in the manual in the program, or in the test of the recipe for fleets.
func TestManualCode(t *testing.T) {
	manual, errManual := os.ReadFile("../../docs/background/spatial.md")
	program, errProgram := os.ReadFile("main.go")
	recipe, errRecipe := os.ReadFile("../../test/system/spatial/fleet_test.go")
	if err := errors.Join(errManual, errProgram, errRecipe); err != nil {
		t.Fatal(err)
	}
	for _, block := range strings.Split(string(manual), "```go\n")[1:] {
		code, _, _ := strings.Cut(block, "```")
		for line := range strings.Lines(code) {
			if !strings.Contains(string(program)+string(recipe), line) {
				t.Errorf("docs/background/spatial.md shows a line that no program has: %s", line)
			}
		}
	}
}
