package steps

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// keyedOutput is an outbox that keeps the keys and rows of a calc.
type keyedOutput struct {
	operator.Outbox
	keys, rows []row.Row
}

func (o *keyedOutput) Emit(_ int, b operator.Batch) error {
	for i, c := range b.(*keyedBatch).Values {
		o.keys, o.rows = append(o.keys, b.(*keyedBatch).Keys[i]), append(o.rows, c.Row)
	}
	return nil
}

// runCalc passes the same batch to a calc twice, and returns the second output.
func runCalc(t *testing.T, d *Calc, rows []row.Row) (out *keyedOutput) {
	op := d.New(operator.NewKeyedPool[row.Row, Change]())
	for range 2 {
		b := operator.NewPool[row.Row]().New().(*operator.Records[row.Row])
		for _, r := range rows {
			b.Append(r, 0)
		}
		out = &keyedOutput{}
		if err := op.Process(0, b, out); err != nil {
			t.Fatal(err)
		}
	}
	return out
}

func columnsOf(kinds ...row.Kind) (all []*expr.Expr) {
	for i, k := range kinds {
		all = append(all, expr.Column(expr.ID(i+1), row.Type{Kind: k}, fault.Pos{}))
	}
	return all
}

// TestProjections compares drawn lists of columns and constants with their decoded values.
func TestProjections(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	columns := columnsOf(row.Int8, row.Text, row.Numeric, row.Int8, row.Text)
	exprs := append(slices.Clip(columns), expr.Const(row.IntOf(7), row.Type{Kind: row.Int8}, fault.Pos{}))
	for range 2000 {
		values := []row.Value{
			row.IntOf(r.Int64() >> r.IntN(64)), row.TextOf(strings.Repeat("x", r.IntN(300))),
			{Kind: row.Numeric, N: 1500, Scale: 3}, row.IntOf(-1), row.TextOf("y"), row.IntOf(7),
		}
		values[r.IntN(len(columns))] = row.Value{}
		draw := func(form func(row.Value) row.Value) (list []*expr.Expr, want row.Row) {
			for i, n := r.IntN(len(exprs)), r.IntN(6); n > 0; n-- {
				list, want = append(list, exprs[i]), want+row.Of(form(values[i]))
				i = (i + 1 + r.IntN(5)/4*r.IntN(5)) % len(exprs) // mostly the next
			}
			return list, want
		}
		same := func(v row.Value) row.Value { return v }
		keys, wantKey := draw(row.Canonical)
		if r.IntN(3) == 0 {
			keys, wantKey = draw(same)
			keys, wantKey = Whole(keys), row.Of(row.Value{Kind: row.Bytea, S: string(wantKey)})
		}
		list, want := draw(same)
		in := row.Of(values[:len(columns)]...)
		out := runCalc(t, &Calc{Columns: columns, Keys: keys, Values: list}, []row.Row{in})
		if out.keys[0] != wantKey || out.rows[0] != want {
			t.Fatalf("%v gives %v and %v, want %v and %v", in, out.keys[0], out.rows[0], wantKey, want)
		}
	}
}

// TestSharing checks that a calc copies a substring of its input only if that would keep much more in memory.
func TestSharing(t *testing.T) {
	columns := columnsOf(row.Bool, row.Text)
	filter := []*rel.Node{{Kind: rel.Filter, Cond: columns[:1]}}
	rowOf := func(passes bool) row.Row { return row.Of(row.BoolOf(passes), row.TextOf("some long text")) }
	rows := []row.Row{rowOf(true), rowOf(false), rowOf(false)}
	for _, c := range []struct {
		name   string
		calc   Calc
		shares bool
	}{
		{"whole rows", Calc{Values: columns}, true},
		{"a long suffix", Calc{Values: columns[1:]}, true},
		{"a short prefix", Calc{Values: columns[:1]}, false},
		{"few of the rows", Calc{Values: columns, Stages: filter}, false},
	} {
		c.calc.Columns = columns
		address := func(r row.Row) uintptr { return uintptr(unsafe.Pointer(unsafe.StringData(string(r)))) }
		got := runCalc(t, &c.calc, rows).rows[0]
		if shares := address(got)-address(rows[0]) < uintptr(len(rows[0])); shares != c.shares {
			t.Errorf("%s: sharing is %v, want %v", c.name, shares, c.shares)
		}
	}
}
