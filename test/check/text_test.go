package check

import (
	"go/ast"
	"go/token"
	"maps"
	"path"
	"slices"
	"strings"
)

// A textRule keeps the product from searching some text, and from comparing it with fixed words.
type textRule struct {
	isSource func(ast.Expr) bool        // of the text
	isFixed  func(*file, ast.Expr) bool // words
	// readers has the functions that are exempt, by directory and name, with the reason.
	readers          map[string]string
	listName, advice string
}

func (r textRule) check(t *tree) {
	unused := maps.Clone(r.readers)
	for _, f := range t.product {
		for _, d := range f.Decls {
			function, ok := d.(*ast.FuncDecl)
			if !ok || match("test/...", f.dir) {
				continue
			}
			name := path.Base(f.dir) + "." + function.Name.Name
			for _, at := range r.decisions(f, function) {
				delete(unused, name)
				if r.readers[name] == "" {
					t.report(at, "%s %s, or list it in %s if the text is not ours", name, r.advice, r.listName)
				}
			}
		}
	}
	if slices.Contains(t.modules, ".") { // the repository, and not a canary
		for name := range unused {
			t.found = append(t.found, name+" searches no such text; remove it from "+r.listName)
		}
	}
}

// textSearches has the beginnings of the names by which strings, bytes and regexp search a text.
var textSearches = []string{
	"Contains", "Cut", "EqualFold", "Fields", "Find", "HasPrefix", "HasSuffix", "Index", "LastIndex", "Match",
	"Replace", "Split", "Sscan", "TrimPrefix", "TrimSuffix",
}

// decisions returns where a function searches the text, or compares it with fixed words. It follows the text through
// variables, but not into other functions.
func (r textRule) decisions(f *file, function ast.Node) (at []ast.Node) {
	texts := map[string]bool{} // names of variables
	var isText func(e ast.Expr) bool
	isText = func(e ast.Expr) bool {
		switch e := e.(type) {
		case *ast.Ident:
			return texts[e.Name]
		case *ast.BinaryExpr:
			return e.Op == token.ADD && (isText(e.X) || isText(e.Y))
		case *ast.CallExpr:
			return r.isSource(e) || slices.ContainsFunc(e.Args, isText)
		}
		return r.isSource(e)
	}
	isFixed := func(e ast.Expr) bool { return r.isFixed(f, e) }
	hasFixedCase := func(s ast.Stmt) bool { return slices.ContainsFunc(s.(*ast.CaseClause).List, isFixed) }

	ast.Inspect(function, func(n ast.Node) bool {
		isDecision := false
		switch n := n.(type) {
		case *ast.AssignStmt:
			for i, value := range n.Rhs {
				if name, ok := n.Lhs[i].(*ast.Ident); ok && name.Name != "_" && isText(value) {
					texts[name.Name] = true
				}
			}
		case *ast.BinaryExpr:
			isComparison := n.Op == token.EQL || n.Op == token.NEQ
			isDecision = isComparison && (isText(n.X) && isFixed(n.Y) || isFixed(n.X) && isText(n.Y))
		case *ast.SwitchStmt:
			isDecision = n.Tag != nil && isText(n.Tag) && slices.ContainsFunc(n.Body.List, hasFixedCase)
		case *ast.CallExpr:
			isDecision = slices.ContainsFunc(n.Args, isText) && searchesText(f, n, isFixed)
		}
		if isDecision {
			at = append(at, n)
		}
		return true
	})
	return at
}

// searchesText reports whether a call searches a text, or looks for one in a list of fixed words.
func searchesText(f *file, call *ast.CallExpr, isFixed func(ast.Expr) bool) bool {
	s, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || !slices.ContainsFunc(textSearches, func(p string) bool { return strings.HasPrefix(s.Sel.Name, p) }) {
		return false
	}
	if name, ok := s.X.(*ast.Ident); !ok || name.Name != "slices" {
		return true
	}
	list, ok := valueOf(f, call.Args[0]).(*ast.CompositeLit)
	return ok && slices.ContainsFunc(list.Elts, isFixed)
}

// valueOf returns the initial value of a variable of the file, or else e itself.
func valueOf(f *file, e ast.Expr) ast.Expr {
	name, isName := e.(*ast.Ident)
	ast.Inspect(f.File, func(n ast.Node) bool {
		if spec, ok := n.(*ast.ValueSpec); ok && isName && len(spec.Values) == 1 && spec.Names[0].Name == name.Name {
			e = spec.Values[0]
		}
		return true
	})
	return e
}
