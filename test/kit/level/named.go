package main

import (
	"regexp"
	"slices"
	"strings"
)

var (
	codeSpan  = regexp.MustCompile("`[^`]+`")
	directory = regexp.MustCompile("^`[a-z0-9/-]+`$")
	testName  = regexp.MustCompile(`([\w/]+\.)?\b(Test|Fuzz|Benchmark|Example)[A-Z_]\w*`)
)

// namedTests returns the tests that a page of Markdown names, sorted. A name is the directory of a package, a dot and
// a test or fuzz target. In a table whose last column is "tests", a directory alone stands for its package.
func namedTests(page string) (names []string) {
	inTable := false
	for line := range strings.Lines(page) {
		for _, name := range testsNamed(line) {
			if strings.Contains(name, ".Test") || strings.Contains(name, ".Fuzz") {
				names = append(names, name)
			}
		}
		row, isRow := strings.CutSuffix(strings.TrimSpace(line), "|")
		last := strings.TrimSpace(row[strings.LastIndex(row, "|")+1:])
		inTable = isRow && (inTable || last == "tests")
		for _, span := range codeSpan.FindAllString(last, -1) {
			if inTable && directory.MatchString(span) {
				names = append(names, strings.Trim(span, "`"))
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func testsNamed(line string) (names []string) {
	for _, span := range codeSpan.FindAllString(line, -1) {
		names = append(names, testName.FindAllString(span, -1)...)
	}
	return names
}
