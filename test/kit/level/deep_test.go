package main

import (
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"
)

// TestDeepTestsExist keeps the gate from accepting an invariant whose test or part is gone.
func TestDeepTestsExist(t *testing.T) {
	t.Chdir("../../..")
	parts, err := os.ReadFile("test/deep.mk")
	if err != nil {
		t.Fatal(err)
	}
	for name, part := range deepTests {
		if !strings.Contains(string(parts), "\ndeep/"+part+":") {
			t.Errorf("%s is left to the part %s, which test/deep.mk lacks", name, part)
		}
		dir, function, _ := strings.Cut(name, ".")
		files, _ := fs.Glob(os.DirFS(dir), "*_test.go") // the pattern is valid
		functions, err := taggedTests(dir, files)
		if err != nil || !slices.Contains(functions, function) {
			t.Errorf("%s has no tagged test %s; error %v", dir, function, err)
		}
	}
}
