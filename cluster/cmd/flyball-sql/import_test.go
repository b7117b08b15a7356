//go:build linux

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
	"github.com/flyball-stream/flyball/test/kit/port"
)

// An importer is a user with a database, whose URL is in the file db.
type importer struct {
	*user
	url string
}

const importPublic = "IMPORT FOREIGN SCHEMA public FROM SERVER postgres INTO public OPTIONS (url '@db');\n"

func newImporter(t *testing.T, schema string) importer {
	u := importer{newUser(t), pgserver.Database(t)}
	u.write("db", u.url)
	u.sql(schema)
	return u
}

func (u importer) sql(statement string) string { return pgserver.SQL(u.t, u.url, statement) }

// into returns a statement that keeps the result of a query in a table of the database.
func into(table, query string) string {
	return fmt.Sprintf("CREATE TABLE %s WITH (connector = 'postgres', url = '@db', others = 'delete') AS %s;\n",
		table, query)
}

// awaitAnswer waits until a table has the rows that PostgreSQL gives for a query.
func (u importer) awaitAnswer(p *process, table, query string) {
	u.t.Helper()
	const rows = "SELECT q::text FROM (%s) q ORDER BY 1"
	want := u.sql(fmt.Sprintf(rows, query))
	p.await(func() string {
		if u.sql("SELECT to_regclass('"+table+"')") == "" {
			return "there is no table " + table
		}
		if got := u.sql(fmt.Sprintf(rows, "TABLE "+table)); got != want {
			return fmt.Sprintf("%s has\n%s\nwant\n%s", table, got, want)
		}
		return ""
	})
}

func (p *process) awaitSaid(text string) {
	p.t.Helper()
	p.await(func() string {
		if !strings.Contains(p.said(), text) {
			return fmt.Sprintf("it has not printed %q", text)
		}
		return ""
	})
}

const helpDesk = `
DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET timezone = ''Asia/Tokyo''', current_database()); END $$;
CREATE SCHEMA ext; CREATE SCHEMA "Odd.""one"; CREATE SCHEMA results; CREATE EXTENSION citext;
CREATE TYPE level AS ENUM ('low', 'medium', 'high', 'critical');
CREATE TYPE ext.level AS ENUM ('it''s', 'high', 'low');
CREATE DOMAIN ext.cents AS numeric(10, 2);
CREATE TABLE tickets (id int PRIMARY KEY, team int, severity level, mood ext.level, email citext, cost ext.cents,
	at timestamptz, host inet, twice int GENERATED ALWAYS AS (team * 2) STORED);
INSERT INTO tickets VALUES (1, 1, 'low', 'low', 'Ann@example.com', 1, '2026-03-30 20:00Z', '10.0.0.1'),
	(2, 1, 'medium', 'it''s', 'ann@example.com', 10, '2026-03-30 10:00Z', NULL),
	(3, 1, 'critical', 'high', 'bo@example.com', 2.5, NULL, '::1');
CREATE TABLE "Odd.""one"."a'
b/c" ("select" int NOT NULL, "X
y" text);
CREATE UNIQUE INDEX odd ON "Odd.""one"."a'
b/c" ("select");
ALTER TABLE "Odd.""one"."a'
b/c" REPLICA IDENTITY USING INDEX odd;
CREATE VIEW odd WITH (security_barrier) AS SELECT * FROM "Odd.""one"."a'
b/c";
INSERT INTO odd VALUES (1, 'x');
CREATE TABLE ext.teams (team int PRIMARY KEY, title text) PARTITION BY HASH (team);
CREATE TABLE ext.all_teams PARTITION OF ext.teams FOR VALUES WITH (MODULUS 1, REMAINDER 0);
INSERT INTO ext.teams VALUES (1, 'one'), (2, 'two');
CREATE TABLE visits (team int); ALTER TABLE visits REPLICA IDENTITY FULL; INSERT INTO visits VALUES (1), (1);
CREATE FUNCTION ext.title_of(n int) RETURNS text STABLE LANGUAGE sql SET search_path = ext
	AS 'SELECT title FROM teams WHERE team = n';
CREATE VIEW costs AS SELECT ext.title_of(team), sum(cost) FROM tickets GROUP BY team;
CREATE MATERIALIZED VIEW nightly AS SELECT * FROM costs WITH NO DATA;
CREATE VIEW unsupported AS SELECT random() FROM pg_class;`

func TestImportedAnswers(t *testing.T) {
	t.Parallel()
	u := newImporter(t, helpDesk+"CREATE TABLE totals (email citext PRIMARY KEY, n numeric, note text DEFAULT 'x')")
	queries := []string{
		"SELECT team, max(severity), min(mood), count(*) FILTER (WHERE severity >= 'high') FROM tickets GROUP BY 1",
		"SELECT at::date, host, twice, ext.teams.title FROM public.tickets JOIN ext.teams USING (team)",
		"WITH visits AS (SELECT 1) SELECT count(*) FROM public.visits",
		"SELECT * FROM odd",
	}
	script := strings.Replace(importPublic, "public", `"*"`, 1) + "CREATE VIEW costs AS SELECT 1 AS hides;" +
		into("live", "TABLE nightly") + "INSERT INTO totals SELECT email, sum(cost) FROM tickets GROUP BY 1;"
	for i, q := range queries {
		script += into(fmt.Sprint("results.r", i), q)
	}
	u.write("job.sql", script)
	p := u.start("run job.sql -state state -interval 100ms")
	for _, change := range []string{
		"CREATE VIEW folded AS SELECT lower(email), n, note FROM totals",
		`UPDATE tickets SET team = 2, severity = 'high' WHERE id = 1; UPDATE odd SET "select" = 2;
		INSERT INTO visits VALUES (1); UPDATE ext.teams SET title = upper(title)`,
	} {
		u.sql(change)
		for i, q := range queries {
			u.awaitAnswer(p, fmt.Sprint("results.r", i), q)
		}
		u.awaitAnswer(p, "live", "TABLE costs")
		u.awaitAnswer(p, "folded", "SELECT lower(email), sum(cost), 'x' FROM tickets GROUP BY email")
	}
	p.stop()
	compareLines(t, "an import after the targets were created",
		u.run(0, "plan job.sql -expand"), u.run(0, "plan job.sql -expand -state state"))
}

const (
	viewOfOrders = `CREATE TABLE orders (id int PRIMARY KEY, n int); INSERT INTO orders VALUES (1, 5);
		CREATE VIEW total AS SELECT sum(n) FROM orders`
	migration = "DROP VIEW total; ALTER TABLE orders ADD later int; INSERT INTO orders VALUES (2, 7)"
)

var scriptOfOrders = importPublic + into("live", "TABLE total") + into("copied", "TABLE orders")

func TestStoredExpansion(t *testing.T) {
	t.Parallel()
	for name, state := range map[string]string{"directory": " -state state", "standby": " -copies-url @db -standby"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := newImporter(t, viewOfOrders)
			u.write("job.sql", scriptOfOrders)
			p := u.start("run job.sql -interval 100ms" + state)
			u.awaitAnswer(p, "live", "TABLE total")
			p.stop()

			u.sql(migration)
			u.run(1, "run job.sql -reimport"+state, "job.sql:2:", "no table or view total")
			u.sql("CREATE VIEW total AS SELECT 1 AS other")
			u.run(1, "run job.sql -reimport"+state, "other") // a refused start keeps the stored one
			p = u.start("run job.sql -interval 100ms" + state)
			u.awaitAnswer(p, "live", "SELECT sum(n) FROM orders")
			u.awaitAnswer(p, "copied", "SELECT id, n FROM orders")
			p.stop()

			u.append("job.sql", "-- changed")
			u.run(0, "plan job.sql -expand"+state, "later integer")
			u.write("job.sql", scriptOfOrders)
			u.sql("DROP VIEW total")
			u.run(0, "forget job.sql"+state)
			u.run(1, "plan job.sql"+state, "no table or view total")
		})
	}
}

func TestSubmittedExpansion(t *testing.T) {
	t.Parallel()
	long.Gate(t)
	u, address := newImporter(t, viewOfOrders), port.Reserve(t)
	u.write("job.sql", scriptOfOrders)
	node := u.start("node -data data -listen " + address)
	node.awaitPage(address + "/readyz")
	submit := "submit -apply job.sql -to " + address
	u.run(0, submit)
	u.awaitAnswer(node, "live", "TABLE total")
	u.sql(migration)
	u.run(0, submit, "is unchanged")
	u.run(1, submit+" -reimport", "no table or view total")
	u.run(0, "stop job -to "+address)
	u.run(0, submit, "runs on")
	u.awaitAnswer(node, "live", "SELECT sum(n) FROM orders")
}

func TestQueryBesideJob(t *testing.T) {
	t.Parallel()
	u := newImporter(t, viewOfOrders)
	u.write("job.sql", scriptOfOrders)
	job := u.start("run job.sql -state state -interval 100ms")
	u.awaitAnswer(job, "live", "TABLE total")
	const kept = `SELECT slot_name FROM pg_replication_slots WHERE database = current_database()
		UNION ALL SELECT pubname FROM pg_publication`
	before := u.sql(kept)

	const query = "run job.sql -interval 100ms -c 'SELECT sum + 1 AS x FROM live'"
	u.run(2, query+" -state state", "has no state")
	p := u.start(query)
	p.awaitSaid("+ x=6\n")
	p.stop()
	out, err := u.shell("FLYBALL_STATE=other " + program + " " + query + " | true").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "broken pipe") {
		t.Errorf("with a closed pipe: %v\n%s", err, out)
	}
	if _, err := os.Stat(filepath.Join(u.dir, "other")); err == nil {
		t.Error("the query has used the state of the environment")
	}
	compareLines(t, "slots and publications", u.sql(kept), before)
	u.sql("UPDATE orders SET n = 9")
	u.awaitAnswer(job, "live", "TABLE total")
}
