//go:build linux

package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// The defaults let a busy machine finish within the deadline of newUser.
var (
	keptOrders = flag.Int("orders", 10_000, "number of orders for TestKeepSpeed")
	timedWaits = flag.Int("waits", 50, "number of calls of flyball_wait that TestKeepSpeed times")
)

const salesSQL = `
CREATE TABLE customers (id int PRIMARY KEY, region int NOT NULL);
CREATE TABLE sales (id serial PRIMARY KEY, customer int NOT NULL, day date NOT NULL, price numeric(10,2) NOT NULL);
INSERT INTO customers SELECT i, i %% 20 FROM generate_series(0, %[1]d / 20) i;
INSERT INTO sales (customer, day, price)
	SELECT random() * (%[1]d / 20), date '2026-01-01' + i %% 365, random() * 100 FROM generate_series(1, %[1]d) i;
ANALYZE customers, sales;
CREATE MATERIALIZED VIEW daily AS
	SELECT region, day, count(*), sum(price) FROM sales JOIN customers c ON c.id = customer GROUP BY 1, 2;
CREATE UNIQUE INDEX ON daily (region, day)`

// TestKeepSpeed logs how long an application waits to read its own write, at 100 transactions a second:
//
//	make measure NAME=wait
func TestKeepSpeed(t *testing.T) {
	long.Only(t)
	t.Parallel()
	server := pgserver.Start(t, "fsync = on", "shared_buffers = 128MB") // PostgreSQL's defaults
	a := adminOf(t, server.URL(), fmt.Sprintf(salesSQL, *keptOrders))
	began := time.Now()
	a.live("daily")
	t.Logf("%d orders are live after %v; fsync is %s", *keptOrders, time.Since(began), a.answer("SHOW fsync"))

	sell := func() string {
		return fmt.Sprintf("INSERT INTO sales VALUES (DEFAULT, %d, '2026-12-31', 1)", rand.N(*keptOrders/20))
	}
	writing, stop := context.WithCancel(a.ctx)
	var writer sync.WaitGroup
	defer writer.Wait()
	defer stop()
	conn := a.session("")
	writer.Go(func() {
		for tick := time.Tick(10 * time.Millisecond); writing.Err() == nil; <-tick {
			if _, err := conn.Exec(a.ctx, sell()); err != nil {
				t.Error(err)
				return
			}
		}
	})

	measure := func(name, statement string, n int) (row string) {
		took := make([]int64, n)
		for i := range took {
			time.Sleep(rand.N(50 * time.Millisecond)) // so that the calls are not in step with the job's commits
			a.do(sell())
			began := time.Now()
			a.do(statement)
			took[i] = time.Since(began).Round(time.Millisecond).Milliseconds()
		}
		slices.Sort(took)
		return fmt.Sprintf("| `%s` | %d | %d | %d | %d |\n", name, n, took[0], took[n/2], took[n*99/100])
	}
	table := "| ms | calls | least | median | p99 |\n|---|---|---|---|---|\n"
	table += measure("flyball_wait", callWait, *timedWaits)
	table += measure("REFRESH CONCURRENTLY", "REFRESH MATERIALIZED VIEW CONCURRENTLY daily", 5)
	t.Log("\n" + table)
	t.Log(strings.TrimSpace(a.run(0, a.keep("-verify"))))
}
