//go:build linux

package truth

import (
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/postgres"
)

// The versions of the job.
const (
	firstVersion = 1 + iota
	withNewColumn
	withChangedQuery
	largeCopy // another job, on other tables
)

// Keys at which the valve stalls the source. No other data contains their digits.
const (
	lastOrder     = "1918273645"
	lastPayment   = "1928374655"
	inTransaction = "1938475665"
)

// shopTables has sources that take more than one range of a snapshot, and targets with stale rows. A payment has the
// ID of its order.
const shopTables = `
CREATE TABLE orders (id int PRIMARY KEY, shop int, cents int, quantity int);
CREATE TABLE payments (id int PRIMARY KEY, method int DEFAULT 0, padding text);
INSERT INTO orders SELECT i, i % 4, 100 + i, 1 + i % 3 FROM generate_series(1, 3000) i;
INSERT INTO payments SELECT id FROM orders WHERE id % 25 <> 0;
INSERT INTO orders VALUES (` + lastOrder + `, 1, 100, 1);
INSERT INTO payments VALUES (` + lastPayment + `);
ANALYZE orders, payments;

CREATE TABLE unpaid (id int PRIMARY KEY, cents int);
CREATE TABLE totals (shop int PRIMARY KEY, n bigint, prices bigint);
INSERT INTO unpaid VALUES (-1, 1), (25, 1), (2999, 1);
INSERT INTO totals VALUES (-1, 1, 1), (1, 1, 1)`

// servedKeys has the keys that are looked up, by query. Order 25 is never paid, and 2999 is paid from the start.
var servedKeys = map[string][]string{"unpaid": {"25", "2999"}, "totals": {"0", "1"}}

// trade returns the ith transaction of the application. It changes order 25, so no two commits have the same answers.
func trade(i int) string {
	return fmt.Sprintf(`
		UPDATE orders SET cents = cents + 2 WHERE id = 25;
		UPDATE orders SET shop = (shop + 1) %% 4, cents = cents + 7 WHERE id = %[1]d;
		WITH refund AS (DELETE FROM payments WHERE id = %[2]d RETURNING id)
			INSERT INTO payments SELECT %[2]d WHERE NOT EXISTS (TABLE refund);
		INSERT INTO orders VALUES (%[3]d, %[3]d %% 4, %[1]d, 1);
		INSERT INTO payments VALUES (%[3]d);
		DELETE FROM payments WHERE id = %[3]d - 10;
		DELETE FROM orders WHERE id = %[3]d - 10`,
		100+i*997%2800, 100+i%100*28, 10_000+i)
}

// queries returns an anti-join and a total, by the names of their targets.
func queries(version int) map[string]string {
	condition := map[int]string{
		firstVersion:     "true",
		withNewColumn:    "is_real",
		withChangedQuery: "is_real AND shop <> 0",
	}[version]
	cents := "cents"
	if version == withChangedQuery { // or new rows next to unswept ones would be the earlier answer
		cents = "2 * cents"
	}
	return map[string]string{
		"unpaid": "SELECT id, " + cents + " AS cents FROM orders o WHERE " + condition +
			" AND NOT EXISTS (SELECT 1 FROM payments p WHERE p.id = o.id)",
		"totals": "SELECT shop, count(*) AS n, sum(" + cents + " / quantity) AS prices FROM orders WHERE " + condition +
			" GROUP BY shop",
	}
}

// params are the parameters of the job, in either language.
type params struct {
	Source, Target string // URLs
	Edition        int    // the version of the job
}

func shopScript(p params) string {
	column := ""
	if p.Edition >= withNewColumn {
		column = ", is_real bool"
	}
	q := queries(p.Edition)
	return fmt.Sprintf(`
		CREATE TABLE orders (id int PRIMARY KEY, shop int, cents int, quantity int %[3]s)
			WITH (connector = 'postgres', url = '%[1]s');
		CREATE TABLE payments (id int PRIMARY KEY, method int) WITH (connector = 'postgres', url = '%[1]s');
		CREATE TABLE unpaid (id int PRIMARY KEY, cents int)
			WITH (connector = 'postgres', url = '%[2]s', others = 'delete');
		CREATE TABLE totals (shop int PRIMARY KEY, n bigint, prices bigint)
			WITH (connector = 'postgres', url = '%[2]s', others = 'delete');
		INSERT INTO unpaid %[4]s;
		INSERT INTO totals %[5]s;
		CREATE MATERIALIZED VIEW served_unpaid WITH (key = 'id') AS %[4]s;
		CREATE MATERIALIZED VIEW served_totals AS %[5]s;`,
		p.Source, p.Target, column, q["unpaid"], q["totals"])
}

type (
	sale    struct{ Shop, Cents, Quantity int }
	payment struct{ Method int }
	debt    struct{ ID, Cents int }
	total   struct{ Shop, N, Prices int }
)

func shopFlow(g *dataflow.Graph, p params) {
	feed := postgres.Follow(g, "postgres", postgres.Database{URL: p.Source},
		postgres.MaxTransactionWait(200*time.Millisecond))
	sales := readSales(feed, p.Edition)
	payments := postgres.ReadTable[int, payment](feed, "payments", "payments")

	unpaid := dataflow.JoinTables(sales, "join", payments, func(id int, s *sale, paid *payment) (debt, bool) {
		if paid != nil {
			return debt{}, false
		}
		return debt{id, s.Cents}, true
	})
	postgres.WriteTable(unpaid, "unpaid", p.target("unpaid"))
	dataflow.Serve(unpaid, "served_unpaid")

	sums := dataflow.Regroup(sales, "sums", func(_ int, s sale) int { return s.Shop },
		agg.Of2(agg.Count[sale](), agg.Sum(func(s sale) int { return s.Cents / s.Quantity }),
			func(n int64, prices int) total { return total{N: int(n), Prices: prices} }))
	totals := dataflow.MapRows(sums, "with-shop", func(shop int, t total) (total, bool) {
		t.Shop = shop
		return t, true
	})
	postgres.WriteTable(totals, "totals", p.target("totals"))
	dataflow.Serve(totals, "served_totals")
}

func (p params) target(table string) postgres.Target {
	return postgres.Target{Database: postgres.Database{URL: p.Target}, Table: table, Others: postgres.DeleteOthers}
}

// readSales returns the orders that a version of the job counts.
func readSales(feed *postgres.Feed, version int) dataflow.Table[int, sale] {
	if version == firstVersion {
		type order sale
		return dataflow.MapRows(postgres.ReadTable[int, order](feed, "orders", "orders"), "sales",
			func(_ int, o order) (sale, bool) { return sale(o), true })
	}
	type order struct {
		Shop, Cents, Quantity int
		IsReal                bool
	}
	return dataflow.MapRows(postgres.ReadTable[int, order](feed, "orders", "orders"), "sales",
		func(_ int, o order) (sale, bool) {
			if version == withChangedQuery {
				return sale{o.Shop, 2 * o.Cents, o.Quantity}, o.IsReal && o.Shop != 0
			}
			return sale{o.Shop, o.Cents, o.Quantity}, o.IsReal
		}, dataflow.Version(version))
}
