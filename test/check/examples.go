package check

import (
	"go/ast"
	"go/doc"
	"slices"
	"strings"
)

// exampleDirs are the packages that flows use.
var exampleDirs = []string{
	"dataflow", "dataflow/agg", "dataflow/file", "dataflow/format", "dataflow/gen", "dataflow/objects",
	"dataflow/parquet",
	"dataflow/pattern", "dataflow/table", "dataflow/transfer", "dataflow/window",
}

// verbTypes are the types in the signatures of verbs. A function without any of them is an option or a handle.
var verbTypes = []string{"Graph", "Stream", "Keyed", "Windowed", "Table", "Side", "Aggregate", "Spec"}

// methodTypes are the types whose methods flows call.
var methodTypes = []string{"Context", "Value", "List", "MapState", "Distinct", "Table", "Spec", "Flow"}

var describing = []string{"String", "Validate", "ByEventTime", "Build", "Params"}

var exampleRules = []Rule{
	{"examples", "a reader learns a verb by its example, and the example is checked", checkExamples},
}

// checkExamples requires an Example with output for each verb. Some Example of the package or of dataflow must use
// each option, handle and method.
func checkExamples(t *Tree) (found []Finding) {
	own, used := map[string]bool{}, map[string]bool{}
	for _, f := range t.Go {
		if !f.IsTest() || !slices.Contains(exampleDirs, f.Dir()) {
			continue
		}
		for _, e := range doc.Examples(f.Syntax) {
			own[f.Dir()+"."+strings.SplitN(e.Name, "_", 2)[0]] = true
			if e.Output == "" && !e.EmptyOutput {
				found = append(found, f.at(e.Code.Pos(), "Example%s has no output to check", e.Name))
			}
			collectUses(f, used)
		}
	}
	for _, f := range t.Go {
		if !f.IsTest() && slices.Contains(exampleDirs, f.Dir()) {
			found = append(found, lackingExamples(f, own, used)...)
		}
	}
	return found
}

// collectUses adds the names that a file with Examples selects. Names in packages of the repository are added as
// directory.Name, and all other names, such as methods, as .Name.
func collectUses(f *File, used map[string]bool) {
	ast.Inspect(f.Syntax, func(n ast.Node) bool {
		sel, ok := n.(*ast.SelectorExpr)
		if !ok {
			return true
		}
		if pkg, name, imported := f.selected(n); imported {
			used[strings.TrimPrefix(pkg, Module+"/")+"."+name] = true
		} else {
			used["."+sel.Sel.Name] = true
		}
		return true
	})
}

func lackingExamples(f *File, own, used map[string]bool) (found []Finding) {
	for _, decl := range f.Syntax.Decls {
		fn, ok := decl.(*ast.FuncDecl)
		if !ok || !fn.Name.IsExported() || mentions(fn.Type, "Operator") {
			continue
		}
		name := fn.Name.Name
		switch {
		case fn.Recv == nil && own[f.Dir()+"."+name]:
		case fn.Recv == nil && mentions(fn.Type, verbTypes...):
			found = append(found, f.at(fn.Pos(), "%s has no Example%s", name, name))
		case fn.Recv == nil && !used[f.Dir()+"."+name]:
			found = append(found, f.at(fn.Pos(), "no Example uses %s", name))
		case fn.Recv != nil && mentions(fn.Recv, methodTypes...) && !slices.Contains(describing, name) &&
			!used["."+name]:
			found = append(found, f.at(fn.Pos(), "no Example uses the method %s", name))
		}
	}
	return found
}

// mentions reports whether a type or a list of parameters contains one of the names.
func mentions(n ast.Node, names ...string) (yes bool) {
	ast.Inspect(n, func(n ast.Node) bool {
		id, ok := n.(*ast.Ident)
		yes = yes || ok && slices.Contains(names, id.Name)
		return !yes
	})
	return yes
}
