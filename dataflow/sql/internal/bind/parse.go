package bind

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/sqlc-dev/oliphant"
	"github.com/sqlc-dev/oliphant/ast"
	"github.com/sqlc-dev/oliphant/parser"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
)

// The limits of a script.
const (
	MaxScript  = 256 << 10 // bytes
	maxNesting = 64        // parentheses and brackets
	maxDepth   = 500       // nodes in each other, as in a chain of operators or joins
	maxTables  = 64        // in one FROM
	maxColumns = 1600      // of a table or query, as in PostgreSQL
	maxIDs     = 200_000   // columns of all tables and queries, counted at each use
)

// parse returns the statements of a script.
func parse(s *fault.Script) []*ast.RawStmt {
	if len(s.Text) > MaxScript {
		fault.Throw(s.At(0), "the script has more than %d KiB; divide it into jobs, and read data from files", MaxScript>>10)
	}
	for i, r := range s.Text {
		if r == 0 || r == utf8.RuneError && !strings.HasPrefix(s.Text[i:], "\uFFFD") {
			fault.Throw(s.At(int32(i)), "the script is not text in UTF-8; save it with that encoding")
		}
	}
	scan, err := oliphant.Scan(s.Text)
	if err != nil {
		throwSyntax(s, nil, err)
	}
	tokens := slices.DeleteFunc(scan.Tokens, func(t *ast.ScanToken) bool {
		return t.Token == ast.Token_SQL_COMMENT || t.Token == ast.Token_C_COMMENT
	})
	checkTokens(s, tokens)
	tree, err := parser.ParseToTree(s.Text)
	if err != nil {
		throwSyntax(s, tokens, err)
	}
	for _, raw := range tree.Stmts {
		if i, _ := slices.BinarySearchFunc(tokens, raw.StmtLocation, compareStart); i < len(tokens) {
			raw.StmtLocation = tokens[i].Start // behind comments
		}
		if isDeeper(raw.ProtoReflect(), 2*maxDepth) { // a node is two messages
			fault.Throw(s.At(raw.StmtLocation), "the statement is nested more than %d deep; divide it into views", maxDepth)
		}
	}
	return tree.Stmts
}

func compareStart(t *ast.ScanToken, offset int32) int { return cmp.Compare(t.Start, offset) }

func checkTokens(s *fault.Script, tokens []*ast.ScanToken) {
	depth := 0
	for _, t := range tokens {
		switch text := s.Text[t.Start:t.End]; {
		case text == "(" || text == "[":
			depth++
		case text == ")" || text == "]":
			depth--
		case t.Token == ast.Token_Op && strings.Contains(text, "`"):
			fault.Throw(s.At(t.Start), `backticks do not quote names; write "name"`)
		}
		if depth > maxNesting {
			fault.Throw(s.At(t.Start), "parentheses are nested more than %d deep; divide the query into views", maxNesting)
		}
	}
}

// children returns the messages in a message.
func children(m protoreflect.Message) (all []protoreflect.Message) {
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Message() == nil:
		case f.IsList():
			for i := range v.List().Len() {
				all = append(all, v.List().Get(i).Message())
			}
		default:
			all = append(all, v.Message())
		}
		return true
	})
	return all
}

func isDeeper(m protoreflect.Message, limit int) bool {
	return limit < 0 || slices.ContainsFunc(children(m), func(c protoreflect.Message) bool { return isDeeper(c, limit-1) })
}

// offsetOf returns the offset of a node or else of its first part, or -1.
func offsetOf(m protoreflect.Message) int32 {
	if f := m.Descriptor().Fields().ByName("location"); f != nil && m.Get(f).Int() > 0 {
		return int32(m.Get(f).Int())
	}
	first := int32(-1)
	for _, c := range children(m) {
		if at := offsetOf(c); first < 0 || at >= 0 && at < first {
			first = at
		}
	}
	return first
}

// hints have our forms for those of other systems. A pattern matches the tokens around a syntax error, in upper case,
// with » before the token of the error, and with ' for each string.
var hints = []struct{ pattern, hint string }{
	{`WATERMARK »FOR`, "declare event time in WITH, as in event_time = 'at', disorder = '5 s'"},
	{`»TABLE \(|\( »TABLE|TABLE »\(`, "write a window as FROM tumble(bids, at, interval '1 min'), or with hop, cumulate or session"},
	{`FOR »?SYSTEM_TIME`, "write JOIN as_of(rates, o.at) r ON r.currency = o.currency"},
	{`MATCH_RECOGNIZE`, "MATCH_RECOGNIZE is not supported; use lag with OVER, or package pattern in Go"},
	{`»' =`, "write the names of options without quotes, as in WITH (connector = 'kafka')"},
	{`ENFORCED`, "write PRIMARY KEY without NOT ENFORCED"},
	{`EMIT »?(CHANGES|FINAL|ON)`, "leave EMIT out: changes come at each checkpoint, and windows when they close"},
	{`CREATE »(STREAM|SOURCE|SINK)`, "write CREATE TABLE name (columns) WITH (connector = ...)"},
	{`STATEMENT »?SET`, "leave STATEMENT SET out: all statements of a script are one job"},
	{`(ROW|MAP|ARRAY|STRUCT) »?<`, "use jsonb for nested values, and a type such as text[] for arrays"},
	{`[(,] \S+ »AS`, "write a computed column as name type GENERATED ALWAYS AS (expression)"},
	{`QUALIFY`, "compute the rank in a subquery, and limit it in the WHERE of the query around that"},
	{`SET »'`, "write SET name = 'value', without quotes around the name"},
	{`»(CREATE|INSERT|INTO)\b`, "end the statement before with a semicolon"},
}

func throwSyntax(s *fault.Script, tokens []*ast.ScanToken, err error) {
	offset := 0
	if e, ok := errors.AsType[*parser.Error](err); ok {
		runes := []rune(s.Text)
		offset = len(string(runes[:min(max(e.Cursorpos-1, 0), len(runes))]))
	}
	at, _ := slices.BinarySearchFunc(tokens, int32(offset), compareStart)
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
	message, _, _ := strings.Cut(err.Error(), "\n") // an open string has the rest of the script
	fault.Throw(s.At(int32(offset)), "%.120s; %s", message, hint)
}

// names returns the strings of a list of nodes.
func names(nodes []*ast.Node) (all []string) {
	for _, n := range nodes {
		all = append(all, n.GetString_().GetSval())
	}
	return all
}

// choices returns a remedy that lists names.
func choices(all []string) string {
	const most = 20
	if len(all) > most {
		all = append(all[:most:most], "…")
	}
	return "use one of: " + strings.Join(all, ", ")
}
