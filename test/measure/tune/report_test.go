package main

import (
	"strings"
	"testing"
)

// TestTablesOfOneSection checks that a report has no table for a section that did not run.
func TestTablesOfOneSection(t *testing.T) {
	for section, want := range map[string]string{simulated: "## Simulated", live: "## Live", predicted: "## Live"} {
		got := tables([]result{{trial: trial{Section: section, Input: inputs[0].name, Method: tuner}}})
		if !strings.Contains(got, want) || strings.Count(got, "## ") != 1 {
			t.Errorf("section %s: want only the table %q, got:\n%s", section, want, got)
		}
	}
}
