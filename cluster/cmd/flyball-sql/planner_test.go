//go:build linux

package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
	"github.com/flyball-stream/flyball/test/kit/port"
)

// Planner 3 joins the customers with their nations first.
const reportScript = `
CREATE TABLE orders (id int PRIMARY KEY, customer int)
  WITH (connector = 'file', path = 'orders.csv', follow = true, header = false);
CREATE TABLE customers (id int PRIMARY KEY, nation int)
  WITH (connector = 'file', path = 'customers.csv', follow = true, header = false);
CREATE TABLE nations (id int PRIMARY KEY, name text)
  WITH (connector = 'file', path = 'nations.csv', follow = true, header = false);
CREATE TABLE report WITH (connector = 'file', path = 'out/report.csv', changes = 'weights') AS
  SELECT o.id, n.name FROM orders o JOIN customers c ON c.id = o.customer JOIN nations n ON n.id = c.nation;
`

// A reporter writes the input of reportScript. Its table has the option changes, so a change of its plan is refused.
type reporter struct {
	*user
	rows []string
}

func newReporter(t *testing.T, script string) *reporter {
	r := &reporter{user: newUser(t)}
	r.write("report.sql", script)
	r.write("orders.csv", "")
	r.write("customers.csv", "1,7\n")
	r.write("nations.csv", "7,Peru\n")
	return r
}

// order adds an order, and waits until a process has reported it.
func (r *reporter) order(p *process) {
	r.t.Helper()
	id := len(r.rows) + 1
	r.append("orders.csv", fmt.Sprintf("%d,1\n", id))
	r.rows = append(r.rows, fmt.Sprintf("%d,Peru", id))
	p.awaitRows("report", r.rows...)
}

// expectPlanner runs the script on a state directory, and checks the planner of the checkpoint that it leaves.
func (r *reporter) expectPlanner(want int, script string) {
	r.t.Helper()
	r.write("report.sql", script)
	p := r.start("run report.sql -state state -interval 50ms")
	r.order(p)
	p.stop()
	_, all, err := snapshot.ReadManifests(r.dir + "/state")
	must(r.t, err)
	if got := all[len(all)-1].Planner; got != want {
		r.t.Fatalf("the state has planner %d, want %d", got, want)
	}
}

func TestNewScriptGetsNewestPlanner(t *testing.T) {
	t.Parallel()
	r := newReporter(t, reportScript)
	r.run(0, "plan report.sql", "planner 3")
	r.expectPlanner(3, reportScript)
	r.expectPlanner(3, reportScript)
	r.run(0, "state -state state -flyball.script-file report.sql -flyball.script \"$(cat report.sql)\"", "report/join-2")

	r.write("report.sql", "SET planner = 2;"+reportScript)
	r.run(1, "run report.sql -state state", "-drop-state")
}

func TestJobKeepsItsPlanner(t *testing.T) {
	t.Parallel()
	r := newReporter(t, reportScript)
	r.expectPlanner(2, "SET planner = 2;"+reportScript)
	r.expectPlanner(2, reportScript)
	r.run(0, "plan report.sql -state state", "planner 2", "advice: ", "SET planner = 3")
}

// TestAdviceOfPlanner follows the advice, which must then be gone.
func TestAdviceOfPlanner(t *testing.T) {
	t.Parallel()
	script := reportScript + "CREATE MATERIALIZED VIEW names AS SELECT o.id, name FROM orders o " +
		"JOIN customers c ON c.nation = o.customer AND c.id = o.customer JOIN nations n ON n.id = c.nation;"
	script = strings.Replace(script, " JOIN customers c ON c.id = o.customer JOIN nations n ON n.id = c.nation", "", 1)
	script = strings.Replace(script, "n.name FROM", "'Peru' name FROM", 1)
	r := newReporter(t, script)
	r.expectPlanner(2, "SET planner = 2;"+script)
	r.write("report.sql", script)
	r.run(0, "plan report.sql -state state", "fewer rows for the joins of names", "SET planner = 3")
	r.expectPlanner(3, "SET planner = 3;"+script)
	if out := r.run(0, "plan report.sql -state state"); strings.Contains(out, "advice") {
		t.Errorf("the advice stays:\n%s", out)
	}
}

// TestStandbyFindsOtherPlanner starts a standby before the leader's first checkpoint.
func TestStandbyFindsOtherPlanner(t *testing.T) {
	t.Parallel()
	r := newReporter(t, "SET planner = 2;"+reportScript)
	run := fmt.Sprintf("run report.sql -standby -copies-url '%s'", pgserver.Database(t))
	await := func(p *process, text string) {
		p.await(func() string {
			if !strings.Contains(p.said(), text) {
				return "it does not say " + text
			}
			return ""
		})
	}
	address := port.Reserve(t)
	first := r.start(run + " -interval 1h -http " + address)
	first.awaitPage(address + "/readyz")
	r.write("report.sql", reportScript)
	second := r.start(run)
	await(second, "standing by")
	first.stop()
	r.order(second)
	await(second, "the state is that of planner 2")
	second.stop()

	third := r.start(run)
	r.order(third)
	if third.stop(); strings.Contains(third.said(), "planning the script again") {
		t.Error("a start has not found the planner in the store")
	}
}

func TestPlannerOnCluster(t *testing.T) {
	t.Parallel()
	r := newReporter(t, reportScript)
	r.expectPlanner(2, "SET planner = 2;"+reportScript)
	r.write("report.sql", reportScript)
	address := port.Reserve(t)
	node := r.start("node -data data -listen " + address)
	node.awaitPage(address + "/readyz")
	to := " -to " + address
	planOf := func(job string) string { return r.run(0, "job -o json "+job+to) }

	r.run(0, "submit -detach report.sql -from-state state"+to)
	r.order(node)
	r.run(0, "submit -apply report.sql"+to, "is unchanged")
	r.write("report.sql", reportScript+"-- a comment")
	r.run(0, "submit -apply report.sql"+to, "with the new script")
	r.order(node)
	r.run(0, "stop report"+to)
	r.run(0, "submit -detach report.sql"+to)
	r.order(node)

	r.write("new.sql", strings.Replace(reportScript, "out/report", "out/new", 1))
	r.run(0, "submit -apply new.sql"+to)
	node.awaitRows("new", r.rows...)
	r.run(0, "submit -apply new.sql"+to, "is unchanged")
	for job, planner := range map[string]string{"report": "2", "new": "3"} {
		if out := planOf(job); !slices.Contains(strings.Split(out, `"`), "flyball.script-planner="+planner) {
			t.Errorf("job %s does not have planner %s:\n%s", job, planner, out)
		}
	}
}
