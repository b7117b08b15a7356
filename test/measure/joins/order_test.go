package main

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"testing"
)

// TestDrawOrder checks that drawn orders differ, and keep all tables and conditions. The command compares their rows.
func TestDrawOrder(t *testing.T) {
	syntax := regexp.MustCompile(`\b(CROSS|LEFT|RIGHT|JOIN|ON|AND)\b`)
	words := func(query string) []string {
		all := regexp.MustCompile(`\w+`).FindAllString(syntax.ReplaceAllString(query, ""), -1)
		return slices.Sorted(slices.Values(all))
	}
	for _, view := range views {
		r, seen := rand.New(rand.NewPCG(1, 0)), map[string]bool{}
		for range 10 {
			drawn := drawOrder(r, view.Text)
			seen[drawn] = true
			if !slices.Equal(words(drawn), words(view.Text)) {
				t.Errorf("%s has become\n%s", view.Name, drawn)
			}
		}
		if len(seen) < 5 {
			t.Errorf("%s has %d different orders of 10", view.Name, len(seen))
		}
	}
}
