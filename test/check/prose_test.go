package check

import (
	"go/ast"
	"go/token"
	"path"
	"slices"
	"strings"
)

// proseFields name the fields that hold text for people, above all the kind of a step, which options extend.
var proseFields = strings.Fields("Kind Cause Detail Hint Message Problem Reason Remedy Summary Title Warning Why")

// proseReaders has the functions that may search such a field, by directory and name, with the reason.
var proseReaders = map[string]string{
	// PgBouncer has one code for all its refusals.
	"client.isRefusal":          "PgBouncer",
	"client.isRefusedParameter": "PgBouncer",
	"client.isStatementMode":    "PgBouncer",

	// AMQP has no field for the type of a queue. With another wording, a source reads it in a way that suits all types.
	"rabbitmq.checkType": "RabbitMQ",

	// These work with any wording.
	"bind.locate":          "takes the first line",
	"cluster.Status":       "ends a sentence",
	"command.statusOfCopy": "takes the first line",
	"objects.errorIn":      "ends a sentence",
}

// checkProse keeps the product from deciding by text that is meant for people. Steps have verbs and properties for
// that, and findings and warnings have types.
func checkProse(t *tree) {
	constants := map[string]bool{}
	for _, f := range t.product {
		for _, name := range textConstants(f) {
			constants[name] = true
		}
	}
	isWords := func(f *file, e ast.Expr) bool {
		switch e := e.(type) {
		case *ast.Ident:
			return constants[path.Base(f.dir)+"."+e.Name]
		case *ast.SelectorExpr:
			return constants[path.Base(f.packageOf(e))+"."+e.Sel.Name]
		}
		return isWordsLiteral(e)
	}
	isProse := func(e ast.Expr) bool {
		s, ok := e.(*ast.SelectorExpr)
		return ok && slices.Contains(proseFields, s.Sel.Name)
	}
	textRule{
		isSource: isProse, isFixed: isWords, readers: proseReaders, listName: "proseReaders",
		advice: "decides by text for people; use Step.Verb, Step.Has or a typed field",
	}.check(t)
}

// isWordsLiteral reports whether e is a string of more than one letter. A single one is a code, as in pg_class.
func isWordsLiteral(e ast.Expr) bool {
	literal, ok := e.(*ast.BasicLit)
	return ok && literal.Kind == token.STRING && len(literal.Value) > len(`"r"`)
}

// textConstants returns a file's constants that are words without a type, each after its package.
func textConstants(f *file) (names []string) {
	ast.Inspect(f.File, func(n ast.Node) bool {
		if d, ok := n.(*ast.GenDecl); ok && d.Tok == token.CONST {
			for _, spec := range d.Specs {
				spec := spec.(*ast.ValueSpec)
				for i, value := range spec.Values {
					if spec.Type == nil && isWordsLiteral(value) {
						names = append(names, path.Base(f.dir)+"."+spec.Names[i].Name)
					}
				}
			}
		}
		return true
	})
	return names
}
