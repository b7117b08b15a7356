package bind

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant"
	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A plParser reads the part of PL/pgSQL that has no loops and no effects.
type plParser struct {
	*Catalog
	text   string
	offset int              // of the text in the script
	tokens []*ast.ScanToken // that are left
	count  int              // of the statements so far

	hasHandler bool // so far; it defines variables for the error
}

// parsePL returns the statements of a body in PL/pgSQL.
func (c *Catalog) parsePL(text string, offset int) (all []statement) {
	scan, err := oliphant.Scan(text)
	fault.Check(c.start, err)
	p := &plParser{Catalog: c, text: text, offset: offset}
	p.tokens = slices.DeleteFunc(scan.Tokens, func(t *ast.ScanToken) bool {
		return t.Token == ast.Token_SQL_COMMENT || t.Token == ast.Token_C_COMMENT
	})
	s := p.block()
	all = []statement{s}
	if s.handlers == nil {
		all = slices.Concat(s.otherwise, s.then)
	}
	p.accept(";")
	if len(p.tokens) > 0 || all == nil {
		p.refuse()
	}
	return all
}

// block reads from DECLARE or BEGIN to END.
func (p *plParser) block() statement {
	s := statement{kind: nested}
	for p.accept("declare") {
		for !p.sees("begin", "declare") {
			s.otherwise = append(s.otherwise, p.declaration()...)
		}
	}
	p.expect("begin")
	s.then = p.statements()
	if p.accept("exception") {
		s.handlers = p.handlers()
	}
	p.expect("end")
	return s
}

// word returns a token that is left in lower case, or "" behind the end.
func (p *plParser) word(i int) string {
	if i >= len(p.tokens) {
		return ""
	}
	return strings.ToLower(p.text[p.tokens[i].Start:p.tokens[i].End])
}

// sees reports whether the next token is one of some words.
func (p *plParser) sees(words ...string) bool { return slices.Contains(words, p.word(0)) }

// accept is like sees, and consumes the word.
func (p *plParser) accept(words ...string) bool {
	ok := p.sees(words...)
	if ok {
		p.tokens = p.tokens[1:]
	}
	return ok
}

// expect consumes a sequence of words.
func (p *plParser) expect(words ...string) {
	for _, word := range words {
		if !p.accept(word) {
			p.refuse()
		}
	}
}

// position returns the offset of the next token in the text.
func (p *plParser) position() int {
	if len(p.tokens) == 0 {
		return len(p.text)
	}
	return int(p.tokens[0].Start)
}

// here returns the place of the next token in the script.
func (p *plParser) here() fault.Pos { return p.x.Script.At(int32(p.offset + p.position())) }

func (p *plParser) refuse() {
	what := fmt.Sprintf("%.40s at this place of PL/pgSQL", cmp.Or(strings.ToUpper(p.word(0)), "the end"))
	fault.Refuse(p.here(), what,
		"use only assignments, SELECT INTO one variable, PERFORM, IF, CASE WHEN, RAISE, EXCEPTION and RETURN")
}

// until consumes the tokens before one of some words outside of parentheses, and returns their text.
func (p *plParser) until(words ...string) string {
	start := p.position()
	for depth := 0; depth > 0 || !p.sees(words...); p.tokens = p.tokens[1:] {
		switch p.word(0) {
		case "", ";":
			p.refuse()
		case "sqlerrm", "sqlstate":
			if p.hasHandler {
				p.refuse()
			}
		case "(", "[":
			depth++
		case ")", "]":
			depth--
		}
	}
	return p.text[start:p.position()]
}

// parsed returns the query of a text that ends before the next token.
func (p *plParser) parsed(text string) *ast.SelectStmt {
	all := p.parseAt(text, max(p.offset+p.position()-len(text), 0))
	if len(all) != 1 || all[0].Stmt.GetSelectStmt() == nil {
		fault.Refuse(p.start, "another statement of SQL than SELECT", functionForm)
	}
	return all[0].Stmt.GetSelectStmt()
}

// expression consumes an expression and the word that ends it.
func (p *plParser) expression(end string) *ast.SelectStmt {
	if p.sees(end) {
		p.refuse()
	}
	s := p.parsed("SELECT " + p.until(end))
	if s.FromClause != nil { // several rows are an error
		link := &ast.SubLink{SubLinkType: ast.SubLinkType_EXPR_SUBLINK}
		link.Subselect = &ast.Node{Node: &ast.Node_SelectStmt{SelectStmt: s}}
		s = selecting(&ast.Node{Node: &ast.Node_SubLink{SubLink: link}})
	}
	p.expect(end)
	return s
}

// name consumes the name of a variable.
func (p *plParser) name() string {
	if p.sees("", "strict") {
		p.refuse()
	}
	name, t := p.word(0), p.tokens[0]
	if name[0] == '"' {
		name = strings.ReplaceAll(p.text[t.Start+1:t.End-1], `""`, `"`)
	}
	p.tokens = p.tokens[1:]
	return name
}

func (p *plParser) declaration() []statement {
	s := statement{kind: declaration, variable: p.name()}
	p.accept("constant")
	text := p.until(";", ":=", "=", "default", "not", "collate", "%", "alias", "cursor")
	if !p.sees(";", ":=", "=", "default") {
		p.refuse()
	}
	cast := cmp.Or(p.parsed("SELECT NULL::" + text).TargetList...)
	s.typeName = cast.GetResTarget().GetVal().GetTypeCast().GetTypeName()
	if s.typeName == nil {
		p.refuse()
	}
	if p.accept(":=", "=", "default") {
		return []statement{s, {kind: assignment, variable: s.variable, query: p.expression(";")}}
	}
	p.expect(";")
	return []statement{s}
}

func (p *plParser) statements() (all []statement) {
	for !p.sees("end", "else", "elsif", "elseif", "when", "exception") {
		isOver := len(all) > 0 && all[len(all)-1].kind == returnQuery && p.word(2) == "end"
		if p.accept("null") || isOver && p.accept("return") {
			p.expect(";")
		} else if p.sees("raise") {
			all = append(all, p.raise()...)
		} else if p.accept("perform") {
			all = append(all, p.perform()...)
		} else {
			all = append(all, p.statement())
		}
	}
	return all
}

func (p *plParser) statement() (s statement) {
	if p.count++; p.count > maxDepth {
		fault.Throw(p.start, "the body has more than %d statements; divide it", maxDepth)
	}
	switch {
	case p.word(1) == ":=" || p.word(1) == "=":
		s = statement{kind: assignment, variable: p.name()}
		p.accept(":=", "=")
		s.query = p.expression(";")
	case p.sees("declare", "begin"):
		s = p.block()
		p.expect(";")
	case p.accept("if"):
		s = p.branches(nil, "elsif", "elseif")
		p.expect("end", "if", ";")
	case p.word(1) == "when" && p.accept("case"):
		p.expect("when")
		s = p.branches([]statement{{kind: noCase}}, "when")
		p.expect("end", "case", ";")
	case p.sees("select", "with"):
		s = p.selectInto()
	case !p.accept("return") || p.sees("next"):
		p.refuse()
	case p.accept("query"):
		if p.sees("execute") {
			p.refuse()
		}
		s.query = p.parsed(p.until(";"))
		p.expect(";")
	case p.accept(";"):
		s = statement{kind: returnValue}
	default:
		s = statement{kind: returnValue, query: p.expression(";")}
	}
	return s
}

// perform reads the values of a PERFORM.
func (p *plParser) perform() (all []statement) {
	for len(all) == 0 || p.accept(",") {
		all = append(all, statement{kind: evaluation, query: p.parsed("SELECT " + p.until(",", ";", "from", "where"))})
	}
	p.expect(";")
	return all
}

// raise reads a RAISE. Its arguments are computed only for their errors, and it logs nothing.
func (p *plParser) raise() (all []statement) {
	at := p.here()
	p.expect("raise")
	isError := !p.accept("debug", "log", "info", "notice", "warning")
	if isError && p.accept(";") { // which no handler catches again
		err := errors.New("the handler has raised its error")
		return []statement{{kind: raise, err: &fault.Error{At: at, Err: err}}}
	}
	p.accept("exception")
	if len(p.tokens) == 0 || p.tokens[0].Token != ast.Token_SCONST {
		p.refuse()
	}
	message := p.until(",", ";", "using")
	for p.accept(",") {
		if !p.accept("sqlerrm", "sqlstate") {
			all = append(all, statement{kind: evaluation, query: p.parsed("SELECT " + p.until(",", ";", "using"))})
		}
	}
	p.expect(";")
	if isError {
		err := row.WithStates(errors.New("the function has raised "+message), raiseException)
		all = append(all, statement{kind: raise, err: &fault.Error{At: at, Err: err}})
	}
	return all
}

// branches reads an IF or a CASE from a condition on. Further conditions follow some words.
func (p *plParser) branches(withoutElse []statement, words ...string) statement {
	s := statement{kind: branch, query: p.expression("then"), then: p.statements(), otherwise: withoutElse}
	if p.accept(words...) {
		s.otherwise = []statement{p.branches(withoutElse, words...)}
	} else if p.accept("else") {
		s.otherwise = p.statements()
	}
	return s
}

func (p *plParser) selectInto() statement {
	before, start := p.until("into"), p.position()
	p.expect("into")
	s := statement{kind: assignment, variable: p.name()}
	if p.sees(",", ".") {
		p.refuse()
	}
	gap := strings.Repeat(" ", p.position()-start)
	s.query = p.parsed(before + gap + p.until(";"))
	p.expect(";")
	return s
}
