package main

import (
	"os"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/markdown"
)

// TestManual finds the code of the manual in the program. The tests of the console run it in a browser.
func TestManual(t *testing.T) {
	source, err := os.ReadFile("main.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range markdown.Code(t, "../../docs/guides/embedding.md", "go") {
		if !strings.Contains(markdown.Unindent(string(source)), markdown.Unindent(block)) {
			t.Errorf("docs/guides/embedding.md shows code that the program does not have:\n%s", block)
		}
	}
}
