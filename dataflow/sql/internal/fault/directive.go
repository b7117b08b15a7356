package fault

import (
	"cmp"
	"fmt"
	"strings"
)

const directive = "\n-- flyball:line "

// Directive returns a comment on a separate line, which gives the next line a number and a source for messages, as
// #line does in C. The empty source is the script's file.
func Directive(line int, source string) string {
	if source == "" {
		return fmt.Sprintf("%s%d\n", directive, line)
	}
	return fmt.Sprintf("%s%d %q\n", directive, line, source)
}

// HasDirectives reports whether the script has a [Directive].
func (s *Script) HasDirectives() bool { return strings.Contains(s.Text, directive) }

// origin returns the source and the line of a byte.
func (s *Script) origin(offset int) (source string, line int) {
	before, first := s.Text[:offset], 1
	if i := strings.LastIndex(before, directive); i >= 0 {
		words, rest, _ := strings.Cut(before[i+len(directive):], "\n")
		if n, _ := fmt.Sscanf(words, "%d %q", &first, &source); n > 0 { // the source is optional
			before = rest
		}
	}
	return cmp.Or(source, s.File), first + strings.Count(before, "\n")
}
