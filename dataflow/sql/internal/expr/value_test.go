package expr_test

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/aggregate"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

var update = flag.Bool("update", false, "rewrite testdata/stored.txt")

// Compare is judged by PostgreSQL, through the operators.
func TestKeysAgreeWithCompare(t *testing.T) {
	d := newDrawer()
	for _, of := range types() {
		for range 400 {
			a, b := d.value(of), d.value(of)
			order, key := row.Compare(a, b), row.Canonical(a)
			if (key == row.Canonical(b)) != (order == 0) || row.Compare(a, key) != 0 || of.HasOneForm() && key != a {
				t.Fatalf("%v compare as %d, but become %v", row.Of(a, b), order, row.Of(key, row.Canonical(b)))
			}
			for mode := range 4 {
				encode := func(v row.Value) []byte { return row.AppendOrder([]byte("x"), v, mode%2 == 1, mode/2 == 1) }
				x, y := encode(a), encode(b)
				if bytes.Compare(x, y) != order*(1-mode%2*2) || order != 0 && bytes.HasPrefix(x, y) ||
					bytes.Compare(encode(row.Value{}), x) != 1-mode/2*2 {
					t.Fatalf("%v compare as %d, but as %x and %x in mode %d", row.Of(a, b), order, x, y, mode)
				}
			}
		}
	}
}

// FuzzParse checks that each text that is read is printed so that it is read as the same value.
func FuzzParse(f *testing.F) {
	for _, k := range kinds {
		for s := range strings.SplitSeq(edges[k], ";") {
			f.Add(s)
		}
		f.Add(newDrawer().text(row.Type{Kind: k}.Array()))
	}
	f.Add(string(row.Of(row.Value{Kind: row.Float4, N: row.FloatOf(1e100).N}))) // a damaged row
	zone, _ := row.Zone("Asia/Kolkata")
	f.Fuzz(func(t *testing.T, text string) {
		_ = row.Row(text).String()
		for _, of := range types() {
			v, err := row.Parse(text, of, zone)
			if err != nil {
				continue
			}
			again, err := row.Parse(row.Format(v, zone), of, zone)
			if again != v || row.Compare(v, row.Canonical(v)) != 0 {
				t.Errorf("%v %q: %v becomes %v, %v", of, text, row.Of(v), row.Of(again), err)
			}
			j := string(row.AppendJSON(nil, v, zone))
			if again, err := row.Parse(j, row.Type{Kind: row.JSONB}, nil); again.S != j && !of.Has(row.JSONText) {
				t.Errorf("%v %q: the JSON %s becomes %s, %v", of, text, j, again.S, err)
			}
		}
	})
}

// linear returns a linear aggregate, or nil if there is none.
func linear(name string, k row.Kind) (f *aggregate.Func) {
	args := []*expr.Expr{expr.Column(1, row.Type{Kind: k}, fault.Pos{})}
	if fault.Try(func() { f = aggregate.Bind(new(expr.Binder), name, fault.Pos{}, args) }) != nil || f.Add == nil {
		return nil
	}
	return f
}

func TestRetractionsLeaveNoTrace(t *testing.T) {
	d := newDrawer()
	for _, name := range aggregate.Names() {
		for _, k := range kinds {
			for f, i := linear(name, k), 0; f != nil && i < 40; i++ {
				checkWeights(t, d, f)
			}
		}
	}
}

// checkWeights compares plain additions with shuffled weights of the same sums, which it adds in two parts.
func checkWeights(t *testing.T, d drawer, f *aggregate.Func) {
	type change struct {
		row.Value
		weight int64
	}
	var changes []change
	var plain aggregate.Acc
	for range d.IntN(6) {
		v, times, detour := d.value(f.Args[0].Type), d.Int64N(3), d.Int64N(1<<d.IntN(50))
		for range times {
			f.Add(&plain, v, 1)
		}
		changes = append(changes, change{v, times + detour}, change{v, -detour})
	}
	d.Shuffle(len(changes), reflect.Swapper(changes))
	var parts [2]aggregate.Acc
	for _, c := range changes {
		f.Add(&parts[d.IntN(2)], c.Value, c.weight)
	}
	f.Merge(&parts[0], parts[1])
	of := func(a aggregate.Acc) string {
		return attempt(func(r *result) { r.add(f.Type, f.Result(a), nil) }).String()
	}
	if got, want := of(parts[0]), of(plain); got != want {
		t.Fatalf("%s of %v = %s, want %s", f.Name, changes, got, want)
	}
	for _, c := range changes {
		f.Add(&parts[0], c.Value, -c.weight)
	}
	if parts[0] != (aggregate.Acc{}) {
		t.Fatalf("%s of %v leaves %#v", f.Name, changes, parts[0])
	}
}

func TestSumOfFloatsIsExact(t *testing.T) {
	f, a := linear("sum", row.Float8), aggregate.Acc{}
	for _, x := range []float64{1.7e308, 1.7e308, 5e-324, -1.7e308, -1.7e308} {
		f.Add(&a, row.FloatOf(x), 1)
	}
	if got := f.Result(a).Float(); got != 5e-324 {
		t.Errorf("the sum is %v", got)
	}
}

// Checkpoints have these bytes and texts, so lines may only be added.
func TestStoredFormsStay(t *testing.T) {
	var b bytes.Buffer
	zone, _ := row.Zone("Europe/Paris")
	q := parse(`NULL, true, -1::int2, 300, 5000000000, date '2024-01-31',
		timestamp '-infinity', timestamptz '2024-01-31',
		real '-0', float8 'NaN', float8 '-1.5', 'é', bytea '\x0001', md5('')::uuid, jsonb '[]', ARRAY[1.0, NULL],
		jsonb '{"a": [1.0, "b", true, null]}', -1.50, 1e20, numeric 'Infinity', interval '1 mon -1 h'`, zone, false)
	for _, v := range q.values(q.bind(q.targets)...) {
		fmt.Fprintf(&b, "%v row %x key %x order %x\n", row.Of(v), string(row.Of(v)), string(row.Of(row.Canonical(v))),
			row.AppendOrder(nil, v, false, false))
		for _, name := range []string{"sum", "variance", "bool_or"} {
			if f, a := linear(name, v.Kind), (aggregate.Acc{}); f != nil && !v.IsNull() {
				f.Add(&a, v, 2)
				fmt.Fprintf(&b, "\t%s {%d %d %x}\n", name, a.Count, a.N, a.S)
			}
		}
	}
	q = parse(`-(1::int) + 2.0 * 3, 1::int8 NOT BETWEEN 1 AND 2, 1::int IN (1, NULL, 2::int),
		'a'::text LIKE 'it''s' IS TRUE,
		CASE 1::int WHEN 1 THEN 'a' END, CASE WHEN 1::int IS NULL THEN 1 END,
		nullif(1::int, 2), 1 < ALL (ARRAY[1::int]),
		date_trunc('day', 'epoch'::timestamptz - interval '1 h'), 'a'::text::varchar(1), ('{}'::int[])[1]`, zone, true)
	for _, e := range q.bind(q.targets) {
		fmt.Fprintln(&b, e.Text(func(expr.ID) string { return "x" }))
	}
	q = parse(`'high'::enum, 'É'::citext, 'a'::char(2), 'a'::name, 1::oid, json '[ ]', time '1:02', 'a.b'::ltree,
		inet '::1', ROW(1.0, NULL)`, zone, false)
	for _, e := range q.bind(q.targets) {
		v := q.values(e)[0]
		fmt.Fprintf(&b, "%s row %x key %x order %x\n", e.Text(nil), string(row.Of(v)), string(row.Of(row.Canonical(v))),
			row.AppendOrder(nil, v, false, false))
	}
	const file = "testdata/stored.txt"
	if *update {
		if err := os.WriteFile(file, b.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(file); !bytes.Equal(b.Bytes(), want) {
		t.Errorf("the stored forms differ from %s (%v):\n%s", file, err, &b)
	}
}
