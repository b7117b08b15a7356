package check

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// errorTextReaders has the functions that may search the text of an error, by directory and name, with the reason.
var errorTextReaders = map[string]string{
	// Errors of libraries and servers that have no type.
	"command.convertUsageError": "urfave/cli",
	"kafka.connectionError":     "franz-go",
	"kafka.isCorrupt":           "franz-go",
	"member.joinNode":           "memberlist",
	"objects.transportRemedy":   "net/http",
	"plaintext.explainTime":     "package time",
	"postgres.absence":          "PostgreSQL",
	"schemas.serverError":       "encoding/json",
	"tiers.Measure":             "package context",
	"volume.isAny":              "Badger",

	// These work with any wording.
	"node.remainingWork": "joins lines",
	"node.shouldLog":     "drops digits, to tell a repeated log entry",
	"operator.Redact":    "finds the whole text of a wrapped error",
	"replica.ShouldLog":  "drops digits, to tell a repeated log entry",

	"lines.readHeader": "TODO: it rewrites the remedies of package file",
	"lines.refuse":     "TODO: it rewrites the remedies of package file",
}

// TestNoSearchOfErrorText keeps the product from deciding by the text of an error, which a new wording would break in
// silence. Errors have types and fields for that.
func TestNoSearchOfErrorText(t *testing.T) {
	files := token.NewFileSet()
	for _, top := range []string{"actors", "cluster", "dataflow", "governor"} {
		err := filepath.WalkDir(filepath.Join("..", "..", top), func(path string, d fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case d.Name() == "node_modules" || d.Name() == "testdata":
				return filepath.SkipDir
			case filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go"):
				return nil
			}
			source, err := os.ReadFile(path)
			if err != nil || !bytes.Contains(source, []byte(".Error()")) {
				return err
			}
			file, err := parser.ParseFile(files, path, source, parser.SkipObjectResolution)
			if err != nil {
				return err
			}
			for _, d := range file.Decls {
				f, ok := d.(*ast.FuncDecl)
				if !ok {
					continue
				}
				name := filepath.Base(filepath.Dir(path)) + "." + f.Name.Name
				if at := searchesOfErrorText(f); len(at) > 0 && errorTextReaders[name] == "" {
					t.Errorf("%v: %s searches the text of an error; use errors.Is or a field, or list it in "+
						"errorTextReaders if the error is a library's", files.Position(at[0]), name)
				}
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestSearchesOfErrorTextAreFound(t *testing.T) {
	for body, want := range map[string]int{
		`_ = strings.Contains(err.Error(), "x")`:                         1,
		`_ = strings.HasPrefix(why, ErrX.Error())`:                       1,
		`s := strings.ToLower(err.Error()); _ = pattern.MatchString(s)`:  1,
		`_ = replacer.Replace(err.Error()) + strings.TrimSpace(e.Error)`: 1,
		`_ = err.Error() == "EOF"`:                                       1,
		`_ = err.Error() == logged || strings.Contains(name, "x")`:       0,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func f() {"+body+"}", 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(searchesOfErrorText(file.Decls[0])); got != want {
			t.Errorf("%s: got %d searches, want %d", body, got, want)
		}
	}
}

// textSearches has the beginnings of the names by which strings, bytes and regexp search a text.
var textSearches = []string{
	"Contains", "Cut", "EqualFold", "Fields", "Find", "HasPrefix", "HasSuffix", "Index", "LastIndex", "Match",
	"Replace", "Split", "Sscan", "TrimPrefix", "TrimSuffix",
}

// searchesOfErrorText returns where a function searches a result of a method Error, or compares it with a literal. It
// follows the text through variables, but not into other functions.
func searchesOfErrorText(function ast.Node) (at []token.Pos) {
	texts := map[string]bool{} // names of variables
	var isText func(e ast.Expr) bool
	isText = func(e ast.Expr) bool {
		switch e := e.(type) {
		case *ast.Ident:
			return texts[e.Name]
		case *ast.BinaryExpr:
			return e.Op == token.ADD && (isText(e.X) || isText(e.Y))
		case *ast.CallExpr:
			s, ok := e.Fun.(*ast.SelectorExpr)
			return ok && s.Sel.Name == "Error" && len(e.Args) == 0 || slices.ContainsFunc(e.Args, isText)
		}
		return false
	}
	ast.Inspect(function, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.AssignStmt:
			for i, value := range n.Rhs {
				if name, ok := n.Lhs[i].(*ast.Ident); ok && name.Name != "_" && isText(value) {
					texts[name.Name] = true
				}
			}
		case *ast.BinaryExpr:
			literal, ok := n.Y.(*ast.BasicLit)
			if ok && (n.Op == token.EQL || n.Op == token.NEQ) && literal.Value != `""` && isText(n.X) {
				at = append(at, n.Pos())
			}
		case *ast.CallExpr:
			s, ok := n.Fun.(*ast.SelectorExpr)
			isSearch := func(prefix string) bool { return strings.HasPrefix(s.Sel.Name, prefix) }
			if ok && !isSlices(s.X) && slices.ContainsFunc(textSearches, isSearch) &&
				slices.ContainsFunc(n.Args, isText) {
				at = append(at, n.Pos())
			}
		}
		return true
	})
	return at
}

func isSlices(e ast.Expr) bool {
	name, ok := e.(*ast.Ident)
	return ok && name.Name == "slices"
}
