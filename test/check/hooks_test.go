package check

import (
	"go/ast"
	"go/types"
	"strings"
)

// checkHooks requires a row in the table of hooks for each interface that some call of operator.As looks for.
// Otherwise its near misses would get no warning.
func checkHooks(t *tree) {
	listed := map[string]bool{}
	for _, f := range t.product {
		if t.fset.Position(f.Pos()).Filename == "dataflow/operator/hooks.go" {
			for _, name := range identifiers(f.File) {
				listed[name] = true
			}
		}
	}
	for _, f := range t.product {
		for n := range ast.Preorder(f.File) {
			as, ok := n.(*ast.IndexExpr)
			if !ok || f.qualified(as.X) != "operator.As" {
				continue
			}
			// The table has the interface outbox.Store as outboxStore.
			pkg, name, _ := strings.Cut(f.qualified(as.Index), ".")
			if match("format operator outbox", pkg) && !listed[strings.TrimPrefix(pkg, "operator")+name] {
				t.report(as, "%s.%s is not in the table of dataflow/operator/hooks.go", pkg, name)
			}
		}
	}
}

// qualified returns the source of an expression. A bare name gets the name of its package.
func (f *file) qualified(e ast.Expr) string {
	if id, ok := e.(*ast.Ident); ok {
		return f.Name.Name + "." + id.Name
	}
	return types.ExprString(e)
}
