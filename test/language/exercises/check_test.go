//go:build system

package exercises

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
)

// An event is the record of all exercises, which say what its fields mean. One type keeps the compiler's time short.
type event struct {
	ID   int
	Key  string
	Kind string
	N    int
	At   time.Duration // since the Unix epoch
}

type (
	events = dataflow.Stream[event]
	lines  = dataflow.Stream[string]
)

// disorder is the most that a generated event is behind an earlier one.
const disorder = 20 * time.Minute

func key(e event) string     { return e.Key }
func amount(e event) int     { return e.N }
func when(e event) time.Time { return time.Unix(0, 0).Add(e.At) }
func anything(event) bool    { return true }

func is(kind string) func(event) bool { return func(e event) bool { return e.Kind == kind } }

func since(t time.Time) time.Duration { return t.Sub(time.Unix(0, 0)) }

// line returns the text of a result.
func line(fields ...any) string { return fmt.Sprintf("%v", fields) }

// random returns n events in the order of time. Times are whole minutes, so that many are equal or lie on a bound.
func random(seed uint64, n, keys int, kinds ...string) []event {
	rnd := rand.New(rand.NewPCG(seed, 0))
	all := make([]event, n)
	var at time.Duration
	for i := range all {
		at += time.Duration(rnd.IntN(5)) * time.Minute
		all[i] = event{i, fmt.Sprint("k", rnd.IntN(keys)), kinds[rnd.IntN(len(kinds))], rnd.IntN(100), at}
	}
	return all
}

// shuffled returns the events in an order of arrival. Those of equal time keep their order.
func shuffled(sorted []event) []event {
	arrival := func(e event) time.Duration {
		return e.At + time.Duration(rand.New(rand.NewPCG(uint64(e.At), 1)).Int64N(int64(disorder)))
	}
	return slices.SortedStableFunc(slices.Values(sorted), func(a, b event) int {
		return cmp.Compare(arrival(a), arrival(b))
	})
}

// check compares the results of a solution with want, in any order. It runs the solution on the engine, and in
// all modes of dataflowtest.Operator.
func check(t *testing.T, input []event, solution func(events) lines, want []string) {
	t.Helper()
	script := dataflowtest.NewScript[event]()
	var latest time.Duration
	for i, e := range input {
		script.At(e.At, e)
		latest = max(latest, e.At)
		if i%10 == 9 {
			script.Watermark(latest - disorder)
		}
	}
	dataflowtest.Operator(t, script, func(s events) { dataflowtest.Expect(solution(s), "out", want...).InAnyOrder() })
	onEngine(t, want, func(g *dataflow.Graph) lines { return solution(source(g, "in", input)) })
}

// check2 is check for two inputs.
func check2(t *testing.T, left, right []event, solution func(left, right events) lines, want []string) {
	t.Helper()
	script := dataflowtest.NewScript2[event, event]().EitherAhead()
	for l, r := left, right; len(l)+len(r) > 0; {
		if len(r) == 0 || len(l) > 0 && l[0].At <= r[0].At {
			script.Left(l[0].At, l[0])
			l = l[1:]
		} else {
			script.Right(r[0].At, r[0])
			r = r[1:]
		}
		if rest := slices.Concat(l, r); len(rest)%10 == 1 {
			script.Watermark(slices.MinFunc(rest, byTime).At)
		}
	}
	dataflowtest.Operator2(t, script, func(l, r events) {
		dataflowtest.Expect(solution(l, r), "out", want...).InAnyOrder()
	})
	onEngine(t, want, func(g *dataflow.Graph) lines {
		return solution(source(g, "left", left), source(g, "right", right))
	})
}

func byTime(a, b event) int { return cmp.Compare(a.At, b.At) }

func source(g *dataflow.Graph, name string, input []event) events {
	return dataflowtest.FromSlice(g, name, input, dataflow.EventTime(when, disorder))
}

func onEngine(t *testing.T, want []string, build func(*dataflow.Graph) lines) {
	t.Helper()
	if len(want) == 0 {
		t.Fatal("the input has no results")
	}
	var out *dataflowtest.Collected[string]
	dataflowtest.Run(t, func(g *dataflow.Graph) { out = dataflowtest.Collect(build(g), "out") })
	got, want := slices.Sorted(slices.Values(out.Values())), slices.Sorted(slices.Values(want))
	if !slices.Equal(got, want) {
		t.Errorf("on the engine:\ngot  %v\nwant %v", got, want)
	}
}

// finalRows returns the rows that a table has at the end of the input.
func finalRows[K comparable, V any](t dataflow.Table[K, V], text func(K, V) string) lines {
	last := dataflow.Latest(t.Updates(), "final", func(u dataflow.Update[K, V]) K { return u.Key }, dataflow.AtEnd())
	return dataflow.Map(last, "row", func(u dataflow.Update[K, V]) string { return text(u.Key, u.After) })
}

// table returns the last event of each key. The kind "delete" deletes it.
func table(s events, name string) dataflow.Table[string, event] {
	return dataflow.Upsert(dataflow.KeyBy(s, name+"-by-key", key), name,
		func(e event) (event, bool) { return e, e.Kind != "delete" }, dataflow.InOrder())
}

// rowsAt is the plain loop for table: it returns the rows at a time.
func rowsAt(sorted []event, at time.Duration) map[string]event {
	rows := map[string]event{}
	for _, e := range sorted {
		switch {
		case e.At > at:
		case e.Kind == "delete":
			delete(rows, e.Key)
		default:
			rows[e.Key] = e
		}
	}
	return rows
}

// forever is after all events.
const forever = 1000 * time.Hour

func TestNoProcessor(t *testing.T) {
	names, err := filepath.Glob("*_test.go")
	if err != nil || len(names) == 0 {
		t.Fatalf("got the files %v, %v", names, err)
	}
	for _, name := range names {
		f, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(f) {
			if s, ok := n.(*ast.SelectorExpr); ok && (s.Sel.Name == "Process" || s.Sel.Name == "Connect") {
				t.Errorf("%s uses %s", name, s.Sel.Name)
			}
		}
	}
}
