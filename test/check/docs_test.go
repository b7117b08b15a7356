package check

import (
	"go/ast"
	"go/doc"
	"slices"
	"strings"
)

// checkDocs requires a comment for each package and for each name that can be imported.
func checkDocs(t *tree) {
	done := map[string]bool{}
	for _, f := range t.product {
		done[f.dir] = done[f.dir] || f.Doc.Text() != ""
	}
	for _, f := range t.product {
		if !done[f.dir] {
			t.report(f.Name, "%s has no package comment", f.dir)
			done[f.dir] = true
		}
		for _, decl := range f.Decls {
			for _, id := range undocumented(decl) {
				if id.IsExported() && f.Name.Name != "main" {
					t.report(id, "exported %s has no doc comment", id.Name)
				}
			}
		}
	}
}

// undocumented accepts one comment for a group of constants or variables, and none for methods of unexported types.
func undocumented(decl ast.Decl) (bare []*ast.Ident) {
	switch d := decl.(type) {
	case *ast.FuncDecl:
		if d.Doc.Text() == "" && (d.Recv == nil || ast.IsExported(identifiers(d.Recv.List[0].Type)[0])) {
			bare = append(bare, d.Name)
		}
	case *ast.GenDecl:
		for _, spec := range d.Specs {
			switch s := spec.(type) {
			case *ast.TypeSpec:
				if s.Doc.Text() == "" && (d.Lparen.IsValid() || d.Doc.Text() == "") {
					bare = append(bare, s.Name)
				}
			case *ast.ValueSpec:
				if s.Doc.Text()+s.Comment.Text()+d.Doc.Text() == "" {
					bare = append(bare, s.Names...)
				}
			}
		}
	}
	return bare
}

const (
	// language has the packages that flows use.
	language = `dataflow dataflow/agg dataflow/file dataflow/format dataflow/gen dataflow/objects dataflow/parquet
		dataflow/pattern dataflow/table dataflow/transfer dataflow/window`
	// verbTypes are in the signatures of verbs. A function without any of them is an option or a handle.
	verbTypes = "Graph Stream Keyed Windowed Table Side Aggregate Spec"
	// methodTypes have methods that flows call, except those that only describe the value.
	methodTypes = "Context Value List MapState Distinct Table Spec Flow"
	describing  = "String Validate ByEventTime Build Params"
)

// checkExamples requires an Example with output for each verb. Some Example must use each option, handle and method.
func checkExamples(t *tree) {
	own, used := map[string]bool{}, map[string]bool{} // by directory.Name; methods have no directory
	for _, f := range t.tests {
		examples := doc.Examples(f.File)
		if len(examples) == 0 || !match(language, f.dir) {
			continue
		}
		for _, e := range examples {
			name, _, _ := strings.Cut(e.Name, "_")
			own[f.dir+"."+name] = true
			if e.Output == "" && !e.EmptyOutput {
				t.report(e.Code, "Example%s has no output to check", e.Name)
			}
		}
		for n := range ast.Preorder(f.File) {
			if sel, ok := n.(*ast.SelectorExpr); ok {
				used[strings.TrimPrefix(f.packageOf(sel), module+"/")+"."+sel.Sel.Name] = true
			}
		}
	}

	for _, f := range t.product {
		for _, decl := range f.Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if !ok || !fn.Name.IsExported() || !match(language, f.dir) || mentions(fn.Type, "Operator") {
				continue
			}
			switch name := fn.Name.Name; {
			case fn.Recv != nil:
				if mentions(fn.Recv, methodTypes) && !match(describing, name) && !used["."+name] {
					t.report(fn, "no Example uses the method %s", name)
				}
			case own[f.dir+"."+name]:
			case mentions(fn.Type, verbTypes):
				t.report(fn, "%s has no Example%[1]s", name)
			case !used[f.dir+"."+name]:
				t.report(fn, "no Example uses %s", name)
			}
		}
	}
}

// mentions reports whether a type or a list of parameters contains one of the names.
func mentions(n ast.Node, names string) bool {
	return slices.ContainsFunc(identifiers(n), func(id string) bool { return match(names, id) })
}

func identifiers(root ast.Node) (names []string) {
	for n := range ast.Preorder(root) {
		if id, ok := n.(*ast.Ident); ok {
			names = append(names, id.Name)
		}
	}
	return names
}
