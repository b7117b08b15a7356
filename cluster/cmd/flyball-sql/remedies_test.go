package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/golden"
)

var (
	// goName matches advice for Go: an exported name, a tag, or a flag of a connector's struct.
	goName = regexp.MustCompile(`(\b[a-z]{3,}|%(\[\d\])?[sv])\.[A-Z]\w+|\b([A-Z][a-z]+|ID)([A-Z][a-z]+|URL|IDs?)+\b|` +
		`\boption [A-Z]\w+|\b(tags?|pointer|TTL)\b| -(kafka|store|postgres|registry)-[a-z-]+`)
	verb = regexp.MustCompile(`%(\.0)?[a-z]`)
)

// TestMessagesAdviseSQL reads the strings of all packages in the program. Each phrase must have words in SQL. Other
// names of Go are listed in testdata/go-only.txt: if no script can cause a new message, add it there with -rewrite.
func TestMessagesAdviseSQL(t *testing.T) {
	const list = `{{range .GoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}`
	out, err := exec.Command("go", "list", "-deps", "-f", "{{if .DepOnly}}"+list+"{{end}}").Output()
	must(t, err)
	var goOnly strings.Builder
	said := map[string]string{} // files by phrase
	for _, path := range slices.Sorted(strings.SplitSeq(string(out), "\n")) {
		name, isOurs := strings.CutPrefix(path, root+string(filepath.Separator))
		if !isOurs || strings.HasPrefix(name, "proto") {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		must(t, err)
		if names := goNames(f, func(phrase string) { said[phrase] = name }); names != nil {
			fmt.Fprintf(&goOnly, "%s: %s\n", name, strings.Join(names, ", "))
		}
	}
	golden.Compare(t, "go-only.txt", goOnly.String())

	for _, p := range phrases {
		if said[p.inGo] == "" {
			t.Errorf("no message has the phrase %q, or it is listed twice", p.inGo)
		}
		delete(said, p.inGo)
		if goName.MatchString(p.inSQL) || len(verb.FindAllString(p.inGo, -1)) != len(verb.FindAllString(p.inSQL, -1)) {
			t.Errorf("%q names Go, or has other verbs than %q", p.inSQL, p.inGo)
		}
	}
	for phrase, file := range said {
		t.Errorf("%s: remedies.go has no words for %q", file, phrase)
	}
}

// goNames returns the names of Go in the messages of a file, and calls say for its phrases.
func goNames(f *ast.File, say func(string)) (names []string) {
	sayers := []string{"remedy.Say", "remedy.Error"}
	if f.Name.Name == "stats" {
		sayers = append(sayers, "say")
	}
	ast.Inspect(f, func(n ast.Node) bool {
		if _, isField := n.(*ast.Field); isField { // its only string is its tag
			return false
		}
		call, isCall := n.(*ast.CallExpr)
		if isCall && slices.Contains(sayers, types.ExprString(call.Fun)) {
			if !strings.HasPrefix(types.ExprString(call.Args[0]), "remedy.") { // go-only.txt has the constants
				phrase, _ := stringOf(call.Args[0])
				say(phrase)
			}
			return false
		}
		text, isString := stringOf(n)
		if strings.Contains(text, " ") {
			names = append(names, goName.FindAllString(text, -1)...)
		}
		return !isString
	})
	slices.Sort(names)
	return slices.Compact(names)
}

// stringOf returns the value of a string literal, or of a sum of them.
func stringOf(n ast.Node) (text string, ok bool) {
	switch n := n.(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(n.Value)
		return text, err == nil
	case *ast.BinaryExpr:
		x, isX := stringOf(n.X)
		if y, isY := stringOf(n.Y); isX && isY {
			return x + y, true
		}
	}
	return "", false
}
