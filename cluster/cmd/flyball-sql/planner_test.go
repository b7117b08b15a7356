//go:build linux

package main

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
	"github.com/flyball-stream/flyball/test/kit/port"
)

const reportTables = `
CREATE TABLE orders (id int PRIMARY KEY, customer int)
  WITH (connector = 'file', path = 'orders.csv', follow = true, header = false);
CREATE TABLE customers (id int PRIMARY KEY, nation int)
  WITH (connector = 'file', path = 'customers.csv', follow = true, header = false);
CREATE TABLE nations (id int PRIMARY KEY, name text)
  WITH (connector = 'file', path = 'nations.csv', follow = true, header = false);
CREATE TABLE report WITH (connector = 'file', path = 'out/report.csv', changes = 'weights') AS `

// Planner 3 joins the customers of reportQuery with their nations first. PlainScript has one plan under all planners.
const (
	reportQuery  = "SELECT o.id, name FROM orders o JOIN customers c ON c.id = customer JOIN nations n ON n.id = nation;"
	reportScript = reportTables + reportQuery
	plainScript  = reportTables + "SELECT id, 'Peru' AS name FROM orders;"
)

// A reporter writes the input of these scripts. Their table has the option changes, so a change of its plan is refused.
type reporter struct {
	*user
	rows []string
}

func newReporter(t *testing.T) *reporter {
	r := &reporter{user: newUser(t)}
	r.write("report.sql", reportScript)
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
	r := newReporter(t)
	r.run(0, "plan report.sql", "planner 3")
	r.expectPlanner(3, reportScript)
	r.expectPlanner(3, reportScript)

	r.write("report.sql", "SET planner = 2;"+reportScript)
	r.run(1, "run report.sql -state state", "-drop-state")
}

// An import writes a SET planner, which must count only for state that names none.
func TestNewImportGetsNewestPlanner(t *testing.T) {
	t.Parallel()
	u := newImporter(t, "CREATE TABLE t (id int PRIMARY KEY)")
	u.write("new.sql", importPublic+"SELECT id FROM t;")
	u.run(0, "plan new.sql", ", planner 3\n")
	u.write("set.sql", "SET planner = 2;"+importPublic+"SELECT id FROM t;")
	u.run(0, "plan set.sql", ", planner 2\n")
}

func TestJobKeepsItsPlanner(t *testing.T) {
	t.Parallel()
	r := newReporter(t)
	r.expectPlanner(2, "SET planner = 2;"+reportScript)
	r.expectPlanner(2, reportScript)
	r.run(0, "plan report.sql -state state", "planner 2", "advice: ", "SET planner = 3")
}

// TestAdviceOfPlanner follows the advice, which must then be gone.
func TestAdviceOfPlanner(t *testing.T) {
	t.Parallel()
	const script = plainScript + "CREATE MATERIALIZED VIEW names AS " + reportQuery
	r := newReporter(t)
	r.expectPlanner(2, "SET planner = 2;"+script)
	r.write("report.sql", script)
	r.run(0, "plan report.sql -state state", "fewer rows for the joins of names", "SET planner = 3")
	r.expectPlanner(3, "SET planner = 3;"+script)
	if out := r.run(0, "plan report.sql -state state"); strings.Contains(out, "advice") {
		t.Errorf("the advice stays:\n%s", out)
	}
}

// TestStandbyFindsOtherPlanner changes the planner of the state while a standby is frozen.
func TestStandbyFindsOtherPlanner(t *testing.T) {
	t.Parallel()
	const again = "the state is that of planner 2; planning the script again"
	r, url := newReporter(t), pgserver.Database(t)
	start := func(script string) *process {
		r.write("report.sql", script)
		return r.start(fmt.Sprintf("run report.sql -standby -copies-url '%s'", url))
	}
	leader := start(plainScript)
	r.order(leader)
	standby := start(plainScript)
	standby.awaitSaid("standing by")
	must(t, standby.cmd.Process.Signal(syscall.SIGSTOP))
	leader.stop()
	leader = start("SET planner = 2;" + plainScript)
	r.order(leader)
	leader.stop()

	must(t, standby.cmd.Process.Signal(syscall.SIGCONT))
	r.order(standby)
	standby.stop()
	if !strings.Contains(standby.said(), again) {
		t.Error("the standby has not changed its planner")
	}
	if strings.Contains(standby.said(), " failed: read ") {
		t.Errorf("the standby has called the change of its planner a failure:\n%s", standby.said())
	}
	leader = start(plainScript)
	r.order(leader)
	leader.stop()
	if strings.Contains(leader.said(), again) {
		t.Error("a start has not found the planner in the store")
	}
}

func TestPlannerOnCluster(t *testing.T) {
	t.Parallel()
	r := newReporter(t)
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
