package check

import "go/ast"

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
	isErrorText := func(e ast.Expr) bool {
		call, ok := e.(*ast.CallExpr)
		if !ok {
			return false
		}
		s, ok := call.Fun.(*ast.SelectorExpr)
		return ok && s.Sel.Name == "Error" && len(call.Args) == 0
	}
	isLiteral := func(_ *file, e ast.Expr) bool {
		literal, ok := e.(*ast.BasicLit)
		return ok && literal.Value != `""`
	}
	textRule{
		isSource: isErrorText, isFixed: isLiteral, readers: errorTextReaders, listName: "errorTextReaders",
		advice: "searches the text of an error; use errors.Is or a field",
	}.check(t)
}
