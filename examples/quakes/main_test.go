//go:build system

package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/test/kit/golden"
)

// TestQuakes runs the program on its sample, and compares the summary and the map, which docs/guides/spatial.md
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
