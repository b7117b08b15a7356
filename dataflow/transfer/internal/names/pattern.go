package names

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
)

// A pattern is a valid glob pattern for paths.
type pattern struct {
	elements []string // the parts between slashes
	anywhere bool     // the pattern had no slash, so its only element matches names in any directory
}

// anyDirs is the element that stands for any number of directories.
const anyDirs = "**"

// parse checks a pattern.
func parse(text string) (pattern, error) {
	fail := func(why string) (pattern, error) { return pattern{}, fmt.Errorf("pattern %q %s", text, why) }
	switch {
	case text == "":
		return fail("is empty")
	case strings.Contains(text, `\`):
		return fail("has a backslash; separate directories by slashes")
	case strings.HasPrefix(text, "/"):
		return fail("begins with a slash; patterns are relative to the directory that is read")
	}

	p := pattern{elements: strings.Split(strings.TrimSuffix(text, "/"), "/"), anywhere: !strings.Contains(text, "/")}
	for _, e := range p.elements {
		if e == "" || e == "." || e == ".." {
			return fail("has an element that no path has; remove empty elements and dots")
		}
		if _, err := path.Match(e, ""); errors.Is(err, path.ErrBadPattern) {
			return fail("has a bracket without an end")
		}
	}
	return p, nil
}

// matches reports whether the pattern matches a path or a directory above it.
func (p pattern) matches(elements []string) bool {
	if !p.anywhere {
		return matchPath(p.elements, elements, false)
	}
	return slices.ContainsFunc(elements, func(e string) bool { return matchName(p.elements[0], e) })
}

// matchesFile reports whether the pattern matches a path itself.
func (p pattern) matchesFile(file string) bool {
	if p.anywhere {
		return matchName(p.elements[0], path.Base(file))
	}
	return matchPath(p.elements, strings.Split(file, "/"), true)
}

// matchPath reports whether the elements of a pattern match the first elements of a path or, with whole, all of them.
func matchPath(pattern, elements []string, whole bool) bool {
	switch {
	case len(pattern) == 0:
		return !whole || len(elements) == 0
	case pattern[0] == anyDirs:
		for i := range len(elements) + 1 {
			if matchPath(pattern[1:], elements[i:], whole) {
				return true
			}
		}
		return false
	case len(elements) == 0 || !matchName(pattern[0], elements[0]):
		return false
	}
	return matchPath(pattern[1:], elements[1:], whole)
}

func matchName(pattern, name string) bool {
	ok, err := path.Match(pattern, name)
	return ok && err == nil
}
