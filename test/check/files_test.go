package check

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
)

// checkSyncs refuses a function that opens something for reading and syncs it, which is how a directory is synced.
// Windows refuses that for files, too.
func checkSyncs(t *tree) {
	for _, f := range t.product {
		if match("dataflow/durable test/...", f.dir) {
			continue
		}
		for _, decl := range f.Decls {
			var readOnly []string
			for n := range ast.Preorder(decl) {
				if s, ok := n.(*ast.AssignStmt); ok && opensForReading(s.Rhs[0]) {
					readOnly = append(readOnly, types.ExprString(s.Lhs[0]))
				}
				if syncsOneOf(n, readOnly) {
					t.report(n, "call durable.SyncDir for a directory, and open a file for writing to sync it: "+
						"Windows and some shares refuse this sync")
				}
			}
		}
	}
}

func opensForReading(e ast.Expr) bool {
	call, ok := e.(*ast.CallExpr)
	if !ok {
		return false
	}
	return match("os.Open root.Open os.OpenInRoot paths.OpenShared", types.ExprString(call.Fun)) ||
		slices.ContainsFunc(call.Args, func(arg ast.Expr) bool {
			_, isCall := arg.(*ast.CallExpr)
			return !isCall && strings.Contains(types.ExprString(arg), "O_RDONLY")
		})
}

// syncsOneOf reports whether a node syncs one of some variables, or passes a sync to a call that opens for reading.
func syncsOneOf(n ast.Node, names []string) bool {
	isSync := func(e ast.Expr) bool {
		sel, ok := e.(*ast.SelectorExpr)
		return ok && match("Sync SyncFile Fsync Fdatasync", sel.Sel.Name)
	}
	isNamed := func(e ast.Expr) bool { return slices.Contains(names, types.ExprString(e)) }
	switch n := n.(type) {
	case *ast.SelectorExpr:
		return isSync(n) && isNamed(n.X)
	case *ast.CallExpr:
		return isSync(n.Fun) && slices.ContainsFunc(n.Args, isNamed) ||
			opensForReading(n) && slices.ContainsFunc(n.Args, isSync)
	}
	return false
}

// tempUsers are the files that may use the temporary directory or the home. They do so at the start of a command.
const tempUsers = `actors/preview.go actors/snapshot/temp.go cluster/command/bucketcheckpoints.go cluster/command/dev.go
	cluster/cmd/flyball-transfer/defaults.go examples/... test/...`

// checkTempDirs keeps the product from needing what a locked-down container lacks.
func checkTempDirs(t *tree) {
	for _, f := range t.product {
		if match(tempUsers, t.fset.File(f.Pos()).Name()) {
			continue
		}
		for n := range ast.Preorder(f.File) {
			call, ok := n.(*ast.CallExpr)
			if !ok {
				continue
			}
			name := types.ExprString(call.Fun)
			if match("os.TempDir os.UserCacheDir os.UserConfigDir os.Symlink", name) ||
				match("os.MkdirTemp os.CreateTemp", name) && types.ExprString(call.Args[0]) == `""` {
				t.report(call, "use plain files in the state directory: a container may have no other place to write")
			}
		}
	}
}
