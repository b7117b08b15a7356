//go:build linux

package month

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
)

// schema is the database on the first day, for a number of orders. The application never changes orders below 0.
const schema = `
CREATE TABLE customers (id int8 PRIMARY KEY, region int4 NOT NULL);
CREATE TABLE orders (id int8 PRIMARY KEY, customer int8 NOT NULL, product int8 NOT NULL, cents int4 NOT NULL);
CREATE TABLE payments (id int8 PRIMARY KEY, method varchar(10) NOT NULL, cents int8 NOT NULL,
	fee int8 NOT NULL DEFAULT 3) PARTITION BY RANGE (id);
CREATE TABLE payments_old PARTITION OF payments FOR VALUES FROM (MINVALUE) TO (0);
CREATE TABLE payments_now PARTITION OF payments FOR VALUES FROM (0) TO (1000);
CREATE TABLE products (id int8 PRIMARY KEY, category text NOT NULL);
CREATE TABLE signups (id int8 PRIMARY KEY);
INSERT INTO customers SELECT i, i %% 7 FROM generate_series(0, 299) i;
INSERT INTO orders SELECT i, abs(i) %% 300, abs(i) %% 100, 100 + abs(i) %% 900 FROM generate_series(-%d, 999) i;
INSERT INTO payments SELECT i, 'm' || i %% 3, 500 + i FROM generate_series(-300, 299) i;
INSERT INTO products SELECT i, 'c' || i %% 5 FROM generate_series(0, 99) i;
CREATE SCHEMA report;
CREATE TABLE report.net (id int8 PRIMARY KEY, customer int8, product int8, cents int8);
CREATE TABLE report.regions (label text PRIMARY KEY, n int8, cents int8);
CREATE TABLE report.methods (LIKE report.regions INCLUDING ALL);
CREATE TABLE report.signups (id int8)`

// writes are the statements of the application. Each ? is a number below 1000. They name no column that is renamed.
var writes = []string{
	"INSERT INTO orders VALUES (?, ? % 300, ? % 100, ?) ON CONFLICT (id) DO UPDATE SET customer = excluded.customer",
	"UPDATE orders SET cents = ?, product = ? % 100 WHERE id = ?",
	"DELETE FROM orders WHERE id = ?",
	"INSERT INTO customers VALUES (? % 300, ? % 7) ON CONFLICT (id) DO UPDATE SET region = excluded.region",
	"DELETE FROM customers WHERE id = ?",
	"INSERT INTO payments VALUES (?, 'm' || ? % 3, ?) ON CONFLICT (id) DO UPDATE SET cents = excluded.cents",
	"DELETE FROM payments WHERE id = ?",
	"UPDATE products SET category = 'c' || ? % 5 WHERE id = ? % 100",
}

// queries returns the query that each target must equal under a release.
func (r release) queries() map[string]string {
	gross, method, paid := "cents", "method", "cents"
	if r.HasShipping {
		gross = "(cents + shipping)"
	}
	if r.IsRenamed {
		method = "means"
	}
	if r.HasFee {
		paid = "cents - fee"
	}
	net := fmt.Sprintf("SELECT id, customer, product, %s - %[1]s * %d / 100 AS cents FROM orders", gross, r.Tax)
	if r.IsBad {
		net += " WHERE id % 3 <> 0"
	}
	totals := "SELECT %s::text, count(*), sum(cents) FROM (%s) o JOIN %s j ON j.id = o.%s GROUP BY 1"
	queries := map[string]string{
		"net":     net,
		"regions": fmt.Sprintf(totals, "region", net, "customers", "customer"),
		"methods": fmt.Sprintf("SELECT %s::text, count(*), sum(%s) FROM payments GROUP BY 1", method, paid),
		"signups": "TABLE signups", // as a set, because a return to a savepoint appends rows again
	}
	if r.HasProducts {
		queries["categories"] = fmt.Sprintf(totals, "category", net, "products", "product")
	}
	return queries
}

// A shop is the application. It writes all the time, and watches the locks for which it waits.
type shop struct {
	t       *testing.T
	url     string
	pause   sync.Mutex // held during each write
	written atomic.Int64
	close   func()
}

func openShop(t *testing.T, url string, seed uint64) *shop {
	s, r := &shop{t: t, url: url}, rand.New(rand.NewPCG(seed, 0))
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { s.repeat(ctx, "shop", tick, func(conn *pgx.Conn) error { return s.write(ctx, conn, r) }) })
	running.Go(func() { s.repeat(ctx, "watch", glance, s.watcher(ctx)) })
	s.close = func() { cancel(); running.Wait() }
	t.Cleanup(s.close)
	return s
}

// The application writes once in a tick, and looks at its locks less often.
const tick, glance = 10 * time.Millisecond, 50 * time.Millisecond

// repeat calls f again after each pause, in a session with the given name. Any error fails the test.
func (s *shop) repeat(ctx context.Context, name string, pause time.Duration, f func(*pgx.Conn) error) {
	conn, err := pgx.Connect(ctx, s.url+"?application_name="+name)
	if err == nil {
		defer conn.Close(context.Background())
	}
	for ; err == nil; <-time.After(pause) {
		err = f(conn)
	}
	if ctx.Err() == nil {
		s.t.Errorf("%s: %v", name, err)
	}
}

func (s *shop) write(ctx context.Context, conn *pgx.Conn, r *rand.Rand) error {
	sql := writes[r.IntN(len(writes))]
	for strings.Contains(sql, "?") {
		sql = strings.Replace(sql, "?", fmt.Sprint(r.IntN(1000)), 1)
	}
	s.pause.Lock()
	defer s.pause.Unlock()
	_, err := conn.Exec(ctx, sql)
	s.written.Add(1)
	return err
}

// blockers lists the transactions of the flow and of its remedies for which the application waits, also behind a
// migration that waits itself.
const blockers = `
WITH RECURSIVE waits(pid) AS (
	SELECT pid FROM pg_stat_activity WHERE application_name = 'shop' AND wait_event_type = 'Lock'
	UNION SELECT unnest(pg_blocking_pids(pid)) FROM waits)
SELECT concat_ws(' ', pid, application_name, xact_start) FROM waits JOIN pg_stat_activity USING (pid)
WHERE application_name NOT IN ('shop', 'team')`

// watcher returns a function that fails when it has seen a blocker for a second's worth of glances. A busy machine
// stretches these as it does the blocker.
func (s *shop) watcher(ctx context.Context) func(*pgx.Conn) error {
	seen := map[string]time.Duration{}
	return func(conn *pgx.Conn) error {
		rows, _ := conn.Query(ctx, blockers)
		var blocker string
		_, err := pgx.ForEachRow(rows, []any{&blocker}, func() error {
			if seen[blocker] += glance; seen[blocker] > time.Second {
				return fmt.Errorf("the application has waited for more than a second for the transaction %s", blocker)
			}
			return nil
		})
		return err
	}
}
