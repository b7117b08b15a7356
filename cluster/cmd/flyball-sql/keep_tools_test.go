//go:build linux

package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

var tools = flag.Bool("tools", false, "run the tests of keep with Django, Alembic and dbt")

// A project is an application whose schema a tool manages. Its user owns the database, and is no superuser.
type project struct {
	*admin
	programs string
	server   *pgserver.Server
	writes   string   // statements that change the result of each view
	views    []string // that are kept
	keeper   *admin
	running  *process
}

// newProject starts a server, and copies a directory of testdata/tools.
func newProject(t *testing.T, name string) *project {
	if !*tools {
		t.Skip("the deep tier runs this; or set -tools")
	}
	programs := os.Getenv("TOOLS_PROGRAMS")
	if programs == "" {
		t.Fatal("set TOOLS_PROGRAMS to the directory that test/servers/tools.sh prints")
	}
	t.Parallel()
	p := &project{programs: programs, server: pgserver.Start(t)}
	pgserver.SQL(t, p.server.URL(), "CREATE ROLE app LOGIN CREATEDB PASSWORD '"+pgserver.Password+"'",
		"CREATE DATABASE shop OWNER app")
	p.admin = p.logInAs(t, "app")
	p.writes = "INSERT INTO orders (city, price) VALUES ('Oslo', 3.125), ('Lund', 2)"
	must(t, os.CopyFS(p.dir, os.DirFS(filepath.Join("testdata", "tools", name))))
	return p
}

func (p *project) logInAs(t *testing.T, user string) *admin {
	a := adminOf(t, urlFor(t, "postgres://"+p.server.Address()+"/shop", user), "")
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute) // the tools start slowly
	t.Cleanup(cancel)
	a.ctx = ctx
	return a
}

// tool runs a command of a tool, which must succeed, and returns its output.
func (p *project) tool(line string) string {
	p.t.Helper()
	c := p.shell("exec '" + p.programs + "'/" + line)
	c.Env = append(c.Env, "PGHOST=127.0.0.1", fmt.Sprint("PGPORT=", p.server.Port), "PGDATABASE=shop", "PGUSER=app",
		"PGPASSWORD="+pgserver.Password, "PYTHONPATH=.", "DJANGO_SETTINGS_MODULE=settings", "DO_NOT_TRACK=1")
	out, err := c.CombinedOutput()
	if err != nil {
		p.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	p.t.Log(line)
	return string(out)
}

var (
	setUpAdvice  = regexp.MustCompile(`(?s)in the database:\n(.*)\nthen start it.*\nflyball-sql (keep [^\n]*)`)
	remedyAdvice = regexp.MustCompile(`run: (ALTER (?:TABLE|PUBLICATION) .*)`)
)

// startKeep gives keep a user of its own by the script of -check, and starts it.
func (p *project) startKeep(views ...string) {
	p.t.Helper()
	out := p.run(3, p.keep("-check "+strings.Join(views, " ")))
	advice := setUpAdvice.FindStringSubmatch(out)
	if advice == nil {
		p.t.Fatalf("-check prints no script:\n%s", out)
	}
	root := p.logInAs(p.t, "postgres")
	root.psql(root.url, advice[1])
	root.do("ALTER ROLE flyball PASSWORD '" + pgserver.Password + "'")
	p.views, p.keeper = views, p.logInAs(p.t, "flyball")
	p.running = p.keeper.start(strings.Replace(advice[2], "URL", p.keeper.url, 1))
	p.running.awaitText(" is live")
	p.compare()
}

// step runs a command of a tool, after which the tables must be right with nobody's help.
func (p *project) step(line string) {
	p.t.Helper()
	p.tool(line)
	p.compare()
}

// compare compares each table with PostgreSQL's answer to the query of its view, before and after a write.
func (p *project) compare() {
	p.t.Helper()
	const rows = "SELECT to_json(t)::text FROM (%s) t ORDER BY 1"
	for _, write := range []string{"", p.writes} {
		p.do(write, callWait)
		for _, view := range p.views {
			query := strings.TrimSuffix(p.answer("SELECT pg_get_viewdef('"+view+"')"), ";")
			got, want := p.answer(fmt.Sprintf(rows, "TABLE "+view+"_live")), p.answer(fmt.Sprintf(rows, query))
			if got != want || write != "" && want == "" {
				p.t.Fatalf("%s_live has %s, want %s", view, got, want)
			}
		}
	}
}

// mend runs the statements that the errors of flyball_wait name, until it succeeds. It must fail at least once.
func (p *project) mend() {
	p.t.Helper()
	var done []string
	p.running.await(func() string {
		failure := p.answer(callWait)
		advice := remedyAdvice.FindAllStringSubmatch(strings.ReplaceAll(failure, " (SQLSTATE", "\n"), -1)
		if failure != "" && advice == nil {
			p.t.Fatalf("no remedy in: %s", failure)
		}
		for _, a := range advice {
			if !slices.Contains(done, a[1]) { // several tables may have it
				p.t.Log(failure)
				p.do(a[1])
				done = append(done, a[1])
			}
		}
		return failure
	})
	if done == nil {
		p.t.Error("flyball_wait has asked for no remedy")
	}
	p.compare()
}

func (p *project) wantIn(text, pattern string) {
	p.t.Helper()
	if why := lacking(text, pattern); why != "" {
		p.t.Error(why)
	}
}

func TestToolsDjango(t *testing.T) {
	p := newProject(t, "django")
	p.tool("django-admin migrate shop 0001")
	p.do(p.writes)
	p.startKeep("revenue")
	for _, migration := range []string{"0002", "0003", "0004"} {
		p.step("django-admin migrate shop " + migration)
	}
	p.tool("django-admin makemigrations --check")

	const reads = "from shop.reads import *; in_autocommit(); on_commit(); in_transaction()"
	p.wantIn(p.tool("django-admin shell -c '"+reads+"'"), "flyball_wait cannot run inside a transaction block")
	p.write("plain.sql", p.keeper.run(0, p.keeper.keep("-plain")))
	p.wantIn(p.tool("django-admin test"), "Ran 3 tests…")

	p.step("django-admin migrate shop 0001")
	p.step("django-admin migrate")
	p.step("django-admin flush --no-input")

	p.tool("django-admin migrate shop zero")
	p.want(callWait, "…revenue_live is no longer updated…\n…create it again…")
	p.tool("django-admin migrate")
	p.mend()
}

func TestToolsAlembic(t *testing.T) {
	p := newProject(t, "alembic")
	p.tool("alembic init migrations")
	must(t, p.shell("cp -R env.py versions migrations").Run())
	p.tool("alembic upgrade orders")
	p.do(p.writes)
	p.startKeep("revenue", "cities")
	p.step("alembic upgrade head")

	// propose returns the upgrade of a generated revision, and leaves that as the head.
	propose := func(options string) string {
		const file = "migrations/versions/next_.py"
		must(t, os.RemoveAll(filepath.Join(p.dir, file)))
		p.tool("alembic " + options + " revision --autogenerate --rev-id next")
		upgrade, _, _ := strings.Cut(read(t, p.dir, file), "def downgrade")
		return upgrade
	}
	p.wantIn(propose(""), "op.drop_table('revenue_live')\nop.alter_column('cities_live'…")
	p.wantIn(propose("-x schemas=1"), "op.drop_table('revenue_live')\nop.drop_table('jobs', schema='flyball_keep')")
	for _, options := range []string{"-x recipe=1", "-x recipe=1 -x schemas=1"} {
		upgrade := propose(options)
		p.wantIn(upgrade, "op.add_column('orders'…")
		if strings.Count(upgrade, " op.") != 1 {
			t.Errorf("%s proposes more than the new column:\n%s", options, upgrade)
		}
	}
	p.step("alembic upgrade head")
	p.tool("alembic -x recipe=1 -x schemas=1 check")
	p.step("alembic downgrade orders")

	p.tool("alembic downgrade base")
	p.want(callWait, "…cities_live is no longer updated…\n…create it again…")
	p.tool("alembic upgrade head")
	p.mend()
}

func TestToolsDbt(t *testing.T) {
	p := newProject(t, "dbt")
	p.do("CREATE TABLE orders (id serial PRIMARY KEY, city text, price numeric(8,2))", p.writes)
	p.writes += "; UPDATE marts.paid SET price = price + 1; UPDATE marts.history SET price = price + 1"
	p.tool("dbt run")
	for _, advice := range remedyAdvice.FindAllStringSubmatch(p.run(3, p.keep("-check")), -1) {
		t.Log(advice[1])
		p.do(advice[1]) // dbt's tables have no keys
	}
	p.startKeep("marts.revenue", "marts.turnover", "marts.cities")

	// A table that dbt builds anew has no replica identity, and is in no publication.
	p.step("dbt run --exclude paid")
	for _, line := range []string{"dbt run", "dbt run --full-refresh"} {
		p.tool(line)
		p.mend()
	}

	p.append("dbt_project.yml", read(t, p.dir, "hooks.yml"))
	p.step("dbt run")
	p.tool("dbt run --select paid") // drops the view revenue
	p.follows("marts.revenue_live", "SELECT city, sum(price) FROM marts.paid GROUP BY city")
	p.step("dbt run --threads 4")

	for model, column := range map[string]string{
		"tables/paid": "-id AS rank", "tables/history": "-id AS rank",
		"revenue": "min(rank)", "turnover": "count(*)", "cities": "count(*)",
	} {
		file := "models/" + model + ".sql"
		p.write(file, strings.Replace(read(t, p.dir, file), "city, ", "city, "+column+", ", 1))
	}
	p.step("dbt run")
	p.step("dbt run --full-refresh")
	p.want("SELECT count(min), count(t.count), count(c.count) FROM marts.revenue_live "+
		"JOIN marts.turnover_live t USING (city) JOIN marts.cities_live c USING (city)", "2 2 2")
	p.step("dbt run")

	p.running.stop()
	p.do("DROP PUBLICATION flyball") // as in a developer's database
	p.tool("dbt run")
}
