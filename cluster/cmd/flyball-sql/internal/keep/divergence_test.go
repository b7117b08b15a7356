//go:build linux

package keep

import (
	"context"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/cluster/cmd/flyball-sql/internal/imports"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// The queries are on testdata/divergence.sql, whose rows show each difference that a query can have.
const (
	orderQueries = `
SELECT id FROM t WHERE name < 'b'
SELECT id FROM t WHERE name BETWEEN 'a' AND 'f' OR name > 'zz'
SELECT id FROM t WHERE (id % 1, name) < (0, 'b')
SELECT id FROM t WHERE name < ANY (ARRAY['b', 'c'])
SELECT id FROM t WHERE name < ALL (SELECT name FROM t WHERE id = 2)
SELECT id FROM t WHERE name <> ALL (SELECT name FROM t WHERE id = 2)
SELECT id FROM t WHERE name COLLATE "C" < ALL (SELECT name FROM t WHERE id = 2)
SELECT min(name) FROM t
SELECT min(name COLLATE "C") a, min(raw) b, min(raw || name) c, min(name COLLATE pg_c_utf8) d FROM t
SELECT min(raw COLLATE "default") FROM t
SELECT min(CASE WHEN raw = '' THEN '' ELSE name END) FROM t
SELECT min(CASE raw WHEN '' THEN '' ELSE name END) FROM t
SELECT min(length(raw) / 100 || name) FROM t
SELECT min(sv) FROM t
SELECT min(CASE id WHEN 1 THEN 'Open' ELSE 'closed' END) FROM t
SELECT min(CASE id WHEN 1 THEN 'open' ELSE 'closed' END) FROM t
SELECT min(m::text) FROM t
SELECT min(m) FROM t
SELECT min(j ->> 'k') FROM t
SELECT min(name::label) FROM t
SELECT min(ARRAY[name]) FROM t
SELECT min(login) FROM t WHERE id IN (2, 3)
SELECT min(u::text), max(to_char(at, 'YYYY-MM')) FROM t
SELECT id, max(name) FROM t GROUP BY id
SELECT name, max(name) FROM t GROUP BY name
SELECT id, min(name) FROM t GROUP BY ROLLUP (id)
SELECT greatest(name, 'b') FROM t
SELECT greatest('a', 'B')
SELECT id FROM t WHERE 'a' < 'B'
SELECT id FROM t ORDER BY j LIMIT 1
SELECT id FROM t ORDER BY ROW(id % 1, name) LIMIT 1
SELECT id FROM t ORDER BY ROW(raw, id) LIMIT 1
SELECT id FROM t ORDER BY name LIMIT 1
SELECT id FROM t ORDER BY name OFFSET 8 - 7
SELECT id FROM t ORDER BY name COLLATE "C" LIMIT 1
SELECT id FROM t ORDER BY id, name LIMIT 1
SELECT id, name FROM t ORDER BY name
SELECT id FROM t ORDER BY upper(name)
SELECT id FROM t ORDER BY j::text COLLATE "C" LIMIT 1
SELECT (array_agg(ARRAY[name] ORDER BY id))[2][1] < 'b' FROM t
SELECT min(name) FROM t GROUP BY GROUPING SETS ((id), ())
SELECT n, min(x) FROM t, unnest(ARRAY[name]) WITH ORDINALITY s (x, n) GROUP BY n
SELECT n, count(*) OVER () FROM t, unnest(ARRAY[name]) WITH ORDINALITY s (x, n)
SELECT id FROM sorted
SELECT id FROM sorted LIMIT 1
SELECT array_agg(id) FROM sorted
SELECT ARRAY(SELECT id FROM t ORDER BY name)
SELECT DISTINCT ON (id % 1) id FROM t ORDER BY id % 1, name
SELECT DISTINCT ON (name) id FROM t ORDER BY name, id
SELECT DISTINCT name FROM t ORDER BY name
SELECT * FROM ranked
SELECT id FROM ranked
SELECT id, lag(id) OVER (ORDER BY name) FROM t
SELECT id, sum(id) OVER (ORDER BY name) FROM t
SELECT id, sum(id) OVER (ORDER BY name ROWS BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING) FROM t
SELECT id, min(name) OVER () FROM t
SELECT id, row_number() OVER (PARTITION BY name ORDER BY id) FROM t
SELECT string_agg(DISTINCT name, ',') FROM t
SELECT string_agg(DISTINCT name COLLATE "C", ',') FROM t
SELECT string_agg(name, ',' ORDER BY id), count(DISTINCT name) FROM t
SELECT jsonb_agg(id ORDER BY name) FROM t
SELECT jsonb_object_agg(name, id ORDER BY name) FROM t
SELECT percentile_disc(0) WITHIN GROUP (ORDER BY name) FROM t
SELECT mode() WITHIN GROUP (ORDER BY name) FROM t
SELECT array_sort(ARRAY[name, 'b']) FROM t
SELECT (SELECT min(x) FROM unnest(ARRAY[name, 'b']) x) FROM t
SELECT (SELECT name FROM t WHERE id = o.id + 1) FROM t o
SELECT min(x) FROM (SELECT raw FROM t UNION SELECT name FROM t) s (x)
SELECT min(y) FROM t, unnest(ARRAY[raw], ARRAY[name]) s (x, y)
SELECT min(x) FROM t, jsonb_to_record(jsonb_build_object('x', raw)) s (x text)
SELECT id, before(name, 'b') FROM t
SELECT id, before('b', raw), before_c(name, 'b') FROM t
SELECT min(raw_of(id)) FROM t
SELECT min(raw) FROM raws()
SELECT id, is_early(id) FROM t
SELECT min(copy) FROM t
SELECT min(k) FROM t, jsonb_to_record(j) s (k text COLLATE swedish)`

	equalityQueries = `
SELECT id FROM t WHERE email = 'ann@x'
SELECT id FROM t WHERE email IN ('ann@x', 'bob@x')
SELECT id FROM t WHERE email COLLATE "C" = 'ann@x'
SELECT id FROM t WHERE name = 'ADAM' OR sv = 'ADAM' OR email IS NULL
SELECT id FROM t WHERE name::caseless = 'ADAM'
SELECT id FROM t WHERE lower(email COLLATE pg_c_utf8) = 'ann@x'
SELECT id FROM t WHERE email LIKE 'ann%'
SELECT id FROM t WHERE ARRAY[email] @> ARRAY['ann@x']
SELECT id FROM t WHERE email IN (SELECT 'ann@x')
SELECT id, CASE email WHEN 'ann@x' THEN 1 END FROM t
SELECT id, nullif(email, 'ann@x') FROM t
SELECT id, position('ann' IN email) FROM t
SELECT id, replace(email, 'ann', '') FROM t
SELECT id, string_to_array(email, 'a') FROM t
SELECT id, email, length(email), left(email, 2) FROM t
SELECT a.id FROM t a JOIN t b USING (email)
SELECT count(*) FROM t GROUP BY email || ''
SELECT count(*) FROM t GROUP BY id, email
SELECT count(DISTINCT email) FROM t
SELECT count(*) FROM (SELECT email FROM t UNION SELECT 'x') s
SELECT count(*) FROM (SELECT email FROM t UNION ALL SELECT 'x') s
SELECT id, count(*) OVER (PARTITION BY email) FROM t
SELECT id, row_number() OVER (PARTITION BY email ORDER BY id) FROM t`

	letterQueries = `
SELECT lower(name) FROM t
SELECT upper(name) FROM t
SELECT initcap(name) FROM t
SELECT lower(raw) FROM t
SELECT upper(j ->> 'k') FROM t
SELECT lower(name COLLATE pg_c_utf8), upper(name COLLATE "C.utf8") FROM t
SELECT upper('é')
SELECT upper(id || 'i') FROM t
SELECT id FROM t WHERE name ILIKE 'ér%'
SELECT id FROM t WHERE name ILIKE 'izmir'
SELECT id FROM t WHERE name ILIKE 'zoe%'
SELECT id FROM t WHERE name ~* '^é'
SELECT id FROM t WHERE name ~ '^[a-z]+\.?$' OR name LIKE 'Z%'
SELECT id FROM t WHERE name ~ '^\w+$'
SELECT id FROM t WHERE name ~ '\d'
SELECT regexp_replace(name, '\s', '', 'g') FROM t
SELECT regexp_replace(name, 'é', 'i') FROM t
SELECT regexp_replace(name, 'é', '', 'i') FROM t
SELECT count(DISTINCT login) FROM t
SELECT count(DISTINCT lower(login::text COLLATE pg_c_utf8)) FROM t
SELECT id FROM t WHERE login = 'ZOE'
SELECT id FROM t WHERE login LIKE 'ér%'`

	settingQueries = `
SELECT at::date::text FROM t
SELECT 'on ' || at FROM t
SELECT concat(ARRAY[at]) FROM t
SELECT ROW(id, at)::text FROM t
SELECT date '2026-03-04'::text
SELECT to_jsonb(at), to_char(at, 'DD.MM.YYYY'), id::text, at::time::text FROM t
SELECT to_jsonb(daterange(at::date, NULL)) FROM t
SELECT span::text FROM t
SELECT jsonb_agg(span) FROM t
SELECT extract(epoch FROM span + '-1 day' + '-1 day -2 hours') FROM t
SELECT extract(epoch FROM ('-' || id || ' 2:00')::interval) FROM t
SELECT extract(epoch FROM back())
SELECT format('%s', f) FROM t
SELECT json_build_object('f', f)::text FROM t
SELECT f::numeric::text FROM t
SELECT bytes::text FROM t
SELECT encode(bytes, 'hex') FROM t
SELECT extract(epoch FROM due::timestamptz) FROM t
SELECT to_char(at AT TIME ZONE 'EST', 'HH24') FROM t
SELECT to_char(at AT TIME ZONE 'UTC' AT TIME ZONE 'Australia/Sydney', 'HH24') FROM t
SELECT (('{NULL,' || id || '}')::text[])[1] IS NULL FROM t
SELECT id FROM t WHERE id = ANY ('{1,2}')
SELECT is_missing(name) FROM t
SELECT string_to_array('NULL,' || id, ',', 'NULL') FROM t WHERE name IS NOT NULL
SELECT tab()
SELECT 'a' || chr(92)
SELECT to_char(f, '9G999D99') FROM t
SELECT to_char(f, 'S9,999.99') FROM t`

	encodingQueries = `
SELECT octet_length(name) FROM t
SELECT md5(name) FROM t
SELECT md5(id::text) FROM t
SELECT length(name) FROM t
SELECT btrim(name) || chr(10) FROM t
SELECT id FROM t WHERE name LIKE '_ric'
SELECT min(name) FROM t`
)

// A locale describes a database.
type locale struct {
	name, options string
	settings      []string
	isPlain       bool // it has no collations of ICU, and the column raw has the default
	queries       string
}

const (
	unicodeOptions = "LOCALE_PROVIDER builtin BUILTIN_LOCALE 'C.UTF-8' LOCALE 'C'"
	icuOptions     = "LOCALE_PROVIDER icu ICU_LOCALE 'en-US' LOCALE 'C'"
)

var locales = []locale{
	{name: "en-US", options: icuOptions, queries: orderQueries + equalityQueries + letterQueries},
	{name: "defaults", options: unicodeOptions, queries: settingQueries + encodingQueries},
	{name: "C", options: "LOCALE 'C'", queries: letterQueries + "\nSELECT min(name), max(j ->> 'k') FROM t"},
	{name: "glibc", options: "LOCALE 'C.utf8'", queries: letterQueries + "\nSELECT min(name) FROM t"},
	{name: "Turkish", options: "LOCALE_PROVIDER icu ICU_LOCALE 'tr' LOCALE 'C'", queries: letterQueries},
	{name: "bytes", options: "ENCODING SQL_ASCII LOCALE 'C'", isPlain: true, queries: encodingQueries},
	{name: "settings", options: unicodeOptions, queries: settingQueries, settings: []string{
		"datestyle = German", "intervalstyle = sql_standard", "extra_float_digits = 0", "bytea_output = escape",
		"timezone_abbreviations = 'Australia'", "array_nulls = off", "transform_null_equals = on",
		"standard_conforming_strings = off",
	}},
}

const (
	ownCollations = `CREATE COLLATION nocase (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
		CREATE COLLATION swedish (provider = icu, locale = 'sv');`
	plainCollations = `CREATE COLLATION nocase FROM "C"; CREATE COLLATION swedish FROM "C";`
)

// A specimen is a database with the objects of testdata/divergence.sql.
type specimen struct {
	t     *testing.T
	url   string
	user  *pgx.Conn
	db    *database
	views int
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newSpecimen(t *testing.T, l locale) *specimen {
	schema, err := os.ReadFile("testdata/divergence.sql")
	noError(t, err)
	url, text := pgserver.DatabaseWith(t, "TEMPLATE template0 "+l.options), ownCollations+string(schema)
	if l.isPlain {
		text = plainCollations + strings.Replace(string(schema), `raw text COLLATE "C"`, "raw text", 1)
	}
	return openSpecimen(t, url, text, l.settings...)
}

func openSpecimen(t *testing.T, url, schema string, settings ...string) *specimen {
	pgserver.SQL(t, url, schema)
	s := &specimen{t: t, url: url}
	s.db = &database{Conn: s.connectWith(settings...)}
	var err error
	s.user, err = pgx.Connect(t.Context(), url)
	noError(t, err)
	t.Cleanup(func() { s.user.Close(context.Background()) })
	return s
}

// connectWith gives the database some settings, and returns a new session of Flyball.
func (s *specimen) connectWith(settings ...string) *pgx.Conn {
	s.t.Helper()
	for _, setting := range settings {
		pgserver.SQL(s.t, s.url, "ALTER DATABASE "+path.Base(s.url)+" SET "+setting)
	}
	conn, err := postgres.Database{URL: s.url}.Connect(s.t.Context())
	noError(s.t, err)
	s.t.Cleanup(func() { conn.Close(context.Background()) })
	return conn
}

// rows returns the user's answer to a view.
func (s *specimen) rows(view string) (text string) {
	s.t.Helper()
	query := `SELECT coalesce(string_agg(v::text, ' ' ORDER BY v::text COLLATE "C"), '') FROM ` + view + " v"
	noError(s.t, s.user.QueryRow(s.t.Context(), query).Scan(&text))
	return text
}

// create creates a view, and returns its name.
func (s *specimen) create(query string) string {
	s.t.Helper()
	s.views++
	name := fmt.Sprint("v", s.views)
	if err := s.db.exec(s.t.Context(), "CREATE VIEW "+name+" AS "+query); err != nil {
		s.t.Fatal(query, ": ", err)
	}
	return name
}

func (s *specimen) declare(view string) *imports.Closure {
	s.t.Helper()
	var oid uint32
	noError(s.t, s.db.QueryRow(s.t.Context(), "SELECT $1::regclass::oid", view).Scan(&oid))
	c, err := imports.Declare(s.t.Context(), s.db.Conn, new(job).sourceOptions, "",
		imports.Input{Object: imports.Object{OID: oid}})
	noError(s.t, err)
	return c
}

func (s *specimen) compile(view string) *plan.Graph {
	s.t.Helper()
	g, err := compile(s.declare(view).Text + "SELECT * FROM " + view)
	noError(s.t, err)
	return g
}

func (s *specimen) divergences(view string) []divergence {
	s.t.Helper()
	all, err := s.db.findDivergences(s.t.Context(), s.declare(view))
	noError(s.t, err)
	return all
}

// Scripts compute as PostgreSQL does with its built-in locale and its default settings. So a view must have a
// divergence if and only if it has other rows than in such a database.
func TestDivergencesAreDifferences(t *testing.T) {
	t.Parallel()
	reference := newSpecimen(t, locale{options: unicodeOptions, isPlain: true})
	want := map[string]string{}
	for _, l := range locales {
		for _, query := range strings.Split(l.queries, "\n")[1:] {
			if _, ok := want[query]; !ok {
				want[query] = reference.rows(reference.create(query))
			}
		}
	}
	for _, l := range locales {
		t.Run(l.name, func(t *testing.T) {
			t.Parallel()
			s := newSpecimen(t, l)
			for _, query := range strings.Split(l.queries, "\n")[1:] {
				view := s.create(query)
				got, found := s.rows(view), s.divergences(view)
				if (got != want[query]) != (found != nil) {
					t.Errorf("%s\nhas  %s\nfor  %s\nwith %v", query, got, want[query], found)
				}
			}
		})
	}
}

func TestDivergenceNamesItsCause(t *testing.T) {
	t.Parallel()
	s := newSpecimen(t, locale{options: icuOptions, settings: []string{"datestyle = SQL"}})
	for _, c := range []struct {
		query, text string
		isOrder     bool
	}{
		{"SELECT min(name) FROM t", "min depends on the database's collation (en-US)", true},
		{"SELECT rank FROM ranked", "view ranked:2:5: ORDER BY depends on the database's collation", true},
		{"SELECT sv < 'a' FROM t", "the operator < depends on the collation public.swedish", true},
		{"SELECT email <= 'a' FROM t", "the operator <= depends on the collation public.nocase", false},
		{"SELECT email ~ '\\w' FROM t", "the operator ~ depends on the collation public.nocase", false},
		{"SELECT upper(name) FROM t", "upper depends on the database's collation", false},
		{"SELECT at::text FROM t", "the cast to text depends on the setting DateStyle = 'SQL, MDY'", false},
	} {
		found := s.divergences(s.create(c.query))
		if len(found) == 0 || !strings.Contains(found[0].Text, c.text) || found[0].IsOrder != c.isOrder {
			t.Errorf("%s has %v, want %q and IsOrder %v", c.query, found, c.text, c.isOrder)
		}
	}
}

// Some probes have characters that the encoding lacks.
func TestDivergencesInLatin1(t *testing.T) {
	t.Parallel()
	url := pgserver.DatabaseWith(t, "TEMPLATE template0 ENCODING LATIN1 "+icuOptions)
	s := openSpecimen(t, url, "CREATE TABLE t (name text PRIMARY KEY)")
	for value, diverges := range map[string]bool{
		"lower(name)": false, "name ILIKE 'ik'": false, `min(name COLLATE "C")`: false, "ascii(name)": false,
		"upper(name)": true, "min(name)": true, "md5(name)": true,
	} {
		if found := s.divergences(s.create("SELECT " + value + " FROM t")); (found != nil) != diverges {
			t.Errorf("%s has %v", value, found)
		}
	}
}

// The source warns of a column's collation, too, unless it is told that findDivergences does.
func TestTrialSkipsCollations(t *testing.T) {
	s := newSpecimen(t, locale{options: icuOptions})
	t.Setenv(urlVariable, s.url)
	g := s.compile(s.create("SELECT min(name) FROM t"))
	for _, skips := range []bool{false, true} {
		isWarned := false
		for _, step := range g.Steps {
			if source, ok := operator.As[operator.Checker](step.End()); ok && step.Source != nil {
				noError(t, source.Check(t.Context(), operator.Trial{
					Flow: g.Flow, Step: step.Name, SkipsCollations: skips,
					Warn: func(text string) { isWarned = isWarned || strings.Contains(text, "collation") },
				}))
			}
		}
		if isWarned == skips {
			t.Errorf("with SkipsCollations %v, a warning: %v", skips, isWarned)
		}
	}
}

func TestDateStyleChangesOnlyItsReaders(t *testing.T) {
	t.Parallel()
	s := newSpecimen(t, locale{options: unicodeOptions, isPlain: true})
	reads := map[string]bool{
		"SELECT max(due::date) FROM t":                                       true,
		"SELECT max(due::daterange::text) FROM t":                            true,
		"SELECT count(*) FROM t WHERE pg_input_is_valid(due, 'timestamp')":   true,
		"SELECT max(d) FROM t, jsonb_to_record(j) r (d date)":                true,
		"SELECT count(*) FROM t WHERE at > '03/04/2026'::text::date":         true,
		"SELECT max(at::date), min(due::int) FROM t WHERE at > '2026-03-04'": false,
	}
	describe := func(view string) (script string, versions []int) {
		for _, step := range s.compile(view).Steps {
			versions = append(versions, step.Version)
		}
		return s.declare(view).Text, versions
	}
	before, after := s.db.Conn, s.connectWith("datestyle = 'ISO, DMY'")
	for query, want := range reads {
		view := s.create(query)
		s.db.Conn = before
		script, versions := describe(view)
		s.db.Conn = after
		newScript, newVersions := describe(view)
		if (script != newScript) != want || slices.Equal(versions, newVersions) == want {
			t.Errorf("%s has the versions %v and then %v, with\n%s", query, versions, newVersions, newScript)
		}
	}
}
