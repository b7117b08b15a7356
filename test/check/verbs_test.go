package check

import (
	"go/ast"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// notVerbs have the types of verbs in their signatures, but add no step.
const notVerbs = "Define MaxBehind Removed To"

// TestVerbsAreListed requires the same line for each verb in the manual and in the overview of package dataflow.
func TestVerbsAreListed(t *testing.T) {
	const page, overview = "docs/reference/verbs.md", "dataflow/doc.go"
	inPage := verbLines(t, page, "(?m)^- `(\\w+)` (.*)$")
	inOverview := verbLines(t, overview, `(?m)^//   - \[(\w+)\] (.*)$`)

	var verbs []string
	for _, f := range load(t, os.DirFS("../../dataflow")).product {
		for _, decl := range f.Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if ok && f.dir == "." && fn.Recv == nil && fn.Name.IsExported() &&
				mentions(fn.Type, verbTypes) && !match(notVerbs, fn.Name.Name) {
				verbs = append(verbs, fn.Name.Name)
			}
		}
	}
	for _, verb := range verbs {
		if a, b := inPage[verb], inOverview[verb]; a == "" || a != b {
			t.Errorf("%s needs the same line in both files: %s has %q, and %s has %q", verb, page, a, overview, b)
		}
	}
	for name := range inPage {
		if !slices.Contains(verbs, name) {
			t.Errorf("%s lists %s, which is not a verb", page, name)
		}
	}
}

// verbLines returns the descriptions in a file by name, without markup. The pattern captures name and description.
func verbLines(t *testing.T, path, pattern string) map[string]string {
	t.Helper()
	text, err := os.ReadFile("../../" + path)
	if err != nil {
		t.Fatal(err)
	}
	lines, plain := map[string]string{}, strings.NewReplacer("`", "", "[", "", "]", "")
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1) {
		lines[m[1]] = plain.Replace(m[2])
	}
	return lines
}
