package check

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

var (
	codeBlock = regexp.MustCompile("(?ms)^```.*?^```$")
	codeSpan  = regexp.MustCompile("`([^`\n]+)`")
)

// missingPaths returns the paths in the code spans of a page that the repository lacks. A span is a path if it begins
// with a directory of the root, or names a source file. Paths count from the root, so a bare file name is missing.
func missingPaths(root fs.FS, page string) (missing []string) {
	for _, span := range codeSpan.FindAllStringSubmatch(codeBlock.ReplaceAllString(page, ""), -1) {
		name := span[1]
		top, _, hasSlash := strings.Cut(name, "/")
		_, err := fs.Stat(root, top)
		isPath := hasSlash && err == nil || match(".go .proto .sql", path.Ext(name))
		if _, err := fs.Stat(root, name); isPath && err != nil {
			missing = append(missing, name)
		}
	}
	return missing
}

func TestPathsOfArchitectureExist(t *testing.T) {
	page, err := os.ReadFile("../../ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range missingPaths(os.DirFS("../.."), string(page)) {
		t.Errorf("ARCHITECTURE.md names %s, which does not exist; give its whole path from the root", name)
	}
}

func TestMissingPathsAreFound(t *testing.T) {
	root := fstest.MapFS{"actors/host/a.go": {}}
	page := "`actors/host/a.go`, `actors/host`, `orders/rows`, `plan.Step`\n```\n`c.go`\n```\n" +
		"`actors/host/b.go`, `actors/gone`, `a.go`"
	want := []string{"actors/host/b.go", "actors/gone", "a.go"}
	if got := missingPaths(root, page); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
