package outline

import (
	"strings"

	"github.com/sqlc-dev/oliphant/ast"
)

// An Operator is a use of an operator without a schema.
type Operator struct {
	Symbol string
	Offset int
}

// impliedOperators has the operators that PostgreSQL looks up by name for a keyword.
var impliedOperators = map[string][]string{
	"between": {"<", "<=", ">", ">="}, "like": {"~~", "!~~"}, "ilike": {"~~*", "!~~*"}, "in": {"=", "<>"},
	"distinct": {"="}, "nullif": {"="}, "!=": {"<>"},
}

// operator adds the operators that a token stands for, if any.
func (w *walker) operator(token string, offset int32) {
	symbols := impliedOperators[strings.ToLower(token)]
	if symbols == nil && strings.Trim(token, "+-*/<>=~!@#%^&|`?") == "" {
		symbols = []string{token}
	}
	for _, symbol := range symbols {
		w.operators = append(w.operators, Operator{symbol, int(offset)})
	}
}

// namedOperator adds the operators of a name in the syntax tree, such as + or NOT BETWEEN.
func (w *walker) namedOperator(name []*ast.Node, offset int32) {
	if len(name) != 1 {
		return
	}
	for token := range strings.FieldsSeq(words(name)[0]) {
		w.operator(token, offset)
	}
}
