package main

import (
	"os"
	"path/filepath"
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
		files, _ := filepath.Glob(dir + "/*_test.go") // the pattern is valid
		declares := func(file string) bool {
			text, err := os.ReadFile(file)
			return err == nil && strings.Contains(string(text), "\nfunc "+function+"(")
		}
		if !slices.ContainsFunc(files, declares) {
			t.Errorf("%s has no test %s", dir, function)
		}
	}
}
