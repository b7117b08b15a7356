package mqtt

import (
	"regexp"
	"strings"
	"testing"
)

// TestOverlap compares all short filters with regular expressions on all short topics.
func TestOverlap(t *testing.T) {
	paths := func(most int, levels ...string) []string {
		all := levels
		for i := 0; strings.Count(all[i], "/") < most-1; i++ {
			for _, level := range levels {
				all = append(all[:len(all):len(all)], all[i]+"/"+level)
			}
		}
		return all
	}
	topics := paths(4, "a", "b", "")
	matches := map[string]map[string]bool{}
	for _, filter := range paths(3, "a", "b", "", "+", "#") {
		if !isFilter(filter) {
			continue
		}
		pattern := regexp.MustCompile("^" + strings.NewReplacer("+", "[^/]*", "/#", "(/.*)?", "#", ".*").Replace(filter) + "$")
		matches[filter] = map[string]bool{}
		for _, topic := range topics {
			if pattern.MatchString(topic) {
				matches[filter][topic] = true
			}
		}
	}
	for a := range matches {
		for b := range matches {
			want := false
			for topic := range matches[a] {
				want = want || matches[b][topic]
			}
			if overlap(a, b) != want {
				t.Errorf("overlap(%q, %q) is not %t", a, b, want)
			}
		}
	}
	if overlap("#", "$SYS/a") || !overlap("$SYS/#", "$SYS/a") {
		t.Error("a wildcard at the start must not match $")
	}
}

func TestBadFilters(t *testing.T) {
	for _, filters := range [][]string{
		nil, {""}, {"a/#/b"}, {"a+"}, {"a\x00"}, {"$share/g"}, {"a/+", "+/b"}, {"$share/g/a", "a"},
	} {
		if checkFilters(filters) == nil {
			t.Errorf("%q are accepted", filters)
		}
	}
}
