// Package outline (engine only; do not import) lists the statements of a script and the names in them. It needs no
// declarations, so the program flyball-sql uses it to find out which ones to import. It may change between releases.
package outline

import (
	"errors"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/bind"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
)

// A Script is a text with its statements.
type Script struct {
	File, Text string
	Statements []*Statement

	source *fault.Script
	tokens []*ast.ScanToken
}

// A Span is a range of bytes in a script.
type Span struct{ Start, End int }

// A Verb is a kind of statement.
type Verb int

// The kinds of statements.
const (
	Other Verb = iota
	Set
	Import
	CreateTable
	CreateAs // CREATE TABLE AS or CREATE MATERIALIZED VIEW
	CreateView
	CreateFunction
	CreateType
	Insert
	Select
)

// A Statement is a statement of a script. Its span has no semicolon.
type Statement struct {
	Span
	Verb Verb
	// Name names the setting, or the object that the statement creates.
	Name Name
	// References has the names that it uses, in the order of the text.
	References []*Reference
	// Operators has the operators that it uses.
	Operators []Operator
	// Options belong to Import, CreateTable or CreateAs. The server of the first is the option connector.
	Options *connector.Options
	// OptionsErr is a mistake in them, such as a secret. They are left out then.
	OptionsErr error
	// OptionsEnd is the offset of the parenthesis behind the options of a CreateTable.
	OptionsEnd int

	// Blank is the offset behind the opening parenthesis of a CreateTable without columns, or 0. HasConstraints says
	// that the parentheses are not empty.
	Blank          int
	HasConstraints bool

	// Query is the query of CreateAs, and Columns has the names that it or a CreateTable gives to its columns.
	Query   Span
	Columns []string

	// From and Into are the schemas of Import, and Only and Except its lists of tables.
	From, Into   string
	Only, Except []string
}

// Parse returns the outline of a text. Messages call it by the name file.
func Parse(file, text string) (*Script, error) {
	s := &Script{File: file, Text: text, source: &fault.Script{File: file, Text: text}}
	err := fault.Try(func() {
		var all []*ast.RawStmt
		all, s.tokens = bind.Parse(s.source)
		for i, raw := range all {
			end := len(s.tokens)
			if i+1 < len(all) {
				end = tokenAt(s.tokens, all[i+1].StmtLocation)
			}
			for s.tokens[end-1].Token == semicolon {
				end--
			}
			s.Statements = append(s.Statements, s.statement(raw, s.tokens[tokenAt(s.tokens, raw.StmtLocation):end]))
		}
	})
	if err != nil {
		return nil, err
	}
	return s, nil
}

const (
	opening   = ast.Token_ASCII_40
	closing   = ast.Token_ASCII_41
	comma     = ast.Token_ASCII_44
	dot       = ast.Token_ASCII_46
	semicolon = ast.Token_ASCII_59
)

// tokenAt returns the index of the first token that does not begin before an offset.
func tokenAt(tokens []*ast.ScanToken, offset int32) int {
	return sort.Search(len(tokens), func(i int) bool { return tokens[i].Start >= offset })
}

// indexOf returns the index of the first token of a kind, or -1.
func indexOf(tokens []*ast.ScanToken, kind ast.Token) int {
	return slices.IndexFunc(tokens, func(t *ast.ScanToken) bool { return t.Token == kind })
}

func spanOf(tokens []*ast.ScanToken) Span {
	return Span{int(tokens[0].Start), int(tokens[len(tokens)-1].End)}
}

func (s *Script) statement(raw *ast.RawStmt, tokens []*ast.ScanToken) *Statement {
	st, w := &Statement{Span: spanOf(tokens)}, &walker{text: s.Text, tokens: tokens}
	switch n := raw.Stmt.Node.(type) {
	case *ast.Node_VariableSetStmt:
		st.Verb, st.Name.Name = Set, strings.ToLower(n.VariableSetStmt.Name)
	case *ast.Node_ImportForeignSchemaStmt:
		s.describeImport(st, n.ImportForeignSchemaStmt)
	case *ast.Node_CreateStmt:
		s.describeTable(st, n.CreateStmt, tokens)
	case *ast.Node_CreateTableAsStmt:
		s.describeCreateAs(st, n.CreateTableAsStmt.Into, tokens)
	case *ast.Node_ViewStmt:
		st.Verb, st.Name = CreateView, relationName(n.ViewStmt.View)
	case *ast.Node_CreateFunctionStmt:
		st.Verb, st.Name = CreateFunction, nameOf(Function, words(n.CreateFunctionStmt.Funcname))
		w.quotedBody(n.CreateFunctionStmt)
	case *ast.Node_CreateEnumStmt:
		st.Verb, st.Name = CreateType, nameOf(Type, words(n.CreateEnumStmt.TypeName))
	case *ast.Node_CreateDomainStmt:
		st.Verb, st.Name = CreateType, nameOf(Type, words(n.CreateDomainStmt.Domainname))
	case *ast.Node_DefineStmt:
		st.Verb, st.Name = CreateType, nameOf(Type, words(n.DefineStmt.Defnames))
	case *ast.Node_InsertStmt:
		st.Verb = Insert
		w.target(n.InsertStmt)
	case *ast.Node_SelectStmt:
		st.Verb = Select
	}
	w.walk(raw, nil)
	st.References, st.Operators = w.found, w.operators
	slices.SortStableFunc(st.References, func(a, b *Reference) int { return a.Offset() - b.Offset() })
	return st
}

func (s *Script) describeImport(st *Statement, n *ast.ImportForeignSchemaStmt) {
	st.Verb, st.From, st.Into = Import, n.RemoteSchema, n.LocalSchema
	st.setOptions(s.source.At(int32(st.Start)), n.Options)
	st.Options.List = slices.Insert(st.Options.List, 0,
		connector.Option{Name: "connector", Value: n.ServerName, At: st.Options.At})
	for _, t := range n.TableList {
		if n.ListType == ast.ImportForeignSchemaType_FDW_IMPORT_SCHEMA_EXCEPT {
			st.Except = append(st.Except, t.GetRangeVar().Relname)
		} else {
			st.Only = append(st.Only, t.GetRangeVar().Relname)
		}
	}
}

func (s *Script) describeTable(st *Statement, n *ast.CreateStmt, tokens []*ast.ScanToken) {
	st.Verb, st.Name = CreateTable, relationName(n.Relation)
	st.setOptions(s.source.At(n.Relation.Location), n.Options)
	for _, t := range tokens {
		if t.Token == closing {
			st.OptionsEnd = int(t.Start)
		}
	}
	if n.InhRelations != nil || n.OfTypename != nil {
		return
	}
	for _, e := range n.TableElts {
		if c := e.GetColumnDef(); c != nil {
			st.Columns = append(st.Columns, c.Colname)
		}
	}
	if slices.ContainsFunc(n.TableElts, func(e *ast.Node) bool { return e.GetConstraint() == nil }) {
		return
	}
	st.Blank, st.HasConstraints = int(tokens[indexOf(tokens, opening)].End), len(n.TableElts) > 0
}

func (s *Script) describeCreateAs(st *Statement, into *ast.IntoClause, tokens []*ast.ScanToken) {
	query := tokens[indexOf(tokens, ast.Token_AS)+1:]
	if last := len(query) - 1; into.SkipData {
		query = query[:last-2]
	} else if query[last].Token == ast.Token_DATA_P && query[last-1].Token == ast.Token_WITH {
		query = query[:last-1]
	}
	st.Verb, st.Name, st.Columns, st.Query = CreateAs, relationName(into.Rel), words(into.ColNames), spanOf(query)
	st.setOptions(s.source.At(into.Rel.Location), into.Options)
}

func (st *Statement) setOptions(at fault.Pos, nodes []*ast.Node) {
	if err := fault.Try(func() { st.Options = bind.OptionsOf(at, nodes) }); err != nil {
		st.Options, st.OptionsErr = &connector.Options{At: at}, err
	}
}

// Locate gives an error the position of a byte. If it wraps one that has a position, Locate returns that.
func (s *Script) Locate(offset int, err error) error {
	if located, ok := errors.AsType[*fault.Error](err); ok {
		return located
	}
	return &fault.Error{At: s.source.At(int32(max(offset, 0))), Err: err}
}

// Resume returns white space and a comment, behind which a text has the position of a byte of the script.
func (s *Script) Resume(offset int) string {
	p := s.source.At(int32(offset)).Position()
	if p.File == s.File {
		p.File = ""
	}
	return fault.Directive(p.Line, p.File) + strings.Repeat(" ", p.Column-1)
}

// Begin returns a comment, behind which messages count lines from 1 and name a source in place of the file.
func Begin(source string) string { return fault.Directive(1, source) }

// IsBuiltinType reports whether scripts have a type without declaring it.
func IsBuiltinType(name string) bool {
	part := &ast.Node{Node: &ast.Node_String_{String_: &ast.String{Sval: name}}}
	x := &expr.Binder{Script: &fault.Script{}, Zone: time.UTC}
	return fault.Try(func() { x.Type(&ast.TypeName{Names: []*ast.Node{part}}) }) == nil
}
