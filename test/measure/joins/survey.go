package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/flyball-stream/flyball/test/measure/script"
)

type survey struct {
	script.Bench
	orders, rounds int
}

// A result has the costs of a view.
type result struct {
	view     string
	planners []script.Costs // of planners 2 and 3 for the written order, if the view has the note "planners"
	plans    []script.Costs // of planner 3 for the drawn orders
}

func (s *survey) measure(ctx context.Context, view script.Query) (r result, err error) {
	r.view = view.Name
	old, err := s.write(view, "planner-2", 2)
	if err != nil {
		return r, err
	}
	want := script.Bag{}
	if _, err := s.run(ctx, old, want); err != nil {
		return r, err
	}
	if slices.Contains(view.Notes, "planners") {
		written, err := s.write(view, "planner-3", 3)
		if err != nil {
			return r, err
		}
		if r.planners, err = s.takeTurns(ctx, want, old, written); err != nil {
			return r, err
		}
	}
	drawn, err := s.drawPlans(ctx, view)
	if err != nil {
		return r, err
	}
	r.plans, err = s.takeTurns(ctx, want, drawn...)
	return r, err
}

// position matches a place in a script, and the padding before it.
var position = regexp.MustCompile(` *\S+\.sql:\d+:\d+`)

// drawPlans draws orders of a view, and returns the path of a script for each different plan.
func (s *survey) drawPlans(ctx context.Context, view script.Query) (paths []string, err error) {
	r, seen := rand.New(rand.NewPCG(1, 0)), map[string]bool{}
	for i := range s.orders {
		path, err := s.write(script.Query{Name: view.Name, Text: drawOrder(r, view.Text)}, fmt.Sprint(1+i), 3)
		if err != nil {
			return nil, err
		}
		out, err := exec.CommandContext(ctx, s.Program, "plan", path).CombinedOutput()
		if err != nil {
			return nil, fmt.Errorf("plan %s: %w\n%s", path, err, out)
		}
		if plan := position.ReplaceAllString(string(out), ""); !seen[plan] {
			seen[plan], paths = true, append(paths, path)
		}
	}
	return paths, nil
}

// takeTurns measures scripts, each of which must have the rows of want.
func (s *survey) takeTurns(ctx context.Context, want script.Bag, paths ...string) ([]script.Costs, error) {
	var sides []func() (script.Cost, error)
	for _, path := range paths {
		sides = append(sides, func() (script.Cost, error) {
			rows := script.Bag{}
			cost, err := s.run(ctx, path, rows)
			if err != nil {
				return cost, err
			}
			if err := rows.Check(want); err != nil {
				return cost, fmt.Errorf("%s: %w", path, err)
			}
			fmt.Fprintf(os.Stderr, "%s: %.2f s, %.0f MiB\n", filepath.Base(path), cost.CPU, cost.Peak)
			return cost, nil
		})
	}
	return script.InTurns(s.rounds, sides...)
}

// out returns the directory to which scripts write their rows.
func (s *survey) out() string { return filepath.Join(s.Dir, "rows") }

// write writes the script for a variant of a view, and returns its path.
func (s *survey) write(view script.Query, variant string, planner int) (string, error) {
	text := fmt.Sprintf("SET planner = %d;\n", planner)
	for _, t := range tables {
		text += t.declaration(s.Dir)
	}
	return s.Write(view.Name+"-"+variant, text+view.Into(script.File(filepath.Join(s.out(), "rows.jsonl"))))
}

// run runs a script, and adds its rows to a bag.
func (s *survey) run(ctx context.Context, path string, rows script.Bag) (script.Cost, error) {
	defer os.RemoveAll(s.out())
	cost, err := script.Run(ctx, s.Dir, s.Program, "run", path)
	if err != nil {
		return cost, err
	}
	return cost, script.ReadRows(s.out(), rows.Add)
}
