package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/port"
)

func TestCommandLine(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	u.write("n.csv", "n\n2\n0\n")
	const table = "CREATE TABLE t (n int) WITH (connector = 'file', path = 'n.csv');\n"
	u.write("a.sql", table+"SELECT n + 40 AS x FROM t;")
	for _, args := range []string{"run a.sql -quiet", "-parallelism 2 run -quiet a.sql"} { // each from the beginning
		u.run(0, args, "x=42\n", "x=40\n")
	}
	u.run(0, "-help", "run SCRIPT", "(default 1s)")
	u.run(0, "help submit", "submit -apply orders.sql")
	u.run(2, "a.sql", "flyball-sql run a.sql")
	u.run(2, "run", "want SCRIPT")

	u.write("b.sql", table+"SELECT 1 / n FROM t;")
	u.run(1, "run b.sql", "b.sql:2:10", "division by zero", "on_error")
	u.write("n.csv", "n\ntwo\n")
	u.run(1, "run a.sql", "n.csv", "on_error = 'drop'")

	u.write("c.sql", table+"SELECT m FROM t;")
	u.run(1, "submit c.sql -to "+port.Reserve(t), "flyball-sql: c.sql:2:8") // before any request
}

func TestHelpOfKeep(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	help := u.run(0, "help keep", "at checkpoints (default 10s)", "40ms without -interval and -governor",
		"(default keep)")
	for _, text := range []string{"(default 1s)", "-copies-url", "-standby", "-drop-state"} {
		if strings.Contains(help, text) {
			t.Errorf("the help of keep has %q", text)
		}
		u.run(0, "help run", text)
	}
}

const salesScript = `
CREATE TABLE sales (item int, amount int) WITH (connector = 'file', path = 'sales.csv', follow = true, header = false);
CREATE TABLE items (item int PRIMARY KEY, shelf int)
  WITH (connector = 'file', path = 'items.csv', follow = true, header = false);
CREATE TABLE totals WITH (connector = 'file', path = 'out/totals.csv', changes = 'weights') AS
  SELECT shelf, sum(amount), max(amount) FROM sales JOIN items USING (item) GROUP BY shelf; -- <b>
`

// A shop writes the input of salesScript, and computes its result with loops.
type shop struct {
	*user
	random  *rand.Rand
	shelves map[int]int
	sales   [][2]int
}

func newShop(t *testing.T) *shop {
	s := &shop{user: newUser(t), random: rand.New(rand.NewPCG(1, 2)), shelves: map[int]int{}}
	s.write("shop.sql", salesScript)
	s.trade()
	return s
}

func (s *shop) trade() {
	for range 50 {
		item, shelf, sale := s.random.IntN(80), s.random.IntN(9), [2]int{s.random.IntN(80), 1 + s.random.IntN(1000)}
		s.shelves[item], s.sales = shelf, append(s.sales, sale)
		s.append("items.csv", fmt.Sprintf("%d,%d\n", item, shelf))
		s.append("sales.csv", fmt.Sprintf("%d,%d\n", sale[0], sale[1]))
	}
}

func (s *shop) totals() (rows []string) {
	sum, most := map[int]int{}, map[int]int{}
	for _, sale := range s.sales {
		if shelf, ok := s.shelves[sale[0]]; ok {
			sum[shelf], most[shelf] = sum[shelf]+sale[1], max(most[shelf], sale[1])
		}
	}
	for shelf := range sum {
		rows = append(rows, fmt.Sprintf("%d,%d,%d", shelf, sum[shelf], most[shelf]))
	}
	slices.Sort(rows)
	return rows
}

func TestKills(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	for _, parallelism := range []int{1, 3, 2, 1} {
		p := s.start(fmt.Sprint("run shop.sql -state state -interval 100ms -parallelism ", parallelism))
		p.awaitRows("totals", s.totals()...)
		before := s.rows("totals")
		p.await(func() string { // so that the kill comes while input is under way
			s.trade()
			if slices.Equal(s.rows("totals"), before) {
				return "the totals do not change"
			}
			return ""
		})
		p.kill()
	}

	s.write("shop.sql", strings.Replace(salesScript, "USING (item)", "ON amount = items.item", 1))
	out := s.run(1, "run shop.sql -state state -quiet", "Undo the change", "-drop-state", "from now on")
	if strings.Count(out, `step "totals/`) != 1 || goName.MatchString(out) {
		t.Errorf("want one refusal, without Go:\n%s", out)
	}
	if strings.Contains(out, "starts empty") {
		t.Errorf("the refusal warns of an empty table, although all tables keep their rows:\n%s", out)
	}
}

func TestCluster(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	addresses := []string{port.Reserve(t), port.Reserve(t), port.Reserve(t)}
	all := strings.Join(addresses, ",")
	var node *process
	for i, address := range addresses {
		node = s.start(fmt.Sprintf("node -server -bootstrap-expect 3 -name n%d -data n%[1]d -listen %s -join %s",
			i, address, all))
	}
	for _, address := range addresses {
		node.awaitPage(address + "/readyz")
	}
	flags := " -parallelism 3 -to " + all
	s.run(0, "submit -detach shop.sql"+flags, "job shop runs on")
	node.awaitRows("totals", s.totals()...)
	s.write("shop.sql", strings.ReplaceAll(salesScript, "\n", "\r\n"))
	s.run(0, flags+" submit ./shop.sql -apply", "job shop is unchanged")

	s.write("shop.sql", strings.Replace(salesScript, "USING (item)", "ON amount = items.item", 1))
	s.run(1, "submit -apply shop.sql"+flags, `step "totals/`, "-drop-state", "job shop goes on")

	const added = "CREATE TABLE stock WITH (connector = 'file', path = 'out/stock.csv', changes = 'weights') AS\n" +
		"SELECT count(*) FROM items;"
	s.write("shop.sql", salesScript+added)
	s.run(0, "submit -apply shop.sql"+flags, "job shop runs on 3 nodes with the new script")
	s.write("shop.sql", "nodes do not read the file")
	s.trade()
	node.awaitRows("totals", s.totals()...)
	node.awaitRows("stock", fmt.Sprint(len(s.shelves)))

	s.run(0, "job shop -to "+all, `"shop.sql" parallelism=3`+"\n", "\n   8  SELECT count(*) FROM items;\n")
	if page := node.awaitPage(addresses[0] + "/jobs/shop/"); !strings.Contains(page, "shelf; -- &lt;b&gt;\n") {
		t.Errorf("the page does not have the script as text:\n%s", page)
	}
}
