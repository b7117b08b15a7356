//go:build linux

package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
)

const (
	stockSQL = `CREATE TABLE stock (id int PRIMARY KEY, n int); INSERT INTO stock VALUES (1, 1), (2, 2);`
	countSQL = `CREATE VIEW counts AS SELECT id, n FROM stock;`
	dropKey  = `ALTER TABLE stock DROP CONSTRAINT stock_pkey; INSERT INTO stock VALUES (3, 3);`
	addKey   = `ALTER TABLE stock ADD PRIMARY KEY (id);`
	states   = "SELECT state FROM flyball_keep.status ORDER BY live_table"
)

func TestKeepSuspendsOneView(t *testing.T) {
	long.Only(t)
	for _, c := range []struct{ name, migration, write, problem, remedy string }{
		{
			"type", "CREATE VIEW mine AS TABLE counts_live; DROP VIEW counts; ALTER TABLE stock ALTER n TYPE numeric;" +
				"UPDATE stock SET n = 1.5;" + countSQL,
			"UPDATE stock SET n = 2.5", "DROP VIEW public.mine", "DROP VIEW public.mine",
		},
		{
			"column", "DROP VIEW counts; ALTER TABLE stock DROP n; INSERT INTO stock VALUES (3)",
			"DELETE FROM stock WHERE id = 1", "create it again", "ALTER TABLE stock ADD n int DEFAULT 7;" + countSQL,
		},
		{"table", "DROP TABLE stock CASCADE", "", "does not exist", stockSQL}, // the stamp stays
		{"all", "DROP TABLE stock, counts_live CASCADE", "", "keep -remove", stockSQL + countSQL},
		{"child", "CREATE TABLE child () INHERITS (stock)", "", "has children", "DROP TABLE child"},
		{"key", dropKey, "DELETE FROM stock WHERE id = 1", "REPLICA IDENTITY", addKey},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := newAdmin(t, stockSQL+countSQL)
			p := a.live("revenue counts")
			othersGoOn := func() {
				a.awaitAnswer(p, states, "outdated live")
				a.do(c.write, "UPDATE orders SET price = price + 1", waitFor("revenue_live"))
				a.want("SELECT count(*) FROM (TABLE revenue EXCEPT TABLE revenue_live) x", "0")
				a.want(callWait, "…counts… is no longer updated…\n…"+c.problem+"…")
			}
			standby := a.live("")
			a.do(c.migration)
			if c.migration == dropKey { // PostgreSQL refuses the write while the table is published
				a.awaitAnswer(p, "SELECT count(*) FROM pg_publication_tables WHERE tablename = 'stock'", "0")
			}
			othersGoOn()
			p.stop()
			p = standby
			othersGoOn()
			p.stop()
			p = a.live("")
			othersGoOn()
			a.run(3, a.keep("-verify"), "revenue_live equals", c.problem)

			a.do(c.remedy)
			a.awaitAnswer(p, states, "live live")
			a.do("UPDATE stock SET n = 9 WHERE id = 2")
			a.follows("counts_live", "TABLE stock")
		})
	}
}

func TestKeepMissesMigrations(t *testing.T) {
	long.Only(t)
	a := newAdmin(t, stockSQL+countSQL)
	p := a.live("counts")
	a.do(dropKey + addKey)
	a.awaitAnswer(p, "SELECT count(*) FROM counts_live", "3")
	a.do("DELETE FROM stock WHERE id = 3")
	p.stop()

	a.do(dropKey)
	p = a.start(a.keep(""))
	a.awaitAnswer(p, "UPDATE stock SET n = 5 RETURNING n", "5 5 5")
	a.do(addKey)
	a.awaitAnswer(p, states, "live")
	a.follows("counts_live", "TABLE stock")
}

// After a migration, the command names only the views that it concerns.
func TestKeepRepeatsNothing(t *testing.T) {
	long.Gate(t)
	const cities = "CREATE OR REPLACE VIEW cities AS SELECT DISTINCT city FROM orders"
	const shares = "CREATE VIEW shares AS SELECT id, price / (SELECT sum(price) FROM orders) AS s FROM orders"
	a := newAdmin(t, cities+";"+shares)
	p := a.live("cities shares")
	p.awaitText("shares_live is live")
	p.awaitText("cities_live is live")
	a.do(cities + " WHERE id > 1")
	a.follows("cities_live", "TABLE cities")
	p.await(func() string {
		if strings.Count(p.said(), "cities_live is live") < 2 {
			return "the changed table is not announced again"
		}
		return ""
	})
	a.follows("shares_live", "TABLE shares")
	p.stop()
	for text, want := range map[string]int{
		"using SQL planner 3\n": 1, "keeping public.cities": 2, "keeping public.shares": 1, "shares_live is live": 1,
		"may rewrite all rows": 1,
	} {
		if got := strings.Count(p.said(), text); got != want {
			t.Errorf("it says %q %d times, want %d", text, got, want)
		}
	}
}

// TestKeepNamesJobs follows the hint after a mistyped name.
func TestKeepNamesJobs(t *testing.T) {
	long.Gate(t)
	a := newAdmin(t, stockSQL+countSQL)
	a.live("counts")
	const hint = `for -job, the database has only "keep"`
	a.run(1, a.keep("-verify -job typo"), hint)
	a.run(0, a.keep("-remove -job typo"), hint)
	a.run(0, a.keep("-verify -job keep"), "counts_live equals")
}

// TestKeepWidensColumn writes a value that is too long for the running script and for its table.
func TestKeepWidensColumn(t *testing.T) {
	long.Only(t)
	const view = "CREATE VIEW codes AS TABLE parts;"
	a := newAdmin(t, "CREATE TABLE parts (id int PRIMARY KEY, code varchar(2));"+view)
	a.live("revenue codes")
	a.do("DROP VIEW codes; ALTER TABLE parts ALTER code TYPE varchar(9); INSERT INTO parts VALUES (1, 'long');" + view)
	a.follows("codes_live", "TABLE parts")
}

func TestKeepRefusesCollation(t *testing.T) {
	long.Only(t)
	const view = "CREATE OR REPLACE VIEW roll AS SELECT string_agg(name, ',' ORDER BY name "
	const warning = "SELECT state, warning FROM flyball_keep.status"
	a := newAdmin(t, `CREATE TABLE people (name text COLLATE "en-US-x-icu" PRIMARY KEY);
		INSERT INTO people VALUES ('a'), ('B');`+view+") FROM people")
	a.run(3, a.keep("-check roll"), "en-US-x-icu", `COLLATE "C"`, "-byte-order")
	a.run(1, a.keep("roll"), "-byte-order")
	a.live("roll -byte-order").stop()
	p := a.live("")
	a.awaitAnswer(p, warning, "live text is in the order of its bytes…")
	a.run(3, a.keep("-verify"), "a likely cause", `COLLATE "C"`)
	a.do(view+`COLLATE "C") FROM people`, callWait)
	a.run(0, a.keep("-verify"))
	if out := a.run(0, a.keep("-check")) + a.answer(warning); strings.Contains(out, "collation") {
		t.Errorf("the remedy leaves the warning:\n%s", out)
	}
	p.stop()
}

// TestKeepFollowsSettings changes the settings of the database under a running job.
func TestKeepFollowsSettings(t *testing.T) {
	long.Only(t)
	a := newAdmin(t, `CREATE TABLE imports (due text PRIMARY KEY); INSERT INTO imports VALUES ('03/04/2026');
		CREATE VIEW dues AS SELECT due::date, due::timestamptz AS at FROM imports`)
	a.live("dues")
	alter := "ALTER DATABASE " + a.conn.Config().Database
	a.do(alter+" SET datestyle = 'ISO, DMY'", alter+" SET timezone = 'Asia/Tokyo'", callWait)
	a.want("SELECT due, at AT TIME ZONE 'UTC' FROM dues_live", "2026-04-03 2026-04-02 15:00:00")
	a.run(0, a.keep("-verify"))
}

// TestKeepFollowsLateNames creates objects that take the names in the text of a function.
func TestKeepFollowsLateNames(t *testing.T) {
	long.Only(t)
	a := newAdmin(t, stockSQL+`CREATE SCHEMA first; CREATE SCHEMA lib; CREATE SCHEMA next; CREATE DOMAIN amount AS numeric;
		CREATE FUNCTION scale_up(x numeric) RETURNS numeric LANGUAGE sql AS 'SELECT x * 2.25';
		CREATE FUNCTION lib.fee() RETURNS int LANGUAGE sql RETURN 1;
		CREATE FUNCTION next.fee() RETURNS int LANGUAGE sql RETURN 2;
		CREATE FUNCTION worth(x int) RETURNS numeric LANGUAGE sql SET search_path = first, public
			AS 'SELECT scale_up(x)::amount + lib.fee() + (SELECT count(*) FROM orders)';
		CREATE VIEW worths AS SELECT id, worth(n) FROM stock`)
	a.live("worths")
	for _, migration := range []string{
		"CREATE FUNCTION scale_up(x int) RETURNS numeric LANGUAGE sql AS 'SELECT x * 5.25'",
		"ALTER SCHEMA lib RENAME TO former; ALTER SCHEMA next RENAME TO lib",
		"DROP DOMAIN amount; CREATE DOMAIN amount AS int",
		"CREATE TABLE first.orders (id int PRIMARY KEY)",
	} {
		// The session's plan of the function would outlive the domain.
		a.do(callWait, callWait, migration, callWait, "DISCARD PLANS")
		a.want("SELECT * FROM worths_live ORDER BY id", a.answer("SELECT * FROM worths ORDER BY id"))
	}
}

// TestKeepLosesSchema takes the right to use the schema of one view away.
func TestKeepLosesSchema(t *testing.T) {
	long.Only(t)
	a := newAdmin(t, "CREATE SCHEMA depot; SET search_path = depot;"+stockSQL+countSQL+"RESET search_path")
	user := a.logIn()
	a.do(fmt.Sprintf(`GRANT ALL ON SCHEMA depot TO %s; GRANT ALL ON depot.counts TO %[1]s;
		ALTER TABLE orders OWNER TO %[1]s; ALTER TABLE depot.stock OWNER TO %[1]s`, user))
	p := a.live("revenue depot.counts")
	for _, migration := range []string{
		"REVOKE USAGE ON SCHEMA depot FROM " + user,
		"DROP SCHEMA depot CASCADE; CREATE SCHEMA depot; SET LOCAL search_path = depot;" + stockSQL + countSQL +
			fmt.Sprintf("ALTER TABLE stock OWNER TO %s; GRANT ALL ON counts TO %[1]s", user),
	} {
		a.do(callWait, migration, "UPDATE depot.stock SET n = n + 1; UPDATE orders SET price = price + 1",
			waitFor("revenue_live"))
		a.want("SELECT count(*) FROM (TABLE revenue EXCEPT TABLE revenue_live) x", "0")
		a.want(callWait, "…depot.counts… is no longer updated…")
		a.do(a.remedy(p))
		a.awaitAnswer(p, states, "live live")
		a.follows("depot.counts_live", "TABLE depot.stock")
	}
}
