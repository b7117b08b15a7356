//go:build linux

package connect

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

const typedTables = `
CREATE EXTENSION citext;
CREATE TYPE level AS ENUM ('low', 'medium', 'high');
CREATE DOMAIN grade AS level;
CREATE DOMAIN address AS citext;
CREATE COLLATION folded (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
CREATE TABLE t (id int PRIMARY KEY, sev level, grades grade[], mail address, ip inet, n int, span interval,
	code char(3), uid uuid, name text COLLATE "en-x-icu", nick text COLLATE folded, price numeric(9,4), at timestamptz,
	whole int, digits text, clock time);
INSERT INTO t VALUES
	(1, 'low', '{low,high}', 'Ann', '9.0.0.1', 9, '1 day', 'a', repeat('a', 32)::uuid, 'apple', 'Bo', 1.2345,
		'2026-03-30 23:00Z', 1, '9', '08:00'),
	(2, 'medium', '{}', 'ann', '10.0.0.1', 10, '24 hours', 'b', NULL, 'Banana', 'bo', 1.2345, NULL, 3, '10', '10:00');
INSERT INTO t (id, sev, mail) VALUES (3, 'high', 'Cy');
CREATE TABLE users (mail citext PRIMARY KEY, age int);
INSERT INTO users VALUES ('ANN', 30);
CREATE TABLE same (n int PRIMARY KEY, answer text);
CREATE TABLE other (LIKE same INCLUDING ALL);
DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET timezone = ''Europe/Berlin''', current_database()); END $$;`

const typedScript = `
CREATE TABLE t (id int PRIMARY KEY, sev text, grades text[], mail text, ip text, n text, span text, code text,
	uid text, name text, nick text, price numeric(9,2), at timestamptz, whole numeric, digits int, clock text)
	WITH (connector = 'postgres', url = '@$DIR/url', fixed_keys);
CREATE TABLE users (mail text PRIMARY KEY, age int) WITH (connector = 'postgres', url = '@$DIR/url');
CREATE TABLE same (n int PRIMARY KEY, answer text) WITH (connector = 'postgres', url = '@$DIR/url');
CREATE TABLE other (n int PRIMARY KEY, answer text) WITH (connector = 'postgres', url = '@$DIR/url');
`

const (
	enum     = `CREATE TYPE level AS ENUM ('low', 'medium', 'high')`
	levels   = `ARRAY['low', 'medium', 'high']`
	position = `array_position(` + levels + `, sev::text)`
	octets   = `string_to_array(split_part(ip::text, '/', 1), '.')::int[]`
)

// A typedQuery has a query for one value, a part of its message, and perhaps a query that follows the remedy.
type typedQuery struct{ query, message, mended string }

var refusedQueries = []typedQuery{
	{`max(sev) FROM t`, enum, `(` + levels + `)[max(` + position + `)] FROM t`},
	{`count(*) FILTER (WHERE sev >= 'high') FROM t`, "sev::text wherever", ""},
	{`id FROM t ORDER BY sev LIMIT 1`, enum, `id FROM t ORDER BY ` + position + ` LIMIT 1`},
	{`array_agg(id ORDER BY coalesce(CASE WHEN id > 0 THEN sev END, 'low')) FROM t`, "an enum", ""},
	{`array_agg(DISTINCT sev) FROM t`, "an enum", ""},
	{`a FROM (WITH v AS (SELECT id FROM t ORDER BY sev) SELECT array_agg(id) AS a FROM v) o`, "an enum", ""},
	{`concat(max(sev::text), max(sev)) FROM t`, "an enum", ""},
	{`max(s) FROM (WITH v AS (SELECT sev AS s FROM t) SELECT NULL AS s UNION ALL TABLE v) u`, "an enum", ""},
	{`greatest((SELECT sev FROM t WHERE id = 3), 'low')`, "an enum", ""},
	{`g FROM t, unnest(grades) g ORDER BY g LIMIT 1`, "column grades", ""},
	{`(SELECT array_agg(g ORDER BY g) FROM unnest(grades) g) FROM t WHERE id = 1`, "column grades", ""},
	{`count(DISTINCT mail) FROM t`, "lower(mail)", `count(DISTINCT lower(mail)) FROM t`},
	{`count(*) FROM (SELECT DISTINCT ON (mail) id FROM t) d`, "address, a domain of citext", ""},
	{`count(*) FROM (SELECT mail FROM t UNION SELECT mail FROM users) u`, "ignores case", ""},
	{
		`count(*) FROM t JOIN users USING (mail)`, "public.users",
		`count(*) FROM t JOIN users u ON lower(t.mail) = lower(u.mail)`,
	},
	{`count(*) FROM (WITH v AS (TABLE t) SELECT DISTINCT a.id, b.mail FROM v a, v b) d`, "ignores case", ""},
	{`count(CASE mail WHEN 'ann' THEN 1 END) FROM t`, "ignores case", ""},
	{`count(*) FROM t WHERE mail LIKE 'a%'`, "ILIKE", `count(*) FROM t WHERE mail ILIKE 'a%'`},
	{`id FROM t ORDER BY ip LIMIT 1`, octets, `id FROM t ORDER BY ` + octets + ` LIMIT 1`},
	{`max(n) FROM t`, "declare it as integer", ""},
	{`to_jsonb(n) FROM t WHERE id = 1`, "declare it as integer", ""},
	{`count(DISTINCT span) FROM t`, "declare it as interval", ""},
	{`max(whole / 2) FROM t`, "declare it as integer", ""},
	{`max(digits) FROM t`, "declare it as text", ""},
	{`count(*) FROM t WHERE code LIKE 'a__'`, "rpad(code, 3)", `count(*) FROM t WHERE rpad(code, 3) LIKE 'a__'`},
	{`count(*) FROM t WHERE code IN ('a ', 'x')`, "write 'a'", `count(*) FROM t WHERE code IN ('a', 'x')`},
	{`count(*) FROM t WHERE clock > '9:00'`, "write '09:00:00'", `count(*) FROM t WHERE clock > '09:00:00'`},
}

var warnedQueries = []typedQuery{
	{`min(name || '') FROM t`, "collation en-x-icu", ""},
	{`count(DISTINCT nick) FROM t`, "collation folded", ""},
	{`sum(price) FROM t`, "greater scale", ""},
	{`max(at)::date FROM t`, "SET timezone = 'Europe/Berlin'", ""},
	{`count(*) FROM t WHERE at >= '2026-03-31'`, "Europe/Berlin", ""},
}

var harmlessQueries = []string{
	`mail FROM users`,
	`cardinality(array_agg(sev)) + cardinality(array_agg(mail)) FROM t`,
	`count(*) FROM (SELECT t.mail FROM t GROUP BY id) g`,
	`count(DISTINCT ip) + count(DISTINCT sev) + count(DISTINCT name) FROM t`,
	`count(*) FROM t a JOIN t b USING (sev, ip, n, code, uid) WHERE sev IN ('low', 'high') AND code LIKE 'a%'`,
	`(SELECT sev FROM t WHERE id = 1)`,
	`n FROM (SELECT count(mail) AS n, max(sev) FROM t) unread`,
	`count(DISTINCT m) FROM (SELECT mail::text AS m FROM t) c`,
	`max(n::int + length(name)) FROM t`,
	`max((at AT TIME ZONE 'UTC')::date) FROM t WHERE at + interval '1 hour' > '2026-03-30 23:30Z'`,
}

// newTypedPlace returns a place with the typedTables, and a function that queries them.
func newTypedPlace(t *testing.T) (*place, func(string) string) {
	p, db := newPlace(t), pgserver.Database(t)
	p.add("url", db)
	pgserver.SQL(t, db, typedTables)
	return p, func(s string) string { return pgserver.SQL(t, db, s) }
}

// plan returns the warnings and the error of a start on the place's state.
func (p *place) plan(script string) (string, error) {
	p.Helper()
	g, err := p.flow(script).Build(&struct{}{})
	p.must(err)
	r, err := actors.Resume(g, actors.Config{Dir: p.dir + "/state"})
	return strings.Join(r.Warnings, "\n"), err
}

// answersOf returns a query for the number and the value of each of some queries.
func answersOf(queries []string) string {
	var all []string
	for i, q := range queries {
		all = append(all, fmt.Sprintf(`SELECT %d, v::text FROM (SELECT %s) q (v)`, i, q))
	}
	return strings.Join(all, "\nUNION ALL ")
}

func TestUsesAreChecked(t *testing.T) {
	t.Parallel()
	p, _ := newTypedPlace(t)
	for _, c := range refusedQueries {
		_, err := p.plan(typedScript + "SELECT " + c.query)
		p.refuses(err, "job.sql:8:", c.message)
	}
	for _, c := range warnedQueries {
		if got, err := p.plan(typedScript + "SELECT " + c.query); err != nil || !strings.Contains(got, c.message) {
			t.Errorf("%s: got %q and %v, want a warning with %q", c.query, got, err, c.message)
		}
	}

	const lookup = typedScript + `CREATE TABLE visits (who text) WITH (connector = 'file', path = '$DIR/v.csv');
		SELECT age FROM visits JOIN as_of(users) u ON who = u.mail`
	p.add("v.csv", "who\n")
	p.refuses(p.start(lookup), "column mail of public.users")

	redeclared := strings.NewReplacer(" n text", " n integer", "(9,2)", "").Replace(typedScript)
	for _, script := range []string{
		typedScript + answersOf(harmlessQueries), lookup + "::text",
		"SET timezone = 'Europe/Berlin';" + redeclared + "SELECT max(at)::date, max(n), sum(price) FROM t",
	} {
		if got, err := p.plan(script); got != "" || err != nil {
			t.Errorf("%s: got %q and %v, want neither a warning nor an error", script, got, err)
		}
	}
}

// TestUsesAgainstPostgres runs the queries. Harmless and mended ones have PostgreSQL's answers. The others run once the
// script has state, and each has another answer.
func TestUsesAgainstPostgres(t *testing.T) {
	t.Parallel()
	p, psql := newTypedPlace(t)
	var accepted, meant, differing []string
	for _, c := range slices.Concat(refusedQueries, warnedQueries) {
		differing = append(differing, c.query)
		if c.mended != "" {
			accepted, meant = append(accepted, c.mended), append(meant, c.query)
		}
	}
	accepted, meant = append(accepted, harmlessQueries...), append(meant, harmlessQueries...)

	script := typedScript + "INSERT INTO same " + answersOf(accepted)
	p.must(p.start(script))
	p.await(func() string { return psql("TABLE same ORDER BY 1") }, psql(answersOf(meant)+" ORDER BY 1"))
	p.must(p.stop())

	script += "; INSERT INTO other " + answersOf(differing)
	if got, err := p.plan(script); err != nil || !strings.Contains(got, enum) {
		t.Errorf("with state: got %q and %v, want a warning of the enum", got, err)
	}
	p.must(p.start(script))
	p.await(func() string { return psql("SELECT count(answer) FROM other") }, fmt.Sprint(len(differing)))
	p.equal(psql("TABLE other INTERSECT (" + answersOf(differing) + ")"))
}

// The remedy for an enum gives no wrong answer when the type gets another label.
func TestDeclaredEnumRefusesLaterLabels(t *testing.T) {
	t.Parallel()
	p, psql := newTypedPlace(t)
	query := []string{"max(sev) FROM t"}
	script := enum + ";" + strings.Replace(typedScript, "sev text", "sev level", 1)
	p.must(p.start(script + "INSERT INTO same " + answersOf(query)))
	p.await(func() string { return psql("TABLE same") }, psql(answersOf(query)))

	psql("ALTER TYPE level ADD VALUE 'fatal'")
	psql("INSERT INTO t (id, sev) VALUES (4, 'fatal')")
	p.await(func() string { return fmt.Sprint(strings.Contains(fmt.Sprint(p.job.Status()), "fatal")) }, "true")
}

// A user-defined cast gives other values than the text of its operand. A script calls its function instead.
func TestUserDefinedCasts(t *testing.T) {
	t.Parallel()
	p, psql := newTypedPlace(t)
	const functions = `
		CREATE FUNCTION shout(l level) RETURNS text IMMUTABLE LANGUAGE sql AS $$ SELECT format('%s!', l) $$;
		CREATE FUNCTION letters(s text) RETURNS int2 IMMUTABLE LANGUAGE sql AS $$ SELECT length(s)::int2 $$;
		CREATE FUNCTION tag(l level) RETURNS text IMMUTABLE LANGUAGE sql AS $$ SELECT '#' || l $$;`
	psql(functions + "CREATE CAST (level AS text) WITH FUNCTION shout; CREATE CAST (text AS int2) WITH FUNCTION letters")
	script := enum + ";" + functions + strings.Replace(typedScript, "sev text", "sev level", 1)
	for query, remedy := range map[string]string{
		"sev::text FROM t": "shout", "tag(sev) FROM t": "shout", "CAST(trim(name) AS int2) FROM t": "letters",
	} {
		_, err := p.plan(script + "SELECT " + query)
		p.refuses(err, "user-defined cast", "call its function "+remedy)
	}

	const row = " FROM t WHERE id = 1"
	mended := []string{"shout(sev)" + row, "letters(trim(name))" + row, "id::text::bigint" + row}
	meant := []string{"sev::text" + row, "CAST(trim(name) AS int2)" + row, "id::text::bigint" + row}
	p.must(p.start(script + "INSERT INTO same " + answersOf(mended)))
	p.await(func() string { return psql("TABLE same ORDER BY 1") }, psql(answersOf(meant)+" ORDER BY 1"))
}

// A migration that keeps the values of a column may still change its rules.
func TestUsesAreCheckedAfterMigration(t *testing.T) {
	t.Parallel()
	p, psql := newTypedPlace(t)
	psql("CREATE TABLE words (id int PRIMARY KEY, word text); INSERT INTO words VALUES (1, 'a')")
	script := typedScript + `CREATE TABLE words (id int PRIMARY KEY, word text)
		WITH (connector = 'postgres', url = '@$DIR/url', fixed_keys);
		INSERT INTO same ` + answersOf([]string{"count(DISTINCT word) FROM words"})
	job, err := cluster.Start(t.Context(), p.flow(script), nil, cluster.Config{
		State: p.dir + "/state", Logger: slog.New(slog.NewTextHandler(p, nil)),
	})
	p.must(err)
	p.job = job
	t.Cleanup(func() { job.Wait() })
	p.await(func() string { return psql("SELECT answer FROM same") }, "1")

	psql("ALTER TABLE words ALTER word TYPE citext; INSERT INTO words VALUES (2, 'A')")
	p.await(func() string { return fmt.Sprint(strings.Contains(p.printed(), "ignores case")) }, "true")
}
