package outline

import (
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/bind"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
)

// FirstPath returns the first string that stands in place of a table, as in FROM 'sales.csv', or "". The grammar has no
// such form, so it is the text's first syntax error. That tells it from the string in IS DISTINCT FROM 'a'.
func FirstPath(text string) (path string, at Span) {
	s := &fault.Script{Text: text}
	var tokens []*ast.ScanToken
	err := fault.Try(func() {
		tokens = bind.Tokens(s)
		bind.Parse(s)
	})
	if err == nil {
		return "", Span{}
	}
	i := tokenAt(tokens, int32(err.At.Offset))
	if i == 0 || i == len(tokens) || text[tokens[i].Start] != '\'' || !beginsTable(tokens, i) {
		return "", Span{}
	}
	at = spanOf(tokens[i : i+1])
	return strings.ReplaceAll(text[at.Start+1:at.End-1], "''", "'"), at
}

// beginsTable reports whether token i follows FROM, JOIN, or a comma on the level of a FROM.
func beginsTable(tokens []*ast.ScanToken, i int) bool {
	if before := tokens[i-1].Token; before != comma {
		return before == ast.Token_FROM || before == ast.Token_JOIN
	}
	depth := 0
	for _, t := range slices.Backward(tokens[:i]) {
		switch {
		case t.Token == closing:
			depth++
		case t.Token == semicolon, t.Token == opening && depth == 0:
			return false
		case t.Token == opening:
			depth--
		case t.Token == ast.Token_FROM && depth == 0:
			return true
		}
	}
	return false
}
