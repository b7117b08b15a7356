package check

import (
	"go/ast"
	"go/token"
	"maps"
	"path"
	"slices"
	"strings"
)

// errorTextReaders has the functions that may search the text of an error, by directory and name, with the reason.
var errorTextReaders = map[string]string{
	// Errors of libraries and servers that have no type.
	"client.joinTries":          "pgx",
	"client.Remedy":             "pgx has no type for the stage at which a login has timed out",
	"command.convertUsageError": "urfave/cli",
	"kafka.isCorrupt":           "franz-go",
	"kafka.isUnsupported":       "franz-go",
	"kafka.loginRemedy":         "franz-go",
	"member.joinNode":           "memberlist",
	"schemas.serverError":       "encoding/json",
	"volume.isAny":              "Badger",

	// These work with any wording.
	"drivertest.WantError": "only tests call it",
	"node.remainingWork":   "joins lines",
	"operator.Redact":      "finds the whole text of a wrapped error",
	"replica.ShouldLog":    "drops digits, to tell a repeated log entry",
}

// checkErrorText keeps the product from deciding by the text of an error, which a new wording would break in silence.
// Errors have types and fields for that.
func checkErrorText(t *tree) {
	unused := maps.Clone(errorTextReaders)
	for _, f := range t.product {
		for _, d := range f.Decls {
			function, ok := d.(*ast.FuncDecl)
			if !ok || match("test/...", f.dir) {
				continue
			}
			name := path.Base(f.dir) + "." + function.Name.Name
			for _, at := range searchesOfErrorText(function) {
				delete(unused, name)
				if errorTextReaders[name] == "" {
					t.report(at, "%s searches the text of an error; use errors.Is or a field, or list it in "+
						"errorTextReaders if the error is a library's", name)
				}
			}
		}
	}
	if slices.Contains(t.modules, ".") { // the repository, and not a canary
		for name := range unused {
			t.found = append(t.found, name+" searches no text of an error; remove it from errorTextReaders")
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
func searchesOfErrorText(function ast.Node) (at []ast.Node) {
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
				at = append(at, n)
			}
		case *ast.CallExpr:
			s, ok := n.Fun.(*ast.SelectorExpr)
			isSearch := func(prefix string) bool { return strings.HasPrefix(s.Sel.Name, prefix) }
			if ok && !isSlices(s.X) && slices.ContainsFunc(textSearches, isSearch) &&
				slices.ContainsFunc(n.Args, isText) {
				at = append(at, n)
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
