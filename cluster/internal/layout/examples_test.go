//go:build system

package layout

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"testing"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/program"
)

// TestExamples lays out the plans of the examples, and of all queries of Nexmark.
func TestExamples(t *testing.T) {
	names := []string{"flights", "billing", "fraud", "leaderboard", "quakes", "wordcount"}
	for _, name := range names[:long.Cases(1, 1, len(names))] {
		t.Run(name, func(t *testing.T) { check(t, planOf(t, program.Build(t, "examples/"+name))) })
	}
	nexmark := program.Build(t, "examples/nexmark")
	for i := range 23 {
		query := fmt.Sprint("q", i)
		t.Run(query, func(t *testing.T) { check(t, planOf(t, nexmark, "-query", query)) })
	}
}

// planOf asks a program for its plan.
func planOf(t *testing.T, path string, flags ...string) *nodev1.Plan {
	cmd := exec.Command(path, "plan", "-o", "json", "-parallelism", "2", "-out", t.TempDir())
	cmd.Args = append(cmd.Args, flags...)
	cmd.Dir, cmd.Env = "../../..", []string{"TMPDIR=" + t.TempDir()}
	text, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	var p struct {
		Vertices []struct{ Steps []struct{ Name string } }
		Edges    []struct{ From, To int }
	}
	if err := json.Unmarshal(text, &p); err != nil || len(p.Vertices) == 0 {
		t.Fatalf("%v: %s", err, text)
	}

	vertices := make([][]string, len(p.Vertices))
	for i, v := range p.Vertices {
		for _, s := range v.Steps {
			vertices[i] = append(vertices[i], s.Name)
		}
	}
	var edges [][2]int
	for _, e := range p.Edges {
		edges = append(edges, [2]int{e.From, e.To})
	}
	return newPlan(vertices, edges)
}
