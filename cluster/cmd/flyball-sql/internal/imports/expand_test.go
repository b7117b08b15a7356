//go:build linux

package imports

import (
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

const schema = `
CREATE SCHEMA s;
CREATE TABLE t (id int PRIMARY KEY, a int, b int, at timestamp);
CREATE TABLE s.t (id int PRIMARY KEY DEFERRABLE, a int, c text);
CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY HASH (id);
CREATE TYPE pair AS (x int, y int);
CREATE TYPE s.date AS ENUM ('blind');
CREATE DOMAIN s.list AS s.date[];
CREATE TABLE kinds (a pair[], b bit varying(3), c timetz(2), d interval year, e "char", f s.list, g int4range, h t,
	i char(2)[], j time(3), k oid, l int2vector);
CREATE VIEW v AS SELECT a FROM t;
CREATE VIEW sizes AS SELECT abs(a) FROM t;
CREATE VIEW whole AS SELECT to_jsonb(t) FROM t;
CREATE VIEW bad AS SELECT a, random() FROM t;
CREATE VIEW above AS TABLE bad;
CREATE VIEW system AS SELECT relname FROM pg_class;
CREATE FUNCTION s.plus(n int) RETURNS int IMMUTABLE RETURN n + 1;
CREATE FUNCTION lookup(n int) RETURNS int STABLE LANGUAGE plpgsql SET search_path = s
	AS $$ BEGIN RETURN plus((SELECT max(length(c)) FROM t WHERE a = n)); END $$;
CREATE FUNCTION differ(a int, b text) RETURNS bool RETURN true;
CREATE OPERATOR = (LEFTARG = int, RIGHTARG = text, FUNCTION = differ);
CREATE VIEW operator AS SELECT a = c AS x FROM s.t;
CREATE DOMAIN email AS text;
CREATE TABLE users (id int PRIMARY KEY, mail email);
CREATE FUNCTION same(a email, b email) RETURNS bool RETURN lower(a) = lower(b);
CREATE OPERATOR = (LEFTARG = email, RIGHTARG = email, FUNCTION = same);
CREATE FUNCTION is_guest(e email) RETURNS bool RETURN e = 'guest';
CREATE FUNCTION is_root(e email) RETURNS bool LANGUAGE sql AS $$ SELECT e = 'root' $$;
CREATE FUNCTION is_staff(e email) RETURNS bool LANGUAGE plpgsql AS $$ BEGIN RETURN e IN ('root'); END $$;
CREATE FUNCTION is_exact(e email) RETURNS bool LANGUAGE sql SET search_path = s AS $$ SELECT e = 'root' $$;
DO $$ BEGIN
	EXECUTE format('CREATE VIEW large AS SELECT a, %L AS x FROM t', repeat('x', 300000));
	EXECUTE format('CREATE VIEW deep AS SELECT a%s AS x FROM t', repeat(' + a', 100));
END $$`

func TestExpand(t *testing.T) {
	url := pgserver.Database(t)
	pgserver.SQL(t, url, schema)
	t.Setenv("DB", url)
	short := strings.NewReplacer(
		"ALL;", "IMPORT FOREIGN SCHEMA \"*\" FROM SERVER postgres\nINTO public OPTIONS (url 'env:DB');",
		"IMPORT", "IMPORT FOREIGN SCHEMA", " TO_", " FROM SERVER postgres INTO ", "DB;", "OPTIONS (url 'env:DB');",
		"PG", "connector = 'postgres', url = 'env:DB'")
	const all = "public.t (id integer, a integer, b integer, at timestamp without time zone, PRIMARY KEY (id))"
	cases := [][2]string{
		// Columns and keys
		{"ALL; SELECT count(*) FROM ONLY t", "public.t (id integer, PRIMARY KEY (id))"},
		{"ALL; SELECT count(*) FROM s.t", "s.t (id integer)"},
		{"ALL; SELECT b FROM t WHERE EXISTS (SELECT * FROM s.t u WHERE u.a = t.id)", "s.t (a integer)"},
		{"ALL; SELECT j.c FROM (t JOIN s.t u USING (a)) j", "s.t (a integer, c text)"},
		{"ALL; SELECT y FROM t u (x, y)", "(id integer, a integer, PRIMARY"},
		{"ALL; SELECT w.b FROM tumble(public.t, at, '1 h') w", "(id integer, b integer, at "},
		{"ALL; SELECT 1 FROM t NATURAL JOIN v", all},
		{"ALL; TABLE whole", all},
		{"ALL; TABLE kinds", "CREATE DOMAIN s.list AS s.date[]"},
		{"ALL; INSERT INTO t (b) SELECT 1", "public.t (b integer)"},
		{"ALL; SELECT lookup(a) FROM t", "s.t (a integer, c text)"},
		{"ALL; CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT max(a) FROM s.t WHERE c <> '''''; SELECT f()",
			"s.t (a integer, c text)"},
		{"ALL; SELECT large.a FROM large, deep", "CREATE VIEW public.deep"},

		// Names
		{"IMPORT s TO_public DB; SELECT c FROM t", "table = 's.t'"},
		{"IMPORT s TO_x DB; IMPORT public TO_y DB; SELECT x.t.c FROM x.t, y.v", "FROM y.t"},
		{"IMPORT public LIMIT TO (v) TO_public DB; TABLE v", "public.t (id"},
		{"IMPORT public EXCEPT (t) TO_public DB; SELECT 1 FROM v, t", "error: the database has public.t"},
		{"IMPORT nothing TO_public DB; SELECT 1", "error: use one of: public, s"},
		{"ALL; CREATE VIEW t AS SELECT public.t.b FROM t; TABLE v", "SELECT public_2.t.b FROM public_2.t;"},
		{"ALL; CREATE FUNCTION abs(n int) RETURNS int RETURN 1; TABLE sizes", "pg_catalog.abs(a)"},
		{"ALL; WITH bad AS (SELECT 1) TABLE bad", "SET planner = 2"},
		{"ALL; SET timezone = 'CET'; SELECT 1", "settings\"\nSET planner"},
		{"CREATE TABLE u () WITH (PG, table = 'S.T'); SELECT c FROM u", "public.u (c text)"},
		{"CREATE TABLE u () WITH (PG, table = 'v'); TABLE u", "CREATE VIEW public.u"},
		{"ALL; CREATE TABLE t () WITH (PG, reread = 'x'); TABLE v", "reread = 'x'"},
		{"ALL; CREATE TABLE u () WITH (PG, table = 't'); SELECT t.b FROM t, u, whole", "public.u (id"},
		{"CREATE TABLE u () WITH (PG); TABLE u", "error: has no table u"},

		// User-defined operators
		{"ALL; SELECT id FROM users WHERE mail = 'a'", "error: user-defined operator public.=(public.email,"},
		{"ALL; SELECT 1 FROM users JOIN users u USING (mail)", "error: user-defined operator"},
		{"ALL; SELECT is_root(mail) FROM users", "error: function is_root:4:24: = may mean"},
		{"ALL; SELECT is_guest(mail) FROM users", "error: user-defined operator"},
		{"ALL; SELECT is_staff(mail) FROM users", "error: user-defined operator"},
		{"ALL; SELECT is_exact(mail) FROM users", "CREATE FUNCTION public.is_exact"},
		{"ALL; SELECT id FROM users WHERE id = 1", "public.users (id integer, PRIMARY"},
		{"ALL; SELECT same(mail, 'a'), mail OPERATOR(pg_catalog.=) 'a' FROM users", "CREATE FUNCTION public.same"},

		// Mistakes
		{"ALL; CREATE TABLE t WITH (PG) AS TABLE v", "error: reads the table t, so it cannot write it"},
		{"ALL; CREATE TABLE u (a int) WITH (PG, table = 't'); INSERT INTO u TABLE v", "error: cannot write it"},
		{"ALL;\nTABLE v; SELECT nothing FROM v", "error: job.sql:3:17: there is no column"},
		{"ALL; TABLE above", "error: view bad:2:5:"},
		{"ALL; TABLE system", "error: view system:2:9: the system catalog"},
		{"ALL; TABLE operator", "error: operator public.=(integer,text)"},
		{"ALL; SELECT id FROM ONLY parts", "error: ONLY before parts"},
		{"ALL; SELECT (SELECT public.t.a FROM s.t) FROM t", "error: give each an alias"},
		{"IMPORT s TO_s OPTIONS (url 'postgres://a:b@c/d'); SELECT 1", "error: cannot have a secret"},
	}
	if pgserver.SQL(t, url, "SHOW server_version_num") >= "18" {
		pgserver.SQL(t, url, "CREATE TABLE g (id int PRIMARY KEY, a int, b int, c int GENERATED ALWAYS AS (b + 1))")
		cases = append(cases, [2]string{"ALL; SELECT c FROM g", "(id integer, b integer, c integer GENERATED"})
	}
	for _, c := range cases {
		expect(t, c[0], outcome(t, short.Replace(c[0])), c[1])
	}
}
