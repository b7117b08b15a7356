package imports

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// writeOrders writes files in which the amount and the time at line 42 are no number and no time. Nil is always empty.
func writeOrders(t *testing.T, amount, at string) {
	const good = "2026-03-01 10:00"
	csv, json := "City,Amount,qty,at,nil\n", "\n"
	for line := 2; line < 200; line++ {
		value, quoted, time := "7", "7", good
		if line == 42 {
			value, quoted, time = amount, fmt.Sprintf("%q", amount), at
		}
		if amount == "" {
			quoted = "7"
		}
		csv += fmt.Sprintf("Rome,%s,3,%s,\n", value, time)
		json += fmt.Sprintf(`{"City":"Rome","Amount":%s,"qty":3,"at":%q,"nil":null}`+"\n", quoted, time)
	}
	for name, text := range map[string]string{"o.csv": csv, "o.jsonl": json} {
		if err := os.WriteFile(name, []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
	}
}

// mistakes are scripts about the table o that are right without the odd cells.
var mistakes = []string{
	"SELECT city, sum(amount) FROM o GROUP BY 1",
	"SELECT abs(amount) FROM o",
	"SELECT amount * qty FROM o",
	"SELECT -amount FROM o",
	"SELECT 1 FROM o WHERE amount > 5",
	"SELECT 1 FROM o WHERE amount BETWEEN 1 AND 5",
	"SELECT 1 FROM o WHERE amount IN (1, 2)",
	"SELECT 1 FROM o WHERE amount IN (qty, 2)",
	"SELECT 1 FROM o WHERE amount = ANY (ARRAY[1, 2])",
	"SELECT 1 FROM o WHERE qty IN (SELECT amount FROM o)",
	"SELECT 1 FROM o WHERE qty > (SELECT max(amount) FROM o)",
	"SELECT 1 FROM o a JOIN o b ON a.qty = b.amount",
	"SELECT 1 FROM o JOIN (SELECT 1 AS amount) b USING (amount)",
	"SELECT qty FROM o UNION SELECT amount FROM o",
	"SELECT x + 1 FROM (SELECT amount FROM o UNION ALL SELECT NULL) u (x)",
	"SELECT CASE WHEN qty > 1 THEN amount ELSE 0 END FROM o",
	"SELECT CASE amount WHEN 1 THEN 2 END FROM o",
	"SELECT coalesce(amount, 0), 1 FROM o",
	"SELECT nullif(amount, 0) FROM o",
	"SELECT greatest(amount, qty) FROM o",
	"SELECT ARRAY[amount, qty] FROM o",
	"SELECT generate_series(1, amount) FROM o",
	"SELECT avg(amount) OVER (PARTITION BY city) FROM o",
	"SELECT lag(amount) OVER (ORDER BY qty) + 1 FROM o",
	"SELECT count(*) OVER (ORDER BY amount RANGE 1 PRECEDING) FROM o",
	"SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY amount) FROM o",
	"SELECT max(amount) - min(amount) FROM o",
	"SELECT amount + 1 FROM o GROUP BY ROLLUP (amount)",
	"SELECT sum(x) FROM (SELECT DISTINCT coalesce(amount, NULL) AS x FROM o) d",
	"SELECT x + 1 FROM o, unnest(ARRAY[amount]) x",
	"WITH c AS (SELECT amount AS a FROM o) SELECT sum(x.a) FROM c x, c y",
	"CREATE VIEW v (a) AS SELECT min(amount) FROM o; CREATE VIEW w AS TABLE v; SELECT a / 2 FROM w",
	"CREATE FUNCTION f(n bigint) RETURNS bigint RETURN n + 1; SELECT f(amount) FROM o",
	"CREATE TABLE t (n bigint) WITH (connector = 'discard'); INSERT INTO t SELECT amount FROM o",
	"SELECT count(*) FROM tumble(o, at, interval '1 hour') GROUP BY window_start",
	"SELECT date_trunc('day', at) FROM o",
	"CREATE TABLE e () WITH (connector = 'file', path = 'FILE', event_time = 'at'); TABLE e",
}

func TestErrorsShowDecisiveCell(t *testing.T) {
	for _, file := range []string{"o.csv", "o.jsonl"} {
		t.Chdir(t.TempDir())
		scriptOf := func(mistake string) string {
			const table = "SET state = 'unbounded'; CREATE TABLE o () WITH (connector = 'file', path = 'FILE');\n"
			return strings.ReplaceAll(table+mistake, "FILE", file)
		}
		writeOrders(t, "about 12.50", "about noon")
		for _, mistake := range mistakes {
			_, err := build(t, scriptOf(mistake))
			if err == nil {
				t.Errorf("%s: no error", mistake)
				continue
			}
			if got := err.Error(); strings.Count(got, `because of "about `) != 1 ||
				!strings.Contains(got, "("+file+", line 42), after") {
				t.Errorf("%s: got %v", mistake, err)
			}
			if text, _ := operator.Redact(err); strings.Contains(text, `"about `) {
				t.Errorf("%s: the cell is not private: %s", mistake, text)
			}
		}

		writeOrders(t, "", "2026-03-01 12:00") // the remedy
		for _, mistake := range mistakes {
			if _, err := build(t, scriptOf(mistake)); err != nil {
				t.Errorf("%s: after the correction: %v", mistake, err)
			}
		}
	}
}

func TestErrorsExplainOnlyInferredTypes(t *testing.T) {
	t.Chdir(t.TempDir())
	writeOrders(t, "about 12.50", "about noon")
	for script, want := range map[string]string{
		"SELECT lower(qty) FROM 'o.csv'":              `"qty" was inferred as bigint from "3" (o.csv, line 2)`,
		"SELECT 1 FROM 'o.csv' WHERE qty = 'many'":    `"qty" was inferred as bigint`,
		"SELECT 1 FROM 'o.csv' WHERE city":            `"city" was inferred as text from "Rome"`,
		"SELECT qty FROM 'o.csv' UNION SELECT 'many'": `"qty" was inferred as bigint`,
		"SELECT sum(nil) FROM 'o.csv'":                "the sample has no value in it",

		"SELECT lower(length(amount)) FROM 'o.csv'":                                                         "",
		"SELECT amount, nothing FROM 'o.csv'":                                                               "",
		"CREATE TABLE o (amount text) WITH (connector = 'file', path = 'o.csv'); SELECT sum(amount) FROM o": "",
	} {
		expansion, err := build(t, script)
		got := fmt.Sprint(err)
		if err == nil || !strings.Contains(got, want) || strings.Contains(got, "was inferred") != (want != "") {
			t.Errorf("%s: got %v, want %q", script, err, want)
		}
		if strings.Contains(expansion, "about") || strings.Contains(expansion, "Rome") {
			t.Errorf("the expansion has a cell: %s", expansion)
		}
	}
}
