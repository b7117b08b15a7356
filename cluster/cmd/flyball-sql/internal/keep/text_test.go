package keep

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestExpand(t *testing.T) {
	views := map[string]definition{"s.v": {"v", ` SELECT a FROM s."W" w;`}, `s."W"`: {"W", "SELECT 1 AS a;"}}
	const query = `SELECT 'FROM s.v', NULL::s.v, s.v(1) FROM (s.v JOIN s."W" "X" USING (a)), s.v2;`
	const want = `SELECT 'FROM s.v', NULL::s.v, s.v(1) FROM ((SELECT a FROM (SELECT 1 AS a) w) "v" ` +
		`JOIN (SELECT 1 AS a) "X" USING (a)), s.v2`
	if got := expand(query, views); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestAtTime(t *testing.T) {
	const timeless = `'now()', 'now'::text, s.now(), age(a, b) AS "current_date", t.now`
	for query, want := range map[string]string{
		timeless:              timeless,
		"now() AS now":        "CAST('T'::timestamptz AS timestamptz) AS now",
		"CURRENT_DATE - 1":    "CAST('T'::timestamptz AS date) - 1",
		"LOCALTIMESTAMP(2)":   "CAST('T'::timestamptz AS timestamp(2)) ",
		"('now'::text)::date": "('T'::timestamptz::text)::date",
		"age(f(a, b))":        "age('T'::timestamptz::date::timestamp, f(a, b))",
	} {
		if got := atTime(query, "T"); got != want {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
}

func TestReaderInput(t *testing.T) {
	for text, want := range map[string]string{
		`SELECT "user", t.user, 1 AS user, 'current_user' -- the user`: "",
		"current_setting('TIMEZONE'::text)":                            "",
		"a = SESSION_USER":                                             "session_user",
		`"current_user"()`:                                             "current_user",
		"$f$pg_catalog.current_setting('a.b', true)$f$":                "current_setting('a.b')",
	} {
		if got := readerInput(text); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestLongNames(t *testing.T) {
	stem := strings.Repeat("é", 31)
	a, b := withSuffix(stem+"a", "_live"), withSuffix(stem+"b", "_live")
	if a == b || len(a) > maxName || !utf8.ValidString(a) {
		t.Errorf("got %q and %q", a, b)
	}
}

func TestRightsChanges(t *testing.T) {
	const revoke = "REVOKE SELECT ON t FROM r CASCADE"
	whole, column, both := []grant{{"r", ""}}, []grant{{"r", "(c)"}}, []grant{{"r", ""}, {"r", "(c)"}}
	for name, c := range map[string]struct {
		rights
		want []string
	}{
		"revoked on the table":   {rights{Want: whole, Before: whole}, nil},
		"granted on the table":   {rights{Have: whole}, []string{revoke}},
		"granted after the swap": {rights{Have: whole, IsSwapped: true}, nil},
		"revoked after the swap": {rights{Have: whole, Before: whole, IsSwapped: true}, []string{revoke}},
		"narrowed": {
			rights{Want: column, Have: both, Before: both}, []string{revoke, "GRANT SELECT(c) ON t TO r"},
		},
	} {
		c.Table = "t"
		if got := c.changes(); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestLeeway(t *testing.T) {
	const inner = "(SELECT a, array_agg(b) AS l, row_number() OVER () AS n FROM t GROUP BY a) s"
	for query, want := range map[string]string{
		"SELECT a, sum(b) AS s FROM t GROUP BY a ORDER BY a":                 "",
		`SELECT a, string_agg(b, ',') AS "L" FROM t GROUP BY a ORDER BY "L"`: "L permuted",
		"SELECT (array_agg(b))[1] AS f, a FROM t GROUP BY a":                 "f open",
		"SELECT a, (SELECT u.b FROM u ORDER BY u.c LIMIT 1) AS x FROM t":     "x open",
		"SELECT s.l AS m, cardinality(s.l) AS k, s.a FROM " + inner:          "k open, l permuted, m permuted, n open",
		"SELECT s.a FROM " + inner + " WHERE (s.n = 1)":                      "l permuted, n open, rows, count",
		"SELECT a FROM t ORDER BY b LIMIT 3":                                 "rows",
		"SELECT DISTINCT ON (a) a, b FROM t":                                 "rows",
		"SELECT s.a FROM (SELECT a FROM t LIMIT 3) s WHERE (s.a > 1)":        "rows, count",
		"SELECT s.x FROM (SELECT array_agg(b) AS l FROM t) s(x)":             "l permuted, rows, count",
		"SELECT a, pick(b) AS p FROM t":                                      "p open",
	} {
		l := leewayOf(query, func(word string) bool { return word == "pick(" })
		var got []string
		for _, name := range slices.Sorted(maps.Keys(l.columns)) {
			got = append(got, name+map[openness]string{permuted: " permuted", open: " open"}[l.columns[name]])
		}
		if l.areRowsOpen {
			got = append(got, "rows")
		}
		if l.isCountOpen {
			got = append(got, "count")
		}
		if text := strings.Join(got, ", "); text != want {
			t.Errorf("%s: got %q, want %q", query, text, want)
		}
	}
}
