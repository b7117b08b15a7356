package outline

import (
	"cmp"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/bind"
)

// A walker collects the references in a text.
type walker struct {
	text      string
	tokens    []*ast.ScanToken
	found     []*Reference
	operators []Operator
}

// A scope has the names that a part of a query sees, in addition to its parent's.
type scope struct {
	parent *scope
	ctes   []string
	tables []*Reference
}

func (s *scope) hasCTE(name string) bool {
	return s != nil && (slices.Contains(s.ctes, name) || s.parent.hasCTE(name))
}

// add adds a reference that begins at an offset.
func (w *walker) add(name Name, offset int32) *Reference {
	r := &Reference{Name: name, Qualifiers: []Span{w.qualifier(offset)}, Arguments: -1}
	w.found = append(w.found, r)
	return r
}

// qualifier returns the span of the word at an offset with the dot behind it. Without a dot the span is empty.
func (w *walker) qualifier(offset int32) Span {
	if i := tokenAt(w.tokens, offset); i+1 < len(w.tokens) && w.tokens[i+1].Token == dot {
		return spanOf(w.tokens[i : i+2])
	}
	return Span{int(offset), int(offset)}
}

func (w *walker) walk(root proto.Message, s *scope) {
	bind.Inspect(root, func(n proto.Message) bool {
		switch n := n.(type) {
		case *ast.DefElem: // the parser takes the value of an option for a type
			return false
		case *ast.SelectStmt:
			w.query(n, s, false)
			return false
		case *ast.InsertStmt:
			w.walk(n.SelectStmt, w.with(n.WithClause, s))
			return false
		case *ast.A_Expr:
			w.namedOperator(n.Name, n.Location)
		case *ast.CaseExpr:
			if n.Arg != nil {
				w.operator("=", n.Location)
			}
		case *ast.SubLink:
			w.namedOperator(n.OperName, n.Location)
			if n.Testexpr != nil && n.OperName == nil { // IN
				w.operator("=", n.Location)
			}
			w.walk(n.Testexpr, s)
			w.query(n.Subselect.GetSelectStmt(), s, n.SubLinkType == ast.SubLinkType_EXISTS_SUBLINK)
			return false
		case *ast.ColumnRef:
			w.column(n, s)
		case *ast.FuncCall:
			w.add(nameOf(Function, words(n.Funcname)), n.Location).Arguments = len(n.Args)
		case *ast.TypeName:
			if len(n.Names) > 0 && !n.PctType {
				w.add(nameOf(Type, words(n.Names)), n.Location)
			}
		}
		return true
	})
}

// with walks the queries of WITH, and returns a scope with their names.
func (w *walker) with(clause *ast.WithClause, parent *scope) *scope {
	s := &scope{parent: parent}
	for _, n := range clause.GetCtes() {
		cte := n.GetCommonTableExpr()
		if clause.Recursive {
			s.ctes = append(s.ctes, cte.Ctename)
		}
		w.walk(cte.Ctequery, s)
		s.ctes = append(s.ctes, cte.Ctename)
	}
	return s
}

// query walks a query. IsTest says that it only matters whether it has rows.
func (w *walker) query(q *ast.SelectStmt, parent *scope, isTest bool) {
	s := &scope{parent: w.with(q.WithClause, parent)}
	w.walk(q.Larg, s)
	w.walk(q.Rarg, s)
	for _, n := range q.FromClause {
		w.item(n, s)
	}
	isPlain := q.DistinctClause == nil && q.GroupClause == nil && q.SortClause == nil
	for _, n := range q.TargetList {
		if !isTest || !isPlain || !isStar(n) {
			w.walk(n, s)
		}
	}
	for _, n := range slices.Concat(q.DistinctClause, q.GroupClause, q.WindowClause, q.ValuesLists, q.SortClause,
		[]*ast.Node{q.WhereClause, q.HavingClause, q.LimitCount, q.LimitOffset}) {
		w.walk(n, s)
	}
}

// isStar reports whether an element of the list of SELECT stands for several columns.
func isStar(target *ast.Node) bool {
	value := target.GetResTarget().GetVal()
	return slices.ContainsFunc(slices.Concat(value.GetColumnRef().GetFields(),
		value.GetAIndirection().GetIndirection()), func(n *ast.Node) bool { return n.GetAStar() != nil })
}

// item walks a part of FROM, and adds its tables to s.
func (w *walker) item(item *ast.Node, s *scope) {
	first := len(s.tables)
	switch n := item.Node.(type) {
	case *ast.Node_RangeVar:
		r := n.RangeVar
		if t := w.table(relationName(r), r.Location, s); t != nil {
			t.IsOnly, t.leading = !r.Inh, len(r.Alias.GetColnames())
			t.aliases[0] = cmp.Or(r.Alias.GetAliasname(), r.Relname)
		}
	case *ast.Node_RangeSubselect:
		if !n.RangeSubselect.Lateral {
			s = s.parent
		}
		w.walk(item, s)
	case *ast.Node_RangeFunction:
		if call := n.RangeFunction.Functions[0].GetList().Items[0]; bind.TakesTable(call.GetFuncCall()) {
			w.tableArgument(call, s)
			addAlias(s.tables[first:], n.RangeFunction.Alias)
		} else {
			w.walk(item, s)
		}
	case *ast.Node_JoinExpr:
		j := n.JoinExpr
		w.item(j.Larg, s)
		w.item(j.Rarg, s)
		w.walk(j.Quals, s)
		if j.IsNatural || j.UsingClause != nil {
			w.operator("=", w.tokens[0].Start) // a join has no position
		}
		for _, t := range s.tables[first:] {
			t.columns, t.isWhole = append(t.columns, words(j.UsingClause)...), t.isWhole || j.IsNatural
		}
		addAlias(s.tables[first:], j.Alias)
	}
}

// addAlias gives tables the alias of a join or function around them, which may be nil.
func addAlias(tables []*Reference, a *ast.Alias) {
	for _, t := range tables {
		t.aliases, t.isWhole = append(t.aliases, a.GetAliasname()), t.isWhole || len(a.GetColnames()) > 0
	}
}

// table adds a table to s. It returns nil if the name refers to a CTE.
func (w *walker) table(name Name, offset int32, s *scope) *Reference {
	if name.Schema == "" && s.hasCTE(name.Name) {
		return nil
	}
	t := w.add(name, offset)
	t.aliases, s.tables = []string{name.Name}, append(s.tables, t)
	return t
}

// tableArgument walks a function such as tumble, or its first argument.
func (w *walker) tableArgument(n *ast.Node, s *scope) {
	switch f, r := n.GetFuncCall(), n.GetColumnRef(); {
	case r != nil:
		w.table(nameOf(Relation, words(r.Fields)), r.Location, s)
	case bind.TakesTable(f):
		w.tableArgument(f.Args[0], s)
		for _, arg := range f.Args[1:] {
			w.walk(arg, s)
		}
	default:
		w.walk(n, s)
	}
}

// column notes a column in each table that it may belong to.
func (w *walker) column(r *ast.ColumnRef, s *scope) {
	path := words(r.Fields)
	name := path[len(path)-1]
	for ; s != nil; s = s.parent {
		for _, t := range s.tables {
			if len(path) > 1 && !slices.Contains(t.aliases, path[len(path)-2]) {
				continue
			}
			t.columns, t.isWhole = append(t.columns, name), t.isWhole || name == ""
			if len(path) == 1 && slices.Contains(t.aliases, name) {
				t.rows = append(t.rows, name)
			}
			if len(path) == 3 && nameOf(Relation, path[:2]).Key() == t.Name.Key() {
				t.Qualifiers = append(t.Qualifiers, w.qualifier(r.Location))
			}
		}
		if len(path) == 1 && name == "" {
			return
		}
	}
}

// target adds the table of an INSERT, with the columns that get values.
func (w *walker) target(n *ast.InsertStmt) {
	t := w.add(relationName(n.Relation), n.Relation.Location)
	t.IsWritten = true
	for _, c := range n.Cols {
		t.columns = append(t.columns, c.GetResTarget().Name)
	}
	if n.Cols != nil {
		return
	}
	q := n.SelectStmt.GetSelectStmt()
	for q.GetLarg() != nil {
		q = q.Larg
	}
	t.leading, t.isWhole = len(q.GetTargetList()), slices.ContainsFunc(q.GetTargetList(), isStar)
	if rows := q.GetValuesLists(); len(rows) > 0 {
		t.leading = len(rows[0].GetList().Items)
	}
}
