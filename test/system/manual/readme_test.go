package manual

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/markdown"
)

// root is the directory of the checkout.
const root = "../../.."

// TestReadmeCode finds the README's code in the tutorial's program, which TestLessons runs.
func TestReadmeCode(t *testing.T) {
	program := markdown.Unindent(markdown.Code(t, root+"/docs/start/first-flow.md", "go")[0])
	for _, code := range markdown.Code(t, root+"/README.md", "go") {
		for part := range strings.SplitSeq(markdown.Unindent(code), "\n\n") {
			if !strings.Contains(program, part) {
				t.Errorf("the README shows code that the tutorial's program does not have:\n%s", part)
			}
		}
	}
}

// TestReadmeCommands allows only commands that CI runs: the first in TestMainCommand, the second as make test.
func TestReadmeCommands(t *testing.T) {
	var got []string
	for line := range strings.Lines(strings.Join(markdown.Code(t, root+"/README.md", "sh"), "")) {
		command, _, _ := strings.Cut(line, "#")
		got = append(got, strings.TrimSpace(command))
	}
	if want := []string{"go run ./examples/flights", "go test ./..."}; !slices.Equal(got, want) {
		t.Errorf("the README has the commands %q, want %q", got, want)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
