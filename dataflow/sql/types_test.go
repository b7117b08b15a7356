package sql_test

import (
	"strings"
	"testing"
)

const typedTables = `
CREATE TYPE level AS ENUM ('low', 'mid', 'high');
CREATE DOMAIN email AS public.citext;
CREATE TABLE t (id int PRIMARY KEY, e level, es level[], c email, p char(3), j json, ip inet, at point)
	WITH (connector = 'mem');
CREATE TABLE u (c citext PRIMARY KEY, e public.level) WITH (connector = 'mem');
`

const typedSchema = "CREATE TYPE inet; CREATE TYPE point;" + typedTables

func TestRefusalsOfTypes(t *testing.T) {
	t.Parallel()
	const more = `CREATE TYPE gis.geometry; CREATE TYPE other.level AS ENUM ('low');
		CREATE TABLE g (g gis.geometry(Point, 4326), e other.level) WITH (connector = 'mem');`
	for query, want := range map[string]string{
		"SELECT e = 'none' FROM t":                 `invalid input value for enum level: "none"`,
		"SELECT t.e = g.e FROM t, g":               "cannot cast type other.level to level",
		"SELECT t.es = ARRAY[g.e] FROM t, g":       "does not exist",
		"SELECT lower(e) FROM t":                   "lower(level) does not exist",
		"SELECT max(ip) FROM t":                    "ordering by a value of type inet",
		"SELECT id FROM t ORDER BY ip LIMIT 1":     "ordering by a value of type inet",
		"SELECT array_agg(DISTINCT ip) FROM t":     "ordering by a value of type inet",
		"SELECT array_agg(id ORDER BY j) FROM t":   "cast it to jsonb",
		"SELECT ip + 1 FROM t":                     "the operator inet + integer is not supported",
		"SELECT DISTINCT g FROM g":                 "grouping by a value of type gis.geometry",
		"SELECT DISTINCT ON (g) e FROM g":          "grouping by a value of type gis.geometry",
		"SELECT count(DISTINCT g.*) FROM g":        "grouping by a value of type gis.geometry",
		"SELECT g IN (SELECT g FROM g) FROM g":     "comparing a value of type gis.geometry",
		"SELECT g::text FROM g":                    "making text or JSON of",
		"SELECT json_agg(g.*) FROM g":              "making text or JSON of",
		"SELECT coalesce(g, 'POINT(0 0)') FROM g":  "the literal",
		"SELECT array_agg(g) FROM g":               "an array of gis.geometry",
		`SELECT p COLLATE "de-x-icu" FROM t`:       `COLLATE "de-x-icu" is not supported`,
		`SELECT upper(p COLLATE "C") FROM t`:       `upper under COLLATE "C"`,
		"SELECT current_setting('app.tenant')":     "depends on the reader",
		"SELECT current_user":                      "depends on the reader",
		"CREATE DOMAIN d AS int CHECK (VALUE > 0)": "write only its base type",
		"CREATE TYPE public.level AS ENUM ()":      "exists already",
		"CREATE TYPE pair AS (a int)":              "a composite or range type",
	} {
		if _, err := newWorld(t).build(typedSchema + more + query); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", query, err, want)
		}
	}
}

// TestHiddenRulesOfText checks the refusals of expressions whose answer depends on more than their operands' kinds.
func TestHiddenRulesOfText(t *testing.T) {
	t.Parallel()
	const schema = `CREATE TABLE t (id int PRIMARY KEY, c char(3), v varchar, w varchar(5)) WITH (connector = 'mem');
		CREATE VIEW ascii AS SELECT id, v COLLATE "C" AS s FROM t;`
	const collation, padding = `under COLLATE "C"`, "comparing char(n)"
	for _, c := range []struct{ query, refusal string }{
		{`SELECT upper('é' COLLATE "C") FROM t`, collation},
		{`SELECT lower(s) FROM (SELECT v COLLATE "C" AS s FROM t)`, collation},
		{"SELECT id FROM ascii WHERE s || 'x' ILIKE 'é%'", collation},
		{"SELECT id FROM ascii WHERE s ILIKE ANY (ARRAY['é%'])", collation},
		{"SELECT upper(max(s)) FROM ascii", collation},
		{"SELECT upper(lag(s) OVER (ORDER BY id)) FROM ascii", collation},
		{"SELECT upper((SELECT s FROM ascii WHERE ascii.id = t.id)) FROM t", collation},
		{"SELECT upper(v) FROM (SELECT v FROM t UNION SELECT s FROM ascii)", collation},
		{`SELECT regexp_split_to_table(s, '\W') FROM ascii`, collation},
		{`SELECT upper(v) COLLATE "C" FROM t`, ""},
		{"SELECT upper(length(s)::text) || upper(CASE WHEN s < 'a' THEN 'é' END) FROM ascii", ""},
		{`SELECT upper(string_agg(v, ',' ORDER BY v COLLATE "C")) FROM t`, ""},

		{"SELECT c = v FROM t", padding},
		{"SELECT c < 'a '::varchar FROM t", padding},
		{"SELECT c IN (SELECT v FROM t) FROM t", padding},
		{"SELECT c IN (v, 'a') FROM t", padding},
		{"SELECT c = ANY (ARRAY[v]) FROM t", padding},
		{"SELECT c IS DISTINCT FROM v FROM t", padding},
		{"SELECT c = w OR c = 'a ' OR c::text = v::text OR c::bpchar = v::bpchar FROM t", ""},
	} {
		_, err := newWorld(t).build(schema + sinkOf("q", c.query))
		if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%s: got %v, want %q", c.query, err, c.refusal)
		}
	}
}

func TestUndeclaredLabel(t *testing.T) {
	t.Parallel()
	for _, query := range []string{
		"SELECT max(e) FROM t", "SELECT id FROM t ORDER BY es LIMIT 1", "SELECT id FROM t WHERE e > 'low'",
		"SELECT array_agg(id) FROM (SELECT * FROM t ORDER BY e)", "SELECT greatest(e, 'low') FROM t",
		"SELECT (SELECT array_agg(x ORDER BY x) FROM unnest(es) x) FROM t",
	} {
		t.Run(query, func(t *testing.T) {
			w := started(t, typedSchema+sinkOf("q", query))
			w.add("t", "1|new|{low,new}")
			wantError(t, w.end(), `the label "new" is not in the declaration of level`, "import the schema again")
		})
	}
	t.Run("equality", func(t *testing.T) {
		w := started(t, typedSchema+sinkOf("q", "SELECT e, array_agg(e) FROM t WHERE e <> 'low' GROUP BY e"))
		w.add("t", "1|new", "2|newer", "3|new", "4|low")
		w.expect("q", "new|{new,new}", "newer|{newer}")
	})
}

func TestGroupShowsPresentSpelling(t *testing.T) {
	w := started(t, typedSchema+sinkOf("q", "SELECT c::text FROM t GROUP BY t.c"))
	w.add("t", "1|low|{}|Bob")
	w.expect("q", "Bob")
	w.add("t", "2|low|{}|bob", "DELETE 1")
	w.expect("q", "bob")
}
