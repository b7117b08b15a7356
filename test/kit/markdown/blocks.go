// Package markdown reads the code blocks of the manual, so that tests can compile and run them.
package markdown

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// Block is the text between two lines of three backquotes.
type Block struct {
	Language string // the word after the opening backquotes; empty for the output of a program
	File     string // the word after the language, if any
	Text     string // whole lines
	Page     string // path of the Markdown file
	Section  string // the last heading of the second level
	Line     int    // of the opening backquotes, from 1
}

// Place returns the page and the line, for messages.
func (b Block) Place() string { return fmt.Sprintf("%s:%d", strings.TrimLeft(b.Page, "./"), b.Line) }

// Blocks returns the blocks of a file, in order.
func Blocks(t testing.TB, path string) (blocks []Block) {
	t.Helper()
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	inside, section, n := false, "", 0
	for line := range strings.Lines(string(page)) {
		n++
		info, isFence := strings.CutPrefix(strings.TrimSpace(line), "```")
		switch {
		case isFence && inside:
			inside = false
		case isFence:
			language, file, _ := strings.Cut(info, " ")
			inside, blocks = true, append(blocks, Block{language, file, "", path, section, n})
		case inside:
			blocks[len(blocks)-1].Text += line
		case strings.HasPrefix(line, "## "):
			section = strings.TrimSpace(line[3:])
		}
	}
	if inside {
		t.Fatalf("%s:%d: the block has no end", path, blocks[len(blocks)-1].Line)
	}
	return blocks
}

// Code returns the text of each block of a file that is in the given language. It fails the test if there is none.
func Code(t testing.TB, path, language string) (code []string) {
	t.Helper()
	for _, b := range Blocks(t, path) {
		if b.Language == language {
			code = append(code, b.Text)
		}
	}
	if len(code) == 0 {
		t.Fatalf("%s has no %s block", path, language)
	}
	return code
}

// Unindent removes the tabs at the start of each line, because the manual shows lines from within functions.
func Unindent(code string) string {
	var b strings.Builder
	for line := range strings.Lines(code) {
		b.WriteString(strings.TrimLeft(line, "\t"))
	}
	return b.String()
}
