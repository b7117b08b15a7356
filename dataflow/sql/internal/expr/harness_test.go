// The tests of the packages row, builtin and aggregate are here too, so that they share one binary and their values.
package expr_test

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sqlc-dev/oliphant/ast"
	"github.com/sqlc-dev/oliphant/parser"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

var (
	seed  = flag.Uint64("seed", 1, "the seed of the drawn values")
	draws = flag.Int("draws", 12, "calls of each signature")
)

// A result has a type and a text for each value, or an error.
type result struct {
	values []string
	err    error
}

func (r result) String() string {
	if r.err != nil {
		return "error: " + r.err.Error()
	}
	return fmt.Sprintf("%.300q", r.values)
}

func (r result) isRefusal() bool {
	e, ok := r.err.(*fault.Error)
	return ok && e.IsRefusal
}

func (r *result) add(t row.Type, v row.Value, zone *time.Location) {
	t, text := cmp.Or(t.Bare(), row.Type{Kind: row.Text}), "<null>"
	if !v.IsNull() {
		text = row.Format(v, zone)
		if v.Kind != t.Kind || row.Of(v).At(0) != v {
			text = fmt.Sprintf("malformed %#v", v)
		}
	}
	r.values = append(r.values, t.String(), text)
}

func attempt(f func(r *result)) (r result) {
	if err := fault.Try(func() { f(&r) }); err != nil {
		return result{err: err}
	}
	return r
}

const createEnum = "CREATE TYPE enum AS ENUM ('low', 'high', 'a b', '', 'NULL');"

// declared returns the types that the tests declare.
var declared = sync.OnceValue(func() *expr.Types {
	b := expr.Binder{Script: &fault.Script{Text: createEnum + "CREATE TYPE cidr;"}}
	for name := range row.Opaques {
		b.Script.Text += "CREATE TYPE " + name + ";"
	}
	tree, err := parser.ParseToTree(b.Script.Text)
	fault.Check(fault.Pos{}, err)
	for _, raw := range tree.Stmts {
		b.Declare(raw.Stmt, fault.Pos{})
	}
	return b.Types
})

func typeNamed(name string) row.Type {
	q := parse("NULL::"+name, nil, false)
	return q.Bind(q.targets[0]).Type
}

// A query is a list of expressions.
type query struct {
	expr.Binder
	targets []*ast.Node
	columns []row.Value
}

// parse makes a column of each cast of a literal if hasColumns is set, so that nothing above it is folded.
func parse(list string, zone *time.Location, hasColumns bool) *query {
	plain := expr.Binder{Script: &fault.Script{File: "q", Text: "SELECT " + list}, Zone: zone}
	plain.Types = declared()
	q := &query{Binder: plain}
	tree, err := parser.ParseToTree(q.Script.Text)
	fault.Check(fault.Pos{}, err)
	for _, target := range tree.Stmts[0].Stmt.GetSelectStmt().TargetList {
		q.targets = append(q.targets, target.GetResTarget().Val)
	}
	q.Hook = func(n *ast.Node) *expr.Expr {
		if !hasColumns || n.GetTypeCast().GetArg().GetAConst() == nil {
			return nil
		}
		e := plain.Bind(n)
		q.columns = append(q.columns, e.Compile(nil)(nil))
		return expr.Column(expr.ID(len(q.columns)), e.Type, e.At)
	}
	return q
}

func slot(id expr.ID) int { return int(id) - 1 }

func (q *query) values(all ...*expr.Expr) (values []row.Value) {
	for _, e := range all {
		values = append(values, e.Compile(slot)(q.columns))
	}
	return values
}

func (q *query) bind(nodes []*ast.Node) (all []*expr.Expr) {
	for _, n := range nodes {
		all = append(all, q.Bind(n))
	}
	return all
}

// setOf returns the name of the set-returning function that a node calls, or "".
func setOf(n *ast.Node) string {
	if names := n.GetFuncCall().GetFuncname(); len(names) == 1 && expr.IsSet(names[0].GetString_().Sval) {
		return names[0].GetString_().Sval
	}
	return ""
}

func evaluate(list string, zone *time.Location, hasColumns bool) result {
	return attempt(func(r *result) {
		q := parse(list, zone, hasColumns)
		if name := setOf(q.targets[0]); name != "" && len(q.targets) == 1 {
			set := q.Set(name, fault.Pos{}, q.bind(q.targets[0].GetFuncCall().Args)...)
			out := make([]row.Value, len(set.Types))
			set.Each(q.values(set.Args...), out, func() {
				for i, v := range out {
					r.add(set.Types[i], v, zone)
				}
				if len(r.values) > 1000 {
					fault.Refuse(fault.Pos{}, "so long a set", "the test skips it")
				}
			})
			return
		}
		for _, e := range q.bind(q.targets) {
			r.add(e.Type, q.values(e)[0], zone)
		}
	})
}

// lines returns the lines of a file in testdata, but for comments.
func lines(t *testing.T, name string) []string {
	b, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(strings.Split(string(b), "\n"), func(s string) bool {
		return s == "" || strings.HasPrefix(s, "--")
	})
}
