//go:build linux

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/markdown"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// An admin is a user with a database.
type admin struct {
	*user
	url  string
	conn *pgx.Conn
}

const ordersSQL = `
CREATE TABLE orders (id serial PRIMARY KEY, city text, price numeric(8,2), items int DEFAULT 1);
INSERT INTO orders (city, price) VALUES ('Lund', 10), ('Lund', 5), ('Oslo', 7), (NULL, 1);
CREATE VIEW revenue AS SELECT city, sum(price) AS total FROM orders GROUP BY city;`

// newAdmin creates the orders, and runs further statements.
func newAdmin(t *testing.T, statements string) *admin {
	t.Parallel()
	return adminOf(t, pgserver.Database(t), ordersSQL+statements)
}

func adminOf(t *testing.T, url, statements string) *admin {
	a := &admin{user: newUser(t), url: url}
	a.conn = a.session(statements)
	return a
}

func (a *admin) session(statements string) *pgx.Conn {
	conn, err := pgx.Connect(a.ctx, a.url)
	must(a.t, err)
	a.t.Cleanup(func() { conn.Close(context.Background()) })
	_, err = conn.Exec(a.ctx, statements)
	must(a.t, err)
	return conn
}

func (a *admin) keep(args string) string { return fmt.Sprintf("keep '%s' %s", a.url, args) }

// live starts the command, and waits for its tables.
func (a *admin) live(args string) *process {
	a.t.Helper()
	p := a.start(a.keep(args))
	p.awaitText(" is live")
	return p
}

func (p *process) awaitText(text string) {
	p.t.Helper()
	p.await(func() string { return lacking(p.said(), "…"+text+"…") })
}

func (a *admin) do(statements ...string) {
	a.t.Helper()
	for _, s := range statements {
		_, err := a.conn.Exec(a.ctx, s)
		must(a.t, err)
	}
}

// answer returns the values of some statements with spaces between them, or their error.
func (a *admin) answer(statements string) string {
	results, err := a.conn.PgConn().Exec(a.ctx, statements).ReadAll()
	if err != nil {
		return err.Error()
	}
	var values []string
	for _, r := range results {
		for _, row := range r.Rows {
			for _, v := range row {
				values = append(values, string(v))
			}
		}
	}
	return strings.Join(values, " ")
}

func (a *admin) want(statements, pattern string) {
	a.t.Helper()
	if why := lacking(a.answer(statements), pattern); why != "" {
		a.t.Errorf("%s: %s", statements, why)
	}
}

func (a *admin) awaitAnswer(p *process, statements, pattern string) {
	a.t.Helper()
	p.await(func() string { return lacking(a.answer(statements), pattern) })
}

const callWait = "CALL public.flyball_wait('" + waitLimit + "')"

// follows writes an order, and compares a table with a query.
func (a *admin) follows(table, query string) {
	a.t.Helper()
	a.do("INSERT INTO orders (city, price) VALUES ('Oslo', 3)", callWait)
	const rows = "SELECT t::text FROM (%s) t ORDER BY 1"
	a.want(fmt.Sprintf(rows, "TABLE "+table), a.answer(fmt.Sprintf(rows, query)))
}

const objectsSQL = `
SELECT relname, relacl, relreplident FROM pg_class WHERE oid >= 16384 ORDER BY 1;
SELECT nspname FROM pg_namespace WHERE nspname !~ '^pg_' UNION ALL SELECT proname FROM pg_proc WHERE oid >= 16384
UNION ALL SELECT pubname FROM pg_publication
UNION ALL SELECT slot_name FROM pg_replication_slots WHERE database = current_database() ORDER BY 1`

// readOwnWrites lets several sessions change orders, wait, and read the totals, for as long as more returns true.
func (a *admin) readOwnWrites(more func(reads int) bool) (wait func()) {
	var sessions sync.WaitGroup
	for i, setting := range []string{
		"search_path = ''", "synchronous_commit = off", "default_transaction_isolation = 'repeatable read'",
		"default_transaction_isolation = serializable",
	} {
		conn, city := a.session("SET "+setting), fmt.Sprint("city ", i)
		sessions.Go(func() {
			for n, total := 0, 0; more(n); n++ {
				price, got := 1+rand.N(9), 0
				total += price
				_, err := conn.Exec(a.ctx, "INSERT INTO public.orders (city, price) VALUES ($1, $2)", city, price)
				if err == nil {
					_, err = conn.Exec(a.ctx, "CALL public.flyball_wait($1)", waitLimit)
				}
				if err == nil {
					err = conn.QueryRow(a.ctx, "SELECT total::int FROM public.revenue_live WHERE city = $1", city).
						Scan(&got)
				}
				if err != nil || got != total {
					a.t.Errorf("%s: read %d has the total %d, want %d; %v", setting, n, got, total, err)
					return
				}
			}
		})
	}
	a.t.Cleanup(sessions.Wait)
	return sessions.Wait
}

func TestKeepThroughKills(t *testing.T) {
	a := newAdmin(t, `CREATE MATERIALIZED VIEW prices AS SELECT city, price FROM orders;
		CREATE VIEW means AS SELECT city, avg(price::float8 / 3) FROM prices GROUP BY 1`)
	before := a.answer(objectsSQL)
	p := a.start(a.keep("revenue prices means"))
	p.awaitText("keeping")
	writing, stop := context.WithCancel(a.ctx)
	wait := a.readOwnWrites(func(int) bool { return writing.Err() == nil })
	p.awaitText(" is live")
	for range long.Cases(1, 1, 4) {
		next := a.live("")
		p.kill()
		p = next
		a.do(callWait)
	}
	a.run(0, a.keep("-verify"), "means_live equals", "prices_live equals", "revenue_live equals")
	stop()
	wait()
	a.follows("prices_live", "SELECT city, price FROM orders")

	a.do("UPDATE revenue_live SET total = 0 WHERE city = 'Lund'")
	a.run(3, a.keep("-verify revenue"), "the view has (Lund,15.00)", "the table has (Lund,0)")
	p.kill()
	a.do("CREATE VIEW mine AS TABLE prices_live")
	a.run(1, a.keep("-remove"), "view public.mine depends")
	a.do("DROP VIEW mine")
	a.run(0, a.keep("-remove"))
	a.want(objectsSQL, before)
}

func TestKeepTenThousandReads(t *testing.T) {
	long.Only(t)
	a := newAdmin(t, "")
	a.ctx = t.Context() // a busy machine needs more than the user's time, and each wait has its own limit
	a.live("revenue -latency 20ms")
	a.readOwnWrites(func(n int) bool { return n < 2500 })()
}

func TestKeepWait(t *testing.T) {
	a := newAdmin(t, "CREATE VIEW units AS SELECT id, price / items AS price FROM orders")
	p := a.live("revenue units -state state")
	a.want("BEGIN; CALL flyball_wait()", "…cannot run inside a transaction block…")
	a.do("ROLLBACK")
	a.want("CALL flyball_wait(job => 'none')", "…a job in flyball_keep.status…")

	// A row that fails holds back only one table.
	a.do("INSERT INTO orders (city, price, items) VALUES ('Bern', 2, 0)")
	a.awaitAnswer(p, "SELECT total FROM revenue_live WHERE city = 'Bern'", "2.00")
	a.do(waitFor("revenue_live"))
	a.awaitAnswer(p, "SELECT state, problem FROM flyball_keep.status ORDER BY live_table", "live  behind …division by zero…")
	a.want("CALL flyball_wait('10 ms', live_table => 'units_live')", "…timed out…a failing row…division by zero…")
	a.want("SET LOCAL ROLE pg_monitor; SELECT problem ~ 'view units', problem ~ 'Bern' FROM flyball_keep.status "+
		"WHERE problem IS NOT NULL", "t f")
	p.awaitText("division by zero…or correct the row")
	a.do("UPDATE orders SET items = 2")
	a.follows("units_live", "TABLE units")

	p.stop()
	a.want("CALL flyball_wait('10 ms')", "…timed out…")
	a.run(1, a.keep(""), "pass -state state")
	a.do("SELECT pg_advisory_xact_lock(x'6b656570'::int, id) FROM flyball_keep.jobs") // its session has ended
	a.want("SELECT DISTINCT state FROM flyball_keep.status", "stopped")
}

func TestKeepRefuses(t *testing.T) {
	a := newAdmin(t, `CREATE TABLE revenue_live (); CREATE VIEW good AS TABLE orders;
		CREATE TABLE log (line text); CREATE VIEW lines AS TABLE log;
		CREATE TABLE secrets (id int PRIMARY KEY); ALTER TABLE secrets ENABLE ROW LEVEL SECURITY;
		CREATE VIEW secured AS TABLE secrets;
		CREATE VIEW mine AS SELECT id FROM orders WHERE city = current_user; CREATE VIEW nested AS TABLE mine;
		CREATE FUNCTION tenant() RETURNS text LANGUAGE sql AS $$SELECT current_setting('app.tenant')$$;
		CREATE VIEW ours AS SELECT id FROM orders WHERE city = tenant();
		CREATE TABLE parts (id int) PARTITION BY LIST (id); ALTER TABLE parts REPLICA IDENTITY FULL;
		CREATE VIEW parted AS TABLE parts;
		CREATE VIEW lucky AS SELECT id, random() FROM orders`)
	before := a.answer(objectsSQL)
	out := a.run(0, a.keep("-check"), "good: yes", "1 of 9", "-suffix", "secrets has row security", "random",
		"nested: no\n    its rows depend on the reader: view mine uses current_user", "function tenant uses")
	a.run(3, a.keep("-check lines"))
	a.run(1, a.keep("parted"), "each new partition")
	a.run(1, a.keep("good lines"), "REPLICA IDENTITY FULL")
	a.run(1, a.keep("good orders"), "no view orders")
	a.run(2, a.keep("good -disk 1GiB"), "-memory")
	a.want(objectsSQL, before)

	a.do(strings.TrimPrefix(regexp.MustCompile(`run: .*FULL.*`).FindString(out), "run: "))
	a.do("ALTER TABLE parts ADD PRIMARY KEY (id)")
	a.run(0, a.keep("-check -suffix _now lines parted revenue"))
}

func TestKeepNeedsLogicalWAL(t *testing.T) {
	long.Only(t)
	a := adminOf(t, pgserver.Start(t, "wal_level = replica").URL(), ordersSQL)
	before := a.answer(objectsSQL)
	a.run(1, a.keep("revenue"), "ALTER SYSTEM SET wal_level")
	a.want(objectsSQL, before)

	a.do("CREATE VIEW lucky AS SELECT random(); CREATE TABLE log (line text); CREATE VIEW lines AS TABLE log")
	a.do("ALTER ROLE " + a.logIn() + " NOREPLICATION")
	a.run(3, a.keep("-check"), "revenue: yes", "lucky: no", "lines: no", "1 of 3", "SET wal_level", "ALTER ROLE")
}

// role creates a role for the time of the test.
func (a *admin) role(name, options string) string {
	name = a.conn.Config().Database + "_" + name
	a.do("CREATE ROLE " + name + " " + options)
	super := a.url
	a.t.Cleanup(func() { pgserver.SQL(a.t, super, "DROP OWNED BY "+name+" CASCADE", "DROP ROLE "+name) })
	return name
}

// logIn makes further commands use a new role that is no superuser, and has its password in the URL.
func (a *admin) logIn() (role string) {
	role = a.role("keeper", "LOGIN REPLICATION PASSWORD '"+pgserver.Password+"'")
	a.do(fmt.Sprintf(`GRANT CREATE ON DATABASE %s TO %s; GRANT CREATE ON SCHEMA public TO %[2]s;
		GRANT SELECT ON ALL TABLES IN SCHEMA public TO %[2]s`, a.conn.Config().Database, role))
	u, err := url.Parse(a.url)
	must(a.t, err)
	u.User = url.UserPassword(role, pgserver.Password)
	a.url = u.String()
	return role
}

func TestKeepRights(t *testing.T) {
	a := newAdmin(t, `CREATE VIEW invoked WITH (security_invoker) AS SELECT city FROM orders;
		CREATE FUNCTION loud(s text) RETURNS text LANGUAGE sql RETURN s || '!';
		REVOKE ALL ON FUNCTION loud FROM PUBLIC; CREATE VIEW called AS SELECT loud(city) AS city FROM orders`)
	reader, other, owner := a.role("reader", ""), a.role("other", ""), a.logIn()
	a.do(fmt.Sprintf(`ALTER TABLE orders OWNER TO %s; GRANT ALL ON FUNCTION loud TO %[1]s;
		ALTER DEFAULT PRIVILEGES FOR ROLE %[1]s GRANT ALL ON TABLES TO PUBLIC;
		GRANT SELECT ON invoked, called TO %s; GRANT SELECT (city) ON revenue TO %[2]s`, owner, reader))
	p := a.live("revenue invoked called")
	difference := func() string {
		for _, role := range []string{reader, other} {
			for _, query := range []string{"city FROM revenue", "* FROM revenue", "* FROM invoked", "* FROM called"} {
				query = "SET LOCAL ROLE " + role + "; SELECT " + query
				view, table := a.answer(query), a.answer(query+"_live")
				if strings.Contains(view, "denied") != strings.Contains(table, "denied") {
					return fmt.Sprintf("%s: the view gives %q, and the table %q", query, view, table)
				}
			}
		}
		return ""
	}
	if d := difference(); d != "" {
		t.Error(d)
	}
	a.want(`SELECT relname FROM pg_class WHERE oid >= 16384 AND relkind IN ('r', 'v') AND relpersistence <> 't'
		AND has_table_privilege('`+other+`', oid, 'SELECT, INSERT') ORDER BY 1`, "positions status tables")
	a.do("SET ROLE "+other, "SET default_transaction_read_only = on", callWait, "TABLE flyball_keep.status",
		"RESET ALL", "RESET ROLE")
	if strings.Contains(p.said()+a.answer("TABLE flyball_keep.jobs"), pgserver.Password) {
		t.Error("the password is printed or stored")
	}

	a.do("GRANT SELECT ON revenue TO " + other)
	p.await(difference)
	a.do("CREATE OR REPLACE VIEW revenue AS SELECT city, max(price)::numeric AS total FROM orders GROUP BY city", callWait)
	if strings.Contains(p.said(), "REVOKE") {
		t.Error("a new definition has taken a grant away")
	}

	a.do(fmt.Sprintf(`REVOKE ALL ON revenue FROM %s; GRANT SELECT ON orders TO %[1]s;
		GRANT ALL ON FUNCTION loud TO %[1]s; GRANT SELECT ON revenue, called_live TO %s`, reader, other))
	p.await(difference)
	a.do("ALTER TABLE orders ENABLE ROW LEVEL SECURITY")
	a.awaitAnswer(p, "SET LOCAL ROLE "+reader+"; TABLE invoked_live", "…denied…")
}

func TestKeepWithPublication(t *testing.T) {
	long.Only(t)
	a := newAdmin(t, "")
	a.logIn()
	statement := regexp.MustCompile(`(CREATE|ALTER) PUBLICATION .*`)
	a.do(statement.FindString(a.run(1, a.keep("revenue"), "-publication flyball")))
	out := a.run(1, a.keep("revenue -publication flyball"), "flyball_keep.marks")
	a.do(statement.FindString(out[strings.LastIndex(out, "flyball-sql:"):]))
	p := a.live("revenue")
	a.follows("revenue_live", "TABLE revenue")
	p.stop()
	a.run(0, a.keep("-remove"))
	a.want("SELECT pubname FROM pg_publication", "flyball")
}

func TestKeepFollowsMigrations(t *testing.T) {
	long.Only(t)
	const counted = "SELECT city, sum(price) AS total, count(*) FROM orders WHERE price > 2 GROUP BY 1"
	a := newAdmin(t, "CREATE VIEW cities AS SELECT DISTINCT city FROM orders")
	p := a.live("revenue")
	a.do("CREATE OR REPLACE VIEW revenue AS " + counted)
	a.run(0, a.keep("-verify"))
	a.follows("revenue_live", counted)

	a.do(regexp.MustCompile(`BEGIN;.*`).FindString(p.said()))
	a.follows("revenue", counted)
	p.stop()
	a.do("DROP VIEW revenue_view")
	p = a.live("revenue")
	a.follows("revenue", counted)

	a.live("cities").stop() // the first process keeps both
	a.follows("cities_live", "TABLE cities")
	a.do("DROP VIEW cities; CREATE VIEW cities AS SELECT length(city) FROM orders")
	a.run(0, a.keep("-verify"), "public.cities_live equals", "public.revenue equals")
	a.follows("cities_live", "TABLE cities")

	a.do("CREATE OR REPLACE VIEW cities AS TABLE cities_live")
	a.run(0, a.keep("-remove revenue"), "CREATE VIEW public.revenue AS")
	a.follows("cities_live", "SELECT length(city) FROM orders")
	a.run(1, a.keep("-remove"), "stop its processes")
	p.stop()
}

func TestKeepFollowsSources(t *testing.T) {
	long.Only(t)
	t.Parallel()
	server := pgserver.Start(t)
	a := adminOf(t, server.URL(), ordersSQL+"CREATE VIEW constant AS VALUES (1), (1)")
	p := a.live("revenue constant")
	server.Crash()
	server.Start()
	a.conn = a.session("")
	a.follows("revenue_live", "TABLE revenue")

	a.do("ALTER TABLE orders RENAME TO sales; ALTER TABLE sales RENAME price TO amount",
		"CREATE VIEW orders AS SELECT city, amount AS price FROM sales")
	a.follows("revenue_live", "TABLE revenue")
	p.stop()
	a.do(endSenders, "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots",
		"DELETE FROM sales WHERE id = 1")
	a.live("")
	a.run(0, a.keep("-verify"), "constant_live equals its view (rows: 2)")
}

const endSenders = `SELECT pg_terminate_backend(active_pid, 60000) FROM pg_replication_slots
	WHERE database = current_database()`

// TestKeepInCopy restores a dump on the same server. The copy has the job's state, but its slot is not the copy's.
func TestKeepInCopy(t *testing.T) {
	long.Only(t)
	a := newAdmin(t, "")
	a.live("revenue").stop()
	staging := adminOf(t, pgserver.Database(t), "")
	must(t, a.shell(fmt.Sprintf("%s '%s' | %s -X -v ON_ERROR_STOP=1 '%s'", pgserver.Program(t, "pg_dump"), a.url,
		pgserver.Program(t, "psql"), staging.url)).Run())
	staging.run(1, staging.keep(""), "is a copy")
	staging.run(0, staging.keep("-remove"))
	staging.live("revenue")
	a.want("SELECT count(*) FROM pg_replication_slots WHERE database = current_database()", "1")
	a.live("")
	a.follows("revenue_live", "TABLE revenue")
}

func TestKeepSeveralJobs(t *testing.T) {
	long.Only(t)
	odd := `"a.B"."it's ""` + "\n" + strings.Repeat("é", 28) + `"`
	a := newAdmin(t, `CREATE SCHEMA "a.B"; CREATE VIEW "a.B".revenue AS SELECT count(*) FROM revenue;
		CREATE MATERIALIZED VIEW `+odd+` AS SELECT id AS "I'd", price FROM orders WHERE id < 3;
		CREATE UNIQUE INDEX " ON " ON `+odd+` (price DESC) WHERE price > 0; CREATE PUBLICATION whole FOR ALL TABLES`)
	before := a.answer(objectsSQL)
	first := a.live("revenue")
	a.write("name", odd)
	second := a.live(`-job other '"a.B".revenue' "$(cat name)"`)
	a.run(1, a.keep("-job other revenue"), "pass -job keep")
	a.want("SELECT count(*) FROM pg_indexes WHERE indexdef LIKE '%(price DESC) WHERE%'", "2")
	a.do("UPDATE orders SET price = 15 - price WHERE id < 3") // swaps two unique values
	a.run(0, a.keep("-verify"))

	first.stop()
	a.want("CALL flyball_wait('1 s')", `…job "keep" is stopped…`)
	a.do(`SET search_path = "a.B"`, "CALL flyball_wait('"+waitLimit+"', 'other')", "RESET ALL")
	a.run(0, a.keep("-remove -job keep"))
	a.follows(`"a.B".revenue_live`, `TABLE "a.B".revenue`)
	second.stop()
	a.run(0, a.keep("-remove"))
	a.want(objectsSQL, before)
}

func TestKeepVerifiesTypesAndClock(t *testing.T) {
	long.Only(t)
	t.Parallel()
	unicode := pgserver.DatabaseWith(t, "TEMPLATE template0 LOCALE 'C.utf8'")
	a := adminOf(t, unicode, `CREATE EXTENSION citext; CREATE TYPE mood AS ENUM ('sad');
		DO $$BEGIN EXECUTE format('ALTER DATABASE %I SET timezone = ''Pacific/Chatham''', current_database()); END$$;
		CREATE TABLE visits (id serial PRIMARY KEY, who citext, x float8, doc json, m mood,
			at timestamptz DEFAULT now());
		INSERT INTO visits (who, x, doc) VALUES ('Al', 0.1, '{"b": 1,  "a": 2}'), ('AL', 0.2, NULL), ('b', 'NaN', '1');
		CREATE VIEW people AS SELECT who, sum(x), max(m) FROM visits GROUP BY 1;
		CREATE VIEW docs AS SELECT doc, at::timestamp FROM visits;
		CREATE VIEW top AS SELECT id FROM visits ORDER BY at, id LIMIT 1;
		CREATE MATERIALIZED VIEW past AS SELECT id, at FROM visits WHERE at <= now();
		CREATE VIEW ages AS SELECT id, now() - at AS since, current_date AS day, age(at), 'now'::text::timestamp AS old
			FROM past`)
	p := a.live("people docs top past ages")
	a.do("ALTER TYPE mood ADD VALUE 'glad'")
	for i := range 20 {
		a.do("INSERT INTO visits (m) VALUES ('glad')", callWait)
		a.want("SELECT count(*) FROM past_live", fmt.Sprint(4+i))
	}
	a.run(0, a.keep("-verify"))
	if said := p.said(); strings.Contains(said, "flyball_clocks") || strings.Contains(said, "import the schema") {
		t.Errorf("a message is about the script, which the user cannot change:\n%s", said)
	}
	a.do("UPDATE top_live SET id = 2; UPDATE people_live SET sum = sum * 1.000001")
	a.run(4, a.keep("-verify top"), "LIMIT leaves the answer open")
	a.run(3, a.keep("-verify people"), "differences: 1")
}

// TestKeepTutorial follows docs/start/keep.md, with a database of the test server in place of the container.
func TestKeepTutorial(t *testing.T) {
	t.Parallel()
	u, db := newUser(t), pgserver.Database(t)
	var running *process
	var out string
	for _, b := range markdown.Blocks(t, root+"/docs/start/keep.md") {
		args := strings.TrimPrefix(strings.ReplaceAll(b.Text, "$DB", "'"+db+"'"), program)
		switch {
		case strings.Contains(b.Text, "go install"), strings.Contains(b.Text, "docker run"):
		case b.Language == "sql":
			u.write("typed.sql", b.Text)
			psql := fmt.Sprintf("%s -Xq -v ON_ERROR_STOP=1 -f typed.sql '%s'", pgserver.Program(t, "psql"), db)
			printed, err := u.shell(psql).CombinedOutput()
			out = string(printed)
			if err != nil {
				t.Fatalf("line %d: %v\n%s", b.Line, err, out)
			}
		case strings.Contains(b.Text, "# keeps running"):
			running = u.start(args)
			running.awaitText("COMMIT;")
			out = running.said()
		case b.Language == "sh":
			if strings.Contains(args, "-remove") {
				running.stop()
			}
			out = u.run(0, args)
		case lacking(out, b.Text) != "":
			t.Errorf("line %d: %s", b.Line, lacking(out, b.Text))
		}
	}
}

// These policies get no latency goal by default, but must still commit between checkpoints.
func TestKeepWithOtherGovernors(t *testing.T) {
	for _, policy := range []string{"pid", "none"} {
		t.Run(policy, func(t *testing.T) {
			a := newAdmin(t, "")
			p := a.live("revenue -governor " + policy)
			a.do("DELETE FROM orders WHERE city = 'Lund'")
			a.follows("revenue_live", "TABLE revenue")
			if said := p.said(); strings.Contains(said, "only at checkpoints") {
				t.Errorf("it does not commit between checkpoints:\n%s", said)
			}
		})
	}
}
