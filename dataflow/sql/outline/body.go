package outline

import (
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/bind"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
)

// quotedBody walks the body of a function that is a string.
func (w *walker) quotedBody(f *ast.CreateFunctionStmt) {
	for _, n := range f.Options {
		d := n.GetDefElem()
		if d.Defname != "as" {
			continue
		}
		token, body := w.tokens[tokenAt(w.tokens, d.Location)+1], words(d.Arg.GetList().GetItems())[0]
		written := w.text[token.Start:token.End]
		if strings.HasPrefix(written, "'") { // a doubled quote keeps its length
			body = strings.ReplaceAll(strings.ReplaceAll(written[1:len(written)-1], "''''", "'  '"), "''", " '")
		}
		w.within(body, int(token.Start)+(len(written)-len(body))/2, (*walker).procedure)
	}
}

// within applies f to a text at an offset. It ignores mistakes, which the binder reports if they matter.
func (w *walker) within(text string, offset int, f func(*walker)) {
	inner := &walker{text: text}
	_ = fault.Try(func() { f(inner) })
	for _, r := range inner.found {
		for i, q := range r.Qualifiers {
			r.Qualifiers[i] = Span{q.Start + offset, q.End + offset}
		}
	}
	w.found = append(w.found, inner.found...)
	for _, o := range inner.operators {
		w.operators = append(w.operators, Operator{o.Symbol, o.Offset + offset})
	}
}

// statements walks a text in SQL.
func (w *walker) statements() {
	var all []*ast.RawStmt
	all, w.tokens = bind.Parse(&fault.Script{Text: w.text})
	for _, raw := range all {
		w.walk(raw, nil)
	}
}

// procedure walks a text in SQL or PL/pgSQL. Its queries are parsed. Between them, the neighbors of a name show whether
// it is a function or a type.
func (w *walker) procedure() {
	w.tokens = bind.Tokens(&fault.Script{Text: w.text})
	isDeclaring := false
	for i := 0; i < len(w.tokens); i++ {
		switch kind := w.kind(i); {
		case kind == ast.Token_DECLARE || kind == ast.Token_BEGIN_P:
			isDeclaring = kind == ast.Token_DECLARE
		case kind == ast.Token_SELECT, kind == ast.Token_TABLE, kind == ast.Token_WITH && w.kind(i+1) != ast.Token_TIME:
			end := w.endOfQuery(i)
			w.within(w.withoutInto(i, end), int(w.tokens[i].Start), (*walker).statements)
			i = end - 1
		case w.word(i) != "" && w.kind(i-1) != dot:
			isSecond := w.kind(i-2) == semicolon || w.kind(i-2) == ast.Token_DECLARE || w.word(i-1) == "constant"
			w.looseName(i, isDeclaring && isSecond)
		case w.kind(i-1) != dot:
			w.operator(w.text[w.tokens[i].Start:w.tokens[i].End], w.tokens[i].Start)
		}
	}
}

// looseName adds the name that begins with a token outside of a query, if it names a type or a function.
func (w *walker) looseName(i int, isType bool) {
	path, next := []string{w.word(i)}, w.kind(i+1)
	if next == dot {
		path, next = append(path, w.word(i+2)), w.kind(i+3)
	}
	switch before := w.kind(i - 1); {
	case next == ast.Token_ASCII_37: // %TYPE
	case isType, before == ast.Token_TYPECAST, before == ast.Token_AS, next == ast.Token_SCONST:
		w.add(nameOf(Type, path), w.tokens[i].Start)
	case next == opening:
		w.add(nameOf(Function, path), w.tokens[i].Start)
	}
}

// kind returns the kind of a token. The text has semicolons around it.
func (w *walker) kind(i int) ast.Token {
	if i < 0 || i >= len(w.tokens) {
		return semicolon
	}
	return w.tokens[i].Token
}

// word returns the identifier that a token may stand for, or "".
func (w *walker) word(i int) string {
	if w.kind(i) == semicolon {
		return ""
	}
	t := w.tokens[i]
	text := w.text[t.Start:t.End]
	switch {
	case text[0] == '"':
		return strings.ReplaceAll(text[1:len(text)-1], `""`, `"`)
	case t.Token == ast.Token_IDENT, t.Token == ast.Token_TIME, t.KeywordKind == ast.KeywordKind_UNRESERVED_KEYWORD:
		return strings.ToLower(text)
	}
	return ""
}

// endOfQuery returns the index of the token behind the query that begins with token i.
func (w *walker) endOfQuery(i int) int {
	for depth := 0; w.kind(i) != semicolon; i++ {
		switch w.kind(i) {
		case opening:
			depth++
		case closing:
			if depth--; depth < 0 {
				return i
			}
		}
	}
	return i
}

// withoutInto returns the text of the tokens from first up to end, with spaces in place of INTO and its variables.
func (w *walker) withoutInto(first, end int) string {
	all := spanOf(w.tokens[first:end])
	into := first + indexOf(w.tokens[first:end], ast.Token_INTO)
	if into < first {
		return w.text[all.Start:all.End]
	}
	last := into + 1
	if w.kind(last) == ast.Token_STRICT_P {
		last++
	}
	for w.kind(last+1) == comma || w.kind(last+1) == dot {
		last += 2
	}
	gap := spanOf(w.tokens[into:min(last+1, end)])
	return w.text[all.Start:gap.Start] + strings.Repeat(" ", gap.End-gap.Start) + w.text[gap.End:all.End]
}
