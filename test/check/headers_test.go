package check

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// checkIfHeaders refuses an unrelated statement in the header of an if. Readers do not look for a change of state
// there.
func checkIfHeaders(t *tree) {
	for _, f := range slices.Concat(t.product, t.tests) {
		for n := range ast.Preorder(f.File) {
			if s, ok := n.(*ast.IfStmt); ok && s.Init != nil && !ownsInit(s) {
				t.report(s, "the condition does not use the statement before it; move that to a separate line")
			}
		}
	}
}

// ownsInit reports whether the header of an if declares variables, or changes one that the condition mentions.
func ownsInit(s *ast.IfStmt) bool {
	assigned := map[string]bool{}
	switch init := s.Init.(type) {
	case *ast.AssignStmt:
		if init.Tok == token.DEFINE {
			return true
		}
		for _, left := range init.Lhs {
			assigned[types.ExprString(left)] = true
		}
	case *ast.IncDecStmt:
		assigned[types.ExprString(init.X)] = true
	}
	for n := range ast.Preorder(s.Cond) {
		if e, ok := n.(ast.Expr); ok && assigned[types.ExprString(e)] {
			return true
		}
	}
	return false
}
