package bind

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/sqlc-dev/oliphant"
	"github.com/sqlc-dev/oliphant/ast"
	"github.com/sqlc-dev/oliphant/parser"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
)

// The limits of a script.
const (
	MaxScript   = 256 << 10 // bytes
	maxExpanded = 2 << 20   // bytes, with the declarations that it imports
	maxNesting  = 256       // parentheses and brackets; PostgreSQL prints a pair for each operator and join
	maxWork     = 8_000_000 // tokens that the parser reads
	maxDepth    = 500       // nodes in each other, as in a chain of operators or joins
	maxTables   = 64        // in one FROM
	maxColumns  = 1600      // of a table or query, as in PostgreSQL
	maxIDs      = 200_000   // columns of all tables and queries, counted at each use
)

// parse returns the statements of a script, in which no column has a schema.
func parse(s *fault.Script) []*ast.RawStmt {
	all, _ := Parse(s)
	for _, raw := range all {
		dropSchemasOfColumns(s, raw)
	}
	return all
}

// Tokens returns the tokens of a script, without its comments.
func Tokens(s *fault.Script) []*ast.ScanToken {
	limit := MaxScript
	if s.HasDirectives() {
		limit = maxExpanded
	}
	if len(s.Text) > limit {
		fault.Throw(s.At(0), "the script has more than %d KiB; divide it into jobs, and read data from files",
			limit>>10)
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
	return slices.DeleteFunc(scan.Tokens, func(t *ast.ScanToken) bool {
		return t.Token == ast.Token_SQL_COMMENT || t.Token == ast.Token_C_COMMENT
	})
}

// Parse returns the statements of a script as they are written, and its tokens.
func Parse(s *fault.Script) ([]*ast.RawStmt, []*ast.ScanToken) {
	tokens := Tokens(s)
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
			fault.Throw(s.At(raw.StmtLocation), "the statement is nested more than %d deep; divide it into views",
				maxDepth)
		}
	}
	return tree.Stmts, tokens
}

func compareStart(t *ast.ScanToken, offset int32) int { return cmp.Compare(t.Start, offset) }

// checkTokens refuses input that the parser would accept with another meaning, or take too long for.
func checkTokens(s *fault.Script, tokens []*ast.ScanToken) {
	// The parser backtracks: it reads a subquery once for each parenthesis directly before it, and the arguments of
	// some functions twice. Passes has that number for each open parenthesis.
	passes, opened, work := []int{1}, 0, 0
	for i, t := range tokens {
		text, last := s.Text[t.Start:t.End], len(passes)-1
		switch {
		case text == "(" || text == "[":
			passes = append(passes, passes[last])
			if i > 0 && slices.Contains(triedTwice, tokens[i-1].Token) {
				passes[last+1] *= 2
			}
		case text == ")" || text == "]":
			passes = passes[:max(last, 1)]
		case beginsQuery(t):
			passes[last] *= max(opened, 1)
		case t.Token == ast.Token_Op && strings.Contains(text, "`"):
			fault.Throw(s.At(t.Start), `backticks do not quote names; write "name"`)
		}
		opened++
		if text != "(" {
			opened = 0
		}
		if work += passes[len(passes)-1]; len(passes) > maxNesting+1 || work > maxWork {
			fault.Throw(s.At(t.Start), "parentheses are nested too deep; divide the query into views")
		}
	}
}

var triedTwice = []ast.Token{ast.Token_SUBSTRING, ast.Token_OVERLAY, ast.Token_JSON_OBJECT}

func beginsQuery(t *ast.ScanToken) bool {
	return slices.Contains([]ast.Token{ast.Token_SELECT, ast.Token_VALUES, ast.Token_TABLE, ast.Token_WITH}, t.Token)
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

// Inspect calls f for a node and, if f returns true, inspects its parts. Their order is not defined.
func Inspect(n proto.Message, f func(proto.Message) bool) {
	if m := n.ProtoReflect(); m.IsValid() && f(n) {
		for _, c := range children(m) {
			Inspect(c.Interface(), f)
		}
	}
}

func isDeeper(m protoreflect.Message, limit int) bool {
	return limit < 0 ||
		slices.ContainsFunc(children(m), func(c protoreflect.Message) bool { return isDeeper(c, limit-1) })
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
