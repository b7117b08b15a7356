package sql_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/test/kit/long"
)

const salesSchema = `
CREATE TABLE region (r int PRIMARY KEY, r_name text) WITH (connector = 'mem');
CREATE TABLE nation (n int PRIMARY KEY, n_r int, n_name text) WITH (connector = 'mem');
CREATE TABLE customer (c int PRIMARY KEY, c_n int, c_code text) WITH (connector = 'mem');
CREATE TABLE supplier (s int PRIMARY KEY, s_n int) WITH (connector = 'mem');
CREATE TABLE part (p int PRIMARY KEY, p_type text) WITH (connector = 'mem');
CREATE TABLE orders (o int PRIMARY KEY, o_c int, o_day date) WITH (connector = 'mem');
CREATE TABLE visit (v int PRIMARY KEY, v_c int) WITH (connector = 'mem');
CREATE TABLE line (l int PRIMARY KEY, l_o int, l_p int, l_s int, price numeric) WITH (connector = 'mem');
CREATE TABLE click (k_o int) WITH (connector = 'mem');
CREATE VIEW sold AS SELECT price, o_c AS buyer FROM line JOIN orders ON o = l_o;
`

// shapeOfScript returns the shape of the last table of a script.
func shapeOfScript(t *testing.T, script string) string {
	t.Helper()
	g, err := newWorld(t).build(script)
	if err != nil {
		t.Fatalf("%v\n%s", err, script)
	}
	return shapeOf(g)
}

// shapeOf returns the steps with state before the last step, as in group(join(t1 t2)).
func shapeOf(g *plan.Graph) string {
	shapes := make([]string, len(g.Steps))
	for i, s := range g.Steps {
		var inputs []string
		for _, in := range s.Inputs {
			inputs = append(inputs, shapes[in.From])
		}
		shapes[i] = strings.Join(inputs, " ")
		if inputs == nil {
			shapes[i], _, _ = strings.Cut(s.Name, "/")
		} else if s.VersionOf == "query" && s.Kind != "net" {
			shapes[i] = s.Kind + "(" + shapes[i] + ")"
		}
	}
	return shapes[len(shapes)-1]
}

// drawFrom returns inner joins of tables in a drawn order and nesting. Each condition is at the first join that can have
// it, or is left for WHERE.
func drawFrom(r *rand.Rand, tables, conditions []string) string {
	type tree struct{ text, letters string }
	var trees []tree
	for _, i := range r.Perm(len(tables)) {
		trees = append(trees, tree{tables[i], tables[i][:1]})
	}
	columns := regexp.MustCompile(`\b([a-z])(?:_\w+)?\b`)
	for conditions = slices.Clone(conditions); len(trees) > 1 && r.IntN(8) > 0; {
		i := r.IntN(len(trees) - 1)
		letters, on := trees[i].letters+trees[i+1].letters, "true"
		conditions = slices.DeleteFunc(conditions, func(c string) bool {
			for _, m := range columns.FindAllStringSubmatch(c, -1) {
				if !strings.Contains(letters, m[1]) {
					return false
				}
			}
			on += " AND " + c
			return true
		})
		text := fmt.Sprintf("(%s JOIN %s ON %s)", trees[i].text, trees[i+1].text, on)
		trees = slices.Replace(trees, i, i+2, tree{text, letters})
	}
	var list []string
	for _, t := range trees {
		list = append(list, t.text)
	}
	return strings.Join(list, ", ") + " WHERE " + strings.Join(append(conditions, "true"), " AND ")
}

func TestWrittenOrderDoesNotMatter(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ tables, conditions, want string }{
		{
			"line orders customer nation region", "o = l_o, c = o_c, n = c_n, r = n_r",
			"join(line join(orders join(customer join(nation region))))",
		},
		{ // the filtered dimension is the first
			"line orders customer part supplier nation", "o = l_o, c = o_c, p = l_p, s = l_s, n = s_n, n_name LIKE 'A%'",
			"join(join(join(line join(supplier nation)) join(orders customer)) part)",
		},
		{ // customers and suppliers of one nation are not paired
			"line orders customer supplier nation", "o = l_o, c = o_c, s = l_s, c_n = s_n, n = s_n, n_name = 'A'",
			"join(join(line join(supplier nation)) join(orders customer))",
		},
		{ // rows multiply last
			"visit orders customer nation", "c = v_c, c = o_c, n = c_n",
			"join(join(orders join(customer nation)) visit)",
		},
		{ // the sum can be a key
			"region part nation", "r + p = n",
			"join(join(part region) nation)",
		},
	} {
		r := rand.New(rand.NewPCG(*from, 0))
		for range 20 {
			query := "SELECT 1 FROM " + drawFrom(r, strings.Fields(c.tables), strings.Split(c.conditions, ", "))
			if got := shapeOfScript(t, thirdPlanner+salesSchema+sinkOf("q", query)); got != c.want {
				t.Fatalf("%s\nhas the plan %s, want %s", query, got, c.want)
			}
		}
	}
}

func TestOrderOfJoins(t *testing.T) {
	t.Parallel()
	const chain = "join(line join(orders join(customer nation)))"
	for from, want := range map[string]string{
		"line LEFT JOIN orders ON o = l_o LEFT JOIN customer ON c = o_c LEFT JOIN nation ON n = c_n":        chain,
		"line LEFT JOIN (orders LEFT JOIN customer ON c = o_c) ON o = l_o LEFT JOIN nation ON n = c_n":      chain,
		"nation RIGHT JOIN (customer RIGHT JOIN (orders RIGHT JOIN line ON o = l_o) ON c = o_c) ON n = c_n": chain,
		"line JOIN orders ON o = l_o LEFT JOIN customer ON c = o_c LEFT JOIN nation ON n = c_n":             chain,
		"line LEFT JOIN (orders JOIN customer ON c = o_c) ON o = l_o LEFT JOIN nation ON n = c_n":           chain,
		"sold JOIN customer ON c = buyer JOIN nation ON n = c_n":                                            chain,

		"line LEFT JOIN orders ON o = l_o LEFT JOIN part ON p = l_p LEFT JOIN customer ON c = o_c": "join(join(line join(orders customer)) part)",
		"line LEFT JOIN orders ON o = l_o JOIN part ON p = l_p":                                    "join(join(line part) orders)",
		"customer LEFT JOIN orders ON c = o_c JOIN nation ON n = c_n":                              "join(join(customer nation) orders)",
		"nation LEFT JOIN customer ON n = c_n LEFT JOIN orders ON c = o_c":                         "join(join(nation customer) orders)",

		// Padding would find a match.
		"line LEFT JOIN orders ON o = l_o LEFT JOIN customer ON c = coalesce(o_c, 0)": "join(join(line orders) customer)",
		// Customers without orders may have codes that are no numbers.
		"orders JOIN customer ON c = o_c JOIN nation ON n = c_code::int":                                 "join(join(orders customer) nation)",
		"orders JOIN (SELECT c, c_code::int AS code FROM customer) x ON c = o_c JOIN nation ON n = code": "join(join(orders customer) nation)",
		// The rows of a stream could not be filled into another plan.
		"click JOIN orders ON o = k_o JOIN customer ON c = o_c": "join(join(click orders) customer)",
	} {
		if got := shapeOfScript(t, thirdPlanner+salesSchema+"SELECT * FROM "+from); got != want {
			t.Errorf("%s\nhas the plan %s, want %s", from, got, want)
		}
	}
}

// A sink that takes its key from a query must not lose it to the order of joins.
func TestOrderOfJoinsKeepsKeys(t *testing.T) {
	t.Parallel()
	const epoch = "CREATE FUNCTION epoch() RETURNS timestamptz RETURN to_timestamp(0);"
	d, withKeys := &drawer{Rand: rand.New(rand.NewPCG(*from, 0))}, 0
	for range long.Cases(100, 100, 1000) {
		factors, aliases := d.factors()
		var columns []string
		for _, alias := range aliases {
			columns = append(columns, fmt.Sprintf("%s.%s AS %[1]s", alias, d.pick("id", "id", "id", "a")))
		}
		query := "SELECT " + strings.Join(columns, ", ") + " FROM " + factors
		keyBy := func(planner string) []int {
			w := newWorld(t)
			_, err := w.build(planner + drawnSchema + epoch + drawnSinkOf(1, "q", query))
			w.must(err)
			return w.tables["q"].Key
		}
		if want := keyBy(""); want != nil {
			withKeys++
			if got := keyBy(thirdPlanner); got == nil || len(got) > len(want) {
				t.Errorf("%s\nhas the key %v, and %v with planner 1", query, got, want)
			}
		}
	}
	if withKeys == 0 {
		t.Error("no query has a key")
	}
}

// Planner 3 finds that this query has at most one row, which needs no key. Its sink still does.
func TestOrderOfJoinsKeepsKeyOfOneRow(t *testing.T) {
	t.Parallel()
	const query = `SELECT x.id, y.b FROM t1 x LEFT JOIN (SELECT b, min(a) a FROM t2 GROUP BY b) y ON y.a = x.id
		JOIN (SELECT 2 b) z ON z.b = y.b`
	w := newWorld(t)
	_, err := w.build(thirdPlanner + drawnSchema + drawnSinkOf(1, "q", query))
	w.must(err)
	if got, want := w.tables["q"].Key, []int{0}; !slices.Equal(got, want) {
		t.Errorf("got the key %v, want %v", got, want)
	}
}

func TestAdviceOfNewerPlanner(t *testing.T) {
	t.Parallel()
	const outwards = "line JOIN orders ON o = l_o JOIN customer ON c = o_c"
	for _, c := range []struct{ planner, from, want string }{
		{secondPlanner, outwards, "planner 3 would be cheaper than planner 2: it would store fewer rows for the joins of q."},
		{secondPlanner, strings.ReplaceAll(outwards, "JOIN", "LEFT JOIN"), "fewer rows"},
		{secondPlanner, "line JOIN orders ON o = l_o JOIN part ON p = l_p WHERE p_type = 'A'", "fewer rows"},
		{"", "line JOIN orders ON o = l_o", "it would store the rows of q more compactly."},
		{secondPlanner, "click ORDER BY k_o LIMIT 1", "it would keep the best rows of q in place."},
		{thirdPlanner, outwards, ""},
		{secondPlanner, "customer JOIN orders ON c = o_c JOIN line ON o = l_o", ""},
		{secondPlanner, "line JOIN part ON p = l_p JOIN orders ON o = l_o", ""},
		{secondPlanner, "orders JOIN customer ON c = o_c JOIN nation ON n = c_code::int", ""},
		{secondPlanner, "click JOIN orders ON o = k_o JOIN customer ON c = o_c", ""},
		{"", "click", ""},
	} {
		g, err := newWorld(t).build(c.planner + salesSchema + sinkOf("q", "SELECT * FROM "+c.from))
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(g.Advice); !strings.Contains(got, c.want) || c.want == "" && g.Advice != nil {
			t.Errorf("%s %s has the advice %s, want %q", c.planner, c.from, got, c.want)
		}
	}
}

// TestDefaultPlanner checks the version of a script, and that it resolves functions by its text alone.
func TestDefaultPlanner(t *testing.T) {
	t.Parallel()
	const (
		imported = "SET planner = 2; -- flyball:default\n"
		hiding   = "CREATE FUNCTION abs(int) RETURNS text RETURN 'own';"
	)
	for _, c := range []struct {
		setting      string
		wanted, want int
		takesOwn     bool
	}{
		{"", 0, 1, true},
		{"", 2, 2, true},
		{"", plan.NewestPlanner, 3, true},
		{imported, 0, 2, false},
		{imported, 1, 1, false},
		{imported, plan.NewestPlanner, 3, false},
		{"SET planner = 1;", plan.NewestPlanner, 1, true},
		{secondPlanner, plan.NewestPlanner, 2, false},
		{thirdPlanner, 4, 3, false},
	} {
		w := newWorld(t)
		g, err := w.flow(c.setting + hiding + salesSchema + sinkOf("q", "SELECT abs(k_o) FROM click")).
			WithPlanner(c.wanted).Build(&struct{}{})
		w.must(err)
		takesOwn := w.tables["q"].Columns[0].Type.Kind.IsString()
		if g.Planner.Version != c.want || takesOwn != c.takesOwn {
			t.Errorf("%+v: got planner %d and takesOwn %v", c, g.Planner.Version, takesOwn)
		}
	}
	_, err := newWorld(t).flow(salesSchema + "SELECT * FROM click").WithPlanner(4).Build(&struct{}{})
	wantError(t, err, "planner 4", "SET planner = 3")
}

// Ordering takes cubic time, so a longer chain than it takes must still be planned.
func TestLongChainOfJoins(t *testing.T) {
	t.Parallel()
	for _, join := range []string{"JOIN", "LEFT JOIN"} {
		query := "SELECT x300.a FROM t1 x0"
		for i := range 300 {
			query += fmt.Sprintf(" %s t1 x%d ON x%[2]d.id = x%d.a", join, i+1, i)
		}
		if got := strings.Count(shapeOfScript(t, thirdPlanner+drawnSchema+sinkOf("q", query)), "join("); got != 300 {
			t.Errorf("%s: the plan has %d joins", join, got)
		}
	}
}
