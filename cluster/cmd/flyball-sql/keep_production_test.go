//go:build linux

package main

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
	"github.com/flyball-stream/flyball/test/kit/port"
)

const (
	rereading = "reading a table again"
	problems  = "SELECT problem FROM flyball_keep.status WHERE problem IS NOT NULL"
)

func waitFor(table string) string {
	return "CALL flyball_wait('" + waitLimit + "', live_table => '" + table + "')"
}

func statusOf(table, columns string) string {
	return "SELECT " + columns + " FROM flyball_keep.status WHERE live_table = '" + table + "'"
}

// remedy returns the statements behind "run: " in the problem of the only table that has one.
func (a *admin) remedy(p *process) string {
	a.t.Helper()
	a.awaitAnswer(p, problems, "…run: …")
	return regexp.MustCompile(`run: (.*)`).FindStringSubmatch(a.answer(problems))[1]
}

func (a *admin) psql(url, script string) {
	a.t.Helper()
	a.write("typed.sql", script)
	command := fmt.Sprintf("%s -Xq -v ON_ERROR_STOP=1 -f typed.sql '%s'", pgserver.Program(a.t, "psql"), url)
	if out, err := a.shell(command).CombinedOutput(); err != nil {
		a.t.Fatalf("%v\n%s\n%s", err, out, script)
	}
}

func urlFor(t *testing.T, address, user string) string {
	u, err := url.Parse(address)
	must(t, err)
	u.User = url.UserPassword(user, pgserver.Password)
	return u.String()
}

// TestKeepSetUp goes from the owner's -check to a live table, and then does what the owner needs.
func TestKeepSetUp(t *testing.T) {
	t.Parallel()
	server := pgserver.Start(t)
	root := adminOf(t, server.URL(), fmt.Sprintf("CREATE ROLE app LOGIN PASSWORD '%s'; "+
		"ALTER DATABASE postgres OWNER TO app", pgserver.Password))
	app := adminOf(t, urlFor(t, server.URL(), "app"), ordersSQL+`
		CREATE SCHEMA "Hidden"; CREATE TABLE "Hidden".secrets (id int PRIMARY KEY); INSERT INTO "Hidden".secrets VALUES (1);
		ALTER TABLE "Hidden".secrets ENABLE ROW LEVEL SECURITY;
		CREATE MATERIALIZED VIEW "Hidden".tally AS SELECT count(*) FROM "Hidden".secrets`)
	out := app.run(3, app.keep("-check"), "revenue: yes", "tally: yes", "pg_dump", "max_slot_wal_keep_size")
	parts := setUpAdvice.FindStringSubmatch(out)
	root.psql(root.url, parts[1])
	root.do("ALTER ROLE flyball PASSWORD '" + pgserver.Password + "'")

	keeper := adminOf(t, urlFor(t, server.URL(), "flyball"), "")
	p := keeper.start(strings.Replace(parts[2], "URL", keeper.url, 1))
	p.awaitText("COMMIT;")
	app.follows(`"Hidden".tally_live`, `SELECT count(*) FROM "Hidden".secrets`)
	app.do("CREATE INDEX ON revenue_live (total)",
		regexp.MustCompile(`BEGIN; ALTER TABLE public.*`).FindString(p.said()))
	app.follows("revenue", "TABLE revenue_view")
	dump := func(option string) {
		t.Helper()
		line := fmt.Sprintf("%s -s %s -f dump.sql '%s'", pgserver.Program(t, "pg_dump"), option, app.url)
		if out, err := app.shell(line).CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", line, err, out)
		}
	}
	dump("")
	app.want("SELECT relname FROM pg_class WHERE relname ~ '^flyball' AND relkind = 'r' AND "+
		"relnamespace <> 'flyball_keep'::regnamespace", "")
	if out := keeper.run(0, keeper.keep("-check"), "kept in"); strings.Contains(out, "in the database:") {
		t.Errorf("the script has left something to do:\n%s", out)
	}

	app.do("CREATE TABLE refunds (id int PRIMARY KEY)",
		"CREATE OR REPLACE VIEW revenue_view AS SELECT city, sum(price) AS total FROM orders "+
			"WHERE id NOT IN (TABLE refunds) GROUP BY city")
	app.do(app.remedy(p), callWait)
	app.do("ALTER TABLE refunds DROP CONSTRAINT refunds_pkey")
	app.awaitAnswer(p, "DELETE FROM refunds; SELECT 'deleted'", "deleted")
	app.do("ALTER TABLE refunds ADD PRIMARY KEY (id)")
	app.want(callWait, "…ALTER PUBLICATION…")
	app.do(app.remedy(p), callWait)
	app.do(`ALTER TABLE "Hidden".secrets FORCE ROW LEVEL SECURITY`)
	app.want(callWait, "…tally_live…has row security…")

	root.do("REVOKE flyball FROM app")
	remedy := regexp.MustCompile(`pg_dump as app.*option (-N \w+).* run: (.*)`).FindStringSubmatch(keeper.run(0, keeper.keep("-check")))
	dump(remedy[1] + ` -T '"Hidden".tally_live'`)
	root.do(remedy[2])
	dump("")

	root.awaitAnswer(p, statusOf("revenue", "warning"), "…max_slot_wal_keep_size…")
	root.psql(root.url, regexp.MustCompile(`ALTER SYSTEM.*`).FindString(root.answer(statusOf("revenue", "warning"))))
	root.awaitAnswer(p, statusOf("revenue", "warning IS NULL"), "t")
}

// TestKeepAfterSetUp gives the commands of an owner whose job has a user of its own, and follows their remedies.
func TestKeepAfterSetUp(t *testing.T) {
	long.Only(t)
	t.Parallel()
	server := pgserver.Start(t)
	root := adminOf(t, server.URL(), fmt.Sprintf("CREATE ROLE app LOGIN PASSWORD '%s'; "+
		"ALTER DATABASE postgres OWNER TO app", pgserver.Password))
	app := adminOf(t, urlFor(t, server.URL(), "app"), ordersSQL+stockSQL+countSQL)
	setUp := func(args string) *process {
		t.Helper()
		parts := setUpAdvice.FindStringSubmatch(app.run(3, app.keep("-check "+args)))
		root.psql(root.url, parts[1])
		root.do("ALTER ROLE flyball PASSWORD '" + pgserver.Password + "'")
		p := app.start(strings.Replace(parts[2], "URL", urlFor(t, server.URL(), "flyball"), 1))
		p.awaitText("is live")
		return p
	}
	first, second := setUp("revenue"), setUp("-job second counts")
	app.follows("counts_live", "TABLE counts")
	app.run(0, app.keep("-plain"), "counts_live")

	keeper := adminOf(t, urlFor(t, server.URL(), "flyball"), "")
	advised := func(out string) string { return regexp.MustCompile(`(?:run|with): (.*)`).FindStringSubmatch(out)[1] }
	keeper.do("DELETE FROM counts_live")
	app.do(advised(keeper.run(1, keeper.keep("-verify counts"))))
	keeper.run(3, keeper.keep("-verify counts"))

	first.stop()
	second.stop()
	root.do("REASSIGN OWNED BY flyball TO app") // as pg_restore --clean --no-owner does
	keeper.run(1, keeper.keep(""), "run keep -remove as that user")
	root.do(advised(app.run(1, app.keep("-remove -job second"))))
	app.run(0, app.keep("-remove -job second"))
	root.do(advised(app.run(1, app.keep("-remove"))))
	app.do(regexp.MustCompile(`DROP PUBLICATION.*`).FindString(app.run(0, app.keep("-remove"))))
	root.want("SELECT count(*) FROM pg_replication_slots", "0")
	p := setUp("revenue")
	app.follows("revenue_live", "TABLE revenue")

	root.do("DROP SCHEMA flyball_keep CASCADE")
	<-p.ended
	_, advice, _ := strings.Cut(p.said(), "the job has been removed")
	root.do(`DO $$BEGIN WHILE (SELECT bool_or(active) FROM pg_replication_slots) LOOP PERFORM pg_sleep(0.01); END LOOP;
		END$$`, advised(advice))
	root.want("SELECT count(*) FROM pg_replication_slots", "0")
}

func TestKeepOnStandby(t *testing.T) {
	long.Only(t)
	t.Parallel()
	primary := pgserver.Start(t)
	a := adminOf(t, primary.URL(), ordersSQL)
	reader := adminOf(t, primary.Standby("reader").URL(), "")
	p := a.live("revenue")
	reader.awaitAnswer(p, states, "live")
	reader.want(callWait, "…cannot run on a standby…")
	for _, end := range []func(*process){(*process).stop, (*process).kill} {
		end(p)
		for reader.answer(states) != "stopped" {
			reader.do("SELECT pg_sleep(0.1)")
		}
		p = a.live("")
		reader.awaitAnswer(p, states, "live")
	}
}

func TestKeepReplacesTable(t *testing.T) {
	a := newAdmin(t, "")
	reader := a.role("reader", "")
	p := a.start(a.keep("revenue"))
	p.awaitText("COMMIT;")
	a.do(regexp.MustCompile(`BEGIN;.*`).FindString(p.said()), callWait, `
		CREATE INDEX "by total" ON revenue (total) WHERE total > 0; ALTER TABLE revenue ADD CONSTRAINT one UNIQUE (city);
		GRANT SELECT ON revenue TO `+reader+`; CREATE VIEW report AS TABLE revenue;
		CREATE TABLE goals (city text REFERENCES revenue (city))`)
	const parts = `SELECT indexdef FROM pg_indexes WHERE tablename = 'revenue' AND indexname !~ '^flyball_[0-9a-f]{16}_'
		ORDER BY 1; SET LOCAL ROLE ` + "%s; SELECT count(*) > 0 FROM revenue"
	before := a.answer(fmt.Sprintf(parts, reader))

	a.do("DROP VIEW revenue_view; CREATE VIEW revenue_view AS SELECT city, max(price), sum(price) AS total " +
		"FROM orders GROUP BY city")
	a.want(callWait, "…no longer follows its view…table public.goals, view public.report…")
	a.do(a.remedy(p))
	a.follows("revenue", "TABLE revenue_view")
	a.want(fmt.Sprintf(parts, reader), before)

	a.do("DROP TABLE revenue", callWait)
	a.follows("revenue", "TABLE revenue_view")
}

// TestKeepFollowsObjects gives the names of a table and of a column to others, which the view does not read.
func TestKeepFollowsObjects(t *testing.T) {
	long.Only(t)
	a := newAdmin(t, "")
	p := a.live("revenue")
	a.do(callWait, `CREATE TABLE changes (row text);
		CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS
			'BEGIN INSERT INTO public.changes VALUES (concat(OLD, NEW)); RETURN NULL; END';
		CREATE TRIGGER note AFTER INSERT OR UPDATE OR DELETE ON revenue_live FOR EACH ROW EXECUTE FUNCTION note()`, callWait)
	for i, migration := range []string{
		"ALTER TABLE orders RENAME price TO cost; ALTER TABLE orders ADD price numeric(8,2) DEFAULT 0",
		"ALTER TABLE orders RENAME TO former; CREATE TABLE orders (LIKE former INCLUDING ALL)",
	} {
		// The lock keeps the job from revising its script until it has met the migration.
		blocker := a.session("SELECT pg_advisory_lock(x'6b656570'::int, 0)")
		a.do(migration, "SELECT flyball_keep.mark()")
		p.await(func() string {
			if strings.Count(p.said(), "flow sql failed") > i {
				return ""
			}
			return lacking(a.answer("SELECT EXISTS (TABLE changes)"), "t")
		})
		must(t, blocker.Close(a.ctx))
		a.do(callWait)
		a.want("SELECT count(*) FROM changes", "0")
	}
}

// TestKeepBesideDump changes views while a long transaction reads their tables.
func TestKeepBesideDump(t *testing.T) {
	long.Only(t)
	a := newAdmin(t, stockSQL+countSQL+"CREATE VIEW cities AS SELECT DISTINCT city FROM orders")
	p := a.live("revenue counts cities")
	a.do(callWait)
	dump := a.session("BEGIN; LOCK counts_live, cities_live IN ACCESS SHARE MODE")
	a.do(`CREATE OR REPLACE VIEW counts AS SELECT id, n, -n AS m FROM stock;
		DROP VIEW cities; CREATE VIEW cities AS SELECT DISTINCT length(city) FROM orders;
		CREATE OR REPLACE VIEW revenue AS SELECT city, max(price)::numeric AS total FROM orders GROUP BY city`,
		waitFor("revenue_live"))
	a.want("SELECT count(*) FROM (TABLE revenue EXCEPT TABLE revenue_live) x", "0")
	a.want(waitFor("counts_live"), "…gets its new columns later…")
	a.awaitAnswer(p, "CALL flyball_wait('10 ms', live_table => 'cities_live')", "…waits for a lock, to replace…")
	must(t, dump.Close(a.ctx))
	a.awaitAnswer(p, states, "live live live")
	a.follows("counts_live", "TABLE counts")
	a.follows("cities_live", "TABLE cities")
}

func TestKeepSuspendsRefusingTable(t *testing.T) {
	a := newAdmin(t, "CREATE VIEW cities AS SELECT DISTINCT city FROM orders")
	p := a.live("revenue cities")
	a.do(callWait, `CREATE UNIQUE INDEX ON cities_live (city);
		CREATE TABLE goals (city text CONSTRAINT known REFERENCES cities_live (city)); INSERT INTO goals VALUES ('Lund')`,
		callWait)
	a.awaitAnswer(p, statusOf("cities_live", "state, warning"), "live the foreign key known of goals…")

	a.do("DELETE FROM orders WHERE city = 'Lund'", waitFor("revenue_live"))
	a.want("SELECT count(*) FROM revenue_live WHERE city = 'Lund'", "0")
	a.want(callWait, "…cities_live is no longer updated…\ndrop the constraint…")
	if problem := a.answer(problems); strings.Contains(problem, "Lund") {
		t.Errorf("any role can read a value in %q", problem)
	}
	a.do("ALTER TABLE goals DROP CONSTRAINT known")
	a.follows("cities_live", "TABLE cities")

	if long.All() {
		a.do(`CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN DELETE FROM missing; RETURN NULL; END';
			CREATE TRIGGER audit AFTER INSERT ON cities_live FOR EACH ROW EXECUTE FUNCTION audit()`,
			"INSERT INTO orders (city) VALUES ('Bern')", waitFor("revenue_live"))
		a.want(callWait, `…cities_live is no longer updated…"missing"…`)
		p.stop()
		a.do("CREATE TABLE missing ()")
		a.live("")
		a.follows("cities_live", "TABLE cities")
	}
}

// TestKeepGoesOnBesideLoad adds views while a transaction keeps any snapshot from beginning.
func TestKeepGoesOnBesideLoad(t *testing.T) {
	a := newAdmin(t, stockSQL+countSQL+`CREATE VIEW units AS SELECT id, price / items AS price FROM orders;
		CREATE VIEW dearest AS SELECT max(price * items) FROM orders`)
	p := a.live("revenue units")
	a.run(0, a.keep("-remove units"))
	a.live("dearest").stop()
	a.follows("dearest_live", "TABLE dearest")
	if strings.Contains(p.said(), rereading) {
		t.Error("a table was read again for columns that the job had")
	}

	blocker := a.session("BEGIN; SELECT pg_current_xact_id()")
	a.start(a.keep("counts")).awaitText("keeping")
	a.do("INSERT INTO orders (city, price) VALUES ('Bern', 2)", waitFor("revenue_live"))
	a.want("SELECT total FROM revenue_live WHERE city = 'Bern'", "2.00")
	a.awaitAnswer(p, states, "loading live live") // a table is behind after a slow handover, until the next heartbeat
	must(t, blocker.Close(a.ctx))
	a.follows("counts_live", "TABLE counts")
}

func TestKeepPacesShares(t *testing.T) {
	a := newAdmin(t, `INSERT INTO orders (city, price) SELECT i, i FROM generate_series(1, 13000) i;
		CREATE VIEW shares AS SELECT city, sum(price) / (SELECT sum(price) FROM orders) AS share FROM orders GROUP BY 1`)
	a.run(0, a.keep("-check shares"), "    warning: ")
	address := port.Reserve(t)
	p := a.live("revenue shares -http " + address)
	a.do(callWait, "INSERT INTO orders (city, price) VALUES ('Oslo', 1000)")
	a.awaitAnswer(p, statusOf("shares_live", "warning"), "view public.shares changes far more…a job of its own…")
	a.want(statusOf("revenue_live", "warning"), "the job commits less often, because view public.shares…")
	p.await(func() string {
		out, _ := a.shell(program + " why -http " + address).CombinedOutput()
		return lacking(string(out), "…shares_…changes far more than its input…")
	})
	a.follows("shares_live", "TABLE shares")
}

func TestKeepPlainViews(t *testing.T) {
	long.Only(t)
	const schema = `CREATE SCHEMA "a b"; CREATE MATERIALIZED VIEW "a b".top AS SELECT max(price), 'it''s $$' AS s FROM orders`
	a := newAdmin(t, schema)
	unkept := a.run(0, a.keep(`-plain revenue '"a b".top'`))
	a.live(`revenue '"a b".top'`)
	a.do(callWait, `ALTER TABLE "a b".top RENAME TO top_view; ALTER TABLE "a b".top_live RENAME TO top;
		CREATE VIEW report AS TABLE revenue_live`, callWait)
	script := a.run(0, a.keep("-plain"))
	a.want(script, "…for a test database…")
	a.do("ROLLBACK")

	migrated, early, restored := adminOf(t, pgserver.Database(t), ordersSQL+schema),
		adminOf(t, pgserver.Database(t), ordersSQL+schema), adminOf(t, pgserver.Database(t), "")
	dump, err := a.shell(fmt.Sprintf("%s -s '%s'", pgserver.Program(t, "pg_dump"), a.url)).Output()
	must(t, err)
	restored.psql(restored.url, string(dump))
	for _, test := range []*admin{migrated, restored, migrated} {
		test.psql(test.url, script)
		test.follows("revenue_live", "TABLE revenue")
		test.follows(`"a b".top`, "SELECT max(price), 'it''s $$' FROM orders")
		test.want(states, "live live")
	}
	restored.follows("report", "TABLE revenue")
	early.psql(early.url, unkept)
	early.follows(`"a b".top_live`, "SELECT max(price), 'it''s $$' FROM orders")
}

func TestKeepVerifiesWhatIsDetermined(t *testing.T) {
	long.Only(t)
	a := newAdmin(t, `CREATE VIEW lists AS SELECT city, count(*) AS n, array_agg(id) AS ids FROM orders GROUP BY 1`)
	a.live("lists")
	for _, c := range []struct {
		change string
		code   int
	}{
		{"UPDATE lists_live SET ids = CASE ids WHEN '{1,2}' THEN '{2,1}' ELSE '{1,2}' END::int[] WHERE n = 2", 4},
		{"UPDATE lists_live SET ids = '{1,3}' WHERE n = 2", 3},
		{"UPDATE lists_live SET ids = '{1,2}', n = 3 WHERE n = 2", 3},
		{"DELETE FROM lists_live", 3},
	} {
		a.do(c.change)
		if a.answer("SELECT count(*) FROM (TABLE lists EXCEPT TABLE lists_live) x") == "0" { // the server's order
			a.do(c.change)
		}
		a.run(c.code, a.keep("-verify"))
	}
}
