package nats

import (
	"regexp"
	"strings"
	"testing"
)

// words returns all subjects of up to n of the tokens.
func words(n int, tokens ...string) (all []string) {
	all = append(all, tokens...)
	if n > 1 {
		for _, rest := range words(n-1, tokens...) {
			for _, token := range tokens {
				all = append(all, token+"."+rest)
			}
		}
	}
	return all
}

func TestFiltersAgainstRegexps(t *testing.T) {
	subjects, matches := words(4, "a", "b", "c"), map[string]map[string]bool{}
	for _, filter := range words(3, "a", "b", "*", ">") {
		if checkFilter(filter) != nil {
			continue
		}
		re := regexp.MustCompile("^" + strings.NewReplacer(".", `\.`, "*", `\w`, ">", ".+").Replace(filter) + "$")
		matches[filter] = map[string]bool{}
		for _, subject := range subjects {
			if re.MatchString(subject) {
				matches[filter][subject] = true
			}
		}
	}
	for a := range matches {
		for b := range matches {
			hasAll, hasAny := true, false
			for subject := range matches[b] {
				hasAll, hasAny = hasAll && matches[a][subject], hasAny || matches[a][subject]
			}
			both := enclose([]string{a, b})
			if covers(a, b) != hasAll || overlap(a, b) != hasAny || matches[both] == nil ||
				!covers(both, a) || !covers(both, b) {
				t.Errorf("%s and %s: covers %v, overlap %v, enclosed by %s", a, b, covers(a, b), overlap(a, b), both)
			}
		}
	}
}
