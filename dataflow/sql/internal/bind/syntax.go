package bind

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"
	"github.com/sqlc-dev/oliphant/parser"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
)

// hints translate the syntax of other systems. A pattern matches the tokens around a syntax error, in upper case,
// with » before the token of the error, and with ' for each string.
var hints = []struct{ pattern, hint string }{
	{`WATERMARK »FOR`, "declare event time in WITH, as in event_time = 'at', disorder = '5 s'"},
	{`TABLE »?\(|DESCRIPTOR|\( »?TABLE`,
		"write a window as FROM tumble(bids, at, interval '1 min'), or with hop, cumulate or session"},
	{`FOR »?SYSTEM_TIME`, "write JOIN as_of(rates, o.at) r ON r.currency = o.currency"},
	{`MATCH_RECOGNIZE`, "MATCH_RECOGNIZE is not supported; use lag with OVER, or package pattern in Go"},
	{`»' =`, "write the names of options without quotes, as in WITH (connector = 'kafka')"},
	{`ENFORCED`, "write PRIMARY KEY without NOT ENFORCED"},
	{`EMIT »?(CHANGES|FINAL|ON)`, "leave EMIT out: changes come at each commit, and windows when they close"},
	{`CREATE »(STREAM|SOURCE|SINK)`, "write CREATE TABLE name (columns) WITH (connector = ...)"},
	{`STATEMENT »?SET`, "leave STATEMENT SET out: all statements of a script are one job"},
	{`(ROW|MAP|ARRAY|STRUCT) »?<`, "use jsonb for nested values, and a type such as text[] for arrays"},
	{`[(,] \S+ »AS`, "write a computed column as name type GENERATED ALWAYS AS (expression)"},
	{`QUALIFY`, "compute the rank in a subquery, and limit it in the WHERE of the query around that"},
	{`SET »'`, "write SET name = 'value', without quotes around the name"},
	{`»(CREATE|INSERT|INTO)\b`, "end the statement before with a semicolon"},
}

// locate returns the message of the parser's error for a text, and its offset in bytes.
func locate(text string, err error) (message string, offset int32) {
	e, ok := errors.AsType[*parser.Error](err)
	if !ok {
		return "syntax error", 0
	}
	runes := []rune(text)
	message, _, _ = strings.Cut(e.Message, "\n") // an open string has the rest of the script
	return message, int32(len(string(runes[:min(max(e.Cursorpos-1, 0), len(runes))])))
}

// subqueryAt returns the text of the query in parentheses that begins with a token, or "".
func subqueryAt(s *fault.Script, tokens []*ast.ScanToken, at int) string {
	if at == 0 || at == len(tokens) || !beginsQuery(tokens[at]) || tokens[at-1].Token != ast.Token_ASCII_40 {
		return ""
	}
	end := at
	for depth := 1; depth > 0 && end < len(tokens); end++ {
		depth += map[ast.Token]int{ast.Token_ASCII_40: 1, ast.Token_ASCII_41: -1}[tokens[end].Token]
	}
	return s.Text[tokens[at-1].Start:tokens[end-1].End]
}

func throwSyntax(s *fault.Script, tokens []*ast.ScanToken, err error) {
	message, offset := locate(s.Text, err)
	at, _ := slices.BinarySearchFunc(tokens, offset, compareStart)
	const maxLevels = 16
	for range maxLevels { // for an error in a subquery, the parser blames its first word
		text := subqueryAt(s, tokens, at)
		if _, err = parser.ParseToTree(text); err == nil {
			break
		}
		message, offset = locate(text, err)
		offset += tokens[at-1].Start
		at, _ = slices.BinarySearchFunc(tokens, offset, compareStart)
	}
	var near strings.Builder
	for i := max(at-5, 0); i < min(at+4, len(tokens)); i++ {
		text := strings.ToUpper(s.Text[tokens[i].Start:tokens[i].End])
		if tokens[i].Token == ast.Token_SCONST {
			text = "'"
		}
		if i == at {
			text = "»" + text
		}
		near.WriteString(text + " ")
	}
	hint := "the grammar is that of PostgreSQL"
	if at < len(tokens) && tokens[at].KeywordKind == ast.KeywordKind_RESERVED_KEYWORD {
		hint = "if this keyword is meant as a name, put it in double quotes; otherwise check the text before it"
	}
	for _, h := range slices.Backward(hints) {
		if regexp.MustCompile(h.pattern).MatchString(near.String()) {
			hint = h.hint
		}
	}
	fault.Throw(s.At(offset), "%.120s; %s", message, hint)
}
