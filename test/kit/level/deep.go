package main

import (
	"maps"
	"slices"
)

// deepTests has the tests of test/INVARIANTS.md that the gate does not run, each with the part of the deep tier that
// does. A part is a level of that name.
var deepTests = map[string]string{
	"dataflow/postgres/internal/month.TestMonth": "long-connectors",
	"test/system/e2e.TestWide":                   "long-system",
	"test/released.TestUpgrade":                  "upgrade",
	"test/system/kubernetes.TestReplay":          "kubernetes",
}

// requireDeepTests adds a problem for each test that the gate leaves to this level, unless it has passed.
func (r *result) requireDeepTests() {
	proven := map[string]bool{}
	r.addProven(proven)
	for _, name := range slices.Sorted(maps.Keys(deepTests)) {
		if deepTests[name] == r.Level && !proven[name] {
			r.problem("%s has not passed, and test/kit/level/deep.go leaves it to this part", name)
		}
	}
}
