//go:build linux

package connect

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
)

const (
	saleColumns = "CREATE TABLE sales (id int PRIMARY KEY, shop int, name text, price int)"
	saleSource  = saleColumns + inSite + ");"
	// saleTables has a trigger function that notes what happens to the rows of a table.
	saleTables = saleColumns + `; ALTER TABLE sales REPLICA IDENTITY FULL;
		INSERT INTO sales SELECT i, i % 3, 'item ' || i, 10 * i FROM generate_series(1, 9) i;
		CREATE TABLE audit (target text, op text, old jsonb, new jsonb);
		CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			INSERT INTO audit VALUES (TG_TABLE_NAME, TG_OP, to_jsonb(OLD), to_jsonb(NEW)); RETURN NULL; END $$;`
)

// An audited is a result whose rows have a name that stays.
type audited struct {
	query string
	name  string // columns
	index string // the columns of unique indexes, between semicolons; with any, a foreign key refers to the name
}

// auditedResults has names that are the rows' identity in the query, or else in an index.
var auditedResults = map[string]audited{
	"rolled":   {"SELECT shop, count(*) AS n, sum(price) FROM sales GROUP BY ROLLUP (shop)", "shop", ""},
	"referred": {"SELECT shop, count(*) AS n, sum(price) FROM sales GROUP BY ROLLUP (shop)", "shop", "shop"},
	"sets": {"SELECT shop, id, sum(price), max(price) FROM sales GROUP BY GROUPING SETS (shop, id)",
		"shop, id", ""},
	"united": {`SELECT 'sale' AS kind, id, name, price FROM sales
		UNION ALL SELECT 'shop', shop, min(name), max(price) FROM sales GROUP BY shop`, "kind, id", ""},
	"single": {"SELECT true AS one, count(*), sum(price) FROM sales", "one", ""},
	"outer_join": {`SELECT coalesce(a.id, b.id) AS id, a.name, b.price FROM (SELECT * FROM sales WHERE shop > 0) a
		FULL JOIN (SELECT * FROM sales WHERE shop < 2) b ON a.id = b.id`, "id", ""},
	"ranked":  {"SELECT row_number() OVER (ORDER BY price, id) AS place, id, name FROM sales", "id", ""},
	"ranked2": {"SELECT row_number() OVER (ORDER BY price, id) AS place, name, id % 1000 AS k FROM sales", "k", "k"},
	"hidden":  {"SELECT id % 1000 AS k, shop, price FROM sales", "k", "k"},
	"wide":    {"SELECT id % 1000 AS k, name, sum(price) FROM sales GROUP BY 1, 2", "k", "k"},
	"wide2":   {"SELECT DISTINCT id % 1000 AS k, nullif(shop, 0) AS shop FROM sales", "k", "k, shop; k"},
	"keyed":   {"SELECT shop, sum(price) FROM sales GROUP BY shop", "shop", ""},
}

// An auditor checks that each row of some results sees exactly the statement that its change calls for.
type auditor struct {
	site
	results map[string]audited
}

func (a auditor) queries() map[string]string {
	queries := map[string]string{}
	for table, r := range a.results {
		queries[table] = r.query
	}
	return queries
}

// equip gives the tables their triggers, indexes and children.
func (a auditor) equip() {
	a.awaitResults(a.queries())
	var all string
	for table, r := range a.results {
		all += fmt.Sprintf(`CREATE TABLE %s_was (LIKE %[1]s);
			CREATE TRIGGER audit AFTER INSERT OR UPDATE OR DELETE ON %[1]s
				FOR EACH ROW EXECUTE FUNCTION audit();`, table)
		if r.index == "" {
			continue
		}
		for columns := range strings.SplitSeq(r.index, ";") {
			all += fmt.Sprintf("CREATE UNIQUE INDEX ON %s (%s);", table, columns)
		}
		all += fmt.Sprintf("CREATE TABLE %s_child (k int REFERENCES %[1]s (%s) ON DELETE CASCADE);", table, r.name)
	}
	a.sql(all)
}

// check makes a change that takes one commit.
func (a auditor) check(what string, change func()) {
	a.Helper()
	before, wrong := "DELETE FROM audit;", ""
	for table, r := range a.results {
		before += fmt.Sprintf("DELETE FROM %s_was; INSERT INTO %[1]s_was TABLE %[1]s;", table)
		wrong += fmt.Sprintf(`
			WITH was AS (SELECT ROW(%[2]s)::text AS k, to_jsonb(t) AS old FROM %[1]s_was t),
				now AS (SELECT ROW(%[2]s)::text AS k, to_jsonb(t) AS new FROM %[1]s t)
			SELECT '%[1]s', old, new, sum(n) FROM (
				SELECT old, new, -1 AS n FROM was FULL JOIN now USING (k) WHERE old IS DISTINCT FROM new
				UNION ALL SELECT old, new, 1 FROM audit WHERE target = '%[1]s'
			) x GROUP BY old, new HAVING sum(n) <> 0;`, table, r.name)
		if r.index != "" {
			before += fmt.Sprintf("DELETE FROM %s_child; INSERT INTO %[1]s_child SELECT %s FROM %[1]s;", table, r.name)
			wrong += fmt.Sprintf(`SELECT '%s_child lacks', * FROM (SELECT %s FROM %[1]s INTERSECT
				SELECT %[2]s FROM %[1]s_was EXCEPT TABLE %[1]s_child) x;`, table, r.name)
		}
	}
	a.sql(before)
	change()
	a.awaitResults(a.queries())
	if got := a.sql(wrong); got != "" {
		a.Fatalf("after %s, these changes of rows were missing (-1) or needless (1):\n%s", what, got)
	}
}

// drawSales returns a transaction that changes, deletes and inserts sales.
func drawSales(r *rand.Rand, round int) (statements string) {
	for i := range 1 + r.IntN(4) {
		some := fmt.Sprintf(" WHERE id %% 5 = %d;", r.IntN(5))
		statements += []string{
			fmt.Sprintf("UPDATE sales SET price = (price * 7 + id) %% 100%s", some),
			fmt.Sprintf("UPDATE sales SET name = name || '+', price = price + 1%s", some),
			fmt.Sprintf("UPDATE sales SET shop = %d%s", r.IntN(5), some),
			"DELETE FROM sales WHERE id = (SELECT min(id) FROM sales" + strings.TrimSuffix(some, ";") + ");",
			fmt.Sprintf("INSERT INTO sales VALUES (%d, %d, 'new', %d);", 10+4*round+i, r.IntN(5), r.IntN(100)),
		}[r.IntN(5)]
	}
	return statements
}

// TestChangedRowsAreUpdated audits drawn changes and a fill, also in commits that a further table makes halve.
func TestChangedRowsAreUpdated(t *testing.T) {
	for name, further := range map[string]string{
		"bulk": "",
		"halved": "CREATE TABLE refusing " + inSite + `, others = 'delete', on_error = 'drop')
			AS SELECT sum(hashed) AS n FROM (SELECT id * (price + shop + length(name)) AS hashed FROM sales) s;`,
	} {
		t.Run(name, func(t *testing.T) {
			if further != "" {
				long.Only(t)
			}
			t.Parallel()
			s := newSite(t, saleTables+"CREATE TABLE refusing (n bigint CHECK (n < 0))")
			a := auditor{s, maps.Clone(auditedResults)}
			s.must(s.start(saleSource + further + sinksOf(a.queries())))
			a.equip()
			r := rand.New(rand.NewPCG(1, uint64(len(name))))
			for round := range long.Cases(2, 2, 30) {
				change := drawSales(r, round)
				a.check(change, func() { s.sql(change) })
			}
			s.must(s.stop())

			for table, r := range a.results {
				r.query = strings.ReplaceAll(r.query, "FROM sales", `FROM (SELECT id, shop,
					CASE id % 3 WHEN 0 THEN upper(name) ELSE name END AS name, price + id % 3 / 2 AS price
					FROM sales WHERE id % 4 > 0) sales`)
				a.results[table] = r
			}
			a.check("a fill", func() { s.must(s.start(saleSource + further + sinksOf(a.queries()))) })
		})
	}
}

// TestRowsWithoutIdentity has results that show no key, so rows are recognized by their values.
func TestRowsWithoutIdentity(t *testing.T) {
	t.Parallel()
	s := newSite(t, saleTables+"CREATE TABLE refusing (n bigint CHECK (n < 0))")
	a := auditor{s, map[string]audited{
		"items": {"SELECT name, shop, price FROM sales", "name", ""},
		"sums":  {"SELECT name, sum(price), max(price) FROM sales GROUP BY id, name", "name", ""},
	}}
	copies := map[string]string{"copies": "SELECT shop / 2 AS half, 1 AS one FROM sales"}
	s.must(s.start(saleSource + sinksOf(a.queries()) + sinksOf(copies) + "CREATE TABLE refusing " + inSite +
		", on_error = 'drop') AS SELECT sum(price) AS n FROM sales WHERE id = 9 HAVING sum(price) > 100"))
	a.equip()
	for _, change := range []string{
		"UPDATE sales SET price = price + 10",
		"UPDATE sales SET price = price + 1, shop = shop + 1 WHERE id < 6",
		"UPDATE sales SET price = price + 1, shop = shop + 1 WHERE id > 6", // the commit is halved
		"UPDATE sales SET shop = shop - 1 WHERE id IN (2, 7)",
		"DELETE FROM sales WHERE id = 1; INSERT INTO sales VALUES (10, 7, 'other', 7)",
	} {
		a.check(change, func() { s.sql(change) })
		s.awaitResults(copies)
	}
}

// TestMovesWithSecondIndex changes rows whose unique values are those of other rows.
func TestMovesWithSecondIndex(t *testing.T) {
	t.Parallel()
	s := newSite(t, saleTables)
	a := auditor{s, map[string]audited{"items": {"SELECT id % 1000 AS k, price FROM sales", "k", "k"}}}
	script := saleSource + sinksOf(a.queries())
	s.must(s.start(script))
	a.equip()
	s.sql("ALTER TABLE items ADD CONSTRAINT prices UNIQUE (price)")
	a.check("a chain", func() { s.sql("DELETE FROM sales WHERE id = 9; UPDATE sales SET price = price + 10") })

	a.check("an exchange", func() {
		s.sql("UPDATE sales SET price = 50 - price WHERE id < 3")
		s.refuses(s.job.Wait(), "make the constraint DEFERRABLE")
		s.sql("ALTER TABLE items DROP CONSTRAINT prices, ADD UNIQUE (price) DEFERRABLE")
		s.must(s.start(script))
	})
}

// TestRefusedMove has a trigger that refuses updates, but would accept a deletion and an insertion.
func TestRefusedMove(t *testing.T) {
	t.Parallel()
	s := newSite(t, saleTables)
	a := auditor{s, map[string]audited{"hidden": auditedResults["hidden"]}}
	script := saleSource + sinksOf(a.queries())
	s.must(s.start(script))
	a.equip()
	s.sql(`CREATE FUNCTION veto() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE ''vetoed''; END';
		CREATE TRIGGER veto BEFORE UPDATE ON hidden FOR EACH ROW EXECUTE FUNCTION veto()`)
	a.check("a veto", func() {
		s.sql("UPDATE sales SET price = price + 1 WHERE id = 1")
		s.refuses(s.job.Wait(), "vetoed")
		s.sql("DROP TRIGGER veto ON hidden")
		s.must(s.start(script))
	})
}

// TestIndexDuringCommit adds an index and a foreign key while a commit waits for the table.
func TestIndexDuringCommit(t *testing.T) {
	t.Parallel()
	for _, table := range []string{"wide", "hidden"} {
		s := newSite(t, saleTables)
		queries := map[string]string{table: auditedResults[table].query}
		s.must(s.start(saleSource + sinksOf(queries)))
		s.awaitResults(queries)
		s.sql(fmt.Sprintf(`DO $$ BEGIN
			UPDATE sales SET name = 'other', price = 1 WHERE id = 1;
			COMMIT;
			CREATE UNIQUE INDEX only_k ON %s (k);
			WHILE NOT EXISTS (SELECT FROM pg_locks WHERE relation = '%[1]s'::regclass AND NOT granted)
				AND EXISTS (TABLE %[1]s EXCEPT %s) LOOP PERFORM pg_sleep(0.01); END LOOP;
			SET LOCAL lock_timeout = '500ms'; -- a deadlock could also end the commit
			ALTER TABLE %[1]s ADD UNIQUE USING INDEX only_k;
			CREATE TABLE child (k int REFERENCES %[1]s (k) ON DELETE CASCADE); INSERT INTO child VALUES (1);
		END $$`, table, queries[table]))
		s.awaitResults(queries)
		s.equal(s.sql("TABLE child"), "1")
		s.must(s.stop())
	}
}
